# shellcheck shell=sh
# Opens a tool's private files, and clears its environment, in which CIB_file or CIB_shadow would select another CIB.
exec 3<> "$1" 4<> "$2" 2> "$3" 5<> "$4"
shift 4
exec env -i LC_ALL=C "$@"
