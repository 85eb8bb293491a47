# shellcheck shell=bash disable=SC2154  # common.sh and settings.sh set the variables
# zypper, for SLES. These functions run on the node; common.sh describes them. The exit statuses are from zypper(8).
#
# The transaction is `update`. If zypper itself has a patch, `patch` lists and downloads nothing but that one.

zypper_run() {
    ZYPP_LOCK_TIMEOUT=${lock_timeout:-600} zypper --non-interactive --cache-dir "$cache/zypp" "$@"
}

zypper_update() { zypper_run --no-refresh "${@:2}" update --auto-agree-with-licenses "$1"; }

zypper_refresh() {
    copy_metadata /var/cache/zypp "$cache/zypp"
    zypper_run refresh || fail "the repositories of $node cannot all be read; fix or disable the one that is named"
}

zypper_simulate() {
    zypper_update --dry-run --xmlout > "$cache/output" || [[ $? == 10[23] ]] || {
        zypper_update --dry-run >&2 || true
        fail "zypper cannot resolve the updates of $node"
    }
    awk -v RS='<' -v sizes="$cache/sizes" '
        function attribute(name) {
            if (!match($0, " " name "=\"[^\"]*")) return ""
            return substr($0, RSTART + length(name) + 3, RLENGTH - length(name) - 3)
        }
        /^install-summary / { download = attribute("download-size"); growth = attribute("space-usage-diff") }
        /^\/?to-/ { section = $0 }
        /^solvable / && section ~ /^to-(install|upgrade|downgrade|remove)/ && /(type|kind)="package"/ {
            old = attribute("edition-old")
            if (section ~ /^to-remove/) print attribute("name"), attribute("edition"), "-"
            else print attribute("name"), old == "" ? "-" : old, attribute("edition")
        }
        END { printf "%.0f %.0f\n", download, growth > sizes }' "$cache/output"
}

zypper_offered() {
    zypper_run --no-refresh --xmlout list-updates --all |
        awk -v RS='<' '/^update / && match($0, / name="[^"]*/) { print substr($0, RSTART + 7, RLENGTH - 7) }'
}

zypper_download() { zypper_update --download-only || [[ $? == 10[23] ]]; }

zypper_install() {
    local status=0 patches
    # Only `patch` would exit with 102 for a patch that asks for a reboot.
    patches=$(zypper_run --no-refresh --xmlout list-patches) || true
    [[ $patches != *' restart="true"'* ]] || touch /run/reboot-needed
    zypper_update --download-in-advance 2>&1 | tee "$cache/output" || status=$?
    if [ "$status" = 103 ]; then
        status=0
        zypper_update --download-in-advance 2>&1 | tee -a "$cache/output" || status=$?
    fi
    check_rpm_scripts
    case $status in
        0) ;;
        102) touch /run/reboot-needed ;;
        7) fail "another program has held the lock of zypper on $node for ${lock_timeout:-600} s" ;;
        107) fail "the packages are installed on $node, but a package's script has failed" ;;
        *) fail "zypper has exited with $status on $node" ;;
    esac
}

# Older versions have no needs-rebooting.
zypper_needs_reboot() {
    local status=0
    zypper_run needs-rebooting > /dev/null 2>&1 || status=$?
    case $status in
        0) return 1 ;;
        102) return 0 ;;
        *) [ -e /run/reboot-needed ] || core_rpms_changed ;;
    esac
}
