# shellcheck shell=sh
# Runs a hook, and leaves its exit status in $0.exit. It inherits the lock on $0.lock, and so does the hook.
trap '' HUP
: > "$0.started"
sync "$0.started"
"$@"
echo $? > "$0.new"
mv "$0.new" "$0.exit"
