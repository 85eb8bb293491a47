# shellcheck shell=dash
# shellcheck disable=SC2034,SC2154 # prepare.sh and the other two libraries share the variables.
# The steps of prepare.sh. Each can be repeated. After a failure the others still run, unless they need its result.

export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin LC_ALL=C
export DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 NEEDRESTART_SUSPEND=1 LVM_SUPPRESS_FD_WARNINGS=1
umask 022
state=/var/lib/cluster-preparation
copies=$state/replaced/$(date +%Y%m%d-%H%M%S)-$$
lvm_conf=/etc/lvm/lvm.conf
lvm_mark='# set by prepare.sh'
newline='
'
option=${1-} failures='' notes='' shared='' claimed='' has_lists='' node_addresses='' is_blocked=false has_gaps=false
lacking_programs='' kept='' said='' log=/dev/null log_start=0 has_ended=false
# The administrator's terminal, once the tools' output goes to the log.
exec 3>&1 4>&2

has() { command -v "$1" > /dev/null; }
say() { printf '%s\n' "$1"; }
note() { notes="${notes}note: $1$newline"; }
# With the last words of the tool that has just failed, unless an earlier failure has had the same.
fail() {
    case $failures in *"$newline$said$newline"*) said='' ;; esac
    failures="${failures}FAILED: $1$newline${said:+$said$newline}" said=''
}
# For something that the services may or may not need.
gap() { note "$1" && has_gaps=true; }
# For a failure after which later steps would do what no further run could undo.
block() { fail "$1" && is_blocked=true; }
stop_if_blocked() { ! $is_blocked || { note 'the later steps have not run' && finish; }; }
try() { run "$@" || { fail "$*" && return 1; }; }
refuse() { has_ended=true && say "prepare.sh: $1" >&4 && exit 2; }
is_active() { [ -d /run/systemd/system ] && systemctl -q is-active -- "$1"; }

# A daemon that inherited the terminal would keep ssh from ending.
run() {
    local status
    say "+ $*" >> "$log"
    log_start=$(wc -c < "$log") said=''
    "$@" 3>&- 4>&- && return
    status=$?
    said=$(printed | grep . | tail -n 8 | cut -c -200 | tr -c '[:print:]\n' '?' | sed 's/^/    /')
    return $status
}

# The output of the last `run`.
printed() { tail -c "+$((log_start + 1))" "$log"; }

# Debian's own corosync.conf has a cluster called `debian`, which runs as soon as it is installed.
has_joined() { is_active pacemaker && ! grep -qs 'cluster_name: debian$' /etc/corosync/corosync.conf; }

# Copies files before this run first changes them.
keep() {
    local path
    for path; do
        [ ! -e "$path" ] || [ -e "$copies$path" ] || { mkdir -p "$copies" && cp -pL --parents "$path" "$copies"; } ||
            refuse "$path cannot be copied to $copies: make room there"
    done
}

# Usage: write FILE TEXT
write() {
    [ "$(cat "$1" 2> /dev/null)" != "$2" ] || return 0
    keep "$1"
    { mkdir -p "${1%/*}" && say "$2" > "$1"; } || fail "$1 cannot be written"
}

# Usage: add_line FILE LINE
add_line() { grep -qsxF -- "$2" "$1" || write "$1" "$(grep -s '' "$1"; say "$2")"; }

# Usage: begin HOST ADDRESS... The system must have the name or one of the addresses.
begin() {
    local own word
    case $option in '' | --anywhere) ;; *) refuse 'usage: sh prepare.sh [--anywhere]' ;; esac
    [ "$(id -u)" = 0 ] || refuse 'run this as root'
    has systemctl || refuse 'this system has no systemd: run this on the new system'
    ! has cman_tool || refuse 'this system has cman: run this on the new system'
    own=" $(uname -n | cut -d. -f1) $(hostname -I 2> /dev/null) "
    for word in "${1%%.*}" "$@"; do
        case $own in *" $word "*) option=--anywhere ;; esac
    done
    [ -n "$option" ] || refuse "this system has neither the name nor an address of $1: set one, or pass --anywhere"
    if has apt-get && [ -d /var/lib/dpkg ]; then manager=apt; elif has dnf; then manager=dnf; else
        manager=none
        gap 'this system has neither apt nor dnf: install the equivalents of the packages in prepare.sh, and repeat it'
    fi
    install -d -m 700 $state && cd / || exit
    log=$state/prepare.log
    (umask 077 && date >> $log) || exit
    say "Preparing $1. The tools write to $log."
    exec < /dev/null >> $log 2>&1
    trap 'allow_starts; $has_ended || say "prepare.sh has ended early: read $log, and run this again." >&4' EXIT
    trap 'exit 1' HUP INT TERM
    # A minimal RHEL lacks it, and the accounts need it.
    has tar || packages $manager tar
    has tar || block 'tar is not installed'
    stop_if_blocked
}

finish() {
    exec >&3
    has_ended=true
    printf %s "$notes$failures"
    [ -z "$failures" ] || { say 'The system is not prepared: fix the failures, and run this again.' && exit 1; }
    if $has_gaps; then say 'The script has done its part, but the system lacks what the notes name.'; else
        say 'The system is prepared.'
    fi
}

host_name() {
    write /etc/hostname "$1"
    # In a chroot, the kernel's name is that of another system.
    [ "$(uname -n)" = "$1" ] || [ ! -d /run/systemd/system ] || hostname -- "$1" ||
        try hostnamectl set-hostname -- "$1"
}

# Usage: not_on_loopback NAME... corosync would bind to that address.
not_on_loopback() {
    local text
    touch /etc/hosts
    text=$(names=" $* " awk '$1 !~ /^(127\.|::1$)/ { print; next }
        { line = $1; found = 0
          for (i = 2; i <= NF && $i !~ /^#/; i++)
              if (index(ENVIRON["names"], " " $i " ")) found = 1; else line = line " " $i
          if (!found) print; else if (line != $1) print line }' /etc/hosts) || refuse 'awk cannot read /etc/hosts'
    write /etc/hosts "$text"
}

# Usage: host ADDRESS NAME... A name that /etc/hosts has keeps its address.
host() {
    local address="$1" name missing=''
    shift
    for name; do
        sed 's/#.*//' /etc/hosts | tr -s ' \t' '\n' | grep -qixF -- "$name" || missing="$missing $name"
    done
    [ -z "$missing" ] || add_line /etc/hosts "$address$missing"
}

# Only the keys that today's sshd accepts.
host_keys() {
    local type key draft=$state/key is_changed=false has_key=false
    for type in rsa ecdsa ed25519; do
        key=/etc/ssh/ssh_host_${type}_key
        (umask 077 && old_file $key > $draft) || continue
        has_key=true
        [ "$(cat $draft)" != "$(cat $key 2> /dev/null)" ] || continue
        ssh-keygen -y -P '' -f $draft > $draft.pub ||
            { note "ssh rejects the old $key: update known_hosts" && continue; }
        keep $key $key.pub
        try install -m 600 $draft $key && try install -m 644 $draft.pub $key.pub
        is_changed=true
    done
    rm -f $draft $draft.pub
    $has_key || note "the record has no host key that today's sshd accepts: update known_hosts"
    if $is_changed && is_active sshd; then try systemctl restart sshd; fi
}

mount_points() {
    local path
    for path; do
        shared=$shared$path$newline
        try mkdir -p -- "$path"
    done
}

# Usage: shared_groups 'GROUP...' 'CLUSTERED GROUP...'. LVM may activate all groups but the first ones. This runs
# before lvm2 is installed, which would activate them, and again once it can list the others.
shared_groups() {
    local all='' name list='' text
    ! has vgs || all=$(vgs --noheadings -o vg_name) || [ -n "$all" ] || {
        fail "vgs fails, so $lvm_conf has no volume_list yet: see $log" && return
    }
    # shellcheck disable=SC2086
    for name in $(printf '%s\n' $all $2 | sort -u); do
        case " $1 " in *" $name "*) ;; *) list="${list:+$list, }\"$name\"" ;; esac
    done
    text=$(grep -svF "$lvm_mark" $lvm_conf)
    if ! say "$text" | grep -q '^[^#]*\bvolume_list[[:space:]]*='; then
        text=$(say "$text" | line="	volume_list = [ $list ] $lvm_mark" awk '{ print }
            !done && /^[ \t]*activation[ \t]*[{][^}]*$/ { print ENVIRON["line"]; done = 1 }
            END { if (!done) print "activation {\n" ENVIRON["line"] "\n}" }') || refuse "awk cannot edit $lvm_conf"
        [ "$text" = "$(cat $lvm_conf 2> /dev/null)" ] || : > $state/initramfs-is-old
        write $lvm_conf "$text"
    fi
    has vgs || return 0
    if [ -e $state/initramfs-is-old ]; then
        if has update-initramfs; then try update-initramfs -u; elif has dracut; then try dracut -f; fi &&
            rm $state/initramfs-is-old
    fi
    has_joined || for name in $all; do
        case " $1 " in *" $name "*) try vgchange -qq -an "$name" ;; esac
    done
}

put() { run python3 -B -E "$here/new_files.py" "$@" --shared="$shared" || fail "$1 $2 ${3-}"; }

# Usage: restore SOURCE PATH... [--bash]
restore() {
    local source="$here/$1"
    shift
    put restore "$source.tar" "$@" --stock="$(cat "$source.stock")"
    kept=$kept$(printed | sed -n 's/^kept //p')$newline
    for source; do
        relabel "$source"
        provide_loaders "$source"
    done
}

# Those that were edited, are in use, or may be a package's.
name_kept_files() {
    local names
    names=$(printf %s "$kept" | awk 'NF && ++count <= 7 { list = list (count > 1 ? ", " : "") $0 }
        END { print list (count > 7 ? " and " count - 7 " more" : "") }')
    [ -z "$names" ] || note "this system keeps its own version of $names: make sure that the services can use it"
}

# Usage: lacking TEXT added=PATH|edited=PATH... TEXT continues the sentence that names those which are not here yet.
lacking() {
    local text="$1" names
    shift
    names=$(python3 -B -E "$here/new_copies.py" "$@") || { fail "the search for files has failed: see $log" && return; }
    [ -z "$names" ] || note "this system lacks $names, $text"
}

# Usage: site_script NODE. scp follows the link site-latest.sh. tar and rsync do not, and so bring the other name.
site_script() {
    local script="$here/site-latest.sh" interpreter
    [ -e $state/installed ] || : > $state/installed
    [ -f "$script" ] && [ ! -L "$script" ] || script=$here/site.sh
    grep -qsv '^[[:space:]]*\(#\|$\)' "$script" || return 0
    rm -f $state/site.sh
    # The copy may be on a file system that runs no programs.
    interpreter=$(sed -n '1s/^#!//p' "$script")
    # shellcheck disable=SC2086
    if run env RINGBRIDGE_NODE="$1" RINGBRIDGE_PREPARATION="$here" ${interpreter:-sh -e} "$script"; then
        try cp "$script" $state/site.sh
    else
        fail "site.sh has exited with $?: correct it in the plan's directory, and copy this directory again"
    fi
}

# A program of a 32-bit node does not start on a 64-bit system without its loader. The file's start has that path.
provide_loaders() {
    local program loader
    case $1 in /*) ;; *) return 0 ;; esac
    while IFS= read -r program; do
        [ -f "$program" ] || continue
        [ "$(head -c 4 -- "$program" | tr -cd ELF)" = ELF ] || continue
        loader=$(head -c 1024 -- "$program" | grep -aom 1 '/lib[0-9]*/ld[[:alnum:]._-]*') || continue
        if [ ! -e "$loader" ] && [ "$loader" = /lib/ld-linux.so.2 ]; then
            likely_packages apt libc6-i386 < /dev/null
            likely_packages dnf glibc.i686 < /dev/null
        fi
        [ -e "$loader" ] ||
            gap "$(say "$program" | tr -c '[:print:]\n' '?') cannot run without $loader: rebuild it, or install that"
    done << END
$(find "$1" -xdev -type f -perm /111 2> /dev/null)
END
}

relabel() {
    case $1 in /*) ! has restorecon || has_shared_mount || restorecon -Ri -- "$1" ;; esac
}

# Usage: directory PATH MODE USER GROUP, and the same for the next two.
directory() { put make directory "$@" && relabel "$1"; }
empty_file() { put make file "$@" && relabel "$1"; }

# /run is empty at each boot.
directory_at_boot() {
    local file=/etc/tmpfiles.d/cluster-services.conf group="$4"
    [ -n "$(id_of group "$group")" ] || group=root
    grep -qsE "^[dD][[:space:]]+(/var)?$1/?[[:space:]]" /usr/lib/tmpfiles.d/*.conf /etc/tmpfiles.d/*.conf ||
        add_line $file "d $1 $2 $3 $group"
    try systemd-tmpfiles --create --prefix="$1"
}

# What Red Hat's init scripts take for granted.
init_scripts() {
    link /etc/rc.d/init.d /etc/init.d
    [ -e /etc/sysconfig/network ] || write /etc/sysconfig/network NETWORKING=yes
}

# Usage: nodes ADDRESS... They may reach every port that the script opens.
nodes() { node_addresses=$*; }

has_own_rules() { { nft list ruleset; iptables-save; } 2> /dev/null | grep -qiE 'drop|reject'; }

# Usage: rich_rule PORT/PROTOCOL SOURCE
rich_rule() {
    local family=ipv4 destination=''
    case $2 in *:*) family=ipv6 ;; esac
    case $2 in *,*) destination="destination address=\"${2#*,}\" " ;; esac
    say "rule family=\"$family\" source address=\"${2%,*}\" ${destination}port port=\"${1%/*}\" protocol=\"${1#*/}\" accept"
}

# Usage: open_port PORT/PROTOCOL SOURCE... A source is `any`, NETWORK or NETWORK,DESTINATION. Rules of nftables or
# iptables are the administrator's own.
open_port() {
    local port="$1" source sources destination
    shift
    sources=$*
    [ "$sources" = any ] || sources="$sources${sources:+ }$node_addresses"
    set --
    for source in $sources; do
        case $source in
            any) set -- --add-port="$port" ;;
            *) set -- "$@" --add-rich-rule="$(rich_rule "$port" "$source")" ;;
        esac
    done
    if [ $# = 0 ]; then
        gap "the nodes' addresses are unknown: open $port for them"
    elif is_active firewalld; then
        try firewall-cmd -q "$@" && try firewall-cmd -q --permanent "$@"
    elif has firewall-offline-cmd; then
        try firewall-offline-cmd -q "$@"
    elif has ufw; then
        for source in $sources; do
            case $source in *,*) destination=${source#*,} ;; *) destination=any ;; esac
            try ufw allow proto "${port#*/}" from "${source%,*}" to "$destination" port "${port%/*}"
        done
    elif has_own_rules; then
        note "this system has firewall rules of its own: let them accept $port from $(say "$sources" | sed 's/,/ to /g')"
    fi
}

# Usage: needs_firewall PORT/PROTOCOL... The old system has kept some clients away from these.
needs_firewall() {
    is_active firewalld || { has firewall-offline-cmd && [ "$(systemctl is-enabled firewalld)" = enabled ]; } ||
        grep -qs '^ENABLED=yes' /etc/ufw/ufw.conf || has_own_rules ||
        gap "no firewall is enabled, so everybody can reach $*, unlike before: enable firewalld or ufw, and repeat this"
}

# Usage: nfs_setting SECTION KEY PORT. Sets `port`. One that nfs.conf already has stays.
nfs_setting() {
    has nfsconf || { gap "this system has no nfsconf: set the $2 of $1 to $3, and open it" && return 1; }
    port=$(nfsconf --get "$1" "$2")
    case $port in '' | 0) port=$3 && keep /etc/nfs.conf && try nfsconf --set "$1" "$2" "$port" ;; esac
}

# Usage: nfs_port SECTION KEY PORT/PROTOCOL SOURCE... A client of NFS version 3 asks rpcbind for the ports of mounting
# and locking, which would change with each start.
nfs_port() {
    local port protocol="${3#*/}"
    nfs_setting "$1" "$2" "${3%/*}" || return
    shift 3
    open_port "$port/$protocol" "$@"
}
