# shellcheck shell=bash disable=SC2154  # common.sh and settings.sh set the variables
# apt, for Debian and Ubuntu. These functions run on the node; common.sh describes them.
# apt-get exits with 100 after any error (apt-get(8)).

apt_get() {
    DEBIAN_FRONTEND=noninteractive APT_LISTCHANGES_FRONTEND=none UCF_FORCE_CONFFOLD=1 NEEDRESTART_SUSPEND=1 \
        apt-get --config-file "$cache/apt.conf" --yes --quiet "$@"
}

# This installs new dependencies, such as a kernel, but removes nothing.
apt_transaction() { apt_get "$@" upgrade --with-new-pkgs "${packages[@]}"; }

apt_configure() {
    copy_metadata /var/lib/apt/lists "$cache/lists"
    mkdir -p "$cache"/{lists,archives}/partial
    printf '%s\n' \
        "Dir::State::Lists \"$cache/lists\";" \
        "Dir::Cache \"$cache\";" \
        "Dir::Cache::Archives \"$cache/archives\";" \
        'APT::Update::Error-Mode "any";' \
        '#clear APT::Update::Post-Invoke;' \
        '#clear APT::Update::Post-Invoke-Success;' \
        "DPkg::Lock::Timeout \"${lock_timeout:-600}\";" \
        'DPkg::Use-Pty "false";' \
        'DPkg::Options:: "--force-confold";' > "$cache/apt.conf"
}

apt_update() {
    # Before version 2.1.16, apt knows no Error-Mode, and only warns of a mirror that does not answer.
    if ! apt_get update 2>&1 | tee "$cache/output" || grep -q '^W: Failed to fetch' "$cache/output"; then
        fail "apt cannot read all sources of $node; fix or disable the source that it names"
    fi
    [ -n "$(apt_get indextargets)" ] || warn "apt has no list of packages on $node; check its sources"
}

apt_refresh() {
    apt_configure
    apt_update
}

apt_simulate() {
    local growth removed
    apt_transaction --simulate > "$cache/output" || {
        cat "$cache/output" >&2
        fail "apt cannot resolve the updates of $node"
    }
    removed=$(awk '$1 == "Remv" && $2 ~ /^(corosync|pacemaker|pacemaker-remote|sbd)$/ { print $2 }' "$cache/output")
    [ -z "$removed" ] || fail "apt would remove ${removed//$'\n'/ } from $node; add it to packages in settings.sh"
    # Inst NAME [FROM] (TO ORIGIN), or Remv NAME [FROM]
    awk '$1 == "Inst" || $1 == "Remv" {
        from = $3 ~ /^\[/ ? substr($3, 2, length($3) - 2) : "-"
        print $2, from, $1 == "Remv" ? "-" : substr(from == "-" ? $3 : $4, 2)
    }' "$cache/output"

    apt_transaction --print-uris > "$cache/output"
    growth=$(sed -n 's/^After this operation, \([0-9.]*\) \([kMG]\)B of additional.*/\1\U\2/p' "$cache/output")
    echo "$(apt_missing_bytes < "$cache/output") $(numfmt --from=si "${growth:-0}")" > "$cache/sizes"
}

apt_offered() {
    apt_transaction --simulate | awk -v held=" $(apt-mark showhold | tr '\n' ' ')" '
        /^[^ ]/ { listing = /kept back|deferred due to phasing/; next }
        listing { for (i = 1; i <= NF; i++) print $i (index(held, " " $i " ") ? " (held)" : "") }'
}

# Reads the output of --print-uris. apt installs the packages of a file: source from where they are.
apt_missing_bytes() { awk '/^\047/ && !/^\047file:/ { bytes += $3 } END { printf "%.0f\n", bytes }'; }

apt_download() { apt_transaction --download-only; }

# --no-download would do this, but breaks file: sources.
apt_require_cache() {
    local bytes
    bytes=$(apt_transaction --print-uris | apt_missing_bytes) || exit
    [ "$bytes" = 0 ] || fail "the packages of $node have changed since the download, and $cache lacks some"
}

apt_install() {
    apt_require_cache
    apt_transaction
}

# apt refuses to work after an interrupted dpkg. What this cannot repair, the upgrade reports or replaces.
apt_repair() {
    [ -n "$(dpkg --audit; ls -A /var/lib/dpkg/updates)" ] || return 0
    DEBIAN_FRONTEND=noninteractive UCF_FORCE_CONFFOLD=1 dpkg --force-confold --configure --pending ||
        apt_get --fix-broken --no-remove install || true
}

# On Debian, a kernel creates the file only if unattended-upgrades is installed.
apt_needs_reboot() {
    [ ! -e /run/reboot-required ] || return 0
    # shellcheck disable=SC2016  # dpkg-query expands it
    { dpkg-query --show --showformat '${db-fsys:Last-Modified} ${db:Status-Status}\n' \
        'linux-image-*' libc6 systemd '*-microcode' 2> /dev/null || true; } |
        sed -n 's/ installed$//p' | installed_since_boot
}
