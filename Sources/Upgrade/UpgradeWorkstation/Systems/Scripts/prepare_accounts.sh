# shellcheck shell=dash
# shellcheck disable=SC2154 # prepare_steps.sh sets the other variables.
# The accounts of prepare.sh. An id is `fixed` if the shared storage may have it, and otherwise only `preferred`.

# The distributions assign the ids outside this range for good, and their updates would undo a change.
first_movable_id=100
last_movable_id=60000
first_personal_id=1000

# Usage: id_of passwd|group NAME, and holder_of passwd|group ID
id_of() { getent -- "$1" "$2" | cut -d: -f3; }
holder_of() { getent -- "$1" "$2" | cut -d: -f1; }

# Usage: free_id passwd|group ID. One of the same range as ID.
free_id() {
    local id=$first_personal_id step=1
    [ "$2" -ge $first_personal_id ] || id=$((first_personal_id - 100)) step=-1
    while getent "$1" $id > /dev/null; do id=$((id + step)); done
    echo $id
}

# Usage: find_local TEST... Only the file systems of this node, according to /etc/fstab.
find_local() {
    local mount types=ext2,ext3,ext4,xfs,btrfs,tmpfs
    { echo / && findmnt --fstab -ln -t $types -o TARGET; } | sort -u | while IFS= read -r mount; do
        [ ! -d "$mount" ] || find "$mount" -xdev -ignore_readdir_race "$@" || exit
    done && find /run -xdev -ignore_readdir_race "$@"
}

has_shared_mount() {
    printf '%s\n' "$shared" | (
        while IFS= read -r mount; do ! mountpoint -q -- "$mount" || exit 0; done
        exit 1
    )
}

# Usage: renumber passwd|group NAME ID. Sets `obstacle` if it fails. The files come first, so that it can be repeated.
renumber() {
    local old users test=-uid owner="+$3" field=Uid
    old=$(id_of "$1" "$2")
    [ "$1" = passwd ] || test=-gid owner=":+$3" field='(Gid|Groups)'
    obstacle="$2 is no local account"
    cut -d: -f1 "/etc/$1" | grep -qxF -- "$2" || return
    obstacle='shared storage is mounted on this node'
    ! has_shared_mount || return
    users=$(grep -lsE "^$field:.*\\b$old\\b" /proc/[0-9]*/status | cut -d/ -f3 | xargs)
    obstacle="$2 has processes ($users): end them, or log in as another user"
    [ -z "$users" ] || return
    obstacle="the id of $2 could not be changed"
    keep /etc/passwd /etc/group
    # chown clears the bits setuid and setgid.
    # shellcheck disable=SC2016
    find_local $test "$old" -type f -perm /6000 -execdir sh -c \
        'mode=$(stat -c %a "$1") && chown -h "$0" "$1" && chmod "$mode" "$1"' "$owner" {} \; || return
    find_local $test "$old" -execdir chown -h "$owner" {} + || return
    if [ "$1" = passwd ]; then usermod -u "$3" -- "$2"; else groupmod -g "$3" -- "$2"; fi || return
    say "changed the id of $2 in /etc/$1 and of its local files from $old to $3"
}

# Usage: claim passwd|group NAME ID. Frees the id, and gives it to NAME if that exists. Two accounts never share one.
claim() {
    local holder
    [ "$(id_of "$1" "$2")" != "$3" ] || return 0
    holder=$(holder_of "$1" "$3")
    if [ -n "$holder" ]; then
        obstacle="the system reserves it for $holder"
        [ "$3" -ge $first_movable_id ] && [ "$3" -le $last_movable_id ] || return
        obstacle="a service needs it for $holder"
        case $claimed in *" $1:$3 "*) return 1 ;; esac
        renumber "$1" "$holder" "$(free_id "$1" "$3")" || return
    fi
    [ -z "$(id_of "$1" "$2")" ] || renumber "$@"
}

# Usage: choose_id passwd|group NAME ID fixed|preferred. Sets `id`, and fails if the account exists.
choose_id() {
    if [ "$4" = fixed ]; then
        if claim "$1" "$2" "$3"; then
            claimed="$claimed $1:$3 "
        elif [ "$1" = passwd ]; then
            fail "$2 cannot have uid $3, which its shared files have, because $obstacle. \`apply\` prints the remedy"
        else
            # If that matters, `apply` says so, and prints the remedy.
            say "the group $2 cannot have gid $3, because $obstacle"
        fi
    fi
    [ -z "$(id_of "$1" "$2")" ] || return
    id=$3
    [ -z "$(holder_of "$1" "$3")" ] || id=$(free_id "$1" "$3")
    keep /etc/passwd /etc/shadow /etc/group /etc/gshadow
}

# Usage: group NAME GID fixed|preferred
group() {
    choose_id group "$1" "$2" "$3" || return 0
    run groupadd -g "$id" -- "$1" || block "the group $1 cannot be created"
}

old_file() { tar -xOf "$here/etc.tar" ".$1" 2> /dev/null; }

# Usage: user NAME UID fixed|preferred GROUP HOME SHELL
user() {
    local primary="$4"
    # FTP servers refuse a user whose shell this file lacks.
    ! old_file /etc/shells | grep -qxF -- "$6" || add_line /etc/shells "$6"
    choose_id passwd "$1" "$2" "$3" || return 0
    [ -n "$(id_of group "$primary")" ] || primary=$(id -g nobody)
    # Without -l, a large uid makes lastlog huge.
    run useradd -l -M -K UID_MIN=1 -K SUB_UID_COUNT=0 -K SUB_GID_COUNT=0 -u "$id" -g "$primary" -d "$5" -s "$6" \
        -- "$1" || block "the user $1 cannot be created"
}

passwords() {
    run python3 -B -E "$here/new_logins.py" "$here/shadow" "$copies" ||
        fail 'the accounts have not got their old passwords'
}

# Usage: members GROUP USER...
members() {
    local group="$1" name
    shift
    for name; do
        id -Gn -- "$name" | tr ' ' '\n' | grep -qxF -- "$group" || try usermod -aG "$group" -- "$name"
    done
}
