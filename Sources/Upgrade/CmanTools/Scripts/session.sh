# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# Runs the commands of one request, and prints a reply as the agent does. `NodeShell` reads it.

# Sets `pid` and `parent` from /proc/$1.
identify() {
    local fields
    read -r fields < "/proc/$1/stat" || return
    pid=${fields%% *}
    fields=${fields##*) ? }
    parent=${fields%% *}
}

# Kills the worker and its descendants, except for the caller. Each is stopped first, so that it starts no other.
kill_worker() {
    local own known='' tree=" $worker " process
    identify self && [ "$parent" = "$worker" ] || return
    own=$pid
    kill -STOP "$worker"
    while [ "$known" != "$tree" ]; do
        known=$tree
        for process in /proc/[0-9]*; do
            identify "${process#/proc/}" || continue
            case " $own$tree" in *" $pid "*) continue ;; esac
            case $tree in *" $parent "*) kill -STOP "$pid" && tree="$tree$pid " ;; esac
        done
    done
    printf '\000late'
    # shellcheck disable=SC2086
    kill -KILL $tree
}

# Gives a sign of life every second, and enforces the deadline, even after the connection has gone. The worker announces
# each command with SIGURG, which is harmless before the trap is set.
watch_worker() {
    waited=0
    trap 'waited=-1' URG
    trap '' PIPE HUP
    # A service's script may run `killall sleep`, which must not make the node look hung.
    while { sleep 1 > /dev/null 3>&- || [ $? -gt 128 ]; } && kill -0 "$worker"; do
        (echo >&3)
        waited=$((waited + 1))
        if [ "$deadline" -gt 0 ] && [ $waited -ge "$deadline" ]; then
            kill_worker
            return
        fi
    done
}

# A shell variable cannot hold a NUL, so that separates the outputs. Each is cut at 4 MiB.
work() {
    worker=$$
    [ -z "$has_proc" ] || { identify self && worker=$pid; }
    watch_worker < /dev/null &
    watcher=$!
    while [ $# -gt 0 ]; do
        kill -URG $watcher
        printf '\nringbridge-running %s\n' "$1" >&3
        result=$(exec 3>&- < /dev/null && eval "$2")
        printf '\000%.4194304s' "$?:$result"
        shift 2
    done
    kill -KILL $watcher
    wait $watcher
}

# Usage: run_commands SECONDS [NAME COMMAND]... Each may take so long, or with 0 for ever. Statuses and outputs are in
# hexadecimal, so that no output can pass for a reply.
run_commands() {
    deadline=$1
    shift
    case $PATH in *:/sbin:/usr/sbin) ;; *) PATH=$PATH:/sbin:/usr/sbin ;; esac
    export PATH LC_ALL=C
    # The /proc of another namespace would name the wrong processes.
    has_proc=
    if identify self 2> /dev/null && [ "$pid" = $$ ]; then has_proc=yes; else deadline=0; fi
    { reply=ok$(work "$@" | od -An -v -tx1 | sed 's/ 00/,/g' | tr -d ' \n'); } 3>&1 2> /dev/null
    for encoder in od sed tr; do has $encoder || reply="$encoder is not installed"; done
    printf '\nringbridge-reply {"reply":{"text":{"_0":"%s"}}}\n' "$reply"
}
