# shellcheck shell=dash
# shellcheck disable=SC2154 # prepare_steps.sh sets the other variables.
# The packages and units of prepare.sh. In a list of packages, `a,b` is the first of the two that the system can get.

policy=/usr/sbin/policy-rc.d
policy_mark='# prepare.sh starts no service'

is_installed() {
    case $manager in
        apt) [ "$(dpkg-query -W -f '${db:Status-Status}' -- "$1" 2> /dev/null)" = installed ] ;;
        dnf) rpm -q --quiet --whatprovides -- "$1" ;;
    esac
}

# apt takes an unknown name for a pattern, so the answer must have that very name.
is_available() {
    case $manager in
        apt)
            [ -n "$has_lists" ] || apt-get -qq update || note "apt-get update has failed: see $log"
            has_lists=yes
            apt-cache policy -- "$1" | grep -A2 -xF -- "$1:" | grep -q 'Candidate: [0-9]'
            ;;
        dnf) [ -n "$(dnf -q -y repoquery --whatprovides "$1")" ] ;;
    esac
}

# Debian starts a daemon when it installs it, unless this file objects.
forbid_starts() {
    allow_starts
    [ ! -e $policy ] || mv $policy "$state/policy-rc.d" || return
    printf '#!/bin/sh\n%s\nexit 101\n' "$policy_mark" > $policy && chmod 755 $policy
}

allow_starts() {
    ! grep -qsxF "$policy_mark" $policy || rm $policy
    [ ! -e "$state/policy-rc.d" ] || mv "$state/policy-rc.d" $policy
}

install_now() {
    local status
    [ "$manager" = apt ] || { run dnf -y --setopt=install_weak_deps=False install "$@"; return; }
    forbid_starts && run dpkg --force-confold --configure --pending &&
        run apt-get -q -y --no-install-recommends --no-remove -o Dpkg::Options::=--force-confold install "$@"
    status=$?
    allow_starts
    return $status
}

# Usage: select_packages REPORT PACKAGE... Sets `selected` to those that are not installed yet.
select_packages() {
    local report="$1" choices name
    shift
    selected=
    for choices; do
        choices=$(echo "$choices" | tr , ' ')
        for name in $choices; do ! is_installed "$name" || continue 2; done
        for name in $choices; do
            ! is_available "$name" || { selected="$selected $name" && continue 2; }
        done
        $report "no repository has the package ${choices##* }: add one, or replace the package in prepare.sh"
    done
}

# Usage: packages apt|dnf PACKAGE... The line for the other manager does nothing.
packages() {
    [ "$1" = "$manager" ] || return 0
    shift
    has corosync || : > "$state/stack-is-new"
    select_packages block "$@"
    # shellcheck disable=SC2086
    [ -z "$selected" ] || install_now $selected || block "$manager could not install$selected"
    # Debian enables them with a configuration of its own. The driver does so when the node has joined.
    if [ -e "$state/stack-is-new" ] && has corosync; then
        disable pacemaker corosync corosync-qdevice
        rm "$state/stack-is-new"
    fi
}

# The same for packages whose name on this system is a guess.
likely_packages() {
    local name
    [ "$1" = "$manager" ] || return 0
    shift
    select_packages gap "$@"
    # shellcheck disable=SC2086
    [ -z "$selected" ] || install_now $selected || for name in $selected; do
        install_now "$name" || block "$manager could not install $name"
    done
}

# Usage: disable UNIT... Once the node has joined, a unit that runs may be Pacemaker's.
disable() {
    local unit
    for unit; do
        unit=${unit%.service}.service
        [ "$(systemctl is-enabled -- "$unit" 2> /dev/null)" != enabled ] || try systemctl -q disable -- "$unit"
        if is_active "$unit" && ! has_joined; then try systemctl stop -- "$unit"; fi
    done
}

# Usage: disable_packages PACKAGE... Disables the units and init scripts in these.
disable_packages() {
    local name unit
    for name; do
        for unit in $({ dpkg-query -L -- "$name" "$name-common" "$name-server" || rpm -ql -- "$name"; } 2> /dev/null |
            sed -n 's,.*/systemd/system/\([[:alnum:]._-]*\)\.service$,\1,p; s,.*/init\.d/\([[:alnum:]._-]*\)$,\1,p'); do
            disable "$unit"
        done
    done
}

# Usage: program PATH NAME... If PATH is missing, links it to the first program with one of the names.
program() {
    local path="$1" name found
    shift
    [ ! -e "$path" ] || return 0
    for name; do
        for found in "/usr/sbin/$name" "/usr/bin/$name" /usr/lib/postgresql/*/bin/"$name" /usr/pgsql-*/bin/"$name"; do
            [ ! -x "$found" ] || { link "$path" "$found" && return; }
        done
    done
    lacking_programs=$lacking_programs$path$newline
}

# The site's script may have installed those that `program` has not found.
require_programs() {
    local path
    while IFS= read -r path; do
        [ -z "$path" ] || [ -e "$path" ] || gap "the services name $path, which this system lacks: install it"
    done << END
$lacking_programs
END
}

# Usage: fence_agents PATH... The record lacks an agent that was a link, or came from a vendor's package.
fence_agents() {
    local path
    for path; do
        { [ -f "$path" ] && [ -x "$path" ]; } ||
            fail "the fence agent $path is missing or not executable: install its package, or copy your own there"
    done
}

# Usage: link PATH TARGET, unless PATH exists, or TARGET does not.
link() {
    [ -e "$1" ] || [ ! -e "$2" ] || { try mkdir -p -- "${1%/*}" && try ln -sT -- "$2" "$1"; }
}

# Usage: language NAME CHARSET
language() {
    [ -n "$(LC_ALL=$1.$2 locale 2>&1 > /dev/null)" ] || return 0
    packages dnf "glibc-langpack-${1%_*}"
    packages apt locales
    [ "$manager" != apt ] || { add_line /etc/locale.gen "$1.$2 $2" && try locale-gen --keep-existing; }
}
