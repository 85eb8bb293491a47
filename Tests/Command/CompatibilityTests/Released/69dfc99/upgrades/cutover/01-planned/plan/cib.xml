<cib admin_epoch="0" crm_feature_set="3.1.0" epoch="1" num_updates="0" validate-with="pacemaker-3.0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="2" uname="node2"/>
      <node id="1" type="remote" uname="node1"/>
    </nodes>
    <resources>
      <primitive class="stonith" id="fence-switch" type="fence_lab">
        <instance_attributes id="fence-switch-params">
          <nvpair id="fence-switch-params-passwd" name="passwd" value="outlet-Secret-7391"/>
          <nvpair id="fence-switch-params-pcmk_delay_base" name="pcmk_delay_base" value="node1:5s"/>
          <nvpair id="fence-switch-params-pcmk_host_map" name="pcmk_host_map" value="node1:node1;node2:node2"/>
        </instance_attributes>
        <meta_attributes id="fence-switch-meta">
          <nvpair id="fence-switch-meta-target-role" name="target-role" value="Started"/>
        </meta_attributes>
        <operations>
          <op id="fence-switch-monitor" interval="60s" name="monitor" timeout="60s"/>
        </operations>
      </primitive>
      <group id="db">
        <meta_attributes id="db-meta">
          <nvpair id="db-meta-migration-threshold" name="migration-threshold" value="1"/>
          <nvpair id="db-meta-resource-stickiness" name="resource-stickiness" value="3000"/>
          <nvpair id="db-meta-rgmanager-name" name="rgmanager-name" value="service:db"/>
        </meta_attributes>
        <primitive class="ocf" id="db-lvm-dblv" provider="heartbeat" type="LVM-activate">
          <instance_attributes id="db-lvm-dblv-params">
            <nvpair id="db-lvm-dblv-params-lvname" name="lvname" value="data"/>
            <nvpair id="db-lvm-dblv-params-tag" name="tag" value="pacemaker"/>
            <nvpair id="db-lvm-dblv-params-vg_access_mode" name="vg_access_mode" value="tagging"/>
            <nvpair id="db-lvm-dblv-params-vgname" name="vgname" value="vg_db"/>
          </instance_attributes>
          <operations>
            <op id="db-lvm-dblv-start" interval="0s" name="start" timeout="900s"/>
            <op id="db-lvm-dblv-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="db-lvm-dblv-monitor" interval="60s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="ocf" id="db-fs-dbfs" provider="heartbeat" type="Filesystem">
          <instance_attributes id="db-fs-dbfs-params">
            <nvpair id="db-fs-dbfs-params-device" name="device" value="/dev/vg_db/data"/>
            <nvpair id="db-fs-dbfs-params-directory" name="directory" value="/var/lib/pgsql"/>
            <nvpair id="db-fs-dbfs-params-force_unmount" name="force_unmount" value="true"/>
            <nvpair id="db-fs-dbfs-params-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op id="db-fs-dbfs-start" interval="0s" name="start" timeout="900s"/>
            <op id="db-fs-dbfs-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="db-fs-dbfs-monitor" interval="30s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="ocf" id="db-ip-10.83.1.201" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="db-ip-10.83.1.201-params">
            <nvpair id="db-ip-10.83.1.201-params-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="db-ip-10.83.1.201-params-ip" name="ip" value="10.83.1.201"/>
          </instance_attributes>
          <operations>
            <op id="db-ip-10.83.1.201-start" interval="0s" name="start" timeout="900s"/>
            <op id="db-ip-10.83.1.201-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="db-ip-10.83.1.201-monitor" interval="20s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="ocf" id="db-postgres-8-pg" provider="heartbeat" type="pgsql">
          <instance_attributes id="db-postgres-8-pg-params">
            <nvpair id="db-postgres-8-pg-params-config" name="config" value="/var/lib/pgsql/data/postgresql.conf"/>
            <nvpair id="db-postgres-8-pg-params-pgdata" name="pgdata" value="/var/lib/pgsql/data"/>
            <nvpair id="db-postgres-8-pg-params-pgdba" name="pgdba" value="postgres"/>
          </instance_attributes>
          <operations>
            <op id="db-postgres-8-pg-start" interval="0s" name="start" timeout="900s"/>
            <op id="db-postgres-8-pg-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="db-postgres-8-pg-monitor" interval="60s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
      </group>
      <group id="web">
        <meta_attributes id="web-meta">
          <nvpair id="web-meta-migration-threshold" name="migration-threshold" value="1"/>
          <nvpair id="web-meta-resource-stickiness" name="resource-stickiness" value="3000"/>
          <nvpair id="web-meta-rgmanager-name" name="rgmanager-name" value="service:web"/>
        </meta_attributes>
        <primitive class="ocf" id="web-lvm-filesvg" provider="heartbeat" type="LVM-activate">
          <instance_attributes id="web-lvm-filesvg-params">
            <nvpair id="web-lvm-filesvg-params-tag" name="tag" value="pacemaker"/>
            <nvpair id="web-lvm-filesvg-params-vg_access_mode" name="vg_access_mode" value="tagging"/>
            <nvpair id="web-lvm-filesvg-params-vgname" name="vgname" value="vg_files"/>
          </instance_attributes>
          <operations>
            <op id="web-lvm-filesvg-start" interval="0s" name="start" timeout="900s"/>
            <op id="web-lvm-filesvg-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="web-lvm-filesvg-monitor" interval="60s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="ocf" id="web-fs-filesfs" provider="heartbeat" type="Filesystem">
          <instance_attributes id="web-fs-filesfs-params">
            <nvpair id="web-fs-filesfs-params-device" name="device" value="/dev/vg_files/home"/>
            <nvpair id="web-fs-filesfs-params-directory" name="directory" value="/srv/files"/>
            <nvpair id="web-fs-filesfs-params-force_unmount" name="force_unmount" value="true"/>
            <nvpair id="web-fs-filesfs-params-fstype" name="fstype" value="ext4"/>
          </instance_attributes>
          <operations>
            <op id="web-fs-filesfs-start" interval="0s" name="start" timeout="900s"/>
            <op id="web-fs-filesfs-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="web-fs-filesfs-monitor" interval="30s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="ocf" id="web-ip-10.83.1.202" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="web-ip-10.83.1.202-params">
            <nvpair id="web-ip-10.83.1.202-params-cidr_netmask" name="cidr_netmask" value="24"/>
            <nvpair id="web-ip-10.83.1.202-params-ip" name="ip" value="10.83.1.202"/>
          </instance_attributes>
          <operations>
            <op id="web-ip-10.83.1.202-start" interval="0s" name="start" timeout="900s"/>
            <op id="web-ip-10.83.1.202-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="web-ip-10.83.1.202-monitor" interval="20s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="ocf" id="web-apache-www" provider="heartbeat" type="apache">
          <instance_attributes id="web-apache-www-params">
            <nvpair id="web-apache-www-params-configfile" name="configfile" value="/etc/httpd/conf/httpd.conf"/>
            <nvpair id="web-apache-www-params-options" name="options" value="-D www -d /etc/httpd"/>
          </instance_attributes>
          <operations>
            <op id="web-apache-www-start" interval="0s" name="start" timeout="900s"/>
            <op id="web-apache-www-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="web-apache-www-monitor" interval="60s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_location id="db-prefers-node1" node="node1" rsc="db" score="2000"/>
      <rsc_location id="db-prefers-node2" node="node2" rsc="db" score="1000"/>
      <rsc_location id="web-prefers-node1" node="node1" rsc="web" score="2000"/>
      <rsc_location id="web-prefers-node2" node="node2" rsc="web" score="1000"/>
      <rsc_location id="legacy-node1" node="node1" resource-discovery="never" rsc-pattern=".*" score="-INFINITY"/>
    </constraints>
    <fencing-topology>
      <fencing-level devices="fence-switch" id="fl-node1-1" index="1" target="node1"/>
      <fencing-level devices="fence-switch" id="fl-node2-1" index="1" target="node2"/>
    </fencing-topology>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta">
        <nvpair id="rsc_defaults-meta-resource-stickiness" name="resource-stickiness" value="1"/>
        <nvpair id="rsc_defaults-meta-target-role" name="target-role" value="Stopped"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
</cib>
