# shellcheck shell=sh disable=SC1090
# Runs a command with the variables of the files that $0 lists, as ocf:heartbeat:apache does.
for file in $0; do [ ! -f "$file" ] || . "$file"; done
exec "$@"
