#!/bin/sh
# fence_confirm stands for a person. It fences nothing, so Pacemaker recovers a lost node's services only once you have
# switched the node off, and run `pcs stonith confirm NODE` or `stonith_admin --confirm NODE`.

action=reboot
[ "$1" != -o ] || action=$2
while [ $# = 0 ] && IFS='=' read -r key value; do
    [ "$key" != action ] || action=$value
done

case $action in
    metadata)
        cat << 'END'
<?xml version="1.0"?>
<resource-agent name="fence_confirm" shortdesc="Waits for an administrator's confirmation">
  <longdesc>It always fails. Switch the node off yourself, and run `pcs stonith confirm`.</longdesc>
  <parameters>
    <parameter name="action" unique="0" required="0">
      <content type="string" default="reboot"/>
      <shortdesc lang="en">Fencing action</shortdesc>
    </parameter>
  </parameters>
  <actions>
    <action name="off"/>
    <action name="reboot"/>
    <action name="monitor"/>
    <action name="metadata"/>
    <action name="validate-all"/>
  </actions>
</resource-agent>
END
        ;;
    monitor | validate-all) ;;
    *)
        echo "Switch the node off, and then run: pcs stonith confirm NODE" >&2
        exit 1
        ;;
esac
