# shellcheck shell=sh
# Starts the agent on a node, and leaves nothing behind. `AgentOutput.Notice` has the words that it prints.
# `Launcher` joins these lines for a login shell such as csh, so they must have no exclamation mark.

# A login script may not have ended its last line.
say() { printf "\n%s\n" "ringbridge-$*"; }

safe() {
    case $(stat -L -c "%u %g %A" "$1") in
        "0 "*" d"????????[tT] | "0 0 "????????-? | "0 "*" "?????-??-?) ;;
        *) return 1 ;;
    esac
}

# `StrictModes` for root: each existing part of the path must be root's, and writable only by root or else a sticky
# directory.
trust() {
    for part in "$1" "$(readlink -m "$1")"; do
        case $part in /*) ;; *) say untrusted "$1"; exit ;; esac
        while :; do
            if [ -e "$part" ]; then safe "$part" || { say untrusted "$part"; exit; }; fi
            [ "$part" = / ] && break
            part=${part%/*}
            part=${part:-/}
        done
    done
}

has_version() { [ "$("$1" --version < /dev/null)" = "$2" ]; }
is_intact() { [ "$(sha256sum < "$1")" = "$2  -" ] && has_version "$1" "$3"; }

# Usage: start_packaged VERSION
start_packaged() {
    PATH=$PATH:/sbin:/usr/sbin cman_tool status > /dev/null 2>&1 < /dev/null && say cman && exit
    program=$(command -v ringbridge 2> /dev/null)
    case $program in
        /*) trust "$program"; has_version "$program" "$1" && exec "$program" upgrade step "$program" ;;
    esac
    say missing "$(uname -m)"
}

# Usage: start_copy PATH DIGEST VERSION SIZE DIRECTORY
start_copy() {
    trust "$1"
    [ -x "$1" ] && is_intact "$@" && say ready && exec "$1" upgrade step "$1"
    directory=$5
    [ -d "$directory" ] || directory=
    copy=/proc/self/fd/3
    # shellcheck disable=SC2094
    file=$(mktemp "$directory/.ringbridge.XXXXXX") && chmod 700 "$file" && exec 3< "$file" 4> "$file" && rm "$file" &&
        say send && head -c "$4" >&4 && exec 4>&- && is_intact $copy "$2" "$3" &&
        say ready && exec $copy upgrade step "$1" $copy
    say refused
}
