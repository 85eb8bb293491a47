# Prometheus alerts for clusters that are being upgraded with Ringbridge. They assume a scrape job named `ringbridge`.
# See /usr/share/doc/ringbridge/docs/monitoring.md.
groups:
  - name: ringbridge
    rules:
      - alert: RingbridgeMonitorDown
        expr: up{job="ringbridge"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "The Ringbridge monitor on {{ $labels.instance }} does not respond"
          description: "Start ringbridge-monitor on that host. The cluster does not depend on it."

      - alert: RingbridgeDown
        expr: ringbridge_up == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The bridge or relay on {{ $labels.instance }} is down or hung"
          description: "Old and upgraded nodes need it to reach each other. Run `ringbridge status` on the host first: if the guard has acted, follow its advice. Otherwise restart the bridge or relay."

      - alert: RingbridgeNeedsAttention
        expr: ringbridge_problems > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The next step of the upgrade is not safe ({{ $labels.instance }})"
          description: "Run `ringbridge status` for the problems and their remedies."

      - alert: RingbridgeDaemonNotAnswering
        expr: ringbridge_observed{status="unknown"} == 1
        for: 2m
        labels:
          severity: warning
        annotations:
          summary: "The state of {{ $labels.source }} on {{ $labels.instance }} is unknown"
          description: "Its tools fail or time out, so the alerts that depend on them cannot fire. Run `ringbridge status` for the reason."

      - alert: RingbridgeNotQuorate
        expr: ringbridge_quorate == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no quorum ({{ $labels.side }})"
          description: "Run `ringbridge status` for what to fix first."

      - alert: RingbridgeRingLacksVotes
        expr: ringbridge_quorum_votes{side="ring",type="quorum"} - ignoring(type) ringbridge_quorum_votes{type="total_votes"} > 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The partition of {{ $labels.instance }} is short of quorum by {{ $value }} vote(s)"
          description: "Bring back the missing nodes or the quorum device."

      # corosync's own figures: `two_node` lowers the quorum to 1, and the total includes a quorum device.
      - alert: RingbridgeQuorumAtRisk
        expr: ringbridge_quorum_votes{type="total_votes"} - ignoring(type) ringbridge_quorum_votes{type="quorum"} == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.instance }} loses quorum if one more node fails ({{ $labels.side }})"
          description: "This is expected while a node of a small cluster is being upgraded. Bring back the missing node. Two nodes need `two_node` or a quorum device."

      - alert: RingbridgeQuorumDeviceNotVoting
        expr: ringbridge_quorum_device_voting == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The quorum device does not vote on every member ({{ $labels.instance }})"
          description: "Stop no node. `ringbridge status` names the members; check corosync-qdevice there, and corosync-qnetd."

      # An idle ring holds the token for a fifth of its timeout. The histogram ends at 10 s, so with a long timeout only the second term applies.
      - alert: RingbridgeTokenSlow
        expr: >-
          histogram_quantile(0.99, rate(ringbridge_token_rotation_seconds_bucket[5m])) > ringbridge_token_timeout_seconds / 2
          or ringbridge_token_wait_seconds > ringbridge_token_timeout_seconds / 2
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The token takes more than half its timeout to reach {{ $labels.instance }}"
          description: "The ring is close to losing it. Check the load and the network of all nodes."

      - alert: RingbridgePacemakerNodeUnclean
        expr: ringbridge_pacemaker_nodes{status="unclean"} == 1
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "Pacemaker has not been able to fence {{ $labels.node }} ({{ $labels.instance }})"
          description: "The node's resources are not recovered until it is fenced. Run `stonith_admin --history '*'`, and check its fence device."

      - alert: RingbridgePacemakerActionFailed
        expr: ringbridge_pacemaker_failed_actions > 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Pacemaker has {{ $value }} failed action(s) ({{ $labels.instance }})"
          description: "Find the cause with `crm_mon -1` and fix it, then run `crm_resource --cleanup`."

      - alert: RingbridgeLockspaceRecovering
        expr: ringbridge_dlm_lockspaces{status="recovering"} > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: "A DLM lockspace on {{ $labels.instance }} is stuck in recovery"
          description: "Its file systems and volumes are blocked. `dlm_tool ls` shows whether it waits for quorum or for fencing."

      - alert: RingbridgeProxyLost
        expr: increase(ringbridge_bridge_proxies_lost_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The bridge on {{ $labels.instance }} lost a proxy on the {{ $labels.side }} side"
          description: "The bridge replaces the proxy, and logs why it was lost."

      - alert: RingbridgeMessagesRefused
        expr: increase(ringbridge_bridge_messages_refused_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The bridge on {{ $labels.instance }} refuses messages from the {{ $labels.side }} side: {{ $labels.reason }}"
          description: "/usr/share/doc/ringbridge/docs/upgrade/bridge-messages.md explains each reason."

      - alert: RingbridgeMessagesWait
        expr: ringbridge_bridge_message_wait_seconds > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Messages for the {{ $labels.side }} side have been queued for {{ $value }} s ({{ $labels.instance }})"
          description: "That side is slower than the senders, or cannot order messages at the moment."

      - alert: RingbridgePacketsRefused
        expr: increase(ringbridge_relay_packets_refused_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The relay on {{ $labels.instance }} refuses packets: {{ $labels.reason }}"
          description: "The relay's log names the sender."

      - alert: RingbridgeRelayWithoutDaemon
        expr: ringbridge_relay_daemon_up == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "corosync is not running on {{ $labels.instance }}"
          description: "Run `ringbridge status` on the node and follow its advice. If the guard has acted on a node with SBD or the DLM, start nothing and stop nothing: fence or power-cycle the node."

      - alert: RingbridgeRelayWithoutGuard
        expr: ringbridge_relay_guard_up == 0 and on (instance) ringbridge_relay_progress{status="mixed"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No guard watches the relay on {{ $labels.instance }}"
          description: "Start ringbridge-guard. Without it, a failed relay leaves the node isolated but running."
