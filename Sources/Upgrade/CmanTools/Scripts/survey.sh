# shellcheck shell=dash
# shellcheck disable=SC2154 # common.sh sets the other variables.
# The queries of `CmanReport`.

host_name() {
    capture_value uname -n
    printf %s "$line"
    answer yes
}

read_boot_id() {
    read -r boot_id < /proc/sys/kernel/random/boot_id
    [ -n "$boot_id" ] || unknown '/proc/sys/kernel/random/boot_id cannot be read'
}

print_boot_id() {
    read_boot_id
    printf %s "$boot_id"
    answer yes
}

# RHEL 4 has no flock(1), so a step records its shell and the boot in the directory $1 before it begins.
step_runs() {
    local shell boot
    [ -s "$1/step" ] || answer no
    read_boot_id
    if ! read -r shell boot < "$1/step"; then
        [ -s "$1/step" ] || answer no
        unknown "$1/step cannot be read"
    fi
    [ "$boot" = "$boot_id" ] && kill -0 "$shell" && answer yes
    answer no
}

# Returns whether cman runs. The messages are those of lab/legacy/transcripts.
read_cman_status() {
    attempt cman_tool status && contains 'Membership state: ' && return 0
    contains 'connection to cman, is it running' 'cman not running' 'module probably not loaded' || unusable
    return 1
}

may_have_cman() {
    has cman_tool || [ -e /proc/cluster/status ] || [ -S /var/run/cman_client ] ||
        { [ -x /etc/init.d/cman ] && ! has systemctl; }
}

cman_status() {
    may_have_cman && read_cman_status && answer_with_output
    answer no
}

cman_nodes() {
    capture cman_tool nodes
    contains ' Sts ' ' M ' || unusable
    answer_with_output
}

# rg_state_list in rgmanager/src/utils/clustat.c@rhel6
is_complaint() {
    case $* in
        'Timed out '* | 'Service states unavailable'* | 'Failed to receive'* | msg_receive* | 'Error: '*) ;;
        *) return 1 ;;
    esac
}

# If rgmanager is busy, clustat complains, and then succeeds with none of the services or only some.
list_services() {
    attempt clustat -x
    any_line is_complaint && unknown "$line"
    contains '</clustat>' || unusable
    answer_with_output
}

print_gfs_mount() {
    case $#:$3 in 6:gfs | 6:gfs2) printf '%s\n' "$2" ;; esac
    return 1
}

list_gfs_mounts() {
    read_mounts
    any_line print_gfs_mount
    answer yes
}

is_descriptor() {
    case $* in *'descriptor = '*) ;; *) return 1 ;; esac
}

# `force` works without quorum. A descriptor that stayed open would be one less for fenced and rgmanager.
ask_ccsd() {
    local descriptor
    attempt ccs_test connect force
    any_line is_descriptor || return
    descriptor=${line##*= }
    attempt ccs_test get "$descriptor" /cluster/@config_version
    ccs_test disconnect "$descriptor" > /dev/null
    contains 'Value = <'
}

ccsd_version() {
    ask_ccsd && answer_with_output
    contains 'ccs_connect failed' 'ccs_get failed' && answer no
    unusable
}

shows_victim() {
    case $* in 'Fence Domain'*' recover'* | 'fence '*' FAIL_'* | 'victim count '[1-9]*) ;; *) return 1 ;; esac
}

# Usage: has_victim HEADING COMMAND...
has_victim() {
    local heading="$1"
    shift
    if has "$1" && attempt "$@" && contains "$heading"; then
        any_line shows_victim && answer yes
        answer no
    fi
    holds runs fenced || answer no
    need "$1"
    unusable
}

# RHEL 5's init script has known FENCE_JOIN since July 2008.
always_joins_fence_domain() {
    local text joins=no
    [ -r /etc/init.d/cman ] || unknown '/etc/init.d/cman cannot be read'
    while read -r text; do
        case ${text%%#*} in
            *FENCE_JOIN*) answer no ;;
            *fence_tool*join*) joins=yes ;;
        esac
    done < /etc/init.d/cman
    answer $joins
}
