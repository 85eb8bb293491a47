#!/bin/sh
# The configuration of cib.xml as pcs commands. They change only the file that you name, and contain the
# passwords of the fence devices. Run them on a node that has all agents and scripts installed:
#
#     (umask 077 && pcs cluster cib new.xml)
#     sh pcs-commands.sh new.xml
#     pcs cluster cib-push new.xml --config
set -eu
cib=${1:?name a file that pcs cluster cib has written}

# Cluster properties
pcs -f "$cib" property set stonith-enabled=true

# Defaults, which hold the services
pcs -f "$cib" resource defaults update resource-stickiness=1 target-role=Stopped

# Fence devices
pcs -f "$cib" stonith create --no-default-ops fence-confirm fence_confirm pcmk_delay_base=node1:5s 'pcmk_host_list=node1 node2' \
    op monitor interval=60s timeout=60s \
    meta target-role=Started

# Fencing levels
pcs -f "$cib" stonith level add 1 node1 fence-confirm
pcs -f "$cib" stonith level add 1 node2 fence-confirm

# Group orders
pcs -f "$cib" resource create --no-default-ops orders-ip-192.0.2.30 ocf:heartbeat:IPaddr2 ip=192.0.2.30 \
    op start interval=0s timeout=900s \
    op stop interval=0s on-fail=block timeout=900s \
    op monitor interval=20s timeout=120s
pcs -f "$cib" resource create --no-default-ops orders-apache-shop ocf:rgmanager:wrapper config_file=conf/httpd.conf name=shop 'rgmanager_checks=all=30 20=600' rgmanager_service=orders rgmanager_start_timeout=200 rgmanager_stop_timeout=100 rgmanager_type=apache server_root=/etc/httpd --force \
    op start interval=0s timeout=900s \
    op stop interval=0s on-fail=block timeout=900s \
    op monitor interval=30s timeout=900s
pcs -f "$cib" resource create --no-default-ops orders-samba-files ocf:rgmanager:wrapper config_file=/etc/samba/smb.conf name=files rgmanager_service=orders rgmanager_start_timeout=200 rgmanager_stop_timeout=100 rgmanager_type=samba --force \
    op start interval=0s timeout=900s \
    op stop interval=0s on-fail=block timeout=900s \
    op monitor interval=60s timeout=900s
pcs -f "$cib" resource group add orders orders-ip-192.0.2.30 orders-apache-shop orders-samba-files
pcs -f "$cib" resource meta orders rgmanager-name=service:orders
