# shellcheck shell=bash
# Shared by the hooks in this directory, which are called as: HOOK NODE SSH-DESTINATION
#
# A hook runs on the workstation, and calls its functions on the node with on_node. The node needs bash 4.2 (RHEL 7).
# Each package manager's file defines these functions, with its name as their prefix:
#
#   refresh       fetches the metadata into the directory $cache
#   simulate      prints "NAME FROM TO" for each change, and writes "DOWNLOAD GROWTH" in bytes to $cache/sizes
#   offered       prints the names of the packages that have an update; it may omit those that `simulate` has listed
#   download      fetches the packages into $cache
#   install       installs them from $cache
#   needs_reboot  succeeds if the running system is older than the installed one
set -euo pipefail

node=${1:?usage: ${0##*/} NODE SSH-DESTINATION}
destination=${2:?usage: ${0##*/} NODE SSH-DESTINATION}
planned_release=${RINGBRIDGE_RELEASE:-}
# The system's own cache would not do: its timers may refresh the metadata between the download and the installation.
cache=/var/cache/ringbridge-hook
# The variables that functions can read on the node.
shared=(shared node planned_release cache health_command ignored_units lock_timeout packages)

# Ringbridge quotes a line that begins like this, wherever it is in the output.
fail() {
    printf 'Error: %s\n' "$*" >&2
    exit 1
}

warn() { printf 'ringbridge-warning %s\n' "$*"; }

# Prints a bash script that calls a function of this hook. The arguments are quoted, so they stay data.
script_for() {
    # Without -u, which rejects empty arrays before bash 4.4.
    echo 'set -eo pipefail; shopt -s inherit_errexit 2> /dev/null || true; umask 022'
    # shellcheck disable=SC2016  # the node expands it
    echo 'export LC_ALL=C PATH=$PATH:/usr/sbin:/sbin'
    declare -p "${shared[@]}" 2> /dev/null || true
    declare -f
    printf '%q ' "$@"
    echo '< /dev/null'
}

# Calls a function of this hook on the node, as root. The exit status is 255 if ssh fails.
on_node() {
    local options=(-T -o BatchMode=yes -o ConnectTimeout=30 -o ServerAliveInterval=15)
    # shellcheck disable=SC2016  # the node expands it
    local as_root='if [ "$(id -u)" = 0 ]; then exec bash -s; else exec sudo -n bash -s; fi'
    [ -z "${RINGBRIDGE_SSH_CONFIG:-}" ] || options+=(-F "$RINGBRIDGE_SSH_CONFIG")
    # The login shell may be tcsh.
    ssh "${options[@]}" -- "$destination" "exec sh -c '$as_root'" <<< "$(script_for "$@")"
}

# The delay lets ssh return first. The driver waits for the new boot id.
reboot_node() {
    echo "rebooting $node"
    on_node systemd-run --quiet --on-active=2 --timer-property=AccuracySec=1 systemctl reboot
    printf '\nringbridge-reboot yes\n'
}

# All functions below run on the node.

os_release() {
    # shellcheck source=/dev/null
    (. /etc/os-release && echo "${!1}")
}

# An installed tool proves nothing: Debian packages all three.
package_manager() {
    local name
    for name in $(os_release ID) $(os_release ID_LIKE); do
        case $name in
            debian | ubuntu) echo apt ;;
            rhel | fedora | centos | almalinux | rocky | ol) echo dnf ;;
            suse | sles | sles_sap | opensuse) echo zypper ;;
            *) continue ;;
        esac
        return
    done
    fail "$node runs $(os_release ID), which these hooks do not know; write an upgrade-system hook for it"
}

# Calls a function of the node's package manager.
manager() {
    local name
    name=$(package_manager) || exit
    declare -F "${name}_$1" > /dev/null || fail "$node uses $name, but the hooks' directory has no $name.sh"
    "${name}_$1"
}

# Fails if a package is half installed or a unit has failed. The arguments, if any, are the site's own check.
# shellcheck disable=SC2154  # settings.sh sets ignored_units
check_system() {
    local found unit failed=()
    if [ "$(package_manager 2> /dev/null)" = apt ]; then
        found=$(dpkg --audit | awk '/^ [^ ]/ { printf " %s", $1 }')
        [ -z "$found" ] || fail "packages are not fully installed on $node:$found; run dpkg --configure --pending"
    fi
    found=$(systemctl list-units --state=failed --no-legend --plain)
    while read -r unit _; do
        [[ -z $unit || " ${ignored_units[*]} " == *" $unit "* ]] || failed+=("$unit")
    done <<< "$found"
    [ ${#failed[@]} = 0 ] || fail "units have failed on $node: ${failed[*]}; fix them, or run systemctl reset-failed"
    # Its arguments may include a password.
    [ $# = 0 ] || "$@" || fail "the health check '$1' exited with status $?"
}

# Updates can lead to a later minor release of RHEL, but never to another major release or service pack.
check_release() {
    local planned=${planned_release##*-} installed
    installed=$(os_release VERSION_ID)
    [[ $planned == *.* && $(package_manager) != dnf && $installed == *.* ]] || {
        planned=${planned%%.*}
        installed=${installed%%.*}
    }
    [ -z "$planned" ] || [ "$planned" = "$installed" ] ||
        fail "updates do not take $node from $(os_release ID) $(os_release VERSION_ID) to $planned_release;" \
            "correct --release, or use hooks that upgrade the release"
}

# Seeds the directory $2 with the metadata in $1, so that only what has changed is fetched.
copy_metadata() {
    [ ! -d "$2" ] || return 0
    mkdir -p "$2"
    [ ! -d "$1" ] ||
        tar -C "$1" --create --exclude='*.rpm' --exclude='*.pid' --exclude=lock --exclude=partial . |
        tar -C "$2" --extract || rm -rf "${2:?}"/*
}

# When process 1 started, in seconds since 1970.
boot_time() {
    awk -v ticks="$(getconf CLK_TCK)" '
        FILENAME == "/proc/stat" && $1 == "btime" { time += $2 }
        FILENAME != "/proc/stat" { time += $22 / ticks }
        END { printf "%d\n", time }' /proc/stat /proc/1/stat
}

# Reads times of installation, and succeeds if one is after the boot.
installed_since_boot() { awk -v boot="$(boot_time)" '$1 + 0 > boot + 0 { found = 1 } END { exit !found }'; }

# Stands in for the indicators of dnf and zypper, which not every system has.
core_rpms_changed() {
    rpm --query --all --queryformat '%{INSTALLTIME}\n' \
        kernel kernel-core kernel-default kernel-rt kernel-uek glibc systemd dbus microcode_ctl 'ucode-*' |
        installed_since_boot
}

# Reads $cache/output. rpm counts a package as installed even if its last script has failed, so the next attempt would
# find nothing to do, and might boot a kernel without its RAM disk.
check_rpm_scripts() {
    local package time
    sed -nE 's/.*%post(trans)?\(([^)]*)\) scriptlet failed.*/\2/p; s/^([^ ]*)\.rpm %posttrans script failed.*/\1/p' \
        "$cache/output" | while read -r package; do
        echo "$package $(rpm --query --queryformat '%{INSTALLTID}' -- "$package")"
    done >> "$cache/failed-scripts"
    while read -r package time; do
        [ "$(rpm --query --queryformat '%{INSTALLTID}' -- "$package")" != "$time" ] || [[ ! $time =~ ^[0-9]+$ ]] ||
            fail "a script of $package has failed on $node; fix the cause, and reinstall, update or remove that package"
    done < "$cache/failed-scripts"
}

# Prints how many bytes a new kernel needs in /boot: as many as the largest kernel and initial RAM disk there.
kernel_size() {
    local pattern total=0 size
    for pattern in 'vmlinu[xz]-*' 'init*'; do
        size=$(find /boot -maxdepth 1 -name "$pattern" ! -name '*rescue*' -printf '%s\n' | sort -n | tail -n 1)
        total=$((total + ${size:-0}))
    done
    echo "$total"
}

# The arguments are pairs of a directory and the bytes that it needs. Directories on one file system add up.
require_space() {
    local -A needed=()
    local mount free
    while [ $# -gt 0 ]; do
        mount=$(df --output=target "$1" | tail -n 1)
        free=$(($(df --output=avail --block-size=1 "$1" | tail -n 1)))
        needed[$mount]=$((${needed[$mount]:-0} + ($2 > 0 ? $2 : 0)))
        [ "${needed[$mount]}" -le "$free" ] ||
            fail "$mount on $node has $((free >> 20)) MiB free, but the updates need" \
                "$((${needed[$mount]} >> 20)) MiB there; free some space"
        shift 2
    done
}

# A package manager exits with 0 if it leaves out an update that is held or cannot be resolved.
report_omissions() {
    local names
    names=$(manager offered | sort --unique | comm -23 - <(cut -d ' ' -f 1 "$cache/updates" | sort --unique)) || {
        warn "it is unknown whether $node leaves out any update"
        return
    }
    [ -z "$names" ] || warn "$node leaves out updates that are held or cannot be resolved: ${names//$'\n'/, }"
}

# Refreshes the metadata in $cache, and leaves the simulated transaction in $cache/updates.
find_updates() {
    local download growth boot=()
    echo "looking for updates on $node"
    check_release
    manager refresh
    manager simulate | sort --unique > "$cache/updates"
    report_omissions
    read -r download growth < "$cache/sizes"
    if [ -d /boot ] && grep -Eq '^(linux-image-[0-9][^ ]*|kernel(-core|-default|-uek)?) - ' "$cache/updates"; then
        boot=(/boot "$(kernel_size)")
    fi
    require_space /var/cache "$download" /usr "$growth" "${boot[@]}"
}

report_updates() {
    sed 's/^/ringbridge-update /' "$cache/updates"
    echo "ringbridge-updates $(wc -l < "$cache/updates")"
    # A forecast: the package manager decides after the installation.
    awk '$1 ~ /^(linux-image-.*|kernel(-core|-default|-rt|-uek)?|libc6|glibc|systemd|dbus|.*microcode.*|ucode-.*)$/ &&
        $3 != "-" { print "ringbridge-reboot-for", $1 }' "$cache/updates"
    if manager needs_reboot; then echo 'ringbridge-reboot yes'; else echo 'ringbridge-reboot no'; fi
}

# Changes nothing outside a scratch directory.
check_updates() {
    cache=$(mktemp --directory /var/tmp/ringbridge-check.XXXXXX)
    trap 'rm -rf "$cache"' EXIT
    # apt fetches as the user _apt.
    chmod 755 "$cache"
    find_updates
    report_updates
}

download_updates() {
    mkdir -p "$cache"
    find_updates
    [ ! -s "$cache/updates" ] || manager download
    touch "$cache/complete"
}

for part in settings job apt dnf zypper release; do
    # shellcheck source=/dev/null
    [ ! -e "$(dirname "$0")/$part.sh" ] || . "$(dirname "$0")/$part.sh"
done
