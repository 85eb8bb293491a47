# cman's view of the cluster, from cluster.conf and corosync 3. Processes are expensive, so bash parses the XML itself.
# shellcheck shell=bash disable=SC2034
set -e
PATH=/usr/sbin:/usr/bin
stored=/etc/cluster/cluster.conf
# While cman runs, a link to the file that is in effect, which a reload on any member replaces.
loaded=/run/cluster.conf

die() {
    echo "$*" >&2
    exit 1
}

unsupported() { die "The laboratory has no \`${0##*/} $*\`."; }

# get VARIABLE ATTRIBUTE [DEFAULT] reads from $element.
get() {
    local pattern="[[:space:]]$2=\"([^\"]*)\""
    if [[ $element =~ $pattern ]]; then printf -v "$1" %s "${BASH_REMATCH[1]}"; else printf -v "$1" %s "${3-}"; fi
}

# The indices of `nodes` are their ids.
read_configuration() {
    local element id name
    cluster='' version='' expected='' two_node=0 nodes=() services=()
    mapfile -t -d '<' elements < "$1"
    for element in "${elements[@]}"; do
        case $element in
            'cluster '*) get cluster name && get version config_version ;;
            'cman '*) get expected expected_votes && get two_node two_node 0 ;;
            'clusternode '*) get id nodeid && get name name && nodes[id]=$name ;;
            'service '*) get name name && services+=("$name") ;;
        esac
    done
    : "${expected:=${#nodes[@]}}"
}

read_membership() {
    local first second third
    members=() quorate=0 ring=0
    while read -r first second third _; do
        case $first in
            Quorate:) [ "$second" != Yes ] || quorate=1 ;;
            Ring) ring=$((16#${third#*.})) ;;
            [0-9]*) members[first]=$third ;;
        esac
    done <<< "$(corosync-quorumtool -s)"
    [ ${#members[@]} -gt 0 ]
}

connect() { [ -e $loaded ] && read_configuration $loaded && read_membership; }

# stop_daemon PIDFILE
stop_daemon() {
    local pid
    [ -e "$1" ] || return 0
    read -r pid < "$1"
    kill "$pid"
    while [ -e "/proc/$pid" ]; do sleep 0.2; done
    rm -f "$1"
}
