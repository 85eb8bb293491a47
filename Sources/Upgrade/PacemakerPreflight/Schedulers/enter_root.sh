# shellcheck shell=sh
# Runs in a mount namespace of its own. The root $0 is read-only there, and /proc leads to the private files.
mount -n --make-rprivate / && mount -n --rbind "$0" "$0" && mount -n -o remount,bind,ro "$0" &&
    mount -n --rbind /proc "$0/proc" && exec chroot "$0" "$@"
