# shellcheck shell=bash
# Shared by snapshot and restore-system. These functions run on the node.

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
            fail "$directory is on $device, which is no logical volume; replace the hooks snapshot and restore-system, or remove them"
    done | sort --unique
}
