# shellcheck shell=sh
# Logs in as heartbeat/redis of resource-agents 4.12.0 does. The password stays on the node, and out of argument lists.
# Arguments: the resource's client_bin, config, rundir and socket_name.
config=$2
[ -n "$config" ] || { [ -f /etc/redis.conf ] && config=/etc/redis.conf; } || config=/etc/redis/redis.conf
password=$(sed -n 's/^\s*requirepass\s*\(.*\S\)\s*$/\1/p' "$config" 2> /dev/null | tail -n 1)
# redis-cli unquotes a line as the server does those of its file. A server that lacks AUTH would repeat the argument.
{
    [ -z "$password" ] || printf 'AUTH %s\n' "$password"
    echo INFO
} | "${1:-/usr/bin/redis-cli}" -s "${3:-/var/run/redis}/${4:-redis.sock}" | tr -d '\r' | sed '/unknown command/d'
