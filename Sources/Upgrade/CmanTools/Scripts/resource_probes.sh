# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# Whether a resource of rgmanager is active. `ShellProbe` chooses the function.

# An error of the shell or of Python shows that a script has failed. `kill` only complains about an old pid file.
shows_crash() {
    case $* in
        *kill:*) return 1 ;;
        *': line '[0-9]*': '* | *': '[0-9]*': '* | Traceback*) ;;
        *) return 1 ;;
    esac
}

# Usage: script_runs FILE NAME SERVICE [STATUS]. A script that fails exits with 1 or 2 too, so only 3 means stopped, and
# the STATUS that `plan` has learnt.
script_runs() {
    local stopped="$4"
    export OCF_RESKEY_file="$1" OCF_RESKEY_name="$2" OCF_RESKEY_service_name="$3"
    # rgmanager's script.sh lets the file have arguments.
    # shellcheck disable=SC2086
    if [ -e "$1" ]; then set -- "$1"; else set -- $1; fi
    [ -e "$1" ] || need "$1"
    if [ -z "$stopped" ]; then "$@" status > /dev/null 2>&1; else output=$("$@" status 2>&1); fi
    status=$?
    case $status in
        0) answer yes ;;
        3) answer no ;;
        "$stopped") any_line shows_crash || answer no ;;
    esac
    unknown "\`$1 status\` exits with $status${line:+: $line}"
}

# Its daemon is clurgmgrd before RHEL 6.
runs_rgmanager() {
    find_processes rgmanager && answer yes
    runs clurgmgrd
}

# Usage: started_unicast OLDEST LATEST. cman creates its socket at each start.
started_unicast() {
    local started
    attempt grep 'transport *= *.udpu' /etc/cluster/cluster.conf
    contains udpu || answer no
    capture_value stat -c %Y /var/run/cman_client
    started=$line
    capture_value date +%s
    are_numbers "$started" "$line" || unusable
    [ $((line - started)) -le "$1" ] && [ $((line - started)) -ge "$2" ] && answer yes
    answer no
}

# The process of $1.pid, or of a pid file in the directory $1.
daemon_runs() {
    local file number
    for file in "$1.pid" "$1"/*.pid; do
        [ -s "$file" ] || continue
        number=
        read -r number _ < "$file"
        are_numbers "$number" || unknown "$file has no process id"
        kill -0 "$number" && answer yes
    done
    answer no
}

shows_process() {
    local program="${1##*/}"
    [ $# = 0 ] || shift
    # shellcheck disable=SC2254
    case "$program $* " in $pattern) ;; *) return 1 ;; esac
}

# Each argument is a pattern for the name of a program and its arguments, with a blank after each.
process_runs() {
    capture ps -eo args
    contains COMMAND || unusable
    for pattern in "$@"; do any_line shows_process && answer yes; done
    answer no
}

guest_runs() {
    # A service may have stopped libvirtd. Xen answers without it.
    if [ -d /var/run/libvirt/qemu ] && [ ! -d /proc/xen ] && ! find_processes libvirtd; then
        holds process_runs 'qemu*' 'kvm *' || answer no
        unknown 'qemu runs without libvirtd, which alone knows its guest'
    fi
    capture virsh list
    contains ' State' || unusable
    output=${output#* State}
    contains " $1 " && answer yes
    answer no
}

# Usage: agent_runs PATTERN VARIABLE=VALUE... A stock agent may fail for a stopped resource, or without its storage. The
# absence of any process like PATTERN then decides. `export` keeps passwords out of the list of processes.
agent_runs() {
    local processes="$1"
    shift
    export "${@?}"
    need bash
    bash -c "$ringbridge_wrapper" wrapper status > /dev/null 2>&1
    case $? in
        0) answer yes ;;
        7) answer no ;;
        5) cause='its agent is missing, or cannot be run' ;;
        *) cause="its agent's \`status\` fails" ;;
    esac
    [ -z "$processes" ] || holds process_runs "$processes" || answer no
    unknown "$cause"
}
