# shellcheck shell=bash
# Shared by check, snapshot and restore-system. These functions run on the node.

snapshot_of() { echo "$1-before-upgrade"; }

# The kernels are not in a snapshot, because /boot is no logical volume.
kernel_archive() { echo /var/backups/boot-before-upgrade.tar; }

# Prints a field of a logical volume. Fails if there is no such volume.
volume_field() { lvs --noheadings --options "$1" -- "$2" 2> /dev/null | tr -d ' '; }

# Prints the logical volumes that hold the operating system, as GROUP/VOLUME.
system_volumes() {
    local directory device
    for directory in / /etc /usr /var /var/lib; do
        device=$(findmnt --noheadings --output SOURCE --target "$directory")
        volume_field lv_full_name "$device" ||
            fail "$directory is on $device, which is no logical volume;" \
                "replace the hooks snapshot and restore-system, or remove them, and remove lvm.sh"
    done | sort --unique
}

# Whether the volume has booted from its snapshot, which LVM deletes once it has merged it in the background.
is_being_restored() {
    [[ $(volume_field lv_attr "$1") == O* && $(dmsetup table "$(volume_field lv_dm_path "$1")") == *snapshot-merge* ]]
}

# Waits up to an hour for that.
complete_restoration() {
    local tries=1800
    is_being_restored "$1" || return 0
    echo "waiting until LVM has merged $(snapshot_of "$1")"
    lvchange --poll y -- "$1"
    while volume_field lv_name "$(snapshot_of "$1")" > /dev/null; do
        ((--tries)) || fail "LVM is still merging $(snapshot_of "$1"); watch it with lvs --all, and apply again"
        sleep 2
    done
}

# Fails unless a snapshot of size $1 can be taken of every system volume.
check_snapshots() {
    local size=${1^^} volumes volume group free bytes
    local -A needed=()
    volumes=$(system_volumes)
    # A restore would combine the old release's GRUB modules with the new release's boot loader.
    if [ -d /boot/grub ] && ! mountpoint --quiet /boot; then
        fail "/boot is part of the root file system, so a restored node might not boot; use another snapshot mechanism"
    fi
    # LVM's default unit is the mebibyte.
    [[ $size != *[0-9] ]] || size+=M
    bytes=$(numfmt --from=iec "${size%B}") || fail "'$1' is no size such as 10G; change snapshot_size in settings.sh"
    for volume in $volumes; do
        if is_being_restored "$volume"; then
            warn "LVM is still merging $(snapshot_of "$volume"); the hook snapshot will wait, and then check the space"
            continue
        elif volume_field lv_name "$(snapshot_of "$volume")" > /dev/null; then
            fail "the snapshot $(snapshot_of "$volume") already exists;" \
                "if you no longer need it, remove it with lvremove"
        fi
        group=${volume%/*}
        needed[$group]=$((${needed[$group]:-0} + bytes))
        free=$(($(vgs --noheadings --nosuffix --units b --options vg_free -- "$group")))
        [ "${needed[$group]}" -le "$free" ] ||
            fail "the volume group $group has $((free >> 20)) MiB free, which is too little for snapshots of $1;" \
                "extend it, or change snapshot_size in settings.sh"
    done
}
