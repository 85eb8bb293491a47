# shellcheck shell=bash
# Shared by the hooks in this directory, which are called as: HOOK NODE SSH-DESTINATION
set -euo pipefail

node=${1:?usage: ${0##*/} NODE SSH-DESTINATION} destination=${2:?usage: ${0##*/} NODE SSH-DESTINATION}
# shellcheck source=packaging/hooks/apt/settings.sh
. "$(dirname "$0")/settings.sh"

fail() {
    printf '%s\n' "$*" >&2
    exit 1
}

# Prints a bash script that calls a function of this hook. The arguments are quoted, so they stay data.
script_for() {
    # shellcheck disable=SC2016  # the node expands it
    echo 'set -euo pipefail; shopt -s inherit_errexit 2> /dev/null || true; export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin'
    declare -f
    printf '%q ' "$@"
    echo '< /dev/null'
}

# Calls a function of this hook on the node, as root. The exit status is 255 if ssh fails.
on_node() {
    local options=(-T -o BatchMode=yes -o ConnectTimeout=30 -o ServerAliveInterval=15)
    [ -z "${RINGBRIDGE_SSH_CONFIG:-}" ] || options+=(-F "$RINGBRIDGE_SSH_CONFIG")
    ssh "${options[@]}" -- "$destination" 'if [ "$(id -u)" = 0 ]; then exec bash -s; else exec sudo -n bash -s; fi' <<< "$(script_for "$@")"
}

# The delay lets ssh return first. The driver waits for the new boot id.
reboot_node() {
    echo "rebooting $node"
    on_node systemd-run --quiet --on-active=2 --timer-property=AccuracySec=1 systemctl reboot
}

# Runs on the node. Prints the state of the job that upgrade-system starts: running, exited (with success), failed or dead (not started).
job_state() { systemctl show --property=SubState --value apt-upgrade-hook.service; }
