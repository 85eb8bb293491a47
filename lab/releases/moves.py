"""Takes a cman cluster through a move, one command at a time."""

from collections.abc import Iterator

from lab.cluster.cluster import START_TIME
from lab.driver.command import Command, Line
from lab.harness import LaboratoryError
from lab.migration.administrator import Administrator, Stuck, expect
from lab.releases.cases import Move

MOST_POINTS = 12


def commands(move: Move, administrator: Administrator) -> Iterator[tuple[int, str, Line]]:
    """Yields the number, the verb and the last line of each command. At the end, it leaves the judge its evidence."""
    if not administrator.await_services(START_TIME):
        raise LaboratoryError("the old cluster does not start its services")
    administrator.plan()
    yield 1, "plan", {}

    kills = list(move.kills)
    last: Line = {}

    def react(command: Command, line: Line) -> None:
        nonlocal last
        last = line
        if kills and (line.get("step"), line.get("state")) == kills[0]:
            kills.pop(0)
            command.kill()

    words = ["apply"]
    crossings = 0
    for number in range(2, MOST_POINTS):
        if move.rolls_back_after is not None and number > move.rolls_back_after:
            words = ["rollback"]
        result = administrator.drive(*words, react=react)
        outcome = result.get("outcome")
        if outcome not in ("killed", "held", "upgraded"):
            expect(result, outcome="rolled-back" if words == ["rollback"] else "finished")
        yield number, words[0], last
        if result.get("reason") == "point-of-no-return":
            words = ["apply", "--past-point-of-no-return"]
            crossings = 1
        elif outcome == "upgraded":
            words = ["finish"]
        elif outcome in ("finished", "rolled-back"):
            is_upgraded = outcome == "finished"
            if "knet_mtu" in result.get("remedy", ""):
                # With a plan of 0.3.0, `finish` leaves this to the administrator.
                for node in administrator.site.side(upgraded=True):
                    administrator.site.shell(node, "sed -i /knet_mtu/d /etc/corosync/corosync.conf")
            administrator.checkpoint(upgraded=is_upgraded, crossings=crossings if is_upgraded else 2 * crossings)
            administrator.take_inventory()
            return
    raise Stuck(f"the move does not end: {last}")
