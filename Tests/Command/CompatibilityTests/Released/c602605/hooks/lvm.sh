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
        if volume_field lv_name "$(snapshot_of "$volume")" > /dev/null; then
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
