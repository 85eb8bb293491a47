"""Moves two services that keep their files in one directory. Like test_local_files.py, it needs root."""

import json
import os
import random
import sys
import tarfile
import tempfile

from lab.conversion.test_local_files import DATA, PROGRAM, SCRIPTS, Node, carry
from lab.old_python import WithPython2, WithPython3

SERVICES = ("till", "safe")
CLOSED = ("job", "state.xml", "conf/state.yaml", "redo.log", "spool/job")
Files = dict[str, str | None]


def request(service: str, tree: str) -> list[str]:
    [other] = set(SERVICES) - {service}
    own, foreign = f"{tree}/{service}.db", f"{tree}/{other}.db"
    return [f"name={service}", f"tree={tree}", f"common={tree}", f"written={own}", f"foreign={foreign}"]


def present(node: Node, paths: Files) -> Files:
    return {path: node.path(path).read_text() if node.path(path).exists() else None for path in paths}


class CommonTreeTests(WithPython3):
    def node(self, system: str) -> Node:
        python = self.python if system == "old" else sys.executable
        return Node(self.enterContext(tempfile.TemporaryDirectory()), python, system)

    def run_history(self, seed: int, closed: tuple[str, ...]) -> int:
        """Each service writes only its own files, on clocks that disagree. Returns how many moves were refused."""
        dice = random.Random(seed)
        tree = dice.choice((DATA, PROGRAM))
        nodes = [self.node("old"), self.node("old"), self.node("new")]
        homes = {service: dice.choice(nodes[:2]) for service in SERVICES}
        truth: dict[str, Files] = {service: {} for service in SERVICES}

        def write(service: str, node: Node) -> None:
            name = dice.choice((f"{service}.db", f"{service}.db-journal", *closed))
            path = f"{tree}/{name}" if name.startswith(service) else f"{tree}/{service}-{name}"
            content = truth[service][path] = dice.choice((None, str(dice.random()), str(dice.random())))
            if content is None:
                node.path(path).unlink(missing_ok=True)
            else:
                node.put(path, content)
                os.utime(node.path(path), (dice.randrange(10**9),) * 2)

        # Failovers have left outdated files behind.
        for service in SERVICES:
            for _ in range(dice.randrange(3)):
                write(service, dice.choice(nodes[:2]))
            truth[service] = present(homes[service], truth[service])
        nodes[2].prepare(dice.choice(nodes[:2]))
        refusals = 0
        for _ in range(4):
            for service in dice.choices(SERVICES, k=dice.randrange(4)):
                write(service, homes[service])
            mover = dice.choice(SERVICES)
            receiver = dice.choice([node for node in nodes if node is not homes[mover]])
            before = receiver.state()
            if carry(homes[mover], receiver, *request(mover, tree), "last=yes"):
                self.assertEqual(receiver.state(), before)
                refusals += 1
            else:
                homes[mover] = receiver
            for service in SERVICES:
                self.assertEqual(present(homes[service], truth[service]), truth[service])
        return refusals

    def test_a_move_brings_all_of_its_files_and_touches_no_others_or_is_refused(self) -> None:
        for seed in (2, 3, 5):
            with self.subTest(seed=seed):
                self.run_history(seed, CLOSED)

    def test_services_that_write_only_their_open_files_are_never_refused(self) -> None:
        for seed in range(2):
            with self.subTest(seed=seed):
                self.assertEqual(self.run_history(seed, ()), 0)

    def test_a_stale_file_is_disputed_unless_it_may_stay(self) -> None:
        giver, receiver = self.node("old"), self.node("old")
        giver.put(f"{DATA}/till.db", "new")
        receiver.put(f"{DATA}/undo", "stale")
        words = [*request("till", DATA), "last=yes"]
        self.assertEqual(carry(giver, receiver, *words), [f"{DATA}/undo"])
        reply = json.loads(receiver.run("do=unpack", *words, data=giver.run("do=pack", *words)))
        self.assertEqual((reply["disputed"], reply["written"]), ([f"{DATA}/undo"], []))
        new = self.node("new")
        new.prepare(receiver)
        reply = json.loads(new.run("do=restore", *words, data=giver.record()))
        self.assertEqual((reply["disputed"], reply["written"]), ([f"{DATA}/undo"], []))
        self.assertEqual(carry(giver, receiver, *words, f"abandoned={DATA}"), [])
        self.assertEqual(sorted(path.name for path in receiver.path(DATA).iterdir()), ["till.db", "undo"])

    def test_a_record_updates_only_the_programs_and_the_open_files(self) -> None:
        old, new = self.node("old"), self.node("new")
        names = ("till.db", "safe.db", "safe.yaml", "till.py", "gone")
        for name in names:
            old.put(f"{DATA}/{name}", "1")
        new.prepare(old)
        for name in names:
            old.put(f"{DATA}/{name}", "2")
        old.path(f"{DATA}/gone").unlink()
        with tarfile.open(new.path("/var/files.tar"), "w") as archive:
            archive.add(old.path(DATA), f".{DATA}")
        update = [str(SCRIPTS / "new_files.py"), "update", DATA, f"--common={DATA}", f"--written={DATA}/till.db"]
        new.enter([sys.executable, "-B", *update], new.path("/var/files.tar").read_bytes())
        self.assertEqual([new.path(f"{DATA}/{name}").read_text() for name in names], ["2", "1", "1", "2", "1"])


class OldCommonTreeTests(WithPython2, CommonTreeTests):
    pass
