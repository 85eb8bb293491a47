# shellcheck shell=sh
# Logs in as the agent does (lines 78 and 1057 of heartbeat/galera in resource-agents 4.12.0). The password stays on the
# node, and out of argument lists. An option file outranks MYSQL_PWD, and the client reads $HOME/.my.cnf last.
# Arguments: the resource, and its client_binary, check_user, socket and check_passwd_use_empty.
for file in /etc/sysconfig/clustercheck /etc/default/clustercheck; do
    [ -f $file ] || continue
    # shellcheck source=/dev/null
    . $file
    break
done
password=$(crm_resource --resource="$1" --get-parameter=check_passwd 2> /dev/null) || password=
password=${password:-$MYSQL_PASSWORD}
case $5 in [Yy][Ee][Ss] | [Tt][Rr][Uu][Ee] | [Oo][Nn] | 1) password='' empty=yes ;; *) empty= ;; esac
own=$(mktemp -d /dev/shm/ringbridge.XXXXXX) || exit
# Without a name, the password would end up in the root directory.
[ -d "$own" ] || { echo 'mktemp has named no directory'; exit 1; }
trap 'rm -rf "$own"' EXIT
{
    [ ! -f "$HOME/.my.cnf" ] || printf '!include %s/.my.cnf\n' "$HOME"
    [ -z "$password$empty" ] ||
        printf '[client]\npassword="%s"\n' "$(printf %s "$password" | sed 's/[\\"]/\\&/g')"
} > "$own/.my.cnf"
HOME=$own "${2:-$(command -v mariadb || echo mysql)}" -N -B --user="${3:-${MYSQL_USERNAME:-root}}" \
    ${4:+"--socket=$4"} ${MYSQL_HOST:+"--host=$MYSQL_HOST"} ${MYSQL_PORT:+"--port=$MYSQL_PORT"} \
    -e "SHOW GLOBAL STATUS LIKE 'wsrep%'"
