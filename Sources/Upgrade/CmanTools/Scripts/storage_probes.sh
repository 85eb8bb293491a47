# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# Questions about mounts, volumes and DRBD.

# Sets `path` to $1 without links. `readlink -f` would fail for a directory that is missing, and for a stale share.
resolve() {
    local rest="$1/" part links_left=40
    path=
    while [ -n "$rest" ]; do
        part=${rest%%/*}
        rest=${rest#*/}
        if [ "$part" = .. ]; then
            path=${path%/*}
        elif [ -L "$path/$part" ]; then
            links_left=$((links_left - 1))
            [ $links_left -gt 0 ] || unknown "$1 has a loop of links"
            capture_value readlink "$path/$part"
            case $line in /*) path= ;; esac
            rest=$line/$rest
        elif [ "${part:-.}" != . ]; then
            path=$path/$part
        fi
    done
}

# shellcheck disable=SC2034 # service_facts.sh reads the options.
note_mount() {
    case $2 in "$path" | "$path"'\040(deleted)') device=$1 mount_options=$4 ;; esac
    return 1
}

# Sets `device` and `mount_options` to those of the last mount at $1, and returns whether there is one.
find_mount() {
    resolve "$1"
    while [ "${path#* }" != "$path" ]; do path="${path%% *}\\040${path#* }"; done
    device=
    read_mounts
    any_line note_mount
    [ -n "$device" ]
}

is_mounted() {
    find_mount "$1" && answer yes
    answer no
}

fstab_has_gfs2() {
    local source type
    [ -r /etc/fstab ] || unknown '/etc/fstab cannot be read'
    while read -r source _ type _ || [ -n "$source" ]; do
        case $source in '#'*) ;; *) [ "$type" != gfs2 ] || answer yes ;; esac
    done < /etc/fstab
    answer no
}

shows_volume() {
    case $#:$1 in 1:?[-wrR]?[-m]??*) ;; *) return 1 ;; esac
}

shows_active_volume() {
    shows_volume "$@" || return
    case $1 in ????-*) return 1 ;; esac
}

# Usage: is_volume_active GROUP[/VOLUME]
is_volume_active() {
    if ! attempt lvs --noheadings -o lv_attr "$1"; then
        # A secondary of DRBD cannot read the group.
        contains "Volume group \"${1%/*}\" not found" && [ ! -e "/dev/$1" ] && answer no
        unusable
    fi
    any_line shows_active_volume && answer yes
    any_line shows_volume && answer no
    unusable
}

shows_role() {
    case $#:$1 in 1:Primary* | 1:Secondary* | 1:Unconfigured*) ;; *) return 1 ;; esac
}

names_present_minor() {
    local minor
    for minor in "$@"; do are_numbers "$@" && [ -e "/sys/block/drbd$minor" ] && return 0; done
    return 1
}

# drbdadm fails for a resource that is down, which then has no devices.
lacks_devices() {
    capture drbdadm sh-minor "$1"
    any_line are_numbers && [ -d /sys/block ] && ! any_line names_present_minor && answer yes
    answer no
}

# Without its module, DRBD has no role.
is_primary() {
    [ -e /proc/drbd ] || answer no
    attempt drbdadm role "$1"
    if any_line shows_role; then
        case $line in Primary*) answer yes ;; *) answer no ;; esac
    fi
    holds lacks_devices "$1" && answer no
    unusable
}

shows_disk_state() {
    case $#:${1%/*} in
        1:UpToDate | 1:Consistent | 1:Inconsistent | 1:Outdated | 1:DUnknown | 1:Diskless) ;;
        1:Attaching | 1:Detaching | 1:Negotiating | 1:Failed | 1:Unconfigured) ;;
        *) return 1 ;;
    esac
}

shows_lag() { shows_disk_state "$@" && [ "$1" != UpToDate/UpToDate ]; }

# DRBD prints a line for each volume.
read_disk_states() {
    capture drbdadm dstate "$1"
    any_line shows_disk_state || unusable
}

# Without a connection, the peer's disk is DUnknown or Outdated.
is_in_sync() {
    read_disk_states "$1"
    any_line shows_lag && answer no
    answer yes
}

shows_bad_disk() { shows_disk_state "$@" && [ "${1%/*}" != UpToDate ]; }

# DRBD forgets the state of a peer that it has lost, unless that peer cannot become a primary. So only the role then
# shows who has written last.
has_latest_copy() {
    read_disk_states "$1"
    any_line shows_bad_disk && answer no
    contains /DUnknown || answer yes
    is_primary "$1"
}

is_resynchronising() {
    read_disk_states "$1"
    contains Inconsistent && answer yes
    answer no
}

note_disk() {
    case $1 in /*) disks="$disks $*" ;; esac
    return 1
}

names_disk() {
    local disk
    for disk in $disks; do [ ! "$1" -ef "$disk" ] || return 0; done
    return 1
}

exposes_disk() {
    disks=
    capture drbdadm sh-ll-dev "$1"
    any_line note_disk
    [ -n "$disks" ] || unusable
    has lvm || has vgchange || answer no
    capture lvm lvmdiskscan -l
    any_line names_disk && answer yes
    contains 'LVM physical volume' && answer no
    unusable
}
