<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" admin_epoch="0" epoch="8" num_updates="1" cib-last-written="Fri Jan  1 11:06:49 2027" update-origin="node1" update-client="crm_attribute" update-user="root" have-quorum="1" dc-uuid="2">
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
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-master-pgsqld" name="master-pgsqld" value="1001"/>
        </instance_attributes>
      </node>
      <node id="2" uname="node2">
        <instance_attributes id="rack2-instance_attributes">
          <nvpair id="rack2-rack" name="rack" value="r2"/>
        </instance_attributes>
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-master-pgsqld" name="master-pgsqld" value="1000"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="writer" class="ocf" type="writer" provider="lab">
        <operations>
          <op id="writer-monitor-0" name="monitor" interval="10s"/>
        </operations>
      </primitive>
      <clone id="pgsqld-clone">
        <meta_attributes id="pgsqld-clone-meta_attributes">
          <nvpair id="pgsqld-clone-promotable" name="promotable" value="true"/>
          <nvpair id="pgsqld-clone-notify" name="notify" value="true"/>
        </meta_attributes>
        <primitive id="pgsqld" class="ocf" type="pgsqlms" provider="heartbeat">
          <instance_attributes id="pgsqld-instance_attributes">
            <nvpair id="pgsqld-bindir" name="bindir" value="/usr/lib/postgresql/15/bin"/>
            <nvpair id="pgsqld-pgdata" name="pgdata" value="/var/lib/postgresql/data"/>
            <nvpair id="pgsqld-pghost" name="pghost" value="/run/postgresql"/>
          </instance_attributes>
          <operations>
            <op id="pgsqld-monitor-0" name="monitor" interval="15s" role="Promoted"/>
            <op id="pgsqld-monitor-1" name="monitor" interval="16s" role="Unpromoted"/>
          </operations>
        </primitive>
      </clone>
      <primitive id="pgsql-address" class="ocf" type="IPaddr2" provider="heartbeat">
        <instance_attributes id="pgsql-address-instance_attributes">
          <nvpair id="pgsql-address-ip" name="ip" value="10.83.0.92"/>
          <nvpair id="pgsql-address-cidr_netmask" name="cidr_netmask" value="24"/>
          <nvpair id="pgsql-address-nic" name="nic" value="eth0"/>
        </instance_attributes>
        <operations>
          <op id="pgsql-address-monitor-0" name="monitor" interval="15s"/>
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
    <constraints>
      <rsc_colocation rsc="pgsql-address" with-rsc="pgsqld-clone" with-rsc-role="Promoted" id="address-on-primary" score="INFINITY"/>
      <rsc_order first="pgsqld-clone" first-action="promote" then="pgsql-address" then-action="start" id="promote-then-start" symmetrical="false"/>
      <rsc_order first="pgsqld-clone" first-action="demote" then="pgsql-address" then-action="stop" id="demote-then-stop" symmetrical="false"/>
    </constraints>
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
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="writer" type="writer" class="ocf" provider="lab">
            <lrm_rsc_op id="writer_last_0" operation_key="writer_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:7;6:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node2" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1798801599" exec-time="11" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
          </lrm_resource>
          <lrm_resource id="pgsql-address" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="pgsql-address_last_0" operation_key="pgsql-address_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:7;8:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node2" call-id="13" rc-code="7" op-status="0" interval="0" last-rc-change="1798801599" exec-time="389" queue-time="0" op-digest="976c7f1ca87468dee3e0dd2c3d7ea203"/>
          </lrm_resource>
          <lrm_resource id="pgsqld" type="pgsqlms" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="pgsqld_last_0" operation_key="pgsqld_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="13:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;13:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node2" call-id="24" rc-code="0" op-status="0" interval="0" last-rc-change="1798801601" exec-time="1012" queue-time="0" op-digest="86b8403d2394c6de9c177efb924757a0" op-force-restart="  recovery_template datadir pgdata  " op-restart-digest="4e4da36617284802d9314c8b7553f7be"/>
            <lrm_rsc_op id="pgsqld_monitor_16000" operation_key="pgsqld_monitor_16000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;6:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node2" call-id="28" rc-code="0" op-status="0" interval="16000" last-rc-change="1798801607" exec-time="1282" queue-time="0" op-digest="0ac9efa6d09239f16c4d0f0cb32edc8a"/>
          </lrm_resource>
          <lrm_resource id="fence-node1" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node1_last_0" operation_key="fence-node1_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="41:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;41:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node2" call-id="23" rc-code="0" op-status="0" interval="0" last-rc-change="1798801600" exec-time="49" queue-time="0" op-digest="ce78c8fdc0c6a458283ca0f2395d20bd"/>
          </lrm_resource>
          <lrm_resource id="fence-node2" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node2_last_0" operation_key="fence-node2_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="10:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:7;10:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node2" call-id="22" rc-code="7" op-status="0" interval="0" last-rc-change="1798801600" exec-time="0" queue-time="2" op-digest="8d02b9746edd836b621f2c3afc3dc837"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-.feature-set" name="#feature-set" value="3.16.1"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="1" uname="node1" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="writer" type="writer" class="ocf" provider="lab">
            <lrm_rsc_op id="writer_last_0" operation_key="writer_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="11:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;11:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="10" rc-code="0" op-status="0" interval="0" last-rc-change="1798801599" exec-time="8" queue-time="0" op-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8"/>
            <lrm_rsc_op id="writer_monitor_10000" operation_key="writer_monitor_10000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="12:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;12:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="11" rc-code="0" op-status="0" interval="10000" last-rc-change="1798801599" exec-time="27" queue-time="0" op-digest="0e121d086272acfe9236910e5fe2e8cd"/>
          </lrm_resource>
          <lrm_resource id="pgsql-address" type="IPaddr2" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="pgsql-address_last_0" operation_key="pgsql-address_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="35:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;35:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="32" rc-code="0" op-status="0" interval="0" last-rc-change="1798801607" exec-time="891" queue-time="7" op-digest="976c7f1ca87468dee3e0dd2c3d7ea203"/>
            <lrm_rsc_op id="pgsql-address_monitor_15000" operation_key="pgsql-address_monitor_15000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="36:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;36:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="33" rc-code="0" op-status="0" interval="15000" last-rc-change="1798801608" exec-time="423" queue-time="0" op-digest="496e0b1340fa57752fea723b1ef41a58"/>
          </lrm_resource>
          <lrm_resource id="pgsqld" type="pgsqlms" class="ocf" provider="heartbeat">
            <lrm_rsc_op id="pgsqld_last_0" operation_key="pgsqld_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="9:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;9:2:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="29" rc-code="0" op-status="0" interval="0" last-rc-change="1798801604" exec-time="1233" queue-time="0" op-digest="86b8403d2394c6de9c177efb924757a0" op-force-restart="  recovery_template datadir pgdata  " op-restart-digest="4e4da36617284802d9314c8b7553f7be"/>
            <lrm_rsc_op id="pgsqld_monitor_15000" operation_key="pgsqld_monitor_15000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="10:2:8:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:8;10:2:8:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="31" rc-code="8" op-status="0" interval="15000" last-rc-change="1798801610" exec-time="2987" queue-time="0" op-digest="0ac9efa6d09239f16c4d0f0cb32edc8a"/>
          </lrm_resource>
          <lrm_resource id="fence-node1" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node1_last_0" operation_key="fence-node1_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="4:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:7;4:1:7:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="20" rc-code="7" op-status="0" interval="0" last-rc-change="1798801600" exec-time="18" queue-time="0" op-digest="ce78c8fdc0c6a458283ca0f2395d20bd"/>
          </lrm_resource>
          <lrm_resource id="fence-node2" type="fence_lab" class="stonith">
            <lrm_rsc_op id="fence-node2_last_0" operation_key="fence-node2_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="42:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" transition-magic="0:0;42:1:0:7a906a33-7299-4c70-ab50-96f8ed6fd441" exit-reason="" on_node="node1" call-id="25" rc-code="0" op-status="0" interval="0" last-rc-change="1798801600" exec-time="28" queue-time="0" op-digest="8d02b9746edd836b621f2c3afc3dc837"/>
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
