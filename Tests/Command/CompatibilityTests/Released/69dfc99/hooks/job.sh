# shellcheck shell=bash disable=SC2154  # common.sh sets node
# Runs a function on the node in a systemd unit, so that a lost connection does not interrupt it.
#
# The job holds a lock while it runs, and leaves its exit status in a file. Both can be read while systemd itself is
# being upgraded. The unit succeeds even if the function fails, so that it does not stay behind as a failed unit.

job_unit=ringbridge-hook.service
job_directory=/run/ringbridge-hook
job_log=/var/log/ringbridge-hook.log
stack_units=(corosync.service pacemaker.service pacemaker_remote.service)
shared+=(job_unit job_directory job_log stack_units)
# For how many seconds the node may be unreachable while the job runs.
unreachable_limit=1800

# Starts the job unless one is running, passes on its output, and fails if it fails.
run_job() {
    local seen=0 answered=$SECONDS status line previous='' cause=''
    echo "the log on $node is $job_log"
    on_node start_job "$@"
    while true; do
        status=255
        # Lines without a mark come from ssh or from a login script.
        while IFS= read -r line; do
            case $line in
                '|'*)
                    printf '%s\n' "${line#|}"
                    seen=$((seen + 1))
                    # A package's script prints its reason just before dpkg or rpm reports the failure.
                    [[ -n $cause || ! $line =~ ^.(dpkg:\ error\ processing|(error|warning):\ %) ]] || cause=$previous
                    [ "$line" = '|' ] || previous=${line#|}
                    ;;
                status=*) status=${line#status=} ;;
                following) answered=-1 ;;
            esac
        done < <(on_node follow_job "$seen")
        [ "$status" = 255 ] || break
        [ "$answered" != -1 ] || answered=$SECONDS
        ((SECONDS - answered < unreachable_limit)) ||
            fail "$node has not answered for $unreachable_limit s; check its console"
        echo "the connection to $node is lost; the job goes on"
        sleep 5
    done
    [ "$status" != 0 ] || return 0
    [ -z "$cause" ] || echo "the last line before the failure was: $cause"
    fail "the job on $node has failed or was interrupted; read $job_log there, fix the cause, and apply again"
}

# All functions below run on the node.

job_is_running() { [ -e "$job_directory/lock" ] && ! flock --shared --nonblock "$job_directory/lock" true; }

start_job() {
    local tries=300
    mkdir -p "$job_directory"
    exec 9> "$job_directory/starting"
    flock 9
    ! job_is_running || return 0
    rm -f "$job_directory"/{started,status}
    [ ! -e "$job_log" ] || mv -f "$job_log" "$job_log.old"
    : > "$job_log"
    (umask 077 && script_for supervise "$@" > "$job_directory/script")
    systemctl reset-failed "$job_unit" 2> /dev/null || true
    systemd-run --quiet --unit="$job_unit" flock --close "$job_directory/lock" bash "$job_directory/script" 9>&-
    until [ -e "$job_directory/started" ]; do
        ((--tries)) || fail "$job_unit does not start on $node; read journalctl -u $job_unit"
        sleep 0.1
    done
}

# Prints the log after its first $1 lines until the job has ended, and then the result.
follow_job() {
    printf '\nfollowing\n'
    mkdir -p "$job_directory"
    flock --shared "$job_directory/lock" true &
    tail --lines="+$(($1 + 1))" --follow --sleep-interval=0.2 --pid=$! "$job_log" | sed --unbuffered 's/^/|/' || true
    # The connection has ended, but not the job.
    ! job_is_running || exit
    # Only a job that was killed leaves a failed unit.
    systemctl reset-failed "$job_unit" 2> /dev/null || true
    if grep -qsx 0 "$job_directory/status"; then printf '\nstatus=0\n'; else printf '\nstatus=1\n'; fi
}

supervise() {
    local status=0
    exec >> "$job_log" 2>&1
    touch "$job_directory/started"
    # In the background, because bash ignores `set -e` in a command whose status is tested.
    without_stack "$@" &
    wait $! || status=$?
    echo "$status" > "$job_directory/status"
}

# The driver has masked the cluster stack, but a package script can unmask a unit. The assertion keeps systemd from
# starting it even then, and lapses with this process, however that ends.
without_stack() {
    local unit
    masked_units=()
    trap release_stack EXIT
    for unit in "${stack_units[@]}"; do
        [ ! -c "/etc/systemd/system/$unit" ] || masked_units+=("$unit")
        mkdir -p "/run/systemd/system/$unit.d"
        printf '[Unit]\nAssertPathExists=!/proc/%s\n' $$ > "/run/systemd/system/$unit.d/ringbridge-hook.conf"
    done
    systemctl daemon-reload
    "$@" &
    wait $!
}

release_stack() {
    local unit
    for unit in "${stack_units[@]}"; do
        rm -f "/run/systemd/system/$unit.d/ringbridge-hook.conf"
        rmdir --ignore-fail-on-non-empty "/run/systemd/system/$unit.d"
    done
    for unit in "${masked_units[@]}"; do
        [ -c "/etc/systemd/system/$unit" ] || systemctl mask "$unit"
    done
    systemctl daemon-reload
}
