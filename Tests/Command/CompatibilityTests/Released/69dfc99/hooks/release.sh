# shellcheck shell=bash disable=SC2154  # common.sh and settings.sh set the variables
# Turns the updates of apt.sh into an upgrade of Debian's release, if the plan or settings.sh names one.
# apt reads a rewritten copy of the sources until everything is downloaded. Only then do the node's own change.

[[ $release =~ ^[a-z]*$ ]] ||
    fail "release in settings.sh is '$release', but must be empty or a code name such as trixie"
codename=${RINGBRIDGE_CODENAME:-$release}
[ "${release:-$codename}" = "$codename" ] ||
    fail "release in settings.sh is $release, but the plan is for $codename; leave the setting empty"
[ -n "$codename" ] || return 0
[ "${RINGBRIDGE_PATCH:-no}" = no ] || fail "--patch keeps the release; leave release in settings.sh empty"
shared+=(codename)

# All functions below run on the node, and replace those of the same name.

is_upgraded() { [ "$(os_release VERSION_CODENAME)" = "$codename" ]; }

check_release() {
    local installed planned=${planned_release##*-}
    ! is_upgraded || return 0
    [ "$(os_release ID)" = debian ] ||
        fail "these hooks upgrade the release of Debian only, but $node runs $(os_release ID); use its own tool"
    installed=$(os_release VERSION_ID)
    planned=${planned%%.*}
    case $codename in
        bullseye) planned=11 ;;
        bookworm) planned=12 ;;
        trixie) planned=13 ;;
        forky) planned=14 ;;
    esac
    if [[ ! $installed.$planned =~ ^[0-9]+\.[0-9]+$ ]]; then
        warn "it is unknown whether $codename directly follows the release of $node; Debian supports no other upgrade"
    elif [ "$planned" != $((installed + 1)) ]; then
        fail "$node runs Debian $installed, which can only be upgraded to $((installed + 1)), not to $planned"
    fi
}

# Prints the files of the sources, relative to /etc/apt.
source_files() (
    cd /etc/apt || exit
    for file in sources.list sources.list.d/*.{list,sources}; do
        [ ! -f "$file" ] || echo "$file"
    done
)

# Copies the sources to $cache/old, and to $cache/new with the new code name.
copy_sources() {
    local file current
    current=$(os_release VERSION_CODENAME)
    [ -n "$current" ] || fail "/etc/os-release on $node has no VERSION_CODENAME"
    rm -rf "$cache"/{old,new}
    mkdir -p "$cache"/{old,new}/sources.list.d
    while read -r file; do
        cp --preserve=mode "/etc/apt/$file" "$cache/old/$file"
        cp --preserve=mode "/etc/apt/$file" "$cache/new/$file"
        # Only whole suites such as bookworm and bookworm-security, not parts of URIs or of key files.
        sed --regexp-extended --in-place \
            "/^\\s*(deb\\s|deb-src\\s|Suites:)/I s/(\\s|Suites:)$current\\b/\\1$codename/gI" "$cache/new/$file"
    done < <(source_files)
}

# Makes the copies in the directory $1 the node's sources.
use_sources() {
    local file target
    while read -r file; do
        target=$(realpath "/etc/apt/$file")
        if ! cmp --silent "$1/$file" "$target"; then
            cp --preserve=mode "$1/$file" "$target.ringbridge-new"
            mv "$target.ringbridge-new" "$target"
        fi
    done < <(source_files)
}

apt_refresh() {
    local suites
    apt_configure
    copy_sources
    printf '%s\n' "Dir::Etc::SourceList \"$cache/new/sources.list\";" \
        "Dir::Etc::SourceParts \"$cache/new/sources.list.d\";" >> "$cache/apt.conf"
    apt_update
    # shellcheck disable=SC2016  # apt expands it
    suites=$(apt_get indextargets --format ' $(CODENAME) $(RELEASE) ')
    [[ $suites == *" $codename "* ]] ||
        fail "no apt source of $node offers $codename; name releases by code name, not as stable or oldstable"
}

apt_transaction() { apt_get "$@" dist-upgrade "${packages[@]}"; }

apt_download() {
    apt_get --download-only upgrade
    apt_transaction --download-only
}

# In two steps, as Debian's release notes advise.
upgrade_release() {
    use_sources "$cache/new"
    apt_get upgrade
    apt_transaction
    is_upgraded || fail "apt has finished, but $node still runs $(os_release VERSION_CODENAME)"
}

apt_install() {
    local before
    apt_require_cache
    # The sources may have been edited since the download.
    copy_sources
    before=$(dpkg-query --show)
    # In the background, because bash ignores `set -e` in a command whose status is tested.
    upgrade_release &
    wait $! && return
    if [ "$(dpkg-query --show)" = "$before" ]; then
        use_sources "$cache/old"
        fail "no package has changed on $node, and its sources are as they were"
    fi
    fail "$node has some packages of $codename, and all its sources name $codename; apply again, or restore it"
}
