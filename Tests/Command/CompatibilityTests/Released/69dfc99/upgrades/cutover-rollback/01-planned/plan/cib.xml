<cib admin_epoch="0" crm_feature_set="3.1.0" epoch="1" num_updates="0" validate-with="pacemaker-3.0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1"/>
      <node id="2" type="remote" uname="node2"/>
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
      <group id="orders">
        <meta_attributes id="orders-meta">
          <nvpair id="orders-meta-rgmanager-name" name="rgmanager-name" value="service:orders"/>
        </meta_attributes>
        <primitive class="ocf" id="orders-ip-10.83.1.201" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="orders-ip-10.83.1.201-params">
            <nvpair id="orders-ip-10.83.1.201-params-ip" name="ip" value="10.83.1.201"/>
          </instance_attributes>
          <operations>
            <op id="orders-ip-10.83.1.201-start" interval="0s" name="start" timeout="900s"/>
            <op id="orders-ip-10.83.1.201-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="orders-ip-10.83.1.201-monitor" interval="20s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="service" id="orders-script-orders-daemon" type="orders">
          <operations>
            <op id="orders-script-orders-daemon-start" interval="0s" name="start" timeout="900s"/>
            <op id="orders-script-orders-daemon-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="orders-script-orders-daemon-monitor" interval="30s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
      </group>
      <group id="stock">
        <meta_attributes id="stock-meta">
          <nvpair id="stock-meta-rgmanager-name" name="rgmanager-name" value="service:stock"/>
        </meta_attributes>
        <primitive class="ocf" id="stock-ip-10.83.1.202" provider="heartbeat" type="IPaddr2">
          <instance_attributes id="stock-ip-10.83.1.202-params">
            <nvpair id="stock-ip-10.83.1.202-params-ip" name="ip" value="10.83.1.202"/>
          </instance_attributes>
          <operations>
            <op id="stock-ip-10.83.1.202-start" interval="0s" name="start" timeout="900s"/>
            <op id="stock-ip-10.83.1.202-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="stock-ip-10.83.1.202-monitor" interval="20s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
        <primitive class="service" id="stock-script-stock-daemon" type="stock">
          <operations>
            <op id="stock-script-stock-daemon-start" interval="0s" name="start" timeout="900s"/>
            <op id="stock-script-stock-daemon-stop" interval="0s" name="stop" on-fail="block" timeout="900s"/>
            <op id="stock-script-stock-daemon-monitor" interval="30s" name="monitor" timeout="120s"/>
          </operations>
        </primitive>
      </group>
    </resources>
    <constraints>
      <rsc_location id="legacy-node2" node="node2" resource-discovery="never" rsc-pattern=".*" score="-INFINITY"/>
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
