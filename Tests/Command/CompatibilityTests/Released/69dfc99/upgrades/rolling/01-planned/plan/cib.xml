<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="5" num_updates="26" cib-last-written="Fri Jan  1 10:51:34 2027" update-origin="node1" update-client="crmd" update-user="hacluster" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="options-cluster_property_set">
        <nvpair id="options-dc-deadtime" name="dc-deadtime" value="3s"/>
        <nvpair id="options-load-threshold" name="load-threshold" value="10000%"/>
      </cluster_property_set>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="lab"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="node1">
        <instance_attributes id="rack1-instance_attributes">
          <nvpair id="rack1-rack" name="rack" value="r1"/>
        </instance_attributes>
      </node>
      <node id="2" uname="node2">
        <instance_attributes id="rack2-instance_attributes">
          <nvpair id="rack2-rack" name="rack" value="r2"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="writer" class="ocf" type="writer" provider="lab">
        <operations>
          <op id="writer-monitor-0" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <primitive id="fence-node1" class="stonith" type="fence_lab">
        <instance_attributes id="fence-node1-instance_attributes">
          <nvpair id="fence-node1-pcmk_host_list" name="pcmk_host_list" value="node1"/>
        </instance_attributes>
      </primitive>
      <primitive id="fence-node2" class="stonith" type="fence_lab">
        <instance_attributes id="fence-node2-instance_attributes">
          <nvpair id="fence-node2-pcmk_host_list" name="pcmk_host_list" value="node2"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
    <rsc_defaults>
      <meta_attributes id="defaults-meta_attributes">
        <nvpair id="defaults-resource-stickiness" name="resource-stickiness" value="100"/>
      </meta_attributes>
    </rsc_defaults>
    <op_defaults>
      <meta_attributes id="operations-meta_attributes">
        <nvpair id="operations-timeout" name="timeout" value="120s"/>
      </meta_attributes>
    </op_defaults>
  </configuration>
  <status>
    <node_state id="2" uname="node2" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="writer" type="writer" class="ocf" provider="lab">
            <lrm_rsc_op id="writer_last_0" operation_key="writer_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="4:0:7:c691f514-e117-403f-9095-772b6e1e198b" transition-magic="0:7;4:0:7:c691f514-e117-403f-9095-772b6e1e198b" exit-reason="" on_node="node2" call-id="8" rc-code="7" op-status="0" interval="0" last-rc-change="1798800695" exec-time="19" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="fence-node1" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node1_last_0" operation_key="fence-node1_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="9:0:0:c691f514-e117-403f-9095-772b6e1e198b" transition-magic="0:0;9:0:0:c691f514-e117-403f-9095-772b6e1e198b" exit-reason="" on_node="node2" call-id="14" rc-code="0" op-status="0" interval="0" last-rc-change="1798800695" exec-time="36" queue-time="0" op-digest="ce78c8fdc0c6a458283ca0f2395d20bd"/>
          </lrm_resource>
          <lrm_resource id="fence-node2" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node2_last_0" operation_key="fence-node2_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:0:7:c691f514-e117-403f-9095-772b6e1e198b" transition-magic="0:7;6:0:7:c691f514-e117-403f-9095-772b6e1e198b" exit-reason="" on_node="node2" call-id="13" rc-code="7" op-status="0" interval="0" last-rc-change="1798800695" exec-time="0" queue-time="0" op-digest="8d02b9746edd836b621f2c3afc3dc837"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="writer" type="writer" class="ocf" provider="lab">
            <lrm_rsc_op id="writer_last_0" operation_key="writer_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="7:0:0:c691f514-e117-403f-9095-772b6e1e198b" transition-magic="0:0;7:0:0:c691f514-e117-403f-9095-772b6e1e198b" exit-reason="" on_node="node1" call-id="15" rc-code="0" op-status="0" interval="0" last-rc-change="1798800695" exec-time="35" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="writer_monitor_10000" operation_key="writer_monitor_10000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:0:0:c691f514-e117-403f-9095-772b6e1e198b" transition-magic="0:0;8:0:0:c691f514-e117-403f-9095-772b6e1e198b" exit-reason="" on_node="node1" call-id="16" rc-code="0" op-status="0" interval="10000" last-rc-change="1798800695" exec-time="22" queue-time="0" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
          <lrm_resource id="fence-node1" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node1_last_0" operation_key="fence-node1_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="2:0:7:c691f514-e117-403f-9095-772b6e1e198b" transition-magic="0:7;2:0:7:c691f514-e117-403f-9095-772b6e1e198b" exit-reason="" on_node="node1" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1798800695" exec-time="9" queue-time="0" op-digest="ce78c8fdc0c6a458283ca0f2395d20bd"/>
          </lrm_resource>
          <lrm_resource id="fence-node2" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node2_last_0" operation_key="fence-node2_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="10:0:0:c691f514-e117-403f-9095-772b6e1e198b" transition-magic="0:0;10:0:0:c691f514-e117-403f-9095-772b6e1e198b" exit-reason="" on_node="node1" call-id="14" rc-code="0" op-status="0" interval="0" last-rc-change="1798800695" exec-time="33" queue-time="0" op-digest="8d02b9746edd836b621f2c3afc3dc837"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
