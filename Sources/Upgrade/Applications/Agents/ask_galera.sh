# shellcheck shell=sh
# Follows mysql_password.sh, and logs in as the agent does (lines 78 and 1057 of heartbeat/galera in resource-agents
# 4.12.0).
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
[ -z "$password$empty" ] || use_password "$password"
"${2:-$(command -v mariadb || echo mysql)}" -N -B --user="${3:-${MYSQL_USERNAME:-root}}" \
    ${4:+"--socket=$4"} ${MYSQL_HOST:+"--host=$MYSQL_HOST"} ${MYSQL_PORT:+"--port=$MYSQL_PORT"} \
    -e "SHOW GLOBAL STATUS LIKE 'wsrep%'"
