# shellcheck shell=dash
# shellcheck disable=SC2034 # The other scripts read these variables.
# What all scripts share. The oldest shell is bash 3.0, with coreutils 5.2.
#
# A query ends with `answer` or `unknown`, whose line `ProbeAnswer` reads. It answers only after it has recognised
# something in a tool's output, and skips the lines that it does not know. Each command has a subshell of its own.

newline='
'
blanks=$IFS

# Usage: answer yes|no
answer() {
    printf '\nringbridge-answer %s\n' "$1"
    exit 0
}

# Usage: unknown CAUSE. In a change, this fails the step.
unknown() {
    printf '\nringbridge-answer unknown %s\n' "$1"
    exit 1
}

# Ends a query whose result is the output of its last tool.
answer_with_output() {
    printf %s "$output"
    answer yes
}

# Usage: holds PROBE ARGUMENT... For a condition in another script, which ends if the answer is unknown.
holds() {
    local result
    result=$("$@")
    case $result in
        *'ringbridge-answer yes') return 0 ;;
        *'ringbridge-answer no') return 1 ;;
    esac
    unknown "${result##*ringbridge-answer unknown }"
}

# bash 3.0 prints an error for a program that it does not find.
has() { command -v "$1" > /dev/null 2>&1; }
need() { has "$1" || unknown "$1 is not installed"; }

# Runs a tool, and sets `status` and `output`, which includes its errors.
attempt() {
    need "$1"
    tool=$*
    output=$("$@" 2>&1)
    status=$?
    return $status
}

# Ends the script, because the last tool has failed or has printed nothing that is known.
unusable() {
    last_line
    [ "$status" = 0 ] || unknown "\`$tool\` exits with $status${line:+: $line}"
    unknown "\`$tool\` prints no answer${line:+: $line}"
}

capture() { attempt "$@" || unusable; }

contains() {
    local text
    for text in "$@"; do
        case $output in *"$text"*) return 0 ;; esac
    done
    return 1
}

# Calls the function $1 with the words of each line of `output`, until it succeeds. That line stays in `line`.
any_line() {
    local result=1
    line=
    set -f
    IFS=$newline
    for line in $output; do
        IFS=$blanks
        # shellcheck disable=SC2086
        "$1" $line && result=0 && break
    done
    IFS=$blanks
    set +f
    return $result
}

last_line() { any_line false; }

# Sets `line` to the one value that a tool prints.
capture_value() {
    capture "$@"
    last_line
    [ -n "$line" ] || unusable
}

are_numbers() {
    case $* in '' | *[!0-9\ ]*) return 1 ;; esac
}

# Sets `pids`, and returns whether there are any. A pidof that fails looks like one that finds nothing, so the kernel
# confirms that.
find_processes() {
    local process name
    pids=
    if attempt pidof "$1"; then
        any_line are_numbers || unusable
        pids=$line
        return 0
    fi
    [ "$status" = 1 ] || unusable
    for process in /proc/[0-9]*; do
        read -r _ name < "$process/status" && [ "$name" = "$1" ] && [ -e "$process/exe" ] &&
            pids="$pids ${process#/proc/}"
    done 2> /dev/null
    [ -n "$pids" ]
}

runs() {
    find_processes "$1" && answer yes
    answer no
}

has_program() {
    local name
    for name in "$@"; do has "$name" && answer yes; done
    answer no
}

read_mounts() {
    capture cat /proc/mounts
    contains ' 0 0' || unusable
}

list_mounts() {
    read_mounts
    answer_with_output
}

read_addresses() {
    capture ip -o addr
    contains ' inet ' ' inet6 ' || unusable
}

has_address() {
    read_addresses
    contains "inet $1/" "inet6 $1/" "inet $1 " "inet6 $1 " && answer yes
    answer no
}

# Usage: has_boot_link RUNLEVELS SCRIPT
has_boot_link() {
    local link
    for link in /etc/rc["$1"].d/S??"$2"; do [ ! -e "$link" ] || return 0; done
    return 1
}

# RHEL 8 may have only the last interpreter. Python imports from the current directory.
exec_python() {
    local python
    cd / || exit
    for python in python3 python2 python /usr/libexec/platform-python; do
        has $python && exec $python -E -S -c "$@"
    done
    need python3
}

run_python() { exec_python "$@" 2>&1; }
