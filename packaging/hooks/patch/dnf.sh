# shellcheck shell=bash disable=SC2154  # common.sh sets the variables
# dnf, for RHEL and its rebuilds, or yum on RHEL 7. These functions run on the node; common.sh describes them.
# Both wait for their lock, and exit with 0 only after success (dnf(8)).

has_dnf() { [[ $(os_release VERSION_ID) != 7* ]]; }

# A repository that was skipped would look like one without updates.
dnf_run() {
    local options=(--color=never --setopt=cachedir="$cache/dnf" --setopt=keepcache=1 --setopt=exit_on_lock=0
        --setopt='*.skip_if_unavailable=0')
    if has_dnf; then dnf "${options[@]}" "$@"; else TMPDIR=$cache yum "${options[@]}" "$@"; fi
}

dnf_refresh() {
    if has_dnf; then
        copy_metadata /var/cache/dnf "$cache/dnf"
        dnf_run --assumeyes --refresh makecache
    else
        # yum falls back on old metadata if a mirror does not answer.
        find "$cache" -name repomd.xml -delete
        dnf_run --assumeyes makecache fast
    fi || fail "the repositories of $node cannot all be read; fix or disable the one that is named"
}

dnf_simulate() {
    local action name version from
    # Declining a transaction gives the same exit status as an error.
    dnf_run --assumeno upgrade > "$cache/output" 2>&1 ||
        grep -Eq '^(Operation aborted|Exiting on user command)' "$cache/output" || {
        cat "$cache/output" >&2
        fail "the updates of $node cannot be resolved"
    }
    # A row is NAME ARCHITECTURE VERSION REPOSITORY SIZE [UNIT], and a long name wraps it.
    awk '
        /^Transaction Summary/ { exit }
        /^[^ ]/ { action = /module|[Gg]roups/ ? "" : $1; sub(/:/, "", action); count = 0; next }
        action !~ /^(Installing|Upgrading|Updating|Downgrading|Removing)$/ { next }
        $1 == "replacing" { sub(/\.[^.]*$/, "", $2); print "Removing", $2, $3; next }
        { for (i = 1; i <= NF; i++) row[++count] = $i }
        count >= 5 { print action, row[1], row[3]; count = 0 }' "$cache/output" |
        while read -r action name version; do
            case $action in
                Installing) echo "$name - $version" ;;
                Removing) echo "$name $version -" ;;
                *)
                    from=$(rpm --query --queryformat '%{EVR}\n' -- "$name" | tail -n 1) || from=-
                    echo "$name $from $version"
                    ;;
            esac
        done
    # Neither tells the growth of an upgrade. rpm needs room for the new files beside the old ones.
    local size
    size=$(sed -n 's/^Total \(download \)\?size: \([0-9.]*\) \?\([kMG]\?\).*/\2\U\3/p' "$cache/output" | tail -n 1)
    size=$(numfmt --from=iec "${size:-0}")
    echo "$size $size" > "$cache/sizes"
}

# A row begins with NAME.ARCHITECTURE, and the exit status is 100 if there is one.
dnf_offered() {
    { dnf_run --quiet --disableexcludes=all --disableplugin=versionlock check-update || [ $? = 100 ]; } |
        awk '/^Obsoleting/ { done = 1 } !done && /^[^ ]/ && sub(/\.[a-z][a-z0-9_]*$/, "", $1) { print $1 }'
}

dnf_download() {
    dnf_run --assumeyes --downloadonly upgrade
    # rpm's own test finds bad signatures, file conflicts and a lack of space.
    ! has_dnf || dnf_run --assumeyes --cacheonly --setopt=tsflags=test upgrade
}

dnf_install() {
    dnf_run --assumeyes --cacheonly upgrade 2>&1 | tee "$cache/output"
    # The exit status is 0 if a script fails after its package is installed.
    check_rpm_scripts
    ! grep -Eq '^(Error in|Non-fatal) [A-Z<a-z>]+ scriptlet' "$cache/output" ||
        fail "the packages are installed on $node, but a package's script has failed"
}

# needs-restarting is optional, exits with 1 both for a reboot and after an error, and does not know every kernel.
dnf_needs_reboot() {
    local answer
    if has_dnf; then
        answer=$(dnf_run --cacheonly --disablerepo='*' needs-restarting --reboothint 2>&1) || true
    else
        answer=$(needs-restarting --reboothint 2>&1) || true
    fi
    [[ $answer == *'Reboot is required'* ]] || core_rpms_changed
}
