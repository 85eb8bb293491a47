"""Injects one fault without repairing it, and watches what the cluster makes of it."""

import json
import signal
import time

from lab.bridged.cluster import BridgedCluster
from lab.bridged.faults import FAILING_AGENT
from lab.bridged.observer import RECENT, Observer
from lab.bridged.plan import Fault
from lab.cluster.node import Excuse, Node
from lab.cluster.waiting import wait_until
from lab.harness import run

SHORT_PULL = 16
"""In seconds: the cable returns before the next ring forms with a `token` of 10 s, but knet's link does not."""
SLOW_DEVICE = 25
"""In seconds. A slow device gives a second fencer the time to decide otherwise."""
RECOVERY = 80
"""In seconds. A cluster that has not recovered by then counts as one that never does."""
AFTERMATH = 15
"""For how many seconds a cluster that has recovered is watched for a second fence."""
FIREWALLS = {
    Fault.DEAF: {"prerouting": "iifname eth0 meta l4proto udp"},
    Fault.MUTE: {"output": "oifname eth0 meta l4proto udp"},
    Fault.RING_PORT: {"prerouting": "iifname eth0 udp dport 5405"},
    Fault.RING_PORT_OUT: {"output": "oifname eth0 udp dport 5405"},
    Fault.CMAN_PORT: {"prerouting": "iifname eth0 udp dport 6809"},
    Fault.CMAN_PORT_OUT: {"output": "oifname eth0 udp dport 6809"},
    Fault.PAIR_PORT: {"prerouting": "iifname eth0 udp dport 5410"},
    Fault.PAIR_PORT_OUT: {"output": "oifname eth0 udp dport 5410"},
    Fault.PING: {"prerouting": "iifname eth0 meta l4proto icmp"},
    Fault.PING_OUT: {"output": "oifname eth0 meta l4proto icmp"},
}
"""What each of these faults drops, by the hook of nftables."""


def suffer(fault: Fault, node: Node, cluster: BridgedCluster, observer: Observer) -> None:
    """With `path`, the node loses contact with the one below it, and both count as faulty."""
    faulty = [node, cluster.nodes[node.number - 1]] if fault is Fault.PATH else [node]
    for host in faulty:
        host.impair(Excuse.UNTIL_RESTART)
    cluster.journal.record("fault", kind=fault, nodes=[host.number for host in faulty])
    deadline = time.time() + RECOVERY
    _inject(fault, faulty, cluster)

    if wait_until(lambda: any(host.times_fenced for host in faulty), deadline - time.time(), period=0.5):
        # A service on the faulty node writes until its fence.
        time.sleep(RECENT)
        if wait_until(observer.do_services_run, deadline - time.time(), period=0.5):
            time.sleep(AFTERMATH)
    requests = cluster.laboratory.shared / "power"
    wait_until(lambda: not any(requests.iterdir()), 2 * SLOW_DEVICE, period=0.5)
    cluster.journal.record("watched")


def _inject(fault: Fault, faulty: list[Node], cluster: BridgedCluster) -> None:
    node = faulty[0]
    match fault:
        case Fault.POWER:
            node.power_off()
        case Fault.POWER_AND_DEVICE:
            for host in cluster.hosts.values():
                host.write("/usr/sbin/fence_lab", FAILING_AGENT)
            node.power_off()
        case Fault.HANG:
            node.host.pause()
        case Fault.CABLE | Fault.FIRST_LINK:
            node.plug(0, False)
        case Fault.SHORT_CABLE:
            node.plug(0, False)
            time.sleep(SHORT_PULL)
            node.plug(0, True)
        case Fault.COROSYNC:
            node.signal("corosync", signal.SIGKILL)
        case Fault.PATH:
            cluster.fence_latency = SLOW_DEVICE
            for host, other in zip(faulty, reversed(faulty), strict=True):
                host.drop({"prerouting": f"ether saddr {_hardware_address(other)}"})
        case _:
            node.drop(FIREWALLS[fault])


def _hardware_address(node: Node) -> str:
    [link] = json.loads(run([*node.host.enter_network, "ip", "-json", "link", "show", "eth0"]).text)
    return str(link["address"])
