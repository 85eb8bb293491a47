# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# The lock and the log of `ShellAgent`, and what several changes need.

# Usage: claim DIRECTORY OWNER TAKES_OVER HOST. Prints the holder. A step that a killed driver has left comes first.
claim() {
    local holder
    capture_value uname -n
    [ "$line" = "${4:-$line}" ] || answer no
    umask 077
    [ -d "$1" ] || capture mkdir -p "$1"
    if [ "$3" = true ] || [ ! -s "$1/owner.json" ]; then printf %s "$2" > "$1/owner.json"; fi
    while holds step_runs "$1"; do capture sleep 1; done
    read -r holder < "$1/owner.json"
    printf %s "$holder"
    answer yes
}

# Usage: run_step DIRECTORY LOG FIELDS COMMAND. The output goes to a file, so that the step survives the connection, and
# a daemon that it starts holds no pipe.
run_step() {
    cd / || exit
    read_boot_id
    echo "$$ $boot_id" > "$1/step" || exit
    rm -f "$1/output"
    # shellcheck disable=SC2094
    exec 4> "$1/output" 5< "$1/output"
    (eval "$4") >&4 2>&4 4>&- 5<&-
    status=$?
    rm -f "$1/step"
    umask 077
    printf '{"time":%s,"status":%s,%s\n' "$(date +%s)" $status "$3" >> "$2"
    tail -n 20 <&5
    exit $status
}

in_order() {
    local part
    for part in "$@"; do eval "$part" || return; done
}

# Usage: retry SECONDS COMMAND...
retry() {
    local left="$1"
    shift
    until "$@"; do
        left=$((left - 1))
        [ $left -gt 0 ] || return 1
        sleep 1
    done
}

has_ended() { ! find_processes "$1"; }

# The `sync` of RHEL 4 to 6 ignores its argument and flushes every file system, which can take long beside a busy
# service. Those systems have `python`, and the later ones a `sync` that flushes only the file.
flush() {
    python -c 'import os, sys; os.fsync(os.open(sys.argv[1], os.O_RDONLY))' "$1" 2> /dev/null || sync "$1"
}

# Usage: write_file PATH FORMAT. The copy keeps the owner and the mode. printf is built in, so no process has the
# passwords as arguments.
write_file() {
    local new="$1.ringbridge-new"
    mkdir -p "${1%/*}/" || return
    (
        umask 077
        [ ! -e "$1" ] || cp -p "$1" "$new" || exit
        # shellcheck disable=SC2059
        printf "$2" > "$new" && flush "$new" && mv -f "$new" "$1" && flush "${1%/*}/"
    )
}

disable_at_boot() {
    chkconfig "$1" off || return
    ! has_boot_link 2345 "$1" || unknown "a link in /etc/rc?.d still starts $1"
}

enable_at_boot() { chkconfig "$1" on && chkconfig "$1"; }
