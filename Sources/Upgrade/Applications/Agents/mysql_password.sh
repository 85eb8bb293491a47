# shellcheck shell=sh
# Gives the MySQL clients that this shell starts a password, which stays on the node, and out of argument lists. An
# option file outranks MYSQL_PWD, and the client reads $HOME/.my.cnf last.
use_password() {
    own=$(mktemp -d /dev/shm/ringbridge.XXXXXX) || exit
    # Without a name, the password would end up in the root directory.
    [ -d "$own" ] || { echo 'mktemp has named no directory'; exit 1; }
    trap 'rm -rf "$own"' EXIT
    {
        [ ! -f "$HOME/.my.cnf" ] || printf '!include %s/.my.cnf\n' "$HOME"
        printf '[client]\npassword="%s"\n' "$(printf %s "$1" | sed 's/[\\"]/\\&/g')"
    } > "$own/.my.cnf"
    export HOME="$own"
}
