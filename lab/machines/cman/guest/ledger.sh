#!/bin/bash
# A site's own agent. It relies on rgmanager: on its shell functions, a default, an inherited name and ccs_tool.
# shellcheck disable=SC1091,SC2154
if [ "$1" = meta-data ]; then
    cat << 'END'
<?xml version="1.0"?>
<resource-agent name="ledger" version="rgmanager 2.0">
  <version>1.0</version>
  <shortdesc lang="en">A ledger</shortdesc>
  <parameters>
    <parameter name="name" primary="1"><content type="string"/></parameter>
    <parameter name="directory" required="1"><content type="string"/></parameter>
    <parameter name="file"><content type="string" default="records"/></parameter>
    <parameter name="service_name" inherit="service%name"><content type="string"/></parameter>
  </parameters>
  <actions>
    <action name="start" timeout="0"/>
    <action name="stop" timeout="0"/>
    <action name="status" interval="30s" timeout="0"/>
  </actions>
</resource-agent>
END
    exit
fi

. "${0%/*}/ocf-shellfuncs"
pidfile=/var/run/cluster/$OCF_RESOURCE_INSTANCE.pid

is_running() { [ -s "$pidfile" ] && kill -0 "$(< "$pidfile")"; }

case $1 in
    start)
        ocf_log info "Starting $OCF_RESOURCE_INSTANCE"
        address=$(ccs_tool query "/cluster/rm/service[@name=\"$OCF_RESKEY_service_name\"]/ip[1]/@address")
        /usr/bin/ledger "${address:?}" "$OCF_RESKEY_directory/$OCF_RESKEY_file" "$pidfile" &> /dev/null
        ;;
    stop)
        while is_running; do kill -KILL "$(< "$pidfile")" && sleep 0.2; done
        rm -f "$pidfile"
        ;;
    status) is_running || exit 7 ;;
    *) exit "$OCF_ERR_UNIMPLEMENTED" ;;
esac
