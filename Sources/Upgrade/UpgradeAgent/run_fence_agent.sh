# shellcheck shell=sh
# Arguments: a fence agent, and the directory with its input and its environment. Both can have passwords.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
while IFS= read -r assignment; do
    export "${assignment?}"
done < "$2/environment" || exit 1
exec "$1" < "$2/input"
