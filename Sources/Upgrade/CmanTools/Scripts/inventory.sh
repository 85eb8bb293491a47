# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# What only `plan` asks an old node: `CmanHost`, `StorageSurvey`, `OldAgents` and `CmanClients`.

list_addresses() {
    read_addresses
    answer_with_output
}

# Prints the address that ssh has reached, and the one from which the route leads back. sudo removes the variable, so
# this looks among the shell's ancestors too.
connection_addresses() {
    local connection="$SSH_CONNECTION" parent=$$
    while [ -z "$connection" ] && [ "$parent" -gt 1 ] && identify "$parent"; do
        output=$(tr '\0' '\n' < "/proc/$pid/environ")
        any_line is_connection && connection=${line#*=}
    done
    [ -n "$connection" ] || answer no
    # shellcheck disable=SC2086
    set -- $connection
    capture ip route get "${1#::ffff:}"
    contains ' dev ' || unusable
    echo "${3#::ffff:}"
    contains ' src ' && output=${output#* src } && echo "${output%%[ "$newline"]*}"
    answer yes
}

is_connection() { [ "${1%%=*}" = SSH_CONNECTION ]; }

has_init_script() {
    [ -x "/etc/init.d/$1" ] && answer yes
    answer no
}

# chkconfig prints nothing, and exits with 1 both for "off" and for a failure. So the links confirm that.
starts_at_boot() {
    [ -x "/etc/init.d/$1" ] || answer no
    attempt chkconfig "$1" && answer yes
    [ "$status" = 1 ] || unusable
    has_boot_link 35 "$1" && answer yes
    answer no
}

# A cman without the tool validates nothing.
is_reloadable() {
    has ccs_config_validate || answer yes
    ccs_config_validate 2>&1 && answer yes
    answer no
}

# Usage: list_settings DIRECTORY. Prints the name and the value of each file. A shell's `read` may ask for one byte at a
# time, which a file in /proc need not support.
list_settings() {
    local setting
    [ -d "$1" ] || answer no
    for setting in "$1"/*; do
        capture_value cat "$setting"
        printf '%s %s\n' "${setting##*/}" "$line"
    done
    answer yes
}

list_fstab() {
    local entry
    [ -e /etc/fstab ] || answer no
    while read -r entry || [ -n "$entry" ]; do printf '%s\n' "$entry"; done < /etc/fstab && answer yes
    unknown '/etc/fstab cannot be read'
}

# Usage: list_clustered TOOL FIELDS. Without a group, LVM may print nothing, so it must then show that it works.
list_clustered() {
    find_processes clvmd || answer no
    capture "$1" --noheadings -o "$2"
    [ -z "$output" ] || answer_with_output
    capture "$1" --version
    contains 'LVM version' || unusable
    answer no
}

# Prints the resources of DRBD whose primary the node is. `drbdadm role` also fails for a resource that is down, so the
# kernel must confirm that no primary was missed.
list_primaries() {
    local resource state found=no
    [ -e /proc/drbd ] || answer no
    capture drbdadm sh-resources
    for resource in $output; do
        attempt drbdadm role "$resource"
        any_line shows_role && [ "${line%/*}" = Primary ] && echo "$resource" && found=yes
    done
    while read -r state; do
        case $found:$state in no:*:Primary/*) unknown "\`drbdadm role\` fails for a primary in /proc/drbd" ;; esac
    done < /proc/drbd
    answer $found
}

# A line for each mounted GFS2: its lock protocol, and its name.
list_lock_protocols() {
    local directory protocol
    for directory in /sys/fs/gfs2/*; do
        [ -d "$directory" ] || continue
        read -r protocol < "$directory/lock_module/proto_name" || protocol=unknown
        echo "$protocol ${directory##*/}"
    done
    answer yes
}

# Replaces /dev/dm-N in `device` with its name in /dev/mapper.
name_mapping() {
    local number name
    capture_value stat -L -c %t:%T "$device"
    number=$line
    for name in /dev/mapper/*; do
        [ -e "$name" ] || continue
        capture_value stat -L -c %t:%T "$name"
        [ "$line" != "$number" ] || device=$name
    done
}

shows_table() {
    case $* in
        'Lock '[Tt]'able: '*) table=$3 ;;
        *' = "'*'"') table=${line#*\"} && table=${table%\"} ;;
        *) return 1 ;;
    esac
}

# Prints the directory, device, UUID and lock table of each mounted GFS2. The table comes from the tool that a rollback
# needs. An unknown value is `-`.
list_gfs2() {
    local directory type uuid
    while read -r device directory type _; do
        [ "$type" = gfs2 ] || continue
        case $device in /dev/dm-*) name_mapping ;; esac
        uuid=
        table=
        attempt blkid -c /dev/null "$device" && contains ' UUID="' && uuid=${output#* UUID=\"} && uuid=${uuid%%\"*}
        if has tunegfs2; then
            attempt tunegfs2 -l "$device"
        else
            attempt gfs2_tool sb "$device" table < /dev/null
        fi
        any_line shows_table
        printf '%s %s %s %s\n' "$directory" "$device" "${uuid:--}" "${table:--}"
    done < /proc/mounts && answer yes
    unknown '/proc/mounts cannot be read'
}

# The maps of autofs that name a cluster file system.
list_automount_maps() {
    local entry map named=''
    [ ! -f /etc/auto.master ] || while read -r entry || [ -n "$entry" ]; do
        named="$named ${entry%%#*}"
    done < /etc/auto.master
    for map in /etc/auto.* /etc/autofs/* $named; do
        map=${map#file:}
        [ -f "$map" ] || continue
        attempt grep -cE '^[^#]*fstype=(gfs|ocfs2)' "$map"
        any_line are_numbers || unusable
        [ "$line" = 0 ] || echo "$map"
    done
    answer yes
}

# Prints a line with the mode, the content in hexadecimal and the path of each file below $1. Schemas are large, and no
# agent reads them. drbd.sh belongs to a package that the new system has too.
list_agents() {
    local file content
    cd "$1" || unknown "$1 cannot be read"
    need find
    need stat
    find . -follow -type f ! -name '*.rng' ! -path './relaxng/*' ! -name 'drbd.*' | while IFS= read -r file; do
        case $file in ./*) ;; *) continue ;; esac
        content=$(od -An -v -tx1 "$file" | tr -d ' \n')
        [ -n "$content" ] || [ ! -s "$file" ] || unknown "$1/$file cannot be read"
        capture_value stat -L -c %a "$file"
        printf '%s x%s %s\n' "$line" "$content" "$file"
    done && answer yes
}

print_client() {
    local name
    case $1 in /proc/*/maps:[1-9]*) read -r _ name < "${1%/*}/status" && printf '%s\n' "$name" ;; esac
    return 1
}

# The names of the processes that have loaded one of the cluster's libraries. grep fails for each that has just ended.
list_cman_clients() {
    need grep
    output=$(grep -cE '/lib(cman|magma|dlm)[._]' /proc/[0-9]*/maps)
    contains /maps: || unknown 'grep gives no answer'
    any_line print_client
    answer yes
}
