"""Replays what the real tools printed against the stand-ins. The README of the transcripts has the format."""

import os
import re
import subprocess
import unittest
from datetime import datetime
from functools import reduce
from pathlib import Path

from lab.legacy import tools
from lab.legacy.ccsd import Document
from lab.legacy.system import Generation
from lab.migration.installation import OWN_TOOLS, TOOLS
from lab.tests.old_nodes import OldCluster

TRANSCRIPTS = Path(__file__).parent.parent / "legacy/transcripts"
ENTRY = re.compile(
    r"^## (?P<title>.*)|^# (?P<dead>node\d) loses its power|^# (?P<node>node\d) (?P<time>[\d:]{8})"
    r"|^\$ (?P<command>.*)\n(?P<output>(?s:.*?))^\[exit (?P<code>\d+)\]",
    re.MULTILINE,
)
REACTION_TIME = 3
"""The model of rgmanager gets a turn if the transcript has so many seconds between two calls."""
OMITTED = (
    # The stand-ins lack these commands, or these forms of them.
    r"/proc/|/var/log/|\b(ls|ps|time|for) |init.d/\w+ status|cman_tool services|ccs_tool query|@nosuch| -[vV]$",
    r'\$ pidof|kill -9|version -r( \d+ -S)?$|get ""|-m nosuch',
    # They have no schema.
    r"fails the schema|Validation .* /tmp/c$",
    # The expected votes of a node that has just joined, and the flag for an outdated file.
    r"returns \$ cman_tool status|lacks the new version \$ cman_tool status",
    # The model does not recover a service, and the transcripts do not show how its start was broken.
    r"cannot start.* \$ (clustat|clusvcadm -[re])",
)
"""Patterns for `TITLE $ COMMAND`."""
SUBSTITUTES = {"kill $(pidof ccsd)": "/etc/init.d/ccsd stop", "-e service:orders -m node1": "-e service:orders"}
"""These have the same effect, so only their exit statuses are compared."""
IGNORED = (
    # Times and counters.
    r'(?<=restarts=)"\d+"|(?<=last_transition=)"\d+"|(?<=last_transition_str=)"[^"]*"|(?<=generation=)"\d+"',
    r"(?<=Generation: )\d+|(?<=subsystems: )\d+|(?<=descriptor = )\d+|(?<=^   \d   [MX]  ) *\d+   [-\d :]{19}",
    # Which node gets a service that nobody has placed.
    r'(?<=last_owner=)"\w+"|(?<= owner=)"node\d"|(?<=running on )node\d',
    # The messages of libraries and other programs.
    r"^.*parser error.*\n\n\^\n|^I/O warning.*\n|^msg_open: .*\n|^cp: .*\n",
    # The tool prints an errno that an earlier call has left.
    r"(?<=Unable to open connection to node\d: ).*",
)
SHELL_FUNCTION = '{name}() {{ (IFS=$\'\\t\'; echo "{name}\t$*") >&{calls}; read -r <&{answers}; eval "$REPLY"; }}\n'


def shell(cluster, name, line):
    """Runs a line in bash, in which each tool is a function that asks the stand-ins."""
    root = str(cluster.path(name, "/"))
    line = re.sub(r"/tmp/|/etc/cluster", lambda found: root + found[0], line).replace("/etc/init.d/", "service ")
    (calls, call), (answer, answers) = os.pipe(), os.pipe()
    names = (*TOOLS, *OWN_TOOLS[cluster.generation], "service")
    functions = "".join(SHELL_FUNCTION.format(name=each, calls=call, answers=answer) for each in names)
    script = f"{functions}sleep() {{ :; }}\n{line}"
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "pass_fds": (call, answer)}
    with subprocess.Popen(["bash", "-c", script], text=True, **pipes) as bash, open(calls) as file:
        os.close(call)
        for words in file:
            code, text = tools.run(cluster.nodes[name], words.replace(root, "").rstrip("\t\n").split("\t"))
            escaped = "".join(f"\\x{byte:02x}" for byte in text.encode())
            os.write(answers, f"printf %s $'{escaped}' >&{2 if code else 1}; return {code}\n".encode())
        output = "".join(bash.communicate())
    os.close(answer)
    os.close(answers)
    return bash.returncode, output.replace(root, "")


class Replay(unittest.TestCase):
    maxDiff = None

    def replay(self, cluster, file, only=None, unchecked=()):
        """Compares each exit status, and each output except that of an init script.

        A call that matches one of `unchecked` runs without a comparison.
        """
        title = node = clock = descriptor = None
        compared = 0
        mask = re.compile("|".join(IGNORED), re.MULTILINE)
        for entry in ENTRY.finditer((TRANSCRIPTS / file).read_text()):
            title, node = entry["title"] or title, entry["node"] or node
            if only and title != only:
                continue
            # That scene does not show the stops.
            for name in cluster.nodes if (entry["title"] or "").startswith("All stop") else ():
                cluster.run(name, "/etc/init.d/ccsd stop")
            if entry["dead"]:
                cluster.crash(entry["dead"])
            if entry["time"]:
                earlier, clock = clock, datetime.strptime(entry["time"], "%X")
                if earlier and (clock - earlier).seconds >= REACTION_TIME:
                    cluster.wait((clock - earlier).seconds)
            call = f"{title} $ {entry['command']}"
            if not entry["command"] or re.search("|".join(OMITTED), call):
                continue
            command = reduce(lambda text, pair: text.replace(*pair), SUBSTITUTES.items(), entry["command"])
            has_own_output = command != entry["command"] or "/etc/init.d/" in command
            if descriptor:
                command = re.sub(rf"(?<=^ccs_test )(get|disconnect) {descriptor[0]}\b", rf"\1 {descriptor[1]}", command)
            code, output = shell(cluster, node, command)
            expected = entry["output"].replace("[stderr] ", "")
            if len(found := re.findall(r"descriptor = (\d+)", expected + output)) == 2:
                descriptor = found
            if any(re.search(pattern, call) for pattern in unchecked):
                continue
            compared += 1
            with self.subTest(scene=title, node=node, command=command):
                if not has_own_output:
                    self.assertEqual(mask.sub("", output), mask.sub("", expected))
                self.assertEqual(code, int(entry["code"]))
        self.assertTrue(compared)


class Rhel4UpgradeTests(Replay):
    def setUp(self):
        ids = {"node1": 1, "node2": 3, "node3": 2}
        nodes = "".join(f'<clusternode name="{name}" nodeid="{number}"/>' for name, number in ids.items())
        content = f'<clusternodes>{nodes}</clusternodes><rm><service name="orders"/><service name="stock"/></rm>'
        self.cluster = OldCluster(
            self, Generation.RHEL4, f'<cluster name="alpha" config_version="7">{content}</cluster>'
        )

    def scene(self, title):
        self.replay(self.cluster, "rhel4-upgrade.txt", only=title)

    def test_three_healthy_nodes(self):
        self.scene("Three healthy nodes")

    def test_a_proxy(self):
        self.cluster.replace_by_proxy("node2")
        for node in self.cluster.nodes:
            self.cluster.path(node).write_text(self.cluster.file(8))
        self.scene("node2 is a proxy")

    def test_the_last_old_node(self):
        self.cluster.replace_by_proxy("node2")
        self.cluster.replace_by_proxy("node3")
        self.cluster.nodes["node1"].cman.ccsd.commit(Document(self.cluster.file(8, has_services=False)))
        self.cluster.wait(10)
        self.scene("The last old node, after both handovers")

    def test_requests(self):
        self.scene("A member with rgmanager; stock already runs there")

    def test_a_rejected_node(self):
        self.cluster.nodes["node2"].cman.tell("leave")
        self.scene("A node whose join was rejected")


class SessionTests(Replay):
    def session(self, generation, file, *unchecked):
        self.replay(OldCluster(self, generation), file, unchecked=unchecked)

    def test_rhel4(self):
        self.session(
            Generation.RHEL4,
            "rhel4.txt",
            # Without ccsd, the members are in the kernel's own order.
            r"While ccsd is stopped.* clustat",
            # The stand-in fails where the real script hangs.
            r"other daemons run \$ /etc/init.d/cman stop",
        )

    def test_rhel5(self):
        self.session(
            Generation.RHEL5,
            "rhel5.txt",
            # In this recording, the failed stop met a recovery.
            r"cannot stop \$ (clustat|clusvcadm -e)",
            # One of rgmanager's polls was the first client of that ccsd.
            r"NEWER version \$ grep",
        )

    def test_rhel5_leave(self):
        # Until its token times out, openais counts a node that has left. That is up to `ringbridge node`.
        self.session(Generation.RHEL5, "rhel5-leave.txt", r"(lowers them|with `cman stop`) \$ cman_tool status")

    def test_rhel6(self):
        self.session(
            Generation.RHEL6,
            "rhel6.txt",
            # The stand-ins of RHEL 6 have no ccs_test.
            r"again, .* ccs_test",
            # `ringbridge node` reads an outdated file again.
            r"nobody announces it \$ cman_tool",
            # The service was still starting.
            r"added again \$ clustat",
        )

    def test_rhel6_leave(self):
        self.session(Generation.RHEL6, "rhel6-leave.txt")

    def test_rhel6_death(self):
        self.session(
            Generation.RHEL6,
            "rhel6-death.txt",
            # When a death is noticed, and what a deleted node leaves behind, is up to `ringbridge node`.
            r"(is fenced|dies too) \$ cman_tool nodes|although it is deleted \$ cman_tool",
            # rgmanager was busy with the recovery.
            r"\$ clustat",
        )
