#!/bin/sh
# ocf:rgmanager:link fails while the interface of an address has no link, like rgmanager's monitor_link.
#
# ocf:heartbeat:ethmonitor needs the interface's name. A new system often changes that, which would bar every node.
# shellcheck disable=SC2154

readonly FAILED=1 UNIMPLEMENTED=3 NOT_INSTALLED=5 NOT_CONFIGURED=6 NOT_RUNNING=7

marker=${HA_RSCTMP:-/run}/rgmanager-link-$OCF_RESOURCE_INSTANCE
PATH=$PATH:/usr/sbin:/sbin

meta_data() {
    cat << 'END'
<?xml version="1.0"?>
<resource-agent name="link" version="1.0">
  <version>1.0</version>
  <longdesc lang="en">Fails while the interface of an address has no link. Put it after IPaddr2 in a group.</longdesc>
  <shortdesc lang="en">Monitors the link of an address</shortdesc>
  <parameters>
    <parameter name="ip" required="1">
      <longdesc lang="en">The parameter ip of IPaddr2.</longdesc>
      <shortdesc lang="en">IP address</shortdesc>
      <content type="string"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="900s"/>
    <action name="stop" timeout="900s"/>
    <action name="monitor" timeout="120s" interval="20s"/>
    <action name="validate-all" timeout="20s"/>
    <action name="meta-data" timeout="5s"/>
  </actions>
</resource-agent>
END
}

# Usage: fail STATUS REASON
fail() {
    printf 'ocf-exit-reason:%s\n' "$2" >&2
    exit "$1"
}

validate_all() {
    [ -n "$OCF_RESKEY_ip" ] || fail $NOT_CONFIGURED "the parameter ip is missing"
    command -v ip > /dev/null || fail $NOT_INSTALLED "ip is not installed"
}

# A missing address is for IPaddr2 to report.
check_link() {
    interface=$(ip -o addr show to "$OCF_RESKEY_ip" | { read -r _ name _ && printf %s "${name%@*}"; })
    [ -n "$interface" ] || return 0
    case $(ip -o link show dev "$interface") in
        *LOWER_UP*) ;;
        *) fail $FAILED "$interface, which has $OCF_RESKEY_ip, has no link" ;;
    esac
}

case $1 in
    start) validate_all && check_link && touch "$marker" ;;
    stop) rm -f "$marker" ;;
    monitor)
        [ -e "$marker" ] || exit $NOT_RUNNING
        check_link
        ;;
    validate-all) validate_all ;;
    meta-data) meta_data ;;
    *) exit $UNIMPLEMENTED ;;
esac
