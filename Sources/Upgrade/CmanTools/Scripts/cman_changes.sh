# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# The changes to cman, its daemons and its addresses. Each can be repeated.

# It has the process id of the timer that starts ccsd again.
timer_file=/var/run/ringbridge-ccsd

# The init scripts of ccsd and fenced fail if they have nothing to do.
start_daemon() { "/etc/init.d/$1" start || find_processes "$1"; }
stop_daemon() { "/etc/init.d/$1" stop || has_ended "$1"; }

try_to_leave() {
    cman_tool leave "$@" || ! read_cman_status || ! contains Cluster-Member Transition
}

# A kernel refuses for a while, because `fence_tool leave` returns before it is done.
leave_cluster() { retry 60 try_to_leave "$@"; }

join_without_fencing() {
    holds always_joins_fence_domain && unknown "$1"
    FENCE_JOIN=no /etc/init.d/cman start
}

shows_start() {
    case $line in *"<group name=\"$service\""*'state_str="start'*) ;; *) return 1 ;; esac
}

# RHEL 4's `clustat -x` ignores -s, and lists all services.
service_starts() {
    attempt clustat -x -s "$service"
    any_line shows_start
}

# rgmanager starts a new service automatically, and aborts a request that arrives while it initialises it.
enable_service() {
    local service="$1" refusal
    clusvcadm -e "$@" && return
    refusal=$?
    retry 10 service_starts || return $refusal
}

shows_version() {
    case $* in 'Config '[Vv]"ersion: $version") ;; *) return 1 ;; esac
}

announce_version() {
    local version="$1"
    read_cman_status && any_line shows_version && return
    cman_tool version -r "$version"
}

# Usage: stop_ccsd GENERATION. On RHEL 5, only cman's init script knows ccsd (cman/init.d/cman:310@cluster2).
stop_ccsd() {
    find_processes ccsd || return 0
    # shellcheck disable=SC2086
    if [ "$1" = kernel ]; then /etc/init.d/ccsd stop; else kill $pids; fi
    retry 10 has_ended ccsd
}

# fenced waits for ccsd, and a second one only fails. So this also starts it if pidof gives no answer.
start_ccsd() {
    (find_processes ccsd) && return
    if [ "$1" = kernel ]; then
        /etc/init.d/ccsd start
    else
        # shellcheck disable=SC1091,SC2086
        (
            [ ! -f /etc/sysconfig/cman ] || . /etc/sysconfig/cman
            ccsd $CCSD_OPTS
        )
    fi
}

# Usage: run_timer SECONDS GENERATION. cman gets the version that ccsd then serves, so that a node that reboots can join.
run_timer() {
    local timer
    sleep "$1"
    read -r timer < $timer_file && [ "$timer" = $$ ] || return
    cancel_timer
    start_ccsd "$2"
    ask_ccsd || return
    output=${output##*Value = <}
    cman_tool version -r "${output%%>*}"
}

# In a new shell, because a subshell would keep the connection's pipes open.
start_timer() {
    sh -c "$ringbridge_library$newline$timer_command" < /dev/null > /dev/null 2>&1 &
    echo $! > $timer_file
}

# The timer starts when the step ends, however that does, and replaces an earlier one.
set_timer() {
    cancel_timer
    timer_command="run_timer $1 $2"
    trap start_timer EXIT
}

cancel_timer() { rm -f $timer_file; }

# Usage: add_address ADDRESS COMMAND
add_address() { holds has_address "$1" || eval "$2"; }

# Without the announcement, the neighbours only take longer.
announce_address() { "$@" || true; }

# Usage: remove_address ADDRESS/LENGTH INTERFACE
remove_address() {
    holds has_address "${1%/*}" || return 0
    # Otherwise the kernel also removes the later addresses of the subnet, which may be those of services.
    echo 1 > "/proc/sys/net/ipv4/conf/$2/promote_secondaries"
    ip addr del "$1" dev "$2" && ! holds has_address "${1%/*}"
}

# Before RHEL 6 qdiskd has an init script of its own, and since then cman's starts it.
disable_qdiskd() {
    [ -x /etc/init.d/qdiskd ] || return 0
    disable_at_boot qdiskd || return
    /etc/init.d/qdiskd stop || true
}

signal_qdiskd() {
    find_processes qdiskd || return 0
    # shellcheck disable=SC2086
    kill $pids
    return 1
}

# After SIGTERM it marks its slot as free, so that no other node evicts this one.
stop_qdiskd() { retry 60 signal_qdiskd; }

start_qdiskd() {
    find_processes qdiskd && return
    if [ -x /etc/init.d/qdiskd ]; then /etc/init.d/qdiskd start; else /etc/init.d/cman start; fi
}

boot_check=/var/lib/ringbridge-upgrade/boot-check
boot_unit=/etc/systemd/system/ringbridge-boot.service
boot_drop_in=/etc/systemd/system/pacemaker.service.d/ringbridge-boot.conf

# It runs after the network, and before ccsd (ccs/init.d/ccsd:5@ccs4) and cman (cman/init.d/cman.in:5@rhel6). These are
# copies, because /var may be mounted with noexec.
check_boots_of_old_system() {
    local level script
    for level in 2 3 4 5; do
        script=/etc/rc$level.d/S19ringbridge-boot
        mkdir -p "${script%/*}" && cp $boot_check "$script" && chmod 755 "$script" && flush "$script" || return
    done
    sh $boot_check detach
}

# Pacemaker's unit repeats a start that has failed, and so waits until the old nodes answer.
check_boots_of_new_system() {
    local unit="[Unit]\nDescription=Ringbridge's answer to nodes that boot\n[Service]\nRestart=on-failure\n"
    rm -f /etc/rc[2-5].d/S19ringbridge-boot
    write_file $boot_unit "${unit}ExecStart=/bin/sh $boot_check announce\n[Install]\nWantedBy=multi-user.target\n" &&
        write_file $boot_drop_in "[Service]\nExecStartPre=/bin/sh $boot_check admit\n" &&
        chmod 644 $boot_unit $boot_drop_in && systemctl daemon-reload &&
        systemctl enable ${boot_unit##*/} && systemctl start ${boot_unit##*/}
}

# An old system stops announcing once its settings are gone.
remove_boot_check() {
    if [ -e $boot_unit ]; then
        rm -f $boot_drop_in && systemctl disable ${boot_unit##*/} && systemctl stop ${boot_unit##*/} &&
            rm $boot_unit && systemctl daemon-reload || return
        rmdir ${boot_drop_in%/*} 2> /dev/null
    fi
    rm -f /etc/rc[2-5].d/S19ringbridge-boot /var/lock/subsys/ringbridge-boot $boot_check.conf \
        /etc/cluster/cluster.conf.ringbridge-whole
}
