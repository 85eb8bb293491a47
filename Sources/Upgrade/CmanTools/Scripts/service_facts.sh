# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# Measures a service on the node that runs it, for `ServiceFacts` and `MySQLServers`.

# How many directories of each depth are searched on a file system.
search_limit=500
cut_mark='cut-short'

shows_tags() {
    case $#:$1 in 1:?*';'*) ;; *) return 1 ;; esac
}

# Usage: describe_volume VOLUME FIELDS
describe_volume() {
    capture lvs --noheadings --separator ';' -o "$2" "$1"
    any_line shows_tags || unusable
    printf %s "$line"
    answer yes
}

# Without a policy, the context of a process is just "kernel".
runs_selinux() {
    local context=''
    [ -e /selinux/enforce ] || [ -e /sys/fs/selinux/enforce ] || return 1
    read -r context < /proc/self/attr/current
    case $context in *:*:*) ;; *) return 1 ;; esac
}

enforces_selinux() {
    local file mode=''
    for file in /selinux/enforce /sys/fs/selinux/enforce; do [ ! -e $file ] || read -r mode < $file; done
    [ "$mode" = 1 ]
}

# Prints the device, what blkid knows, SELinux's label if there is one, whether the mount is read-only, whether new
# files get a label, and whether the labels are enforced. The cache of blkid may be stale.
describe_mount() {
    find_mount "$1" || unknown 'it is not mounted'
    printf '%s\n' "$device"
    case $device in /dev/*) need blkid && blkid -c /dev/null "$device" ;; esac
    stat -L -c ' CONTEXT="%C"' "$1" 2> /dev/null
    case ,$mount_options, in *,ro,*) echo ' READONLY="yes"' ;; esac
    if runs_selinux; then echo ' SELINUX="yes"'; else echo ' SELINUX="no"'; fi
    if enforces_selinux; then echo ' ENFORCING="yes"'; fi
    answer yes
}

# A share may keep root out, and a running service removes directories.
keep_findings() {
    local entry count=0 has_worked=false is_excused=false
    while IFS= read -r entry; do
        case $entry in
            /dev/null) has_worked=true ;;
            'found '*)
                [ $count -lt $search_limit ] || { echo $cut_mark && break; }
                printf '%s\n' "${entry#found }" && count=$((count + 1))
                ;;
            *': Permission denied' | *': No such file or directory') is_excused=true ;;
            failed) $is_excused || return 1 ;;
        esac
    done
    $has_worked
}

# Usage: search DIRECTORY DEPTH FORMAT TEST... It may rightly find nothing, so /dev/null shows that find works.
search() {
    local top="$1" depth="$2" format="found $3\\n"
    shift 3
    {
        find /dev/null "$top" -maxdepth "$depth" -xdev -path /dev/null -print -o -type d "$@" -printf "$format" 2>&1 ||
            echo failed
    } | keep_findings
}

# The directories that only their owner can read. The slash follows a link.
list_private_directories() {
    need find
    search "$1/" 2 '%U %u %p' ! -perm -005 ! -uid 0 -prune && answer yes
    unknown "\`find $1\` fails"
}

describe_database() {
    local kind version=''
    if [ -f "$1/global/pg_control" ]; then
        kind=postgresql
        read -r version < "$1/PG_VERSION"
        [ -n "$version" ] || unknown "$1/PG_VERSION cannot be read"
    elif [ -f "$1/mysql/user.frm" ] || [ -f "$1/mysql.ibd" ]; then
        kind=mysql
        read -r version < "$1/mysql_upgrade_info"
    else
        return 0
    fi
    version=${version%%[!0-9.]*}
    capture_value stat -L -c '%u %U' "$1"
    are_numbers "${line%% *}" || unusable
    printf '%s\n' "$kind ${version:--} $line $1"
}

# Usage: list_working_directories MOUNT. Prints those of all processes, relative to MOUNT. PostgreSQL and MySQL work in
# their data directory, so this finds a running server at any depth. It only reads links, because a share may hang.
list_working_directories() {
    local top directory
    top=$(cd "$1" && pwd -P) || return 1
    find /proc/[0-9]*/cwd -maxdepth 0 -printf '%l\n' 2> /dev/null | while IFS= read -r directory; do
        case $directory in "$top"/*) printf '%s\n' "${directory#"$top"}" ;; esac
    done
}

# Usage: list_databases MOUNT DIRECTORY... The directories are those that the agents' parameters name.
list_databases() {
    local mount="$1" directory found
    need find
    found=$(search "$mount/" 1 /%P && search "$mount/." 2 /%P -path '*/./*/*') || unknown "\`find $mount\` fails"
    found="$found
$(list_working_directories "$mount")"
    shift
    for directory in "$@"; do describe_database "$directory"; done
    printf '%s\n' "$found" | while IFS= read -r directory; do
        if [ "$directory" = $cut_mark ]; then echo $cut_mark; else describe_database "$mount$directory"; fi
    done && answer yes
}

# Prints the lines of a configuration file that the checks read. Any other might have a password.
list_settings() {
    local pattern='^[[:space:]]*(include|serverroot|documentroot)'
    [ -e "$1" ] || answer no
    attempt grep -iE "$pattern" "$1" && [ -n "$output" ] && answer_with_output
    attempt grep -ciE "$pattern" "$1"
    any_line are_numbers && [ "$line" = 0 ] && answer yes
    unknown "grep cannot read $1"
}

# Usage: describe_mysql_server PIDFILE. Prints its data directory, which is its working directory, and its socket, user
# and group.
describe_mysql_server() {
    local pid='' flags inode path socket='' listening=00010000
    read -r pid < "$1"
    are_numbers "$pid" || unknown "$1 names no process"
    capture_value readlink "/proc/$pid/cwd"
    [ -d "$line/mysql" ] || unknown "process $pid is not in a data directory"
    printf '%s\n' "$line"
    # A connection may close meanwhile.
    attempt ls -l "/proc/$pid/fd"
    while read -r _ _ _ flags _ _ inode path; do
        [ "$flags" = $listening ] && contains "socket:[$inode]" && socket=$path
    done < /proc/net/unix
    [ -n "$socket" ] || unknown "process $pid listens on no socket"
    capture_value stat -c '%U %G' "/proc/$pid"
    printf '%s\n' "$socket" "${line% *}" "${line#* }"
    answer yes
}

shows_server() { [ "$2" = Ver ]; }

list_mysql_servers() {
    local server
    for server in /usr/libexec/mysqld /usr/libexec/mariadbd /usr/sbin/mysqld /usr/sbin/mariadbd \
        /usr/local/*/bin/mysqld /opt/*/bin/mysqld /opt/rh/*/root/usr/libexec/mysqld; do
        [ -x "$server" ] || continue
        attempt "$server" --no-defaults --version && any_line shows_server || line=unknown
        printf '%s\n' "$line"
    done
    echo end
}
