"""Which real processes count as a service's, before and after its stop. Each test has namespaces of its own."""

import json
import os
import random
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from lab.cluster.waiting import wait_until
from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
LATER = ("node_text", "living_processes")
FIRST = (*LATER, "path_kinds", "old_processes", "process_clues")
# Its first process reaps nothing, so whatever ends stays as a zombie.
NODE = """ip link set lo up; mount -t tmpfs run /run
for directory in /etc/rc[2-5].d /etc/systemd/system; do [ ! -d $directory ] || mount -t tmpfs empty $directory; done
echo ready; exec cat"""
MARK = "OCF_RESOURCE_INSTANCE=script:shop"
# Usage: DIRECTORY NAME HABIT... Each of its processes leaves a file with its id, by which the tests judge.
DAEMON = """
import ctypes, os, signal, socket, sys, threading, time
directory, name, *habits = sys.argv[1:]
libc = ctypes.CDLL(None)
libc.prctl(15, name.encode())

def announce():
    open(f"{directory}/{name}.{os.getpid()}", "w").close()

def fork(detaches=False, program=None):
    reader, writer = os.pipe()
    if os.fork():
        os.close(writer)
        return os.read(reader, 1)
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    if detaches:
        os.setsid()
        if os.fork():
            os._exit(0)
    announce()
    if program:
        os.execv(program[0], program)
    os.close(writer)
    time.sleep(3600)

def end(*_):
    if "late-fork" in habits:
        fork(detaches=True)
    if "late-program" in habits:
        fork(program=["/usr/bin/tail", "-f", "/dev/null"])
    if "slow" in habits:
        while not os.path.exists(f"{directory}/flushed"):
            time.sleep(0.05)
    os._exit(0)

reader, writer = os.pipe()
if os.fork():
    os.close(writer)
    os.read(reader, 1)
    os._exit(0)
os.setsid()
if "double-fork" in habits and os.fork():
    os._exit(0)
announce()
signal.signal(signal.SIGTERM, signal.SIG_IGN if "deaf" in habits else end)
if "worker" in habits:
    fork()
if "program" in habits:
    fork(program=["/usr/bin/tail", "-f", "/dev/null"])
if "port" in habits:
    server = socket.create_server(("", 7000))
if "pid-file" in habits:
    with open(f"{directory}/{name}-main.pid", "w") as file:
        file.write(str(os.getpid()))
with open(f"{directory}/main-of-{name}", "w") as file:
    file.write(str(os.getpid()))
if "thread" in habits:
    threading.Thread(target=time.sleep, args=[3600]).start()
os.write(writer, b"!")
if "thread" in habits:
    libc.pthread_exit(None)
time.sleep(3600)
"""
HABITS = ("deaf", "slow", "double-fork", "worker", "program", "late-fork", "late-program")


@unittest.skipUnless(os.geteuid() == 0, "namespaces and su need root")
class ProcessTests(WithPython3):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.daemon = self.directory / "tilld"
        self.daemon.write_text(f"#!{sys.executable} -S\n{DAEMON}")
        self.daemon.chmod(0o755)
        self.script = self.directory / "shop"
        self.script.write_text(f'top={self.directory}\nkill $(cat "$top/till-main.pid")\n')
        self.service = ["service=shop", f"variable={MARK}", f"script={self.script}", "endpoint=192.0.2.80 7000"]
        command = ["unshare", "--pid", "--net", "--mount-proc", "--fork", "sh", "-ec", NODE]
        self.node = self.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(self.node.stdin.close)
        self.assertEqual(self.node.stdout.readline(), b"ready\n")

    def run_on_node(self, *command):
        links = f"/proc/{self.node.pid}/ns"
        enter = ["nsenter", f"--pid={links}/pid_for_children", f"--mount={links}/mnt", f"--net={links}/net"]
        return subprocess.run([*enter, *command], capture_output=True, text=True, check=True, timeout=60).stdout

    def shell(self, line):
        return self.run_on_node("setsid", "--wait", "sh", "-c", f"exec < /dev/null > /dev/null 2>&1; {line}")

    def start(self, name, *habits, by="{}"):
        self.shell(by.format(f"{self.daemon} {self.directory} {name} {' '.join(habits)}"))
        return int((self.directory / f"main-of-{name}").read_text())

    def living(self, name):
        """According to ps, and to the files that the daemon has left."""
        threads = [line.split() for line in self.run_on_node("ps", "-eLo", "pid=,state=").splitlines()]
        own = {int(file.suffix[1:]) for file in self.directory.glob(f"{name}.[0-9]*")}
        return {int(pid) for pid, state in threads if state != "Z"} & own

    def ask(self, modules, arguments):
        sources = [word for name in modules for word in (name, (SCRIPTS / f"{name}.py").read_text())]
        program = [self.python, "-E", "-S", "-c", (SCRIPTS / "run_modules.py").read_text()]
        *_, listing, verdict = self.run_on_node(*program, *sources, "--", *arguments).splitlines()
        note = json.loads(listing)
        self.assertEqual(verdict, f"ringbridge-answer {'yes' if note['processes'] else 'no'}")
        return note

    def noted(self, note):
        fields = [
            (note["boot"], each["id"], each["start"], each.get("session", ""), each.get("image", ""))
            for each in note["processes"]
        ]
        return [f"noted={','.join(map(str, each))}" for each in fields]

    def note(self, *further):
        return self.ask(FIRST, [*self.service, *further])

    def remains(self, note):
        return ids(self.ask(LATER, [*self.service, *self.noted(note)]))

    def stop(self, pid, ends=True):
        self.shell(f"kill {pid}; rm -f {self.directory}/till-main.pid")
        self.assertTrue(not ends or wait_until(lambda: pid not in self.living("till"), 30))

    def test_exactly_the_living_processes_remain_whatever_the_habits_and_the_start(self):
        starts = [("", f"{MARK} {{}}"), ("pid-file", "su - root -s /bin/sh -c '{}'"), ("port", "env -i {}")]
        self.start("other", "worker")
        for seed in range(18):
            chance = random.Random(seed)
            clue, by = starts[seed % len(starts)]
            habits = chance.sample(HABITS, seed % 4)
            with self.subTest(seed=seed, habits=habits, by=by):
                main = self.start("till", clue, *habits, by=by)
                note = self.note()
                self.assertEqual(ids(note), self.living("till"))
                self.stop(main, ends=not {"deaf", "slow"} & set(habits))
                before, found, after = self.living("till"), self.remains(note), self.living("till")
                self.assertEqual([before - found, found - after], [set(), set()])
                while pids := self.living("till"):
                    self.shell(f"kill -KILL {' '.join(map(str, pids))} || true")
                self.assertEqual(self.remains(note), set())

    def test_a_slow_daemon_counts_until_it_is_a_zombie(self):
        main = self.start("till", "pid-file", "slow")
        note = self.note()
        self.stop(main, ends=False)
        self.assertEqual(self.remains(note), {main})
        (self.directory / "flushed").touch()
        self.assertTrue(wait_until(lambda: not self.living("till"), 30))
        self.assertEqual(self.run_on_node("ps", "-o", "state=", "-p", str(main)), "Z\n")
        self.assertEqual(self.remains(note), set())

    def test_a_daemon_lives_on_in_its_other_threads(self):
        main = self.start("till", "thread", "deaf")
        self.assertTrue(wait_until(lambda: "Z" in self.run_on_node("ps", "-o", "state=", "-p", str(main)), 30))
        start = self.run_on_node("cat", f"/proc/{main}/stat").split()[21]
        note = {"boot": self.note()["boot"], "processes": [{"id": main, "start": start}]}
        self.assertEqual(self.remains(note), {main})

    def test_another_boot_or_a_reused_id_is_another_process(self):
        main = self.start("till", "pid-file")
        note = self.note()
        self.assertEqual(self.remains(note), {main})
        self.assertEqual(self.remains({**note, "boot": "another"}), set())
        earlier = {**note["processes"][0], "start": note["processes"][0]["start"] - 1, "image": "1-2-3"}
        self.assertEqual(self.remains({**note, "processes": [earlier]}), set())

    def test_a_repeated_note_keeps_what_has_lost_its_pid_file(self):
        main = self.start("till", "pid-file", "deaf")
        note = self.note()
        self.stop(main, ends=False)
        self.assertEqual([ids(self.note()), ids(self.note(*self.noted(note)))], [set(), {main}])

    def test_a_marked_daemon_needs_no_note(self):
        main = self.start("till", by=f"{MARK} {{}}")
        self.assertEqual(self.remains({"processes": []}), {main})

    def test_a_supervisor_counts_with_its_child(self):
        file = self.directory / "till-main.pid"
        self.shell(f"setsid -f sh -c 'while :; do tail -f /dev/null & echo $! > {file}; wait; done'")
        self.assertTrue(wait_until(lambda: file.exists() and file.read_text(), 30))
        self.assertEqual(len(ids(self.note())), 2)

    def test_a_program_that_the_script_names_counts_if_only_one_family_runs_it(self):
        self.script.write_text(f"su - shop -c {self.daemon}\n")
        self.daemon.write_text(f"#!{sys.executable}\n{DAEMON}")
        self.start("till", "worker")
        self.assertEqual(ids(self.note()), self.living("till"))
        self.start("other")
        self.assertEqual(ids(self.note()), set())

    def test_what_the_service_shares_does_not_count(self):
        self.shell("touch /etc/rc3.d/S12syslog")
        for name in ("sshd", "rpc.statd", "sleep", "syslogd"):
            self.start(name, "worker", by=f"{MARK} {{}}")
        self.start("mounter", by=f"{MARK} OCF_RESOURCE_TYPE=netfs {{}}")
        self.start("kept", by=f"{MARK} OCF_RESKEY_rgmanager_leftovers=keep {{}}")
        self.start("rgmanager", "program", by=f"{MARK} {{}}")
        self.start("sshd", "program", by=f"{MARK} {{}}")
        self.assertEqual(ids(self.note()), set())
        # The cluster runs a second instance beside that of the system.
        self.shell("touch /etc/rc3.d/S85httpd")
        self.start("httpd")
        main = self.start("httpd", by=f"{MARK} {{}}")
        self.assertEqual(ids(self.note()), {main})

    def test_a_daemon_of_the_node_may_have_the_port(self):
        self.start("xinetd", "port")
        self.assertEqual(ids(self.note()), self.living("xinetd"))
        self.start("rgmanager")
        self.assertEqual(ids(self.note()), set())

    def test_a_script_may_name_the_pid_file_of_another_service(self):
        main = self.start("till", "pid-file")
        neighbour = ["service=db", f"daemon={self.directory}/till-main"]
        self.assertEqual([ids(self.note()), ids(self.note(*neighbour))], [{main}, set()])
        self.start("till", "pid-file", by="OCF_RESOURCE_INSTANCE=script:db {}")
        self.assertEqual(ids(self.note()), set())

    def test_a_stale_pid_file_names_nothing(self):
        self.start("till", "pid-file")
        os.utime(self.directory / "till-main.pid", (1, 1))
        self.assertEqual(ids(self.note()), set())

    def test_a_long_list_is_cut_and_the_rest_is_found_again(self):
        file = self.directory / "till-main.pid"
        workers = "for each in $(seq 220); do tail -f /dev/null & done"
        self.shell(f"setsid -f sh -c '{workers}; echo $$ > {file}; wait'")
        self.assertTrue(wait_until(lambda: file.exists() and file.read_text(), 60))
        note = self.note()
        self.shell(f"kill -KILL {' '.join(map(str, ids(note)))}")
        self.assertTrue(wait_until(lambda: len(self.remains(note)) == 221 - len(ids(note)) > 0, 30))

    def test_any_name_stays_text(self):
        main = self.start("till", by=f"{MARK} {{}}")
        self.daemon.write_text(self.daemon.read_text().replace("name.encode()", r"b'a) Z 1\n\xff\"\x1b'"))
        other = self.start("other", by=f"{MARK} {{}}")
        names = {each["id"]: each["name"] for each in self.note()["processes"]}
        self.assertEqual(names, {main: "till", other: 'a) Z 1??"?'})


class OldProcessTests(WithPython2, ProcessTests):
    pass


def ids(note):
    return {each["id"] for each in note["processes"]}
