"""The named cases. Each begins when its cluster has settled."""

import contextlib
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass

from lab.bridged.administrator import expect
from lab.bridged.cluster import BRIDGE_UNIT
from lab.bridged.guest import traffic
from lab.bridged.kernels import kills, rate
from lab.bridged.kernels.administrator import KernelAdministrator
from lab.bridged.kernels.cluster import KernelCluster
from lab.bridged.kernels.faults import SURE_QUIET_DROP, KernelFaults
from lab.bridged.kernels.kernel import READ_RATE
from lab.bridged.plan import DEFAULT_TOKEN, BridgedShape
from lab.cluster.node import Node

BACKLOG_SEND_RATE = 33
BACKLOG_READ_RATE = 50
LOSS_SEND_RATE = 10
"""At the default rate, a loss of 5 % would hit too few packets."""
CONVERTED_TOKEN = 10_000
"""What `ringbridge convert` writes."""
BRIDGED_TOKEN = CONVERTED_TOKEN
"""What a cluster with cman's default timers has while it is bridged. The cases that measure durations use it."""
CONSENSUS = 1.2
"""In token timeouts."""
LAST_KERNEL_PATIENCE = 38
"""After that many seconds, an idle kernel has dropped two dead proxies, one after the other."""
FLAPS = 10
FLAP = 2
"""For that many seconds, a flapping link is down, and then up."""
FLAP_SEND_RATE = 50
LONG_CUT = 15
"""The kernels have dropped the proxy long before its end, and a proxy repeats a packet for longer."""
INTO_THE_CUT = 1.5
"""A change after that many seconds reaches a proxy that still takes itself for a member."""


class Course:
    """What a case works with."""

    def __init__(self, cluster: KernelCluster, administrator: KernelAdministrator, kills: int) -> None:
        self.cluster = cluster
        self.nodes = cluster.nodes
        self.administrator = administrator
        self.kills = kills
        self._is_control = not cluster.shape.upgraded

    @property
    def faults(self) -> KernelFaults:
        """Those of the bridge hit the one that is active now."""
        return KernelFaults(self.cluster, self.administrator)

    def step(self, text: str) -> None:
        """Names what follows, for the judge's report."""
        self.cluster.journal.record("step", text=text)

    @contextlib.contextmanager
    def sending(self, per_second: float, *nodes: Node) -> Iterator[None]:
        """The clients of these nodes send at another rate."""
        for node in nodes:
            self.cluster.set_send_rate(node, per_second)
        # Until the last message at the old rate has been acknowledged.
        time.sleep(2 * traffic.PERIOD)
        began = time.time()
        yield
        self.cluster.journal.record("sending", began=began, nodes=[node.number for node in nodes], rate=per_second)
        for node in nodes:
            self.cluster.set_send_rate(node)

    @contextlib.contextmanager
    def measuring(self, quantity: str, figure: str, node: Node) -> Iterator[None]:
        """Has the judge measure one of the `QUANTITIES` of judge/durations.py, for a fault of `node`."""
        began = time.time()
        yield
        figure = f"control_{figure}" if self._is_control else figure
        self.cluster.journal.record("span", began=began, quantity=quantity, figure=figure, node=node.number)

    @contextlib.contextmanager
    def calm(self) -> Iterator[None]:
        """No client may see a node leave, from now until the checkpoint that follows the `with` block."""
        began = time.time()
        yield
        self.cluster.journal.record("calm", began=began)
        self.faults.recover()

    def await_rejoin(self) -> None:
        """Waits until every node counts every other one, which needs no messages of the clients."""
        cluster = self.cluster
        members = {node.number for node in cluster.healthy}
        expect("the proxies", lambda: all(set(cluster.votes_on(node).members) == members for node in cluster.healthy))


def _move(course: Course) -> None:
    administrator = course.administrator
    first, second, third = course.nodes.values()
    course.step("upgrade node3")
    administrator.take_out(third)
    administrator.bring_in(third, upgraded=True)
    administrator.settle()
    course.step("upgrade node2, and keep the majority on node1")
    administrator.take_out(second)
    administrator.set_votes(first, 2)
    course.cluster.votes[second.number] = 0
    administrator.bring_in(second, upgraded=True)
    administrator.settle()
    course.step("restore the votes")
    administrator.set_votes(first, 1)
    administrator.settle(needs_active_host=True)
    administrator.set_votes(second, 1)
    administrator.settle()
    course.step("upgrade node1")
    administrator.take_out(first)
    administrator.await_status("that it has finished", lambda status: status["isFinished"])
    administrator.bring_in(first, upgraded=True)
    for node in (second, third):
        administrator.stop(node, BRIDGE_UNIT)
    administrator.settle()


def _rollback(course: Course) -> None:
    administrator = course.administrator
    first, second, third = course.nodes.values()
    course.step("roll node1 back")
    administrator.take_out(first)
    administrator.bring_in(first, upgraded=False)
    administrator.settle()
    course.step("give node1 the majority")
    administrator.set_votes(second, 0)
    administrator.settle(needs_active_host=True)
    administrator.set_votes(first, 2)
    administrator.settle()
    course.step("roll node2 back")
    administrator.take_out(second)
    administrator.set_votes(first, 1)
    course.cluster.votes[second.number] = 1
    administrator.bring_in(second, upgraded=False)
    administrator.settle()
    course.step("roll node3 back")
    administrator.take_out(third)
    administrator.bring_in(third, upgraded=False)
    administrator.settle()


def _kernel_power(course: Course) -> None:
    course.step("node1 loses power")
    course.faults.crash(course.nodes[1])


def _ring_power(course: Course) -> None:
    course.step("node3 loses power")
    course.faults.crash(course.nodes[3])


def _killed_bridge(course: Course) -> None:
    for seconds in (1, 10):
        course.step(f"kill the bridge for {seconds} s")
        course.faults.kill(seconds)
        course.faults.recover()


def _stalled_bridge(course: Course) -> None:
    for seconds in (2, 10):
        course.step(f"stall the bridge for {seconds} s")
        course.faults.stall(seconds)
        course.faults.recover()


def _loss(course: Course) -> None:
    for percent in (5, 20):
        course.step(f"lose {percent} % of the packets")
        with course.sending(LOSS_SEND_RATE, course.nodes[3]):
            course.faults.lose_packets(percent, seconds=20)
        course.faults.recover()


def _busy_cuts(course: Course) -> None:
    for seconds in (2, 6, LONG_CUT):
        course.step(f"cut for {seconds} s")
        course.faults.cut_for(seconds)
        course.faults.recover()


def _quiet_cuts(course: Course) -> None:
    course.step("cut for 10 s while the ring is quiet")
    with course.sending(0, course.nodes[3]):
        course.faults.cut_for(10)
        course.await_rejoin()
    course.faults.recover()
    course.step(f"cut for {SURE_QUIET_DROP} s while all nodes are quiet")
    with course.sending(0, *course.nodes.values()):
        course.faults.cut_for(SURE_QUIET_DROP, drops_after=SURE_QUIET_DROP)
        course.await_rejoin()
    course.faults.recover()


def _change_in_a_cut(course: Course, change: Callable[[Node], None]) -> None:
    node = course.cluster.bridge
    # A message of the client would be ahead of the change, and hold it back.
    with course.sending(0, node):
        with course.faults.cut(LONG_CUT):
            time.sleep(INTO_THE_CUT)
            change(node)
        course.await_rejoin()
    course.faults.recover()


def _votes_in_cut(course: Course) -> None:
    course.step("node3 gives up its vote during a cut")
    _change_in_a_cut(course, lambda node: course.administrator.set_votes(node, 0))


def _expected_votes_in_cut(course: Course) -> None:
    course.step("node3 leaves")
    course.administrator.take_out(course.nodes[3])
    course.administrator.settle()
    course.step("node4 lowers the expected votes during a cut")
    _change_in_a_cut(course, lambda node: course.administrator.lower_expected_votes(node, 3))


def _expected_votes_on_kernels(course: Course) -> None:
    cluster, administrator = course.cluster, course.administrator
    first, _, third, fourth = course.nodes.values()
    course.step("node3 leaves")
    administrator.take_out(third)
    administrator.settle()
    course.step("node1 lowers the expected votes during a cut")
    with course.faults.cut(LONG_CUT):
        expect("the kernels to drop the proxy", lambda: fourth.number not in cluster.votes_on(first).members)
        administrator.lower_expected_votes(first, 3)
    course.await_rejoin()
    administrator.tally(cluster.side(upgraded=False))
    administrator.await_status("that the sides differ", lambda status: "votes for quorum" in str(status["problems"]))
    course.step("node4 lowers them too")
    administrator.lower_expected_votes(fourth, 3)
    administrator.settle()


def _newest(node: Node, *words: str) -> int:
    """The number in the last line of a client's log that begins with these words."""
    lines = (node.host.disk / traffic.LOG.removeprefix("/")).read_text().split("\n")[:-1]
    return next(int(each[-1]) for each in map(str.split, reversed(lines)) if each[1 : len(words) + 1] == [*words])


def _backlog(course: Course, fault: Callable[[], None]) -> None:
    cluster = course.cluster
    reader, other, sender = course.nodes.values()
    machine = cluster.kernels[reader.number].machine
    machine.write(READ_RATE, BACKLOG_READ_RATE)
    # The reader's whole rate is for the ring. Its own messages make the kernels drop the proxy.
    with course.sending(0, other), course.sending(BACKLOG_SEND_RATE, sender):
        began = time.time()
        fault()
        course.await_rejoin()
        expect(
            "the reader to catch up",
            lambda: _newest(sender, "sent") - _newest(reader, "message", str(sender.number)) < BACKLOG_SEND_RATE,
        )
        cluster.journal.record(
            "backlog", began=began, sender=sender.number, reader=reader.number, rate=BACKLOG_READ_RATE
        )
    course.faults.recover()


def _backlog_after_cut(course: Course) -> None:
    course.step("cut the bridge from node1 for 5 s")
    # The bridge still hears node2, so it stays in the ring, and queues messages until its proxy has rejoined.
    _backlog(course, lambda: course.faults.cut_from(course.nodes[1], 5))


def _backlog_after_restart(course: Course) -> None:
    course.step("kill the bridge for 15 s")
    # corosync queues messages while it waits for the proxies, which takes longer than that with this case's token.
    _backlog(course, lambda: course.faults.kill(15))


def _rate(course: Course) -> None:
    course.step("flood")
    rate.measure(course.cluster)
    course.step("round trips")
    rate.measure_round_trips(course.cluster)
    course.administrator.settle()


def _short_timers(course: Course) -> None:
    course.step("all nodes are quiet for 20 s")
    with course.calm(), course.sending(0, *course.nodes.values()):
        time.sleep(20)
    course.step("cut for 6 s while all nodes are quiet")
    # Only the short timeout can make the kernels drop the proxy, so this also shows that they obey it.
    with course.sending(0, *course.nodes.values()):
        course.faults.cut_for(6)
        course.await_rejoin()
    course.faults.recover()


def _long_timers(course: Course) -> None:
    course.step("cut node1 off for 85 s while all nodes are quiet")
    with course.calm(), course.sending(0, *course.nodes.values()):
        course.faults.unplug(course.nodes[1], 85)


def _kills(course: Course) -> None:
    course.step(f"kill the bridge {course.kills} times")
    kills.repeat(course.cluster, course.kills)
    course.faults.recover()


def _ring_patience(course: Course) -> int:
    """After that many seconds, the ring has surely formed again without the proxies of a dead bridge."""
    return round((1 + CONSENSUS) * course.cluster.token) + 4


def _partitions(course: Course) -> None:
    node = course.cluster.bridge
    long = _ring_patience(course)
    course.step(f"kill the bridge for {long} s")
    with course.measuring("two-quorate-sides", "two_quorate_dead", node):
        course.faults.kill(long)
    course.faults.recover()
    course.step(f"cut for {long} s")
    with course.measuring("two-quorate-sides", "two_quorate_cut", node):
        course.faults.cut_for(long)
    with course.measuring("return-of-quorum", "quorum_after_long_cut", node):
        course.faults.recover()
    course.step("cut for 6 s")
    course.faults.cut_for(6)
    with course.measuring("return-of-quorum", "quorum_after_short_cut", node):
        course.faults.recover()


def _last_kernel(course: Course) -> None:
    node = course.nodes[1]
    seconds = max(_ring_patience(course), LAST_KERNEL_PATIENCE)
    course.step(f"kill the bridge for {seconds} s while all nodes are quiet")
    with course.sending(0, *course.nodes.values()), course.measuring("two-quorate-sides", "two_quorate_idle", node):
        course.faults.kill(seconds)
    course.faults.recover()


def _takeovers(course: Course) -> None:
    administrator = course.administrator
    first, second, _ = course.nodes.values()
    course.step("give node1 the majority")
    administrator.set_votes(second, 0)
    administrator.set_votes(first, 2)
    administrator.settle()
    node = course.cluster.bridge
    course.step("the active bridge's node is cut off")
    with (
        course.measuring("two-quorate-sides", "two_quorate_pair", node),
        course.measuring("silence", "silence_cut", node),
    ):
        course.faults.lose_active_host(is_crash=False)
    course.step("the active bridge's node loses power")
    with course.measuring("silence", "silence_power", course.cluster.bridge):
        course.faults.lose_active_host(is_crash=True)


def _failures_among_kernels(course: Course) -> None:
    node = course.nodes[3]
    course.step("node3 is cut off")
    with (
        course.measuring("two-quorate-sides", "two_quorate", node),
        course.measuring("silence", "silence_cut", node),
        course.faults.late_fence(node),
    ):
        course.faults.split_off(node)
    course.step("node3 is cut off while all nodes are quiet")
    with (
        course.faults.late_fence(node),
        course.sending(0, *course.nodes.values()),
        course.measuring("two-quorate-sides", "two_quorate_idle", node),
    ):
        course.faults.split_off(node)
    course.step("node3 loses power")
    with course.measuring("silence", "silence_power", node):
        course.faults.crash(node)


def _flapping(course: Course) -> None:
    cluster, sender = course.cluster, course.nodes[3]
    course.step(f"node3's link flaps {FLAPS} times")
    # A kernel blocks its client while the link is down, so the judge cannot require this rate.
    cluster.set_send_rate(sender, FLAP_SEND_RATE)
    with course.measuring("delay", "flapping_delay", sender):
        course.faults.flap(sender, FLAP, FLAPS)
        newest = _newest(sender, "sent")
        readers = [node for node in course.nodes.values() if node is not sender]
        expect("the backlog", lambda: all(_newest(node, "message", str(sender.number)) >= newest for node in readers))
    cluster.set_send_rate(sender)
    course.faults.recover()


@dataclass(frozen=True)
class Case:
    """A cluster, and what happens to it."""

    follow: Callable[[Course], None]
    upgraded: int = 1
    """How many nodes, from the highest, start on the ring."""
    nodes: int = 3
    token: int = DEFAULT_TOKEN
    has_bridge_host: bool = False
    """The bridge has a host of its own instead of the highest node, whose failure it can then fence."""
    runs_alone: bool = False
    """It measures, so no other cluster may share the machine."""
    hello_timer: int = 0
    deadnode_timeout: int = 0
    """In seconds, or 0 for the default."""
    socket_bytes: int = 0
    """The size of the kernels' sockets, or 0 for the default."""
    kills: int = kills.COUNT
    """For the case of that name."""
    minutes: int = 15
    """Its timeout in the release check."""

    @property
    def shape(self) -> BridgedShape:
        """The cluster at the start."""
        return BridgedShape(
            self.nodes,
            self.token,
            pacemaker=False,
            standby=not self.has_bridge_host,
            upgraded=self.upgraded,
            hello_timer=self.hello_timer,
            deadnode_timeout=self.deadnode_timeout,
        )

    def __str__(self) -> str:
        return " ".join(["cluster", *self.shape.words()])


CASES = {
    "move": Case(_move, upgraded=0),
    "rollback": Case(_rollback, upgraded=3),
    "quiet-cuts": Case(_quiet_cuts),
    "busy-cuts": Case(_busy_cuts),
    "backlog-after-cut": Case(_backlog_after_cut),
    "backlog-after-restart": Case(_backlog_after_restart, token=CONVERTED_TOKEN),
    "kernel-power": Case(_kernel_power),
    "ring-power": Case(_ring_power, has_bridge_host=True),
    "killed-bridge": Case(_killed_bridge),
    "stalled-bridge": Case(_stalled_bridge),
    "loss": Case(_loss),
    "expected-votes-in-cut": Case(_expected_votes_in_cut, nodes=4),
    "expected-votes-on-kernels": Case(_expected_votes_on_kernels, nodes=4),
    "votes-in-cut": Case(_votes_in_cut),
    "short-timers": Case(_short_timers, hello_timer=1, deadnode_timeout=4),
    "long-timers": Case(_long_timers, upgraded=2, deadnode_timeout=100),
    "long-timers-control": Case(_long_timers, upgraded=0, deadnode_timeout=100),
    "partitions": Case(_partitions, token=BRIDGED_TOKEN),
    "last-kernel": Case(_last_kernel, upgraded=2, token=BRIDGED_TOKEN, has_bridge_host=True),
    "takeovers": Case(_takeovers, upgraded=2, token=BRIDGED_TOKEN),
    "failures-control": Case(_failures_among_kernels, upgraded=0),
    "flapping": Case(_flapping, token=BRIDGED_TOKEN),
    "flapping-control": Case(_flapping, upgraded=0),
    "rate": Case(_rate, runs_alone=True),
    "kills": Case(_kills, token=BRIDGED_TOKEN, runs_alone=True, socket_bytes=kills.SOCKET_BYTES, minutes=30),
}
