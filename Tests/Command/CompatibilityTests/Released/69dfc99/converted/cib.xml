<cib admin_epoch="0" crm_feature_set="3.1.0" epoch="1" num_updates="0" validate-with="pacemaker-3.0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" uname="node2"/>
    </nodes>
    <resources>
      <primitive id="fence-confirm" class="stonith" type="fence_confirm">
        <instance_attributes id="fence-confirm-params">
          <nvpair id="fence-confirm-params-pcmk_delay_base" name="pcmk_delay_base" value="node1:5s"/>
          <nvpair id="fence-confirm-params-pcmk_host_list" name="pcmk_host_list" value="node1 node2"/>
        </instance_attributes>
        <meta_attributes id="fence-confirm-meta">
          <nvpair id="fence-confirm-meta-target-role" name="target-role" value="Started"/>
        </meta_attributes>
        <operations>
          <op id="fence-confirm-monitor" interval="60s" name="monitor" timeout="60s"/>
        </operations>
      </primitive>
      <group id="orders">
        <meta_attributes id="orders-meta">
          <nvpair id="orders-meta-rgmanager-name" name="rgmanager-name" value="service:orders"/>
        </meta_attributes>
        <primitive id="orders-ip-192.0.2.30" class="ocf" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="orders-ip-192.0.2.30-params">
            <nvpair id="orders-ip-192.0.2.30-params-ip" name="ip" value="192.0.2.30"/>
          </instance_attributes>
          <operations>
            <op id="orders-ip-192.0.2.30-start" interval="0s" name="start" timeout="900s"/>
            <op id="orders-ip-192.0.2.30-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="orders-ip-192.0.2.30-monitor" interval="20s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive id="orders-apache-shop" class="ocf" provider="rgmanager" type="wrapper">
          <instance_attributes id="orders-apache-shop-params">
            <nvpair id="orders-apache-shop-params-config_file" name="config_file" value="conf/httpd.conf"/>
            <nvpair id="orders-apache-shop-params-name" name="name" value="shop"/>
            <nvpair id="orders-apache-shop-params-rgmanager_checks" name="rgmanager_checks" value="all=30 20=600"/>
            <nvpair id="orders-apache-shop-params-rgmanager_service" name="rgmanager_service" value="orders"/>
            <nvpair id="orders-apache-shop-params-rgmanager_start_timeout" name="rgmanager_start_timeout" value="200"/>
            <nvpair id="orders-apache-shop-params-rgmanager_stop_timeout" name="rgmanager_stop_timeout" value="100"/>
            <nvpair id="orders-apache-shop-params-rgmanager_type" name="rgmanager_type" value="apache"/>
            <nvpair id="orders-apache-shop-params-server_root" name="server_root" value="/etc/httpd"/>
          </instance_attributes>
          <operations>
            <op id="orders-apache-shop-start" interval="0s" name="start" timeout="900s"/>
            <op id="orders-apache-shop-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="orders-apache-shop-monitor" interval="30s" name="monitor" timeout="900s"/>
          </operations>
        </primitive>
        <primitive id="orders-samba-files" class="ocf" provider="rgmanager" type="wrapper">
          <instance_attributes id="orders-samba-files-params">
            <nvpair id="orders-samba-files-params-config_file" name="config_file" value="/etc/samba/smb.conf"/>
            <nvpair id="orders-samba-files-params-name" name="name" value="files"/>
            <nvpair id="orders-samba-files-params-rgmanager_service" name="rgmanager_service" value="orders"/>
            <nvpair id="orders-samba-files-params-rgmanager_start_timeout" name="rgmanager_start_timeout" value="200"/>
            <nvpair id="orders-samba-files-params-rgmanager_stop_timeout" name="rgmanager_stop_timeout" value="100"/>
            <nvpair id="orders-samba-files-params-rgmanager_type" name="rgmanager_type" value="samba"/>
          </instance_attributes>
          <operations>
            <op id="orders-samba-files-start" interval="0s" name="start" timeout="900s"/>
            <op id="orders-samba-files-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="orders-samba-files-monitor" interval="60s" name="monitor" timeout="900s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
    </constraints>
    <fencing-topology>
      <fencing-level id="fl-node1-1" devices="fence-confirm" index="1" target="node1"/>
      <fencing-level id="fl-node2-1" devices="fence-confirm" index="1" target="node2"/>
    </fencing-topology>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta">
        <nvpair id="rsc_defaults-meta-resource-stickiness" name="resource-stickiness" value="1"/>
        <nvpair id="rsc_defaults-meta-target-role" name="target-role" value="Stopped"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
</cib>
