# shellcheck shell=sh
# Arguments: a script that prints the device and its lock table, the new table, and optionally the logical volume with
# the configuration under which it can be activated.
search=$1
table=$2
volume=$3
configuration=$4

look() {
    found=$(eval "$search") || { echo "$found"; return 1; }
    device=${found% *}
}

write() {
    if command -v tunegfs2; then
        tunegfs2 -o "locktable=$table" "$device"
    else
        echo y | gfs2_tool sb "$device" table "$table"
    fi
}

change() {
    look || return
    [ -n "$found$volume" ] || return 0
    [ -n "$found" ] || { echo "$volume does not have this GFS2"; return 1; }
    [ "${found##* }" = "$table" ] || { write && look; } || return
    [ "${found##* }" = "$table" ] || { echo "the lock table is unchanged"; return 1; }
    # The table is also the label, whose link udev renews after a write to this file.
    name=$(readlink -f "$device")
    [ -n "$volume" ] || echo change > "/sys/class/block/${name##*/}/uevent"
    return 0
}

[ -z "$volume" ] || lvchange -ay --config "$configuration" "$volume" || exit
change
status=$?
udevadm settle --timeout=5 > /dev/null 2>&1
# The next step deactivates the whole group, and reports if it cannot.
[ -z "$volume" ] || lvchange -an --config "$configuration" "$volume" > /dev/null 2>&1
exit $status
