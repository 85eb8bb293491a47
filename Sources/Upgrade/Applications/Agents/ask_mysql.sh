# shellcheck shell=sh
# Follows mysql_password.sh, and logs in as MYSQL_OPTIONS_REPL in mysql-common.sh of resource-agents 4.12.0 does.
# Arguments: the resource; its client_binary, replication_user, socket and replication_require_ssl; and a statement in
# its old form and in its new one.
password=$(crm_resource --resource="$1" --get-parameter=replication_passwd 2> /dev/null) || password=
# cibsecret keeps the value in a file.
[ "$password" != lrm:// ] || password=$(cat "/var/lib/pacemaker/lrm/secrets/$1/replication_passwd")
use_password "$password"
# Distributions patch the agent's default.
library=${OCF_ROOT:-/usr/lib/ocf}/lib/heartbeat/mysql-common.sh
socket=${4:-$(sed -n 's/^\s*OCF_RESKEY_socket_default="\(.*\)"$/\1/p' "$library" 2> /dev/null | tail -n 1)}
case $5 in [Yy][Ee][Ss] | [Tt][Rr][Uu][Ee] | [Oo][Nn] | 1) ssl=--ssl-mode=REQUIRED ;; *) ssl= ;; esac
client=${2:-$(command -v mariadb || echo mysql)} user=${3:-root}
query() {
    "$client" --vertical --column-names --user="$user" ${socket:+"--socket=$socket"} ${ssl:+"$ssl"} \
        -e "SELECT @@server_id AS server_id; $1" 2>&1
}
answer=$(query "$6")
status=$?
# 1064 is a syntax error.
case $status:$answer in [!0]*"ERROR 1064 "*) query "$7"; exit ;; esac
printf '%s\n' "$answer"
exit $status
