#!/bin/sh
# ocf:rgmanager:quota turns the disk quotas of a mount on, which rgmanager did and ocf:heartbeat:Filesystem does not.
# shellcheck disable=SC2154

readonly FAILED=1 UNIMPLEMENTED=3 NOT_INSTALLED=5 NOT_CONFIGURED=6 NOT_RUNNING=7

marker=${HA_RSCTMP:-/run}/rgmanager-quota-$OCF_RESOURCE_INSTANCE
PATH=$PATH:/usr/sbin:/sbin

meta_data() {
    cat << 'END'
<?xml version="1.0"?>
<resource-agent name="quota" version="1.0">
  <version>1.0</version>
  <longdesc lang="en">Turns on the quotas that the mount options ask for. Put it after Filesystem in a group.</longdesc>
  <shortdesc lang="en">Turns disk quotas on</shortdesc>
  <parameters>
    <parameter name="directory" required="1">
      <longdesc lang="en">The parameter directory of Filesystem.</longdesc>
      <shortdesc lang="en">Mount point</shortdesc>
      <content type="string"/>
    </parameter>
  </parameters>
  <actions>
    <action name="start" timeout="900s"/>
    <action name="stop" timeout="900s"/>
    <action name="monitor" timeout="120s" interval="60s"/>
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
    [ -n "$OCF_RESKEY_directory" ] || fail $NOT_CONFIGURED "the parameter directory is missing"
    command -v quotaon > /dev/null || fail $NOT_INSTALLED "quotaon is not installed: install the package quota"
}

# As under rgmanager, a service rather runs without its quotas than not at all.
start() {
    quotaon -ug "$OCF_RESKEY_directory" ||
        logger -s -p daemon.warning -t "$OCF_RESOURCE_INSTANCE" "quotaon failed for $OCF_RESKEY_directory"
    touch "$marker" || fail $FAILED "cannot write $marker"
}

case $1 in
    start) start ;;
    # The unmount turns them off. Until then, the usage must go on being counted.
    stop) rm -f "$marker" ;;
    monitor) [ -e "$marker" ] || exit $NOT_RUNNING ;;
    validate-all) validate_all ;;
    meta-data) meta_data ;;
    *) exit $UNIMPLEMENTED ;;
esac
