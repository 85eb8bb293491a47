"""Moves a service's local files between directories that stand for nodes, with the scripts that the driver uses.

Each script runs in namespaces of its own, so it needs root, and `make test-conversion` runs it.
"""

import itertools
import json
import mmap
import os
import random
import shutil
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
from collections.abc import Sequence
from pathlib import Path

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
_COPYING = ("file_rules", "file_acls", "file_index", "file_delivery", "file_record", "file_copy")
MODULES = ("node_text", "path_kinds", "old_files", *_COPYING)
ENTRY = 'for top in var opt; do mount --bind "$0/$top" /$top || exit; done; exec "$@"'
DATA, QUEUE, PROGRAM = "/var/lib/till", "/var/spool/till", "/opt/till"
LEDGER = f"{DATA}/ledger"
REQUEST = ("name=service:till", f"tree={DATA}", f"tree={PROGRAM}", f"tree={QUEUE}", f"queue={QUEUE}")
NAMES = ("a", "b", "c d", "%20", "e\n", "-é", os.fsdecode(b"\xff"), "\\101", "log", "redo.log", "1.pid", "a.sock")
ACTIONS = ("write", "write", "write", "patch", "mode", "owner", "acl", "acl", "remove", "directory", "link", "rename")
MIB = 1 << 20
MAY_BIND = bytes.fromhex("0100000200040000000000000000000000000000")


class Refusal(Exception):
    pass


class Node:
    def __init__(self, root: str, python: str, system: str) -> None:
        self.root, self.python, self.system = Path(root), python, system
        for tree in (DATA, QUEUE, PROGRAM):
            self.path(tree).mkdir(parents=True)

    def path(self, path: str) -> Path:
        return self.root / path[1:]

    def put(self, path: str, content: str) -> None:
        self.path(path).parent.mkdir(parents=True, exist_ok=True)
        self.path(path).write_text(content)

    def enter(self, command: list[str], data: bytes = b"") -> bytes:
        namespaces = ["unshare", "--mount", "--pid", "--fork", "--mount-proc", "sh", "-c", ENTRY, str(self.root)]
        result = subprocess.run([*namespaces, *command], input=data, capture_output=True, check=False)
        if result.returncode:
            raise Refusal(result.stderr.decode(errors="replace"))
        return result.stdout

    def run(self, *arguments: str, data: bytes = b"", before: Sequence[str] = ()) -> bytes:
        modules = [word for name in MODULES for word in (name, (SCRIPTS / f"{name}.py").read_text())]
        command = [*before, self.python, "-E", "-S", "-c", (SCRIPTS / "run_modules.py").read_text(), *modules, "--"]
        service = () if any(word.startswith("name=") for word in arguments) else (*REQUEST, f"written={LEDGER}")
        output = self.enter([*command, *service, f"system={self.system}", *arguments], data)
        return output.split(b"\nringbridge-stream\n", 1)[1]

    def prepare(self, old: "Node") -> None:
        """As prepare.sh does."""
        with tarfile.open(self.path("/var/files.tar"), "w") as archive:
            for tree in (DATA, PROGRAM):
                archive.add(old.path(tree), f".{tree}")
        self.path("/var/lib/cluster-preparation").mkdir()
        self.enter([sys.executable, "-B", str(SCRIPTS / "new_files.py"), "restore", "/var/files.tar", DATA, PROGRAM])

    def record(self) -> bytes:
        """Its files.tar."""
        trees = [f".{tree}" for tree in (DATA, QUEUE, PROGRAM)]
        return subprocess.run(["tar", "-C", self.root, "-cf", "-", *trees], capture_output=True, check=True).stdout

    def state(self, trees: Sequence[str] = (DATA, QUEUE, PROGRAM)) -> dict[str, tuple[object, ...]]:
        found: dict[str, tuple[object, ...]] = {}
        for path in itertools.chain(*(self.path(tree).rglob("*") for tree in trees)):
            status = path.lstat()
            content = os.readlink(path) if path.is_symlink() else path.is_file() and path.read_bytes()
            modified = isinstance(content, bytes) and int(status.st_mtime)
            names = sorted(os.listxattr(path, follow_symlinks=False))
            acls = [(name, os.getxattr(path, name)) for name in names if "posix_acl" in name]
            found[str(path.relative_to(self.root))] = (status.st_mode, status.st_uid, acls, modified, content)
        return found

    def twins(self) -> list[list[str]]:
        """The names of each file that has several."""
        names: dict[int, list[str]] = {}
        for path in sorted(self.state()):
            names.setdefault((self.root / path).lstat().st_ino, []).append(f"/{path}")
        return [paths for paths in names.values() if len(paths) > 1]

    def kept(self) -> set[bytes]:
        files = self.root.glob("**/*cluster-preparation/replaced/**/*")
        return {path.read_bytes() for path in files if path.is_file() and not path.is_symlink()}


def attributes(path: Path) -> dict[str, bytes]:
    return {name: os.getxattr(path, name) for name in os.listxattr(path) if name != "security.selinux"}


def carry(giver: Node, receiver: Node, *options: str) -> list[str]:
    """Returns the disputed files."""
    changes = giver.run("do=send", *options, data=receiver.run("do=list", *options))
    return list(json.loads(receiver.run("do=receive", *options, data=changes))["disputed"])


class Till(threading.Thread):
    """A service that changes its files in every way, and remembers each order that it has put on the disk."""

    def __init__(self, node: Node, seed: int, orders: list[str]) -> None:
        super().__init__()
        self.node, self.random, self.orders = node, random.Random(seed), orders
        self.must_stop = threading.Event()

    def __enter__(self) -> None:
        self.start()

    def __exit__(self, *_: object) -> None:
        self.must_stop.set()
        self.join()

    def run(self) -> None:
        with self.node.path(LEDGER).open("a") as ledger:
            for count in itertools.count():
                if self.must_stop.wait(0.004) and count > 20:
                    return
                order = f"order {len(self.orders)}"
                print(order, file=ledger, flush=True)
                self.orders.append(order)
                self.change()

    def change(self) -> None:
        choice = self.random.choice
        path = self.node.path(choice((DATA, QUEUE, PROGRAM)))
        while (path := path / choice(NAMES)).is_dir() and not path.is_symlink() and self.random.random() < 0.7:
            pass
        action = choice(ACTIONS)
        is_file = path.is_file() and not path.is_symlink()
        if action == "patch" and is_file:
            with path.open("r+b") as file:
                file.seek(self.random.randrange(600_000))
                file.write(self.random.randbytes(9))
                file.truncate(choice((None, 1 << 18, path.stat().st_size)))
        elif action == "mode" and is_file:
            path.chmod(choice((0o600, 0o755, 0o664)))
        elif action == "owner" and is_file:
            os.chown(path, choice((0, 1, 54321)), 0)
        elif action == "acl" and (path := choice((path, path.parent))).exists() and not path.is_symlink():
            rules = ["-b", "-muser:daemon:rw", "-mgroup:54321:r,mask::x"] + ["-mdefault:user:bin:rx"] * path.is_dir()
            subprocess.run(["setfacl", choice(rules), path], check=True)
        elif action == "rename" and is_file:
            path.rename(path.with_name("rotated"))
        else:
            if path.is_dir() and not path.is_symlink():
                shutil.rmtree(path)
            path.unlink(missing_ok=True)
            if action == "directory":
                path.mkdir(0o750)
            elif action == "link":
                path.symlink_to(choice(("..", "absent", "a b")))
            elif action != "remove":
                path.write_bytes(b"x" * choice((0, 1, 1)) + self.random.randbytes(choice((0, 10, 300_000))))


class LocalFileTests(WithPython3):
    def node(self, system: str) -> Node:
        python = self.python if system == "old" else sys.executable
        return Node(self.enterContext(tempfile.TemporaryDirectory()), python, system)

    def pair(self, files: dict[str, str]) -> tuple[Node, Node]:
        old, new = self.node("old"), self.node("new")
        for path, content in {LEDGER: "", **files}.items():
            old.put(path, content)
        new.prepare(old)
        return old, new

    def test_an_acl_arrives_under_any_name_and_goes_again(self) -> None:
        old, new = self.pair({f"{PROGRAM}/db.conf": "", **{f"{DATA}/{name}/{name}": "1" for name in NAMES}})
        subprocess.run(["setfacl", "-muser:bin:r", old.path(f"{PROGRAM}/db.conf")], check=True)
        old.path(f"{DATA}/a").chmod(0o3770)
        for giver, receiver, rule in ((old, new, "-muser:daemon:rwx,default:group:bin:r"), (new, old, "-b")):
            subprocess.run(["setfacl", "--recursive", rule, giver.path(DATA)], check=True)
            carry(giver, receiver, "last=yes")
            self.assertEqual(receiver.state(), giver.state())

    def test_extended_attributes_arrive_and_go_again(self) -> None:
        paths = [f"{PROGRAM}/db.conf", *(f"{DATA}/{name}" for name in NAMES)]
        old, new = self.pair(dict.fromkeys(paths, "1"))
        values = {"user.a b=é": bytes(range(256)), "user.empty": b"", "trusted.till": b"1", "security.NTACL": b"2"}
        for path, (name, value) in itertools.product([DATA, *paths], values.items()):
            os.setxattr(old.path(path), name, value)
        old.put(paths[1], "changed")
        os.setxattr(old.path(LEDGER), "security.ima", b"\x01" + bytes(20))
        carry(old, new)
        carry(old, new, "last=yes")
        for path in [DATA, *paths]:
            self.assertEqual(attributes(new.path(path)), values, path)
        self.assertEqual(attributes(new.path(LEDGER)), {})
        os.removexattr(new.path(paths[2]), "user.empty")
        os.setxattr(new.path(paths[3]), "trusted.till", b"other")
        old.run("do=unpack", "last=yes", data=new.run("do=pack", "last=yes"))
        for path in paths:
            self.assertEqual(attributes(old.path(path)), attributes(new.path(path)), path)

    def test_without_ctypes_attributes_need_the_package_attr(self) -> None:
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        path, scratch = directory / "a b\\101", str(directory / "scratch")
        path.touch()
        reading = f"read_attributes([{str(path)!r}, {scratch + '-gone'!r}], {scratch!r}, True)"
        lacking = f"CALLS = None; os.environ['PATH'] = {str(directory)!r}; message = ''"
        lacking += f"\ntry: {reading}\nexcept ValueError: message = str(sys.exc_info()[1])"
        self.assertIn("install the package attr", self.evaluate(SCRIPTS / "file_acls.py", "message", lacking))
        if not shutil.which("getfattr"):
            self.skipTest("the package attr is not installed")
        values = {"user.a b=\\101": "00ff0a", "user.empty": "", "trusted.till": "31"}
        os.setxattr(path, "user.former", b"1")
        changes = {**values, "user.former": None, "user.absent": None}
        writing = f"CALLS = None; write_attributes({str(path)!r}, {changes!r}, {scratch!r})"
        self.assertEqual(self.evaluate(SCRIPTS / "file_acls.py", reading, writing), {str(path): values})
        self.assertEqual({name: value.hex() for name, value in attributes(path).items()}, values)

    def test_a_capability_is_refused_until_the_receiver_has_it(self) -> None:
        program = f"{PROGRAM}/server"
        old, new = self.pair({program: "#!/bin/sh\n"})
        os.setxattr(old.path(program), "security.capability", MAY_BIND)
        with self.assertRaisesRegex(Refusal, f"{program} has capabilities.*setcap"):
            carry(old, new)
        os.setxattr(new.path(program), "security.capability", MAY_BIND)
        os.setxattr(old.path(program), "user.a", b"1")
        carry(old, new, "last=yes")
        self.assertEqual(attributes(new.path(program)), {"security.capability": MAY_BIND, "user.a": b"1"})

    def test_hard_links_are_joined_and_parted_as_on_the_giver(self) -> None:
        a, b, c, setting, alias = f"{DATA}/a", f"{DATA}/b b", f"{QUEUE}/c", f"{PROGRAM}/a.conf", f"{PROGRAM}/b.conf"
        old, new = self.pair({a: "1", b: "1", setting: "2", alias: "2"})
        for path, target in ((b, a), (c, a), (alias, setting)):
            old.path(path).unlink(missing_ok=True)
            os.link(old.path(target), old.path(path))
        os.link(old.path(LEDGER), old.path("/var/backup"))
        carry(old, new)
        carry(old, new, "last=yes")
        self.assertEqual(new.twins(), [[setting, alias], [a, b, c]])
        new.put(a, "changed")
        carry(new, old, "last=yes")
        self.assertEqual((old.twins(), old.state()), (new.twins(), new.state()))
        new.path(a).unlink()
        new.put(a, "changed")
        new.path(a).chmod(0o600)
        old.run("do=unpack", "last=yes", data=new.run("do=pack", "last=yes"))
        self.assertEqual((old.twins(), old.state()), ([[setting, alias], [b, c]], new.state()))

    def test_a_record_brings_what_its_node_would_have(self) -> None:
        for seed in range(3):
            with self.subTest(seed=seed):
                old, new = self.pair({f"{DATA}/a/b": "1", f"{PROGRAM}/a": "2"})
                new.put("/var/lib/elsewhere/file", "3")
                with Till(old, seed, []):
                    pass
                os.link(old.path(LEDGER), old.path(f"{DATA}/twin"))
                subprocess.run(["setfacl", "--recursive", "--remove-all", old.root], check=True)
                before = new.state()
                new.run("do=restore", "last=yes", "tree=/var/lib/elsewhere", data=old.record())
                self.assertEqual(new.state(), old.state())
                self.assertEqual(new.twins(), old.twins())
                self.assertEqual(new.path("/var/lib/elsewhere/file").read_text(), "3")
                contents = [{entry[-1] for entry in state.values()} for state in (before, new.state())]
                self.assertLessEqual(contents[0] - contents[1], new.kept())

    def test_a_damaged_record_changes_nothing(self) -> None:
        old, new = self.pair({})
        old.put(LEDGER, "1" * 5000)
        before = new.state()
        with self.assertRaisesRegex(Refusal, "damaged"):
            new.run("do=restore", "last=yes", data=old.record()[:3000])
        self.assertEqual(new.state(), before)

    def test_each_move_brings_the_files_as_the_stop_left_them(self) -> None:
        for seed in range(2):
            with self.subTest(seed=seed):
                old, new = self.pair({f"{DATA}/a/b": "1", f"{PROGRAM}/a": "2"})
                other = self.node("new")
                other.prepare(old)
                orders: list[str] = []
                for hop, (giver, receiver) in enumerate(itertools.pairwise((old, new, other, old))):
                    before = receiver.state()
                    with Till(giver, 10 * seed + hop, orders):
                        carry(giver, receiver)
                    self.assertEqual(receiver.state(), before)
                    carry(giver, receiver, "last=yes")
                    after = receiver.state()
                    self.assertEqual(after, giver.state())
                    self.assertEqual(receiver.path(LEDGER).read_text().splitlines(), orders)
                    former = [was[-1] for path, was in before.items() if after.get(path, [None])[-1] != was[-1]]
                    self.assertLessEqual({each for each in former if isinstance(each, bytes)}, receiver.kept())
                    giver.run("do=rest", "last=yes")
                    self.assertEqual([path for path, was in giver.state([QUEUE]).items() if was[-1] is not False], [])

    def test_the_last_copy_has_only_the_last_change_and_reads_no_other_file(self) -> None:
        old, new = self.pair({})
        for name in ("ledger", "archive"):
            old.path(f"{DATA}/{name}").write_bytes(random.Random(name).randbytes(16 * MIB))
        for _ in range(2):
            carry(old, new)
        with old.path(LEDGER).open("r+b") as file:
            file.seek(5 * MIB)
            file.write(b"in place")
            file.seek(0, os.SEEK_END)
            file.write(b"appended")
        # The shell's counters include those of its children.
        counting = ("sh", "-c", '"$@" && grep -h rchar /proc/$$/io > /var/read', "-")
        changes = old.run("do=send", "last=yes", data=new.run("do=list", "last=yes"), before=counting)
        new.run("do=receive", "last=yes", data=changes, before=counting)
        self.assertEqual(new.state(), old.state())
        self.assertLess(len(changes), MIB / 2)
        read = [int(node.path("/var/read").read_text().split()[1]) for node in (old, new)]
        self.assertLess(read[0], 24 * MIB)
        self.assertLess(read[1], 8 * MIB)

    def test_a_write_through_a_mapping_arrives(self) -> None:
        old, new = self.pair({LEDGER: "." * 4096})
        mapper = f"import mmap, os, subprocess, sys; m = mmap.mmap(os.open('{LEDGER}', os.O_RDWR), 0)"
        holder = f"{mapper}; subprocess.run(sys.argv[1:], check=True)"
        with old.path(LEDGER).open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapping:
            mapping[:1] = b"1"
            time.sleep(2.1)
            changes = old.run("do=send", data=new.run("do=list"), before=(sys.executable, "-c", holder))
            new.run("do=receive", data=changes)
            # The page is still dirty, so the file's times stay.
            mapping[:1] = b"2"
        carry(old, new, "last=yes")
        self.assertEqual(new.path(LEDGER).read_text()[0], "2")

    def test_an_adaptation_stays_on_its_system_until_the_original_changes(self) -> None:
        settings, code, extra = f"{PROGRAM}/till.conf", f"{PROGRAM}/till.py", f"{PROGRAM}/venv/site"
        old, new = self.pair({settings: "old", code: "old", f"{PROGRAM}/plain.conf": "old"})
        for path in (settings, code, extra, LEDGER, f"{DATA}/journal"):
            new.put(path, "ported")
        for options in ((), ("last=yes",)):
            carry(old, new, *options)
        self.assertEqual([new.path(path).read_text() for path in (settings, code, extra)], ["ported"] * 3)
        self.assertEqual(new.state([DATA]), old.state([DATA]))
        for path in (settings, f"{PROGRAM}/plain.conf", LEDGER):
            new.put(path, "later")
        carry(new, old, "last=yes")
        files = {path.name: path.read_text() for path in old.path(PROGRAM).iterdir()}
        self.assertEqual(files, {"till.conf": "old", "till.py": "old", "plain.conf": "later"})
        self.assertEqual(old.path(LEDGER).read_text(), "later")
        new.run("do=leave", "last=yes")
        old.put(code, "changed")
        carry(old, new, "last=yes")
        self.assertEqual(new.path(code).read_text(), "changed")
        self.assertIn(b"ported", new.kept())

    def test_what_a_failed_start_wrote_goes_but_its_repair_stays(self) -> None:
        old, new = self.pair({f"{PROGRAM}/prices": "1", f"{PROGRAM}/start": "old"})
        carry(old, new, "last=yes")
        for path in (f"{PROGRAM}/prices", f"{PROGRAM}/debris"):
            new.put(path, "damaged")
        new.run("do=leave", "last=yes")
        new.put(f"{PROGRAM}/start", "repaired")
        carry(old, new, "last=yes")
        files = {path.name: path.read_text() for path in new.path(PROGRAM).iterdir()}
        self.assertEqual(files, {"prices": "1", "start": "repaired"})

    def test_data_may_look_like_a_setting_or_a_program(self) -> None:
        old, new = self.pair({f"{DATA}/jobs/1.yaml": "standby", f"{DATA}/jobs/2": "#!/bin/sh"})
        old.put(f"{DATA}/jobs/1.yaml", "owner")
        old.path(f"{DATA}/jobs/2").chmod(0o755)
        since = f"since={int(time.time()) + 60}"
        carry(old, new, since)
        old.path(f"{DATA}/jobs/2").unlink()
        carry(old, new, since, "last=yes")
        self.assertEqual(new.state(), old.state())
        new.put(f"{DATA}/jobs/3", "#!/bin/sh")
        new.path(f"{DATA}/jobs/3").chmod(0o755)
        carry(new, old, "last=yes")
        new.path(f"{DATA}/jobs/3").unlink()
        for options in ((), (), ("last=yes",)):
            carry(new, old, *options)
        self.assertEqual(old.state(), new.state())

    def test_no_name_keeps_data_from_moving(self) -> None:
        names = ("log", "logs/redo01.log", "logs/ib_logfile0", "logs/a.out", "logs/logs", "b.sock", "1.pid", "2.pid")
        old, new = self.pair({})
        for giver, receiver in ((old, new), (new, old)):
            for name in names:
                giver.put(f"{DATA}/{name}", f"1\n{giver.system}")
            carry(giver, receiver, "last=yes")
            self.assertEqual(receiver.state(), giver.state())

    def test_a_pid_file_stays_even_if_the_stop_leaves_it(self) -> None:
        old, new = self.pair({})
        daemon = ("sh", "-c", f'sleep 60 & echo $! > {DATA}/till.pid; "$@"', "-")
        new.run("do=receive", data=old.run("do=send", data=new.run("do=list"), before=daemon))
        carry(old, new, "last=yes")
        self.assertFalse(new.path(f"{DATA}/till.pid").exists())
        modules = [word for name in MODULES[:3] for word in (name, (SCRIPTS / f"{name}.py").read_text())]
        command = [old.python, "-E", "-S", "-c", (SCRIPTS / "run_modules.py").read_text(), *modules, "--"]
        record = old.enter([*command, "seconds=60", "whole=yes", f"tree={DATA}"])
        self.assertEqual([name in record for name in (b"till/ledger", b"till.pid")], [True, False])

    def test_a_later_record_may_have_another_kind_of_file_at_a_path(self) -> None:
        def make(node: Node, kind: str) -> None:
            path = node.path(f"{DATA}/flip")
            shutil.rmtree(path) if path.is_dir() and not path.is_symlink() else path.unlink(missing_ok=True)
            if kind == "link":
                path.symlink_to("..")
            else:
                node.put(f"{DATA}/flip" + "/in/side" * (kind == "directory"), kind)

        old, new = self.pair({})
        for kind in ("directory", "file", "directory", "link", "file", "link", "directory"):
            make(old, kind)
            # Each run has the same pid here, so only the time tells their directories for replaced files apart.
            time.sleep(1)
            with tarfile.open(new.path("/var/files.tar"), "w") as archive:
                archive.add(old.path(DATA), f".{DATA}")
            update = [sys.executable, "-B", str(SCRIPTS / "new_files.py"), "update", DATA]
            new.enter(update, new.path("/var/files.tar").read_bytes())
            self.assertEqual(new.state(), old.state())
        self.assertEqual(new.kept(), {b"directory", b"file"})

    def test_a_restored_system_gets_what_the_workstation_has_kept(self) -> None:
        old, new = self.pair({f"{DATA}/a": "1", f"{PROGRAM}/till.conf": "old"})
        new.put(f"{PROGRAM}/till.conf", "ported")
        carry(old, new, "last=yes")
        with Till(new, 7, []):
            pass
        old.run("do=unpack", "last=yes", data=new.run("do=pack", "last=yes"))
        self.assertEqual(old.path(f"{PROGRAM}/till.conf").read_text(), "old")
        for node in (old, new):
            node.path(f"{PROGRAM}/till.conf").unlink()
        self.assertEqual(old.state(), new.state())

    def test_a_copy_that_is_cut_or_damaged_changes_nothing(self) -> None:
        old, new = self.pair({f"{DATA}/a": "1"})
        with Till(old, 3, []):
            pass
        before = new.state()
        changes = old.run("do=send", "last=yes", data=new.run("do=list", "last=yes"))
        cuts = [changes[:length] for length in (0, *random.Random(1).sample(range(len(changes)), 4), len(changes) - 1)]
        strays = [changes.replace(LEDGER.encode(), path) for path in (b"/var/lib/other", b"/var/lib/till/../other")]
        for damaged in (*cuts, *strays, changes.replace(b"order 1\n", b"order 7\n")):
            with self.assertRaises(Refusal) as refusal:
                new.run("do=receive", "last=yes", data=damaged)
            self.assertNotIn("Traceback", str(refusal.exception))
            self.assertEqual(new.state(), before)
        carry(old, new, "last=yes")
        self.assertEqual(new.state(), old.state())

    def test_a_file_that_is_being_written_on_the_receiver_is_refused_ahead(self) -> None:
        old, new = self.pair({})
        old.put(LEDGER, "1")
        changes = old.run("do=send", data=new.run("do=list"))
        with self.assertRaisesRegex(Refusal, "open for writing"):
            new.run("do=receive", data=changes, before=("sh", "-c", f'"$@" 5>> {LEDGER}', "-"))


class OldLocalFileTests(WithPython2, LocalFileTests):
    pass
