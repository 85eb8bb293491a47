#!/bin/bash
# ocf:rgmanager:wrapper runs an agent of rgmanager under Pacemaker, with the environment that rgmanager gave it.
#
# rgmanager never probes, and its agents fail if their files are on another node. So `monitor` and `stop` call the
# agent only on a node that has started it. `status` always calls it, and also works with bash 3.0 on an old node.
# shellcheck disable=SC2154

readonly SUCCESS=0 FAILED=1 UNIMPLEMENTED=3 NOT_INSTALLED=5 NOT_CONFIGURED=6 NOT_RUNNING=7
readonly PROGRAM_VARIABLES='APACHE_HTTPD LDAP_SLAPD MYSQL_MYSQLD NAMED_NAMED NMBD_COMMAND PSQL_CTL PSQL_POSTMASTER
    SAMBA_NMBD SAMBA_SMBD SMBD_COMMAND TOMCAT_TOMCAT'
# These stock agents only run a server, and do so directly.
readonly SERVER_TYPES=' apache mysql named openldap samba smb '
# These leave helpers behind that other services may use.
readonly SHARING_TYPES=' ASEHAagent SAPDatabase SAPInstance db2 netfs oracledb oradg orainstance oralistener vm '
readonly STARTUP_SECONDS=60

type=$OCF_RESKEY_rgmanager_type
# In seconds, and early enough for Pacemaker to get a reason instead of a timeout.
deadline=$((${OCF_RESKEY_CRM_meta_timeout:-60000} * 9 / 10000))
directory=${OCF_RESKEY_rgmanager_directory:-/usr/share/cluster}
markers=${HA_RSCTMP:-/run}/rgmanager-wrapper
marker=$markers/$OCF_RESOURCE_INSTANCE
checked=$markers/.$OCF_RESOURCE_INSTANCE.checked
log=${HA_LOGDIR:-/var/log}/rgmanager-wrapper/$OCF_RESOURCE_INSTANCE.log

meta_data() {
    cat << 'END'
<?xml version="1.0"?>
<resource-agent name="wrapper" version="1.0">
  <version>1.0</version>
  <longdesc lang="en">
Runs an agent of rgmanager unchanged. That agent gets all further parameters, for which pcs needs --force.
Its output goes to /var/log/rgmanager-wrapper.
  </longdesc>
  <shortdesc lang="en">Runs an agent of rgmanager</shortdesc>
  <parameters>
    <parameter name="rgmanager_type" required="1">
      <longdesc lang="en">The name of the resource's element in cluster.conf, such as oracledb.</longdesc>
      <shortdesc lang="en">Resource type</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="rgmanager_service">
      <longdesc lang="en">The name of the service in cluster.conf, for agents that inherit it.</longdesc>
      <shortdesc lang="en">Service name</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="rgmanager_checks">
      <longdesc lang="en">Replaces intervals of the agent's status checks, as in "all=30 20=600".</longdesc>
      <shortdesc lang="en">Seconds between checks, by depth</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="rgmanager_leftovers">
      <longdesc lang="en">
Processes of the agent's start that outlive its stop get SIGTERM, and the stop fails unless they end.
With "keep", they are left alone.
      </longdesc>
      <shortdesc lang="en">Processes that outlive the stop</shortdesc>
      <content type="string"/>
    </parameter>
    <parameter name="rgmanager_directory">
      <longdesc lang="en">The copy of an old node's /usr/share/cluster.</longdesc>
      <shortdesc lang="en">Directory of the agents</shortdesc>
      <content type="string" default="/usr/share/cluster"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="900s"/>
    <action name="stop" timeout="900s"/>
    <action name="monitor" timeout="900s" interval="60s"/>
    <action name="validate-all" timeout="60s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
END
}

# Usage: fail STATUS REASON. Pacemaker loses a result whose text has colour codes.
fail() {
    printf 'ocf-exit-reason:%s\n' "$(printf %s "$2" | sed $'s/\e\\[[0-9;]*[A-Za-z]//g' | tr -cd ' -~')" >&2
    exit "$1"
}

# Prints what matters of the metadata of the agent $1, as lines of KIND NAME [VALUE].
describe() {
    "$1" meta-data < /dev/null 2> /dev/null | awk '
        function value(key,    text) {
            if (!match($0, "[ \t\n]" key "[ \t\n]*=[ \t\n]*(\"[^\"]*\"|\047[^\047]*\047)")) return ""
            text = substr($0, RSTART, RLENGTH - 1)
            sub("^[^\"\047]*.", "", text)
            gsub(/[\t\n]/, " ", text)
            gsub(/&lt;/, "<", text); gsub(/&gt;/, ">", text); gsub(/&quot;/, "\"", text)
            gsub(/&apos;/, "\047", text); gsub(/&amp;/, "\\&", text)
            return text
        }
        function seconds(text,    sum, units) {
            split("1 60 3600 86400 604800 31536000", units)
            for (text = tolower(text) "s"; match(text, /^[0-9]+[smhdwy]/); text = substr(text, RLENGTH + 1))
                sum += substr(text, 1, RLENGTH - 1) * units[index("smhdwy", substr(text, RLENGTH, 1))]
            return sum + 0
        }
        BEGIN { RS = "<" }
        /^!--/ { is_comment = 1 }
        is_comment { is_comment = !/-->/; next }
        /^resource-agent[ \t\n]/ { print "type", value("name") }
        /^parameter[ \t\n]/ {
            name = value("name")
            if (value("primary") == 1) print "primary", name
            if (value("inherit") != "") print "inherit", name, value("inherit")
        }
        /^content[ \t\n]/ && value("default") != "" { print "default", name, value("default") }
        /^action[ \t\n]/ {
            print "action", value("name"), seconds(value("timeout"))
            if (value("name") == "status") print "check", value("depth") + 0, seconds(value("interval"))
        }'
}

# Sets `agent` and `description`. As in rgmanager, the metadata names the type, and the file's name does not matter.
find_agent() {
    [ -n "$type" ] || fail $NOT_CONFIGURED "the parameter rgmanager_type is missing"
    for agent in "$directory/$type.sh" "$directory/$type" "$directory"/*; do
        case $agent in *~ | *.rpm*) continue ;; esac
        [[ -f $agent && -x $agent ]] || continue
        description=$(describe "$agent")
        [ "${description%%$'\n'*}" != "type $type" ] || return 0
    done
    fail $NOT_INSTALLED "$directory has no agent that gives the metadata of <$type>: copy it from an old node"
}

# Usage: supply PARAMETER VALUE. A value that the resource has comes first.
supply() {
    local variable=OCF_RESKEY_$1
    case $variable in *[!A-Za-z0-9_]*) return ;; esac
    [ -n "${!variable}" ] || [ -z "$2" ] || export "$variable=$2"
}

# Agents look up their service's addresses with this. They set their own PATH, so it is a function.
ccs_tool() {
    local value
    [ "$1" = query ] && value=$(xmllint --xpath "string($2)" "$OCF_ROOT/services.xml") || return
    [ -n "$value" ] || { echo "Query failed: Invalid argument" >&2; return 1; }
    printf '%s\n' "$value"
}

# The same for RHEL 4 and 5.
ccs_test() {
    local value
    case $1 in
        connect) printf 'Connect successful.\n Connection descriptor = 1\n' ;;
        disconnect) echo 'Disconnect successful.' ;;
        get)
            value=$(xmllint --xpath "string($3)" "$OCF_ROOT/services.xml") || return
            [ -n "$value" ] || { echo 'ccs_get failed: No data available' >&2; return 1; }
            printf 'Get successful.\n Value = <%s>\n' "$value"
            ;;
        *) return 1 ;;
    esac
}

# The message is the last argument.
clulog() {
    printf '%s\n' "${!#}" >&2
}

# Sets the variables of build_env in rgmanager's restree.c.
prepare() {
    local kind name value variable primary=OCF_RESKEY_name
    find_agent
    while read -r kind name value; do
        case $kind:$value in
            primary:*) primary=OCF_RESKEY_$name ;;
            inherit:service%name) supply "$name" "$OCF_RESKEY_rgmanager_service" ;;
            inherit:service%*) ;;
            inherit:*)
                variable=OCF_RESKEY_parent_${value#*%}
                case $variable in *[!A-Za-z0-9_]*) ;; *) supply "$name" "${!variable}" ;; esac
                ;;
            default:*) supply "$name" "$value" ;;
            action:*) supply "rgmanager_${name}_timeout" "$value" ;;
            check:*) intervals[name]=$value ;;
        esac
    done <<< "$description"
    # shellcheck disable=SC2086
    unset ${!OCF_RESKEY_CRM_*}
    export OCF_ROOT=$directory OCF_RA_VERSION_MAJOR=1 OCF_RA_VERSION_MINOR=0 OCF_CHECK_LEVEL=0
    export OCF_RESOURCE_TYPE=$type OCF_RESOURCE_INSTANCE=$type:${!primary}
    [ ! -f "$directory/services.xml" ] || export -f ccs_tool ccs_test
    type -P clulog > /dev/null || export -f clulog
    # Otherwise an init script hands over to its systemd unit, which gets none of these variables.
    export SYSTEMCTL_SKIP_REDIRECT=1
    umask 022
}

# Usage: run ACTION. Some agents, such as vm.sh, pace themselves by its timeout.
run() {
    local timeout=OCF_RESKEY_rgmanager_$1_timeout
    OCF_RESKEY_RGMANAGER_meta_timeout=${!timeout:-0} "$agent" "$1" < /dev/null
}

# The number that marks this resource's processes, as their limit of file locks. Linux has ignored that limit since
# 2.4.25 (getrlimit(2)), and a daemon keeps it, whereas it leaves its session and may overwrite its environment.
# The environment has the mark too, because su resets all limits on Debian 12.
process_mark() {
    printf %s "$markers $OCF_RESOURCE_INSTANCE" | cksum | cut -d ' ' -f 1
}

# `su -` on Debian 12 drops both of those marks, and pam_systemd moves it to another control group. It keeps the timer
# slack (prctl(2)), so each resource also claims one of its own, a few microseconds above the usual 50.
slack_mark() {
    local slack=$((50001 + $(process_mark) % 9973))
    while :; do
        ln -s "$OCF_RESOURCE_INSTANCE" "$markers/.slack.$slack" 2> /dev/null
        [ -L "$markers/.slack.$slack" ] || return
        [ "$(readlink "$markers/.slack.$slack")" != "$OCF_RESOURCE_INSTANCE" ] || break
        slack=$((slack + 1))
    done
    echo $slack
}

# Prints the systemd units for which the agent or its script has a command that starts them. A verb in a variable may
# be `start`. To look at what becomes active would also find the units that other resources start meanwhile.
named_units() {
    local files=("$agent")
    [ "$type" != script ] || [ ! -f "${OCF_RESKEY_file%% *}" ] || files[1]=${OCF_RESKEY_file%% *}
    LC_ALL=C awk '
        function expanded(word,    name, done) {
            while (match(word, /\$[{]?[A-Za-z_][A-Za-z0-9_]*[}]?/)) {
                name = substr(word, RSTART, RLENGTH)
                gsub(/[${}]/, "", name)
                name = (name in values) ? values[name] : (name in ENVIRON) ? ENVIRON[name] : "$"
                done = done substr(word, 1, RSTART - 1) name
                word = substr(word, RSTART + RLENGTH)
            }
            return substr(done word, 1, 255)
        }
        function starts(verb) { return verb ~ /^(start|restart|reload-or-restart|\$.*)$/ }
        function name_unit(name) { if (name !~ /^[0-9]$/ && name ~ /^[A-Za-z0-9_][A-Za-z0-9_.@:-]*$/) print name }
        {
            sub(/(^|[ \t])#.*/, ""); gsub(/["\047]/, ""); gsub(/[;&|()<>`]/, " ; ")
            state = ""
            for (i = 1; i <= NF; i++) {
                word = expanded($i)
                if (word == ";") state = ""
                else if (state == "run" && sub(/^--unit=/, "", word)) name_unit(word)
                else if (state == "run" && word ~ /^(-u|--unit)$/) name_unit(expanded($(++i)))
                else if (word ~ /^-/) continue
                else if (state == "verb") state = starts(word) ? "units" : ""
                else if (state == "units") name_unit(word)
                else if (word ~ /(^|\/)systemctl$/ && word !~ /=/) state = "verb"
                else if (word ~ /(^|\/)systemd-run$/) state = "run"
                else if (word ~ /(^|\/)(service|invoke-rc\.d)$/ && starts(expanded($(i + 2))))
                    name_unit(expanded($(++i)))
                else if (match(word, /^[A-Za-z_][A-Za-z0-9_]*=/))
                    values[substr(word, 1, RLENGTH - 1)] = substr(word, RLENGTH + 1)
            }
        }' "${files[@]}" | sort -u
}

# Prints those of them that the start may come to own. One that runs already, or starts at boot, is the system's.
idle_units() {
    local unit
    for unit in $(named_units); do
        case $(systemctl is-enabled "$unit" 2> /dev/null) in enabled* | static) continue ;; esac
        systemctl is-active --quiet "$unit" 2> /dev/null || echo "$unit"
    done
}

# Usage: claim_units UNIT... A daemon of systemd has no mark, so its control group identifies it.
claim_units() {
    local unit
    for unit in "$@"; do
        systemctl show --property=Id --property=ActiveState "$unit" 2> /dev/null | awk -F = '
            { values[$1] = $2 }
            END { if (values["ActiveState"] ~ /^(active|activating|reloading)$/) print values["Id"] }
        ' | grep '\.service$' >> "$units"
    done
}

# Prints the files in /proc that show a process to be this resource's.
marked_files() {
    local mark slack
    mark=$(process_mark)
    printf '%s\n' /proc/[0-9]*/{limits,environ} |
        xargs grep -lsz -e "Max file locks  *$mark " -e "^RGMANAGER_MARK=$mark\$"
    slack=$(slack_mark) && printf '%s\n' /proc/[0-9]*/timerslack_ns | xargs grep -lsx "$slack"
    [ ! -s "$units" ] || printf '%s\n' /proc/[0-9]*/cgroup | xargs grep -lsF "$(sed 's,^,/,' "$units")"
}

# Prints the ids of this resource's processes, without zombies.
processes() {
    local pid
    for pid in $(marked_files | cut -d / -f 3 | sort -u); do
        ! grep -qs '^State:.[^ZX]' "/proc/$pid"/task/*/status || echo "$pid"
    done
}

# The output goes to a file, because a daemon would keep a pipe open. A log that cannot be written must not fail a stop.
call() {
    for log in "$log" "$markers/.${marker##*/}.log" /dev/null; do
        mkdir -p "${log%/*}" && (umask 077 && printf '%s %s\n' "$(date '+%F %T')" "$1" >> "$log") && break
    done 2> /dev/null
    (
        if [ "$1" != stop ]; then
            RGMANAGER_MARK=$(process_mark)
            export RGMANAGER_MARK
            ulimit -S -x "$RGMANAGER_MARK"
            # Linux has this file since 4.6, and lets only a process itself write to it without CAP_SYS_NICE.
            { slack=$(slack_mark) && echo "$slack" > /proc/self/timerslack_ns; } 2> /dev/null
        fi
        run "$1"
    ) >> "$log" 2>&1 9>&-
}

# Usage: fail_call ACTION
fail_call() {
    fail $FAILED "$1 of ${agent##*/} failed: $(tail -n 1 "$log")"
}

is_among() {
    [[ $1 == *" $type "* ]]
}

is_running() {
    run status > /dev/null 2>&1 9>&-
}

# Pacemaker monitors right after the start, whereas rgmanager gave a daemon until its first check.
await_daemon() {
    local end=$((SECONDS + STARTUP_SECONDS))
    while [ -n "$(processes)" ] && ((SECONDS < end && SECONDS < deadline)); do
        is_running && return
        sleep 1
    done
    return 1
}

checks_leftovers() {
    [ "$OCF_RESKEY_rgmanager_leftovers" != keep ] && ! is_among "$SHARING_TYPES" &&
        [ "$OCF_RESKEY_RGMANAGER_meta_refcnt" = 0 ]
}

# A server's agent also fails if there is nothing to stop, as after a start without the configuration file. Its status
# alone does not prove that, so the processes must be checked too.
may_excuse_failed_stop() {
    is_among "$SERVER_TYPES" && checks_leftovers && ! is_running
}

# An agent that misses its pid file reports a stop without having stopped anything.
end_leftovers() {
    local pids
    checks_leftovers && [ -n "$(processes)" ] || return 0
    sleep 1
    # systemd would otherwise start them again.
    [ ! -s "$units" ] || xargs systemctl stop --no-block < "$units"
    # Only once, because a daemon may start programs in order to shut down.
    processes | xargs -r kill 2> /dev/null
    while pids=$(processes) && [ -n "$pids" ]; do
        ((SECONDS < deadline)) ||
            fail $FAILED "processes outlive the stop of ${agent##*/} and SIGTERM; end them: ${pids//$'\n'/ }"
        sleep 1
    done
}

# samba.sh expects the names of Samba 3's pid files, and quotes their directory, which Samba 4 takes literally.
adapt_to_samba4() {
    local daemon options actual=$markers/.${marker##*/}.pids expected=/var/run/cluster/samba/$OCF_RESOURCE_INSTANCE
    mkdir -p "$actual" "$expected"
    for daemon in smbd nmbd; do
        ln -sf "$actual/$daemon.pid" "$expected/$daemon.pid"
        ln -sf "$actual/$daemon.pid" "$expected/$daemon-smb.conf.pid"
        options=OCF_RESKEY_${daemon}_options
        export "$options=--option=piddirectory=$actual ${!options}"
    done
}

# Waits for the services that share this resource, and counts those that have started it here. They share `units` too,
# the file with the units that it has started.
count_other_users() {
    local other count=0
    mkdir -p "$markers"
    exec 9> "$markers/.$(printf %s "$OCF_RESOURCE_INSTANCE" | cksum | tr ' ' -)"
    flock 9 || fail $FAILED "cannot lock $markers"
    for other in "$markers"/*; do
        [ "$other" != "$marker" ] && [ -f "$other" ] && [ "$(< "$other")" = "$OCF_RESOURCE_INSTANCE" ] &&
            count=$((count + 1))
    done
    export OCF_RESKEY_RGMANAGER_meta_refcnt=$count
    units=$markers/.units.$(process_mark)
}

start() {
    local idle has_failed=
    prepare
    count_other_users
    # Before the start, so that one that fails half way is stopped too.
    printf '%s\n' "$OCF_RESOURCE_INSTANCE" > "$marker" || fail $FAILED "cannot write $marker"
    # rgmanager's package had it, and the stock agents keep their pid files there.
    mkdir -p "${markers%/*}/cluster"
    [ "$type" != samba ] || adapt_to_samba4
    idle=$(idle_units)
    call start || has_failed=1
    # shellcheck disable=SC2086
    claim_units $idle
    if [ -z "$has_failed" ]; then
        await_daemon
    else
        # mysql.sh gives its server one second to appear.
        { [ "$type" = mysql ] && await_daemon; } || fail_call start
    fi
    rm -f "$checked".*
    date +%s > "$checked"
}

stop() {
    local has_failed=
    [ -e "$marker" ] || return $SUCCESS
    prepare
    count_other_users
    # netfs.sh would unmount the share under the other services.
    if [ "$type" != netfs ] || [ "$OCF_RESKEY_RGMANAGER_meta_refcnt" = 0 ]; then call stop || has_failed=1; fi
    [ -z "$has_failed" ] || may_excuse_failed_stop || fail_call stop
    end_leftovers
    [ "$OCF_RESKEY_RGMANAGER_meta_refcnt" != 0 ] || rm -f "$units"
    rm -f "$marker"
}

# Applies the <action> elements of cluster.conf to the intervals of the metadata.
override_intervals() {
    local setting depth pattern='^(all|0|[1-9][0-9]*)=([0-9]+)$'
    for setting in $OCF_RESKEY_rgmanager_checks; do
        [[ $setting =~ $pattern ]] || fail $NOT_CONFIGURED "rgmanager_checks has $setting instead of DEPTH=SECONDS"
        for depth in ${BASH_REMATCH[1]/all/${!intervals[*]}}; do intervals[depth]=${BASH_REMATCH[2]}; done
    done
}

# Sets OCF_CHECK_LEVEL to the deepest check that is due, as do_status in restree.c does, or else to the shallowest.
choose_check() {
    local now depth last chosen=
    now=$(date +%s)
    for depth in "${!intervals[@]}"; do
        [ "${intervals[depth]}" -gt 0 ] || continue
        { read -r last < "$checked.$depth" || read -r last < "$checked" || last=0; } 2> /dev/null
        if [ -z "$chosen" ] || [ $((now - last)) -ge "${intervals[depth]}" ]; then chosen=$depth; fi
    done
    OCF_CHECK_LEVEL=${chosen:-0}
    echo "$now" > "$checked.$OCF_CHECK_LEVEL"
}

# To rgmanager, every result but 0 is a failure, unless the agent's `recover` repairs it.
monitor() {
    local output=$markers/.${marker##*/}.output
    [ -e "$marker" ] || return $NOT_RUNNING
    prepare
    override_intervals
    choose_check
    run status > "$output" 2>&1 && return $SUCCESS
    cat "$output" >> "$log"
    [[ $description == *$'\n'"action recover "* ]] ||
        fail $FAILED "status of ${agent##*/} failed: $(tail -n 1 "$output")"
    OCF_CHECK_LEVEL=0 call recover || fail_call recover
}

status() {
    prepare
    run status > /dev/null 2>&1
    case $? in
        0) return $SUCCESS ;;
        126 | 127) return $NOT_INSTALLED ;;
        3 | 7) return $NOT_RUNNING ;;
        *) return $FAILED ;;
    esac
}

# The stock agents name each of their programs in a variable, and some have several places for it.
find_programs() {
    local variable path paths
    for variable in $PROGRAM_VARIABLES; do
        paths=$(sed -En "s,^[[:space:]]*declare $variable=\"?(/[A-Za-z0-9_./-]+)\"?\$,\\1,p" "$agent")
        [ -n "$paths" ] || continue
        for path in $paths; do [ ! -x "$path" ] || continue 2; done
        fail $NOT_INSTALLED "${agent##*/} needs ${paths//$'\n'/ or }: install it, or link it there"
    done
    ! grep -q '"/usr/sbin/tomcat6 start' "$agent" || [ -x /usr/sbin/tomcat6 ] ||
        fail $NOT_INSTALLED "${agent##*/} needs /usr/sbin/tomcat6: install Tomcat 6"
}

# The agent's own validation would need the service's storage, and some agents have none.
validate_all() {
    local file
    prepare
    override_intervals
    while read -r file; do
        [ -e "$file" ] || fail $NOT_INSTALLED "${agent##*/} needs $file: install it, or copy it from an old node"
    done < <(sed -En 's,^(\.|source) +(/[A-Za-z0-9_./-]+) *$,\2,p' "$agent")
    find_programs
    if grep -q 'ccs_tool\|ccs_test\|ccs_get\|get_service_ip_keys' "$agent"; then
        command -v xmllint > /dev/null || fail $NOT_INSTALLED "${agent##*/} reads cluster.conf: install xmllint"
        [ -f "$directory/services.xml" ] || fail $NOT_INSTALLED "${agent##*/} needs $directory/services.xml"
    fi
    # Without that setting, smb.sh gives nmbd an option that it no longer has.
    file=/etc/samba/smb.conf.$OCF_RESKEY_name
    [ "$type" != smb ] || [ ! -f "$file" ] || grep -Eq '^\s*netbios\s+name\s*=\s*[[:alnum:]]' "$file" ||
        fail $NOT_INSTALLED "${agent##*/} cannot start nmbd: add \"netbios name = $OCF_RESKEY_name\" to $file"
    [ "$type" != script ] || [ -x "${OCF_RESKEY_file%% *}" ] || fail $NOT_INSTALLED "$OCF_RESKEY_file cannot be run"
}

case $1 in
    start | stop | monitor | status) "$1" ;;
    validate-all) validate_all ;;
    meta-data) meta_data ;;
    *) exit $UNIMPLEMENTED ;;
esac
