# Alerts for Prometheus on clusters that are being upgraded with Ringbridge (docs/watching.md). They take the scrape job to be called
# `ringbridge`.
groups:
  - name: ringbridge
    rules:
      - alert: RingbridgeMonitorDown
        expr: up{job="ringbridge"} == 0
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Nothing is known of {{ $labels.instance }}: its monitor does not answer"
          description: "Start `ringbridge monitor` there. The cluster does not depend on it."

      - alert: RingbridgeDown
        expr: ringbridge_up == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The bridge or relay of {{ $labels.instance }} does not answer, or stands still"
          description: "Run `ringbridge status` on the node first: if the guard has acted, follow its advice. Otherwise start the program again. Without it, nodes of one side are lost to the other."

      - alert: RingbridgeNotQuorate
        expr: ringbridge_quorate == 0
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The {{ $labels.side }} side is not quorate ({{ $labels.instance }})"
          description: "`ringbridge status` says what to mend first."

      # A relay counts votes, but does not know whether corosync is quorate.
      - alert: RingbridgeRingLacksVotes
        expr: >-
          ringbridge_quorum_votes{type="total_votes"} < ignoring(type) ringbridge_quorum_votes{type="quorum"}
          unless on (instance) ringbridge_quorate
        for: 15s
        labels:
          severity: critical
        annotations:
          summary: "The ring of {{ $labels.instance }} has too few votes of nodes for a quorum"
          description: "Bring back the nodes that are away. `corosync-quorumtool` says whether a quorum device or an option makes up for them."

      - alert: RingbridgeQuorumAtRisk
        expr: ringbridge_quorum_votes{type="total_votes"} - ignoring(type) ringbridge_quorum_votes{type="quorum"} < 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The loss of one more node costs the {{ $labels.side }} side its quorum ({{ $labels.instance }})"
          description: "This is so while a node moves in a small cluster. Bring back the one that is away."

      - alert: RingbridgeNeedsAttention
        expr: ringbridge_problems > 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The upgrade needs attention ({{ $labels.instance }})"
          description: "`ringbridge status` says what is wrong, and what to do."

      - alert: RingbridgeTokenSlow
        expr: histogram_quantile(0.99, rate(ringbridge_token_rotation_seconds_bucket[5m])) > 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The token takes longer than a second to come round ({{ $labels.instance }})"
          description: "A ring that is idle holds it for up to a fifth of the token timeout. Look at load and network of its nodes."

      - alert: RingbridgeProxyLost
        expr: increase(ringbridge_bridge_proxies_lost_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "A proxy of the {{ $labels.side }} side was lost ({{ $labels.instance }})"
          description: "The bridge sets up another one. Its log says why it was lost."

      - alert: RingbridgeMessagesRefused
        expr: increase(ringbridge_bridge_messages_refused_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "Messages of the {{ $labels.side }} side are not carried across: {{ $labels.reason }} ({{ $labels.instance }})"
          description: "docs/bridge.md tells what each reason means."

      - alert: RingbridgeMessagesWait
        expr: ringbridge_bridge_message_wait_seconds > 5
        for: 1m
        labels:
          severity: warning
        annotations:
          summary: "Messages wait for the {{ $labels.side }} side for {{ $value }} s ({{ $labels.instance }})"
          description: "That side takes less than is sent to it, or cannot order messages now."

      - alert: RingbridgePacketsRefused
        expr: increase(ringbridge_relay_packets_refused_total[10m]) > 0
        labels:
          severity: warning
        annotations:
          summary: "The relay refuses packets: {{ $labels.reason }} ({{ $labels.instance }})"
          description: "Its log names the sender."

      - alert: RingbridgeRelayWithoutDaemon
        expr: ringbridge_relay_daemon_up == 0
        for: 10m
        labels:
          severity: warning
        annotations:
          summary: "corosync does not run on {{ $labels.instance }}"
          description: "Run `ringbridge status` on the node and follow its advice. If the guard has acted on a node with SBD or the DLM, start nothing and stop nothing: fence or power-cycle the node."

      - alert: RingbridgeRelayWithoutGuard
        expr: ringbridge_relay_guard_up == 0 and on (instance) ringbridge_relay_progress{status="mixed"} == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: "No guard watches the relay of {{ $labels.instance }}"
          description: "Start ringbridge-guard: a relay that fails leaves this node cut off but running."
