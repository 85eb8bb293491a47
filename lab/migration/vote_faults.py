"""Single faults while the driver has shifted the votes, or has just returned them. The order is node1, node2, ..."""

import json
import time
from collections.abc import Callable

from lab.cluster.cluster import START_TIME
from lab.cluster.waiting import wait_until
from lab.driver.administrator import DIRECTORY
from lab.driver.command import Command, Line
from lab.driver.server import Server
from lab.migration.administrator import IMPATIENT, PATIENT, Administrator, Stuck, expect
from lab.migration.bridge_faults import OUTAGE, STATUS, UNIT, note_votes
from lab.migration.cases import VoteFault

SLOW_SWITCH = 25
"""In so many seconds, a second partition has time to ask for a fence too."""
ADVICE = "switch it off, and only then run `ringbridge upgrade apply"


def follow(administrator: Administrator, fault: VoteFault) -> None:
    """Takes a cluster that has a plan through its fault."""
    expect(administrator.drive("apply"), outcome="held", reason="first-node")
    courses = _Courses(administrator)
    {
        VoteFault.CLOSED_GATE: courses.close_gate,
        VoteFault.LATE_FENCE: courses.lose_heavy_node,
        VoteFault.TAKEOVER: courses.lose_active_host,
        VoteFault.SPLIT: courses.split_while_shifted,
        VoteFault.LATER_SPLIT: courses.split_after_handovers,
        VoteFault.NO_BRIDGE: courses.roll_back_before_handovers,
        VoteFault.LATER_NO_BRIDGE: courses.roll_back_after_handovers,
        VoteFault.LOST_VOTE: courses.roll_back_without_heavy_node,
    }[fault]()


class _Courses:
    def __init__(self, administrator: Administrator) -> None:
        self._administrator = administrator
        self._site = administrator.site
        self._nodes = administrator.site.servers

    def close_gate(self) -> None:
        self._stop_pacemaker_in_shift()
        expect(self._administrator.drive("apply", timeout=IMPATIENT), outcome="failed", gate="stop")
        self._expect_votes(1, 1, 1)
        # The driver has moved the services there.
        self._site.journal.record("fault")
        self._site.crash(self._nodes[3])
        self._await_services(upgraded=False)

    def lose_heavy_node(self) -> None:
        administrator, site = self._administrator, self._site
        self._stop_pacemaker_in_shift()
        self._kill_after_shift(handovers=0)
        site.shell(self._nodes[1], "systemctl start pacemaker")
        self._expect_votes(0, 1, 2)
        self._await_report(self._nodes[1], '"quorumDependsOn": ["node3"]')
        site.journal.record("fault")
        site.crash(self._nodes[3])
        self._await_report(self._nodes[1], ADVICE)
        if ADVICE not in (status := administrator.call("status", DIRECTORY))["next"]:
            raise Stuck(f"`upgrade status` has no way out: {status}")
        site.journal.record("confirmed", node=3)
        expect(administrator.drive("apply", "--confirm-fenced=node3"), outcome="held", reason="alone")
        self._await_services(upgraded=False)

    def lose_active_host(self) -> None:
        self._upgrade_up_to_handovers(1, 0, 2)
        self._await_report(self._nodes[2], '"isReady": true')
        self._site.crash(self._nodes[1])
        self._await_report(self._nodes[2], '"role": "active"')
        self._await(lambda: self._is_quorate(self._nodes[2]), "node2 has no quorum after the takeover")
        self._await_services(upgraded=False)

    def split_while_shifted(self) -> None:
        self._upgrade_up_to_handovers(1, 1, 0, 1, 2)
        self._split(losers={2, 3, 4})
        self._await_services(upgraded=False)

    def split_after_handovers(self) -> None:
        self._hand_over(1, 1, 1, 1, 1)
        self._split(losers={1, 5})
        self._await_services(upgraded=True)

    def roll_back_before_handovers(self) -> None:
        self._upgrade_up_to_handovers(1, 0, 2)
        self._kill_bridges()
        self._roll_back(crossings=0)

    def roll_back_after_handovers(self) -> None:
        self._hand_over(1, 1, 1)
        self._kill_bridges()
        self._roll_back(crossings=2)

    def roll_back_without_heavy_node(self) -> None:
        site = self._site
        self._hand_over(1, 2, 1, 1)
        site.crash(self._nodes[2])
        self._await(lambda: self._nodes[2].times_fenced > 0, "node2 is not fenced")
        self._await_services(upgraded=True)
        expect(self._administrator.drive("apply", "--confirm-fenced=node2"), outcome="held")
        raised: list[list[str]] = []

        def watch(_: Server, words: list[str]) -> None:
            if words[-3:] == ["votes", "-v", "2"] and self._nodes[2].upgraded:
                raised.append(words)

        site.intercept = watch
        self._roll_back(crossings=2)
        if raised:
            raise Stuck("an old node has got the vote with which node2 would boot")

    def _stop_pacemaker_in_shift(self) -> None:
        """That closes the next gate."""

        def watch(_: Server, words: list[str]) -> None:
            if "votes" in words:
                self._site.intercept = lambda *_: None
                self._site.shell(self._nodes[1], "systemctl stop pacemaker")

        self._site.intercept = watch

    def _kill_after_shift(self, handovers: int) -> None:
        done: list[str] = []

        def react(command: Command, line: Line) -> None:
            if line.get("event") == "step" and line["state"] == "done":
                done.append(line["step"])
                if line["step"] == "shift-votes" and done.count("monitor-service") == handovers:
                    command.kill()

        expect(self._administrator.drive("apply", react=react), outcome="killed")

    def _upgrade_up_to_handovers(self, *votes: int) -> None:
        expect(self._administrator.drive("apply", f"--limit={(len(votes) - 1) // 2}"), outcome="held")
        self._expect_votes(*votes)

    def _hand_over(self, *votes: int) -> None:
        self._kill_after_shift(handovers=len(self._site.services))
        self._expect_votes(*votes)

    def _expect_votes(self, *votes: int) -> None:
        wanted = {str(number): count for number, count in enumerate(votes, 1)}
        counts = note_votes(self._site)
        if len(counts) < len(votes) or any(count["votes"] != wanted for count in counts.values()):
            raise Stuck(f"the nodes count {counts} instead of {wanted}")

    def _split(self, losers: set[int]) -> None:
        """The judge takes the losers for crashed, and so objects to the fence of any other node."""
        site = self._site
        self._await_report(self._nodes[2], '"isReady": true')
        site.switch_delay = SLOW_SWITCH
        addresses = {n: site.shell(node, "ip -o link show eth0").text for n, node in self._nodes.items()}
        macs = {number: text.split("link/ether ")[1].split()[0] for number, text in addresses.items()}
        site.journal.record("fault")
        for number, node in self._nodes.items():
            if number in losers:
                node.is_broken = True
                site.journal.record("crash", node=number)
            others = ", ".join(mac for other, mac in macs.items() if (other in losers) != (number in losers))
            node.drop({"prerouting": f"iifname eth0 ether saddr {{ {others} }}"})
        self._await(lambda: all(self._nodes[number].times_fenced for number in losers), "a loser is not fenced")

    def _kill_bridges(self) -> None:
        for node in reversed(self._site.side(upgraded=True)):
            self._site.shell(node, f"systemctl kill -s KILL {UNIT}; systemctl stop {UNIT}")
        time.sleep(OUTAGE)
        if self._is_quorate(self._nodes[1]) and self._is_quorate(self._nodes[3]):
            raise Stuck("both sides still have quorum without a bridge")

    def _roll_back(self, crossings: int) -> None:
        expect(self._administrator.drive("rollback"), outcome="rolled-back")
        self._administrator.checkpoint(upgraded=False, crossings=crossings)
        note_votes(self._site)
        self._administrator.take_inventory()

    def _is_quorate(self, node: Server) -> bool:
        count = note_votes(self._site).get(node.number)
        return count is not None and sum(count["votes"].values()) >= count["needed"]

    def _await_report(self, node: Server, text: str) -> None:
        def report() -> str:
            output = self._site.shell(node, STATUS).text
            return json.dumps(json.JSONDecoder().raw_decode(output)[0]) if output.startswith("{") else output

        if not wait_until(lambda: text in report(), PATIENT, 2):
            raise Stuck(f"the status on {node.host.name} lacks {text}: {report()}")

    def _await_services(self, upgraded: bool) -> None:
        self._administrator.await_services(START_TIME)
        self._site.journal.record("repaired")
        self._administrator.checkpoint(upgraded, crossings=int(upgraded))

    @staticmethod
    def _await(condition: Callable[[], bool], failure: str) -> None:
        if not wait_until(condition, START_TIME, 2):
            raise Stuck(failure)
