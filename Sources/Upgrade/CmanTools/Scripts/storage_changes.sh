# shellcheck shell=dash
# shellcheck disable=SC2034,SC2154 # common.sh sets and reads the other variables.
# The changes to the storage that both sides can reach. Each can be repeated.

# clvmd has stopped everywhere by the time that this is used.
unlocked='global{locking_type=0}'

edit_fstab() { sed -r -i "$1" /etc/fstab && flush /etc/fstab && flush /etc; }

disable_gfs2() {
    edit_fstab 's/^[[:space:]]*[^#[:space:]]+[[:space:]]+[^[:space:]]+[[:space:]]+gfs2([[:space:]]|$)/#ringbridge#&/'
}

enable_gfs2() { edit_fstab 's/^#ringbridge#//'; }
stop_if_running() { has_ended "$1" || "/etc/init.d/$1" stop; }
mount_once() { find_mount "$1" || mount "$1"; }

shows_attributes() {
    case $#:$1 in
        1:[wr][-z]???c) is_clustered=y ;;
        1:[wr][-z]????) is_clustered=n ;;
        *) return 1 ;;
    esac
}

has_cluster_flag() {
    capture vgs --noheadings -o vg_attr --config "$unlocked" "$1"
    any_line shows_attributes || unusable
    [ "$is_clustered" = "$2" ]
}

# Usage: set_clustered GROUP y|n
set_clustered() {
    has_cluster_flag "$@" && return
    umount -a -t gfs2
    vgchange -an --config "$unlocked" "$1" && echo y | vgchange "-c$2" --config "$unlocked" "$1" &&
        has_cluster_flag "$@"
}

shows_lock_type() { [ $# -le 2 ] && [ "$1" = "$group" ] && lock_type=$2; }

is_shared() {
    local group="$1"
    attempt vgs --shared --noheadings -o vg_name,lock_type "$group"
    if [ "$status" = 0 ] && any_line shows_lock_type; then
        [ "$lock_type" = dlm ]
    else
        # LVM refuses a group of clvmd.
        contains lustered clvm || unusable
        return 1
    fi
}

share_group() {
    is_shared "$1" && return
    vgchange -an "$1" && vgchange --yes --lock-type dlm "$1" && is_shared "$1"
}

# Without use_lvmlockd, vgchange succeeds and changes nothing.
unshare_group() {
    is_shared "$1" || return 0
    vgchange --lock-stop "$1"
    vgchange --yes --lock-type none --lockopt force "$1" && ! is_shared "$1"
}

# $1 is the group as the device mapper spells it. A volume that stays is named by the next gate. Each pass frees the
# layer below.
remove_mappings() {
    local again=true name
    need dmsetup
    while $again; do
        again=false
        for name in $(dmsetup ls); do
            case $name in "$1"-[!-]*) dmsetup remove "$name" && again=true ;; esac
        done
    done
    return 0
}

disconnect_replica() { [ ! -e /proc/drbd ] || drbdadm down "$1"; }

# `drbdadm role` fails for a resource that is down, and `drbdadm up` only fails for one that is not.
connect_replica() {
    [ -e /proc/drbd ] || modprobe drbd || return
    attempt drbdadm role "$1"
    any_line shows_role && [ "${line%/*}" != Unconfigured ] && return
    drbdadm up "$1"
}

# Sets `device` and `present`, its lock table. Returns whether the node has the disk.
find_table() {
    output=$(eval "$search")
    status=$?
    last_line
    case $status:$line in
        0:absent) return 1 ;;
        0:/*' '*) ;;
        *) unknown "the search for the disk has failed${line:+: ${line#ringbridge-answer unknown }}" ;;
    esac
    device=${line% *}
    present=${line##* }
}

write_table() {
    if has tunegfs2; then
        tunegfs2 -o "locktable=$table" "$device"
    else
        echo y | gfs2_tool sb "$device" table "$table"
    fi
}

replace_table() {
    if ! find_table; then
        [ -z "$volume" ] || unknown "$volume does not have this GFS2"
        return 0
    fi
    [ "$present" = "$table" ] || { write_table && find_table; } || return
    [ "$present" = "$table" ] || unknown 'the lock table is unchanged'
    # The table is also the label, whose link udev renews after a write to this file.
    resolve "$device"
    [ -n "$volume" ] || echo change > "/sys/class/block/${path##*/}/uevent"
    return 0
}

# Usage: change_lock_table SEARCH TABLE [VOLUME CONFIGURATION]. SEARCH is a command that prints the device and its table.
change_lock_table() {
    local search="$1" table="$2" volume="$3" outcome
    [ -z "$volume" ] || lvchange -ay --config "$4" "$volume" || return
    (replace_table)
    outcome=$?
    udevadm settle --timeout=5 > /dev/null 2>&1
    # The next step deactivates the whole group, and reports if it cannot.
    [ -z "$volume" ] || lvchange -an --config "$4" "$volume" > /dev/null 2>&1
    return $outcome
}
