# shellcheck shell=sh
# Prints the directory, device, UUID and lock table of each mounted GFS2. The table comes from the tool that a rollback
# needs. An unknown value is `-`.
while read -r device directory type _; do
    [ "$type" = gfs2 ] || continue
    case $device in
        /dev/dm-*)
            number=$(stat -L -c %t:%T "$device") || exit
            for name in /dev/mapper/*; do [ "$(stat -L -c %t:%T "$name")" != "$number" ] || device=$name; done
            ;;
    esac
    uuid=$(blkid -c /dev/null "$device" | sed -n 's/.* UUID="\([^"]*\)".*/\1/p')
    if command -v tunegfs2 > /dev/null; then
        table=$(tunegfs2 -l "$device" | sed -n 's/^Lock [Tt]able: *//p')
    else
        table=$(gfs2_tool sb "$device" table < /dev/null | sed -n 's/.* = "\(.*\)"$/\1/p')
    fi
    printf '%s %s %s %s\n' "$directory" "$device" "${uuid:--}" "${table:--}"
done < /proc/mounts
