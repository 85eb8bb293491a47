"""Feeds the judge of recovery wrong answers."""

import unittest
from collections.abc import Collection, Mapping

from lab.conversion.recovery.judge import ADMISSIONS, Difference, Kind, differences, is_admitted
from lab.conversion.recovery.record import HEADER, RECORDS, Record, State, Step, draw
from lab.conversion.recovery.services import SERVICES

CLUSTER_CONF = '<service name="web">\n</service>\n<service name="db">\n</service>\n'


class Scripted:
    def __init__(self, states: str, recovers: bool) -> None:
        self._states = map(State.parse, states.split())
        self._recovers = recovers

    def prefer(self, nodes: Mapping[str, int]) -> None:
        pass

    def take(self, step: Step) -> dict[str, State]:
        return {"web": next(self._states)}

    def still_down(self, services: Collection[str]) -> set[str]:
        return set() if self._recovers else set(services)


class RecoveryJudgeTests(unittest.TestCase):
    def test_each_kind_of_difference_is_found(self) -> None:
        for step, old, new, kind in (
            ("fail", "2AH", "1h", Kind.DOWN),
            ("fail", "2AH", "-", Kind.LATE),
            ("unplug:1", "2AH", "1ah", Kind.DEAD_LINK),
            ("wait", "1ah", "2AH", Kind.UNASKED),
            ("helper", "1a", "2AH", Kind.DRAGGED),
            ("fail", "-", "2AH", Kind.REVIVED),
            ("fail", "2AH", "3AH", Kind.PLACE),
            ("helper", "1a", "1aH", Kind.HELPER),
            ("helper", "1aH", "1AH", Kind.RESTARTS),
        ):
            with self.subTest(kind):
                record = Record.parse(f"nodes 3\nsteps start {step}\nseconds 30 30\nweb 1AH {old}\n")
                self.assertEqual(list(differences(record, Scripted(f"1AH {old}", recovers=False))), [])
                found = differences(record, Scripted(f"1AH {new}", recovers=kind is Kind.LATE))
                self.assertEqual([each.kind for each in found], [kind])

    def test_only_the_first_section_admits_and_only_for_its_lines(self) -> None:
        line = f"  lines 2 and 9: {' '.join(ADMISSIONS.values())}\n"
        top = "Behaves differently:\n"
        for kind, service, report, expected in (
            (Kind.LATE, "web", top + line, True),
            (Kind.DOWN, "web", top + line, False),
            (Kind.LATE, "db", top + line, False),
            (Kind.LATE, "web", f"{top}  line 2: something else\nTo do:\n{line}", False),
            (Kind.LATE, "web", f"To do:\n  nothing\n{top}{line}", False),
        ):
            self.assertEqual(is_admitted(Difference(kind, service, 1, State()), report, CLUSTER_CONF), expected, report)

    def test_the_records_are_those_of_their_seeds(self) -> None:
        for path in RECORDS.iterdir():
            record = Record.parse(path.read_text())
            self.assertEqual(f"{HEADER}{record}", path.read_text())
            self.assertEqual((record.nodes, record.steps), draw(int(path.stem)))
            self.assertEqual(list(record.states), [service.name for service in SERVICES])
