# shellcheck shell=sh
# Runs the script $0 as root. The rules of launcher.sh apply.
[ "$(id -u)" = 0 ] || {
    # sudo 1.6 answers -n with its usage. It would read a password from our input, so an empty one tries first.
    case $(sudo -n sh -c : < /dev/null 2>&1) in
        *usage:*) ;;
        *) exec sudo -n sh -c "$0" ;;
    esac
    sudo -S sh -c : < /dev/null > /dev/null 2>&1 && exec sudo sh -c "$0"
    echo sudo: a password is required >&2
    exit 1
}
eval "$0"
