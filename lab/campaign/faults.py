"""The faults of a script. Each one tells the judge what the stock stack would lose to it, and how it is repaired."""

import re
import signal
import time
from collections.abc import Callable

from lab.campaign import configuration
from lab.campaign.cluster import Cluster, Stack
from lab.campaign.node import SERVICES, Excuse, Node
from lab.campaign.procedure import Procedure


class Faults:
    """Each public method is a step of a script. A fault of something that a node does not run has no effect."""

    def __init__(self, cluster: Cluster, procedure: Procedure) -> None:
        self.cluster = cluster
        self.procedure = procedure
        self.repairs: list[Callable[[], None]] = []
        """Undo the faults that survive a boot."""
        self.is_in_doubt = False
        """Whether a doubtful fault lasts beyond the next checkpoint."""

    def _doubt(self, is_lasting: bool = True) -> None:
        """The stock stack may lose any node to this fault, so only a control can tell whether a loss is ours."""
        self.is_in_doubt |= is_lasting
        self.cluster.journal.record("doubt", value=True)

    def _interrupt(self, node: Node, tokens: float) -> None:
        """Totem survives a silence below the token timeout. knet takes a link down at half of it, and needs two pongs to raise it."""
        if tokens > (0.3 if self.cluster.is_on_knet else 0.75):
            self._isolate(node, Excuse.UNTIL_RECOVERY)

    def _isolate(self, node: Node, excuse: Excuse) -> None:
        node.impair(excuse)
        # With two nodes the isolated one may keep quorum, and win the fence race.
        if len(self.cluster.nodes) == 2 and self.cluster.shape.pacemaker:
            self._doubt()

    def kill(self, node: Node, process: str) -> None:
        """kill -9"""
        if process in ("corosync", "pacemaker") and node.runs(process):
            node.impair(Excuse.UNTIL_RESTART)
        node.services.signal(SERVICES[process], signal.SIGKILL)

    def hang(self, node: Node, process: str, tokens: float) -> None:
        """Stops one process for a while."""
        if not node.runs(process):
            return
        if process == "corosync":
            self._interrupt(node, tokens)
        started = time.monotonic()
        node.services.signal(SERVICES[process], signal.SIGSTOP)
        self._end_after(tokens, started, lambda: node.services.signal(SERVICES[process], signal.SIGCONT))

    def _end_after(self, tokens: float, started: float, end: Callable[[], None]) -> None:
        """A fault that was meant to be survivable, and lasted longer than planned, can spoil the run."""
        due = started + tokens * self.cluster.token
        time.sleep(max(0, due - time.monotonic()))
        end()
        if tokens < 1:
            self.cluster.journal.record("late", seconds=round(time.monotonic() - due, 3))

    def pause(self, node: Node, tokens: float) -> None:
        """Stops the whole host for a while."""
        with self.cluster.power:
            if not node.host.is_on:
                return
            self._interrupt(node, tokens)
            node.services.is_awake.clear()
            started = time.monotonic()
            node.host.pause()
        self._end_after(tokens, started, node.host.resume)
        node.services.is_awake.set()

    def crash(self, node: Node) -> None:
        """Cuts the power."""
        node.impair(Excuse.UNTIL_RESTART)
        node.power_off()

    def _lose_network(self, node: Node) -> None:
        if self.cluster.shape.rings == 1:
            self._isolate(node, Excuse.UNTIL_REPAIR)
        else:
            self._doubt()

    def unplug(self, node: Node, network: int) -> None:
        """Pulls one cable."""
        self._lose_network(node)
        node.host.cable(network, plugged=False)
        self.repairs.append(lambda: node.host.cable(network, plugged=True))

    def flap(self, node: Node, tokens: float) -> None:
        """Loses all packets of a host for a while."""
        self._interrupt(node, tokens)
        started = time.monotonic()
        table = self._filter(node, {"input": "iif != lo", "output": "oif != lo"})
        self._end_after(tokens, started, lambda: node.host.configure_network("nft", "-f", "-", given=_delete(table)))

    def recreate_interfaces(self, node: Node) -> None:
        """Restarts the network. The stock stack does not always survive that."""
        with self.cluster.power:
            if node.host.is_on:
                self._doubt(is_lasting=False)
                node.host.replug()

    def remove_address(self, node: Node, network: int) -> None:
        """Takes away one address."""
        self._lose_network(node)
        self._doubt()
        address = [configuration.interface_address(self.cluster.shape, node.number, network), "dev", f"eth{network}"]
        node.host.configure_network("ip", "address", "flush", "scope", "global", *address[1:])
        self._until_repaired(node, "ip", "address", "replace", *address, *["nodad"] * self.cluster.shape.ipv6)

    def _ring_uses(self, port: str) -> bool:
        return port == ("new" if self.cluster.is_complete else "old")

    def _port_closer(self, port: str) -> Callable[[Node], None]:
        """In a control, the ring's own port stands for the one that carries the ring now."""
        cluster, is_used = self.cluster, self._ring_uses(port)

        def close(node: Node) -> None:
            if is_used:
                node.impair(Excuse.UNTIL_REPAIR)
                self._doubt()
            if is_used or cluster.stack is Stack.RINGBRIDGE:
                numbers = cluster.ports[port if cluster.stack is Stack.RINGBRIDGE else "stock"]
                self._filter(node, {"input": f"iif != lo udp dport {{ {', '.join(map(str, numbers))} }}"})

        return close

    def close_port(self, node: Node, port: str) -> None:
        """One node's firewall closes a port."""
        self._port_closer(port)(node)

    def close_port_on_new_systems(self, port: str) -> None:
        """The new system's firewall closes a port: on upgraded nodes now, and on the others when they are upgraded."""
        close = self._port_closer(port)
        self.cluster.new_system_setup.append(close)
        self.repairs.append(self.cluster.new_system_setup.clear)
        for node in self.cluster.nodes.values():
            if node.upgraded:
                close(node)

    def firewall(self, node: Node, direction: str) -> None:
        """Drops everything in one direction."""
        node.impair(Excuse.UNTIL_REPAIR)
        self._doubt()
        self._filter(node, {"input": "iif != lo"} if direction == "in" else {"postrouting": "oif != lo"})

    def drop_fragments(self, node: Node) -> None:
        """Drops IP fragments, which corosync avoids unless it has to."""
        if self.cluster.shape.ipv6 or self.cluster.is_on_knet:
            self._doubt()
        self._filter(
            node, {"prerouting": "iif != lo " + ("exthdr frag exists" if self.cluster.shape.ipv6 else "ip frag-off & 0x3fff != 0")}
        )

    def _filter(self, node: Node, drops: dict[str, str]) -> str:
        """Returns the name of the nftables table. Its priority is ahead of the reassembly of fragments."""
        table = f"fault{time.monotonic_ns()}"
        chains = "".join(f"chain {hook} {{ type filter hook {hook} priority -450; {match} drop; }}\n" for hook, match in drops.items())
        node.host.configure_network("nft", "-f", "-", given=f"table inet {table} {{\n{chains}}}\n")
        node.repairs.append(lambda: node.host.configure_network("nft", "-f", "-", given=_delete(table)))
        return table

    def _until_repaired(self, node: Node, *repair: str) -> None:
        node.repairs.append(lambda: node.host.configure_network(*repair))

    @property
    def _ip(self) -> tuple[str, str]:
        return "ip", "-6" if self.cluster.shape.ipv6 else "-4"

    def blackhole_route(self, node: Node, peer: Node) -> None:
        """A route discards what one node sends to another on the first network."""
        self._doubt()
        route = ("blackhole", configuration.address(self.cluster.shape, peer.number, 0), "proto", "static")
        node.host.configure_network(*self._ip, "route", "replace", *route)
        self._until_repaired(node, *self._ip, "route", "flush", "proto", "static")

    def source_rule(self, node: Node) -> None:
        """Adds the source routing that hosts with several interfaces have, and that changes no packet's way."""
        rule = ("from", configuration.address(self.cluster.shape, node.number, 0), "lookup", "100")
        node.host.configure_network(
            *self._ip, "route", "replace", configuration.subnet(self.cluster.shape, 0), "dev", "eth0", "table", "100"
        )
        node.host.configure_network(*self._ip, "rule", "add", *rule)
        self._until_repaired(node, *self._ip, "rule", "flush", "table", "100")

    def lower_mtu(self, node: Node) -> None:
        """One host's MTU no longer matches the network's."""
        self._doubt()
        node.host.configure_network("ip", "link", "set", "eth0", "mtu", "1300")
        self._until_repaired(node, "ip", "link", "set", "eth0", "mtu", "1500")

    def break_dns(self, node: Node, manner: str) -> None:
        """The nodes' names no longer resolve. A running corosync does not mind, but it cannot start or reload."""
        with self.cluster.power:
            if not node.host.is_on:
                return
            node.write("/etc/hosts", configuration.hosts_file(self.cluster.shape, range(0)))
            node.repairs.append(lambda: self.cluster.write_names(node))
            node.lacks_names = True
        if manner == "silent":
            self._filter(node, {"input": "udp dport 53"})

    def break_disk(self, node: Node, manner: str) -> None:
        """Ringbridge's state directory fills up, or becomes read-only."""
        scripts = {
            "full": "mount -t tmpfs -o size=64k full $0 && { cp -a . $0; cat /dev/zero > $0/filler; true; }",
            "read-only": "mount --bind $0 $0 && mount -o remount,bind,ro $0",
        }
        node.host.run("sh", "-c", f"cd $0 && {scripts[manner]}", "/var/lib/ringbridge")

    def reload(self, change: str) -> None:
        """Edits corosync.conf on every node, and has corosync reload it."""
        cluster = self.cluster
        is_unwell = len(cluster.healthy) < len(cluster.nodes) or any(node.lacks_names for node in cluster.nodes.values())
        if is_unwell or (change == "node" and len(cluster.nodes) > cluster.shape.nodes):
            cluster.journal.record("skipped")
            return
        token = int(re.findall(r"\btoken: (\d+)", cluster.files["old"])[0])
        if change == "token":
            token += 2000
            for name in ("old", "new"):
                cluster.files[name] = re.sub(r"\btoken: \d+", f"token: {token}", cluster.files[name])
        added = self._add_node() if change == "node" else None
        for node in cluster.nodes.values():
            cluster.write_files(node)
        cluster.nodes[1].host.run("corosync-cfgtool", "-R")
        cluster.set_token(token)
        if added:
            cluster.boot(added)
            self.procedure.start_stack(added)

    def _add_node(self) -> Node:
        cluster = self.cluster
        node = cluster.add_node(len(cluster.nodes) + 1)
        node.upgraded = cluster.is_complete
        entry = configuration.node_section(cluster.shape, node.number)
        for name, text in cluster.files.items():
            cluster.files[name] = re.sub(r"(?ms)^nodelist \{.*?^(?=\})", lambda nodelist: nodelist[0] + _indented(entry), text)
        return node


def _indented(text: str) -> str:
    return "".join(f"\t{line}\n" for line in text.splitlines())


def _delete(table: str) -> str:
    """Deletes a table whether it exists or not."""
    return f"table inet {table}\ndelete table inet {table}\n"
