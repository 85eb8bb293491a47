"""Runs the check at boot on two nodes in namespaces, whose firewalls pass nothing but replies.

It needs root, so `make test-conversion` runs it.
"""

import contextlib
import hmac
import random
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Collection, Iterator
from pathlib import Path
from xml.etree import ElementTree

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPT = REPOSITORY / "Sources/Upgrade/CmanTools/boot_check.py"
SERVICES = ("service:db", "vm:db", "service:it's <é> $(x)")
FIREWALL = """table inet lab { chain input { type filter hook input priority 0;
    ct state established,related accept; meta l4proto ipv6-icmp accept; reject; }; }"""
NETWORKS = ("192.0.2.", "2001:db8::")
EAVESDROPPER = """
import socket, sys, time
from pathlib import Path
record = Path(sys.argv[2])
if sys.argv[1] == "record":
    wire = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x800))
    print(flush=True)
    while b" new " not in (packet := wire.recv(2000)):
        pass
    record.write_bytes(packet[28:])
else:
    sender = socket.socket(type=socket.SOCK_DGRAM)
    sender.bind(("", 290))
    print(flush=True)
    while record.exists():
        sender.sendto(record.read_bytes(), ("192.0.2.1", 291))
        time.sleep(0.05)
"""
SILENCE = 1
"""The patience of a node that nobody answers. The others wait for as long as a busy machine needs."""


class Node:
    def __init__(self, test: unittest.TestCase, python: str, number: int) -> None:
        self.test = test
        self.python = python
        self.root = Path(test.enterContext(tempfile.TemporaryDirectory()))
        self.conf = self.root / "cluster.conf"
        # Every process of the node ends with this one, which ends with its input.
        command = ["unshare", "--net", "--uts", "--pid", "--fork", "sh", "-c", f"hostname node{number}; echo; read _"]
        self.holder = test.enterContext(subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert self.holder.stdout
        self.holder.stdout.readline()

    def entering(self) -> list[str]:
        spaces = f"/proc/{self.holder.pid}/ns"
        return ["nsenter", f"--net={spaces}/net", f"--uts={spaces}/uts", f"--pid={spaces}/pid_for_children"]

    def run(self, *words: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        return subprocess.run([*self.entering(), *words], capture_output=True, text=True, check=check)

    @contextlib.contextmanager
    def eavesdropping(self, action: str, record: Path) -> Iterator[None]:
        command = [*self.entering(), sys.executable, "-c", EAVESDROPPER, action, str(record)]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
            assert process.stdout
            self.test.assertEqual(process.stdout.readline(), b"\n")
            yield

    def configure(
        self, side: str, version: int = 0, given: Collection[str] = (), plan: str = "01", can_return: bool = True
    ) -> None:
        lines = [f"plan {plan}", f"side {side}", "nodes 3", f"version {version}", f"can-return {can_return:d}"]
        lines += [f"address {network}{number}" for network in NETWORKS for number in (1, 2, 3)]
        for index, name in enumerate(SERVICES):
            lines.append(f"service {name.encode().hex()} {f'group{index}'.encode().hex()} {name in given:d}")
        (self.root / "new").write_text("\n".join(lines) + "\n")
        (self.root / "new").rename(self.root / "boot-check.conf")

    def write_conf(self, version: int, services: Collection[str] = SERVICES, nodes: int = 1) -> bytes:
        cluster = ElementTree.Element("cluster", name="shop", config_version=str(version))
        members = ElementTree.SubElement(cluster, "clusternodes")
        for number in range(nodes):
            ElementTree.SubElement(members, "clusternode", name=f"node{number}")
        manager = ElementTree.SubElement(cluster, "rm")
        ElementTree.SubElement(ElementTree.SubElement(manager, "resources"), "ip", address="192.0.2.9")
        for kind, name in (each.split(":") for each in services):
            ElementTree.SubElement(ElementTree.SubElement(manager, kind, name=name), "ip", ref="192.0.2.9")
        self.conf.write_bytes(ElementTree.tostring(cluster, encoding="utf-8"))
        self.conf.chmod(0o640)
        return self.conf.read_bytes()

    def write_cib(self, role: str, nodes: int = 1) -> None:
        group = f'<group id="group0"><meta_attributes><nvpair name="target-role" value="{role}"/></meta_attributes>'
        (self.root / "cib.xml").write_text(f"<cib><resources>{group}</group></resources></cib>")
        (self.root / "corosync.conf").write_text("node {\n    ring0_addr: 192.0.2.1\n}\n" * nodes)

    def check(self, command: str, patience: int = 60) -> subprocess.CompletedProcess[str]:
        text = SCRIPT.read_text().replace('"/var/lib/ringbridge-upgrade"', f'"{self.root}"')
        for directory in ("/etc/cluster", "/var/lib/pacemaker/cib", "/etc/corosync"):
            text = text.replace(f'"{directory}/', f'"{self.root}/')
        for seconds in (" = 45\n", " = 180\n", " = 10\n"):
            self.test.assertIn(seconds, text)
            text = text.replace(seconds, f" = {patience}\n")
        result = self.run(self.python, "-E", "-S", "-c", text, command, check=False)
        self.test.assertEqual(result.stderr, "")
        return result

    def boot(self, patience: int = 60) -> set[str]:
        """Returns the services that rgmanager would find."""
        self.test.assertEqual(self.check("start", patience).returncode, 0)
        found = ElementTree.parse(self.conf).iterfind("rm/*[@name]")
        return {f"{each.tag}:{each.get('name')}" for each in found}


class BootCheckTests(WithPython3):
    def setUp(self) -> None:
        self.old, self.new = Node(self, self.python, 1), Node(self, self.python, 2)
        link = ["ip", "link", "add", "eth0", "netns", str(self.old.holder.pid), "type", "veth", "peer", "name", "eth0"]
        subprocess.run([*link, "netns", str(self.new.holder.pid)], check=True)
        for number, node in enumerate((self.old, self.new), 1):
            addresses = f"ip a add {NETWORKS[0]}{number}/24 dev eth0; ip a add {NETWORKS[1]}{number}/64 dev eth0 nodad"
            node.run("sh", "-ec", f'{addresses}; ip link set eth0 up; ip link set lo up; nft "$0"', FIREWALL)
        self.old.configure("old")

    def test_exactly_the_services_of_a_later_handover_are_barred(self) -> None:
        for seed in range(6):
            chance = random.Random(seed)
            given, version = {name for name in SERVICES if chance.random() < 0.6}, 7 + seed % 3
            self.new.configure("new", version, given)
            self.new.check("detach")
            self.old.write_conf(8 if seed < 3 else 6, nodes=chance.choice((1, 3)))
            is_later = seed >= 2
            self.assertEqual(self.old.boot(), set(SERVICES) - (given if is_later else set()), seed)
            (self.old.root / "cluster.conf.ringbridge-whole").unlink(missing_ok=True)

    def test_each_family_of_addresses_is_enough(self) -> None:
        self.new.run("ip", "-4", "address", "flush", "dev", "eth0")
        self.new.configure("new", 9, SERVICES[:1])
        self.new.check("detach")
        self.old.write_conf(8)
        self.assertEqual(self.old.boot(), set(SERVICES[1:]))
        root = ElementTree.parse(self.old.conf).getroot()
        self.assertEqual((root.get("config_version"), len(root.findall("rm/resources/ip"))), ("8", 1))
        self.assertEqual(self.old.conf.stat().st_mode & 0o777, 0o640)

    def test_without_an_answer_only_a_lone_node_is_held_and_only_for_that_boot(self) -> None:
        self.new.configure("new", 7, plan="02")
        self.new.check("detach")
        self.old.write_conf(8, nodes=2)
        self.assertEqual(self.old.boot(SILENCE), set(SERVICES))
        whole = self.old.write_conf(8)
        self.assertEqual(self.old.boot(2 * SILENCE), set())
        self.new.configure("new", 7)
        self.assertEqual(self.old.boot(), set(SERVICES))
        self.assertEqual(self.old.conf.read_bytes(), whole)

    def test_a_recorded_answer_releases_no_node_and_does_not_show_the_secret(self) -> None:
        secret, record = "5ec2e7" * 6, self.old.root / "record"
        self.old.configure("old", plan=secret)
        self.new.configure("new", 7, plan=secret)
        self.new.check("detach")
        with self.old.eavesdropping("record", record):
            self.assertEqual(self.old.check("hear").returncode, 0)
        recorded = record.read_text()
        (self.new.root / "boot-check.conf").unlink()
        self.new.run("flock", str(self.new.root / "boot-check.lock"), "true")
        self.old.write_conf(8)
        with self.new.eavesdropping("replay", record):
            try:
                self.assertEqual(self.old.boot(2 * SILENCE), set())
            finally:
                record.unlink()
        self.assertNotIn(secret, recorded)

    def test_a_firewall_that_passes_no_replies_is_noticed(self) -> None:
        self.new.configure("new", 7)
        self.new.check("detach")
        self.assertEqual(self.old.check("hear").returncode, 0)
        self.old.run("nft", "insert rule inet lab input udp dport 291 drop")
        self.assertIn("let UDP pass", self.old.check("hear", SILENCE).stdout)

    def test_the_agent_can_lock_the_directory_meanwhile(self) -> None:
        self.new.configure("new", 7)
        self.new.check("detach")
        self.assertEqual(self.old.check("hear").returncode, 0)
        self.new.run("flock", "--nonblock", str(self.new.root), "true")

    def test_a_boot_does_not_undo_a_later_version(self) -> None:
        self.old.write_conf(8)
        self.assertEqual(self.old.boot(SILENCE), set())
        later = self.old.write_conf(9, ())
        self.assertEqual((self.old.boot(), self.old.conf.read_bytes()), (set(), later))

    def test_pacemaker_stays_out_only_if_rgmanager_has_got_an_enabled_service_back(self) -> None:
        self.new.configure("new", 9, SERVICES)
        for version, services, role, status in (
            (10, SERVICES, "Started", 1),
            (10, SERVICES, "Stopped", 0),
            (10, SERVICES[1:], "Started", 0),
            (8, SERVICES, "Started", 0),
        ):
            with self.subTest(version=version, services=services, role=role):
                self.old.write_conf(version, services)
                self.old.check("detach")
                self.new.write_cib(role)
                result = self.new.check("admit")
                self.assertEqual((result.returncode, "rgmanager has" in result.stdout), (status, bool(status)))

    def test_pacemaker_stays_out_from_the_start_of_a_rollback(self) -> None:
        self.new.configure("new", 9, SERVICES)
        self.new.write_cib("Started")
        self.old.write_conf(9, ())
        self.old.configure("old", 10, SERVICES)
        self.old.check("detach")
        self.assertIn("rgmanager has", self.new.check("admit").stdout)

    def test_without_an_answer_pacemaker_waits_only_if_it_is_alone_and_a_rollback_is_possible(self) -> None:
        for nodes, can_return, status in ((1, True, 1), (2, True, 0), (1, False, 0)):
            self.new.configure("new", 9, SERVICES, can_return=can_return)
            self.new.write_cib("Started", nodes)
            self.assertEqual(self.new.check("admit", SILENCE).returncode, status, (nodes, can_return))

    def test_only_an_unchanged_answer_to_the_own_challenge_is_a_view(self) -> None:
        def signed(text: bytes, key: bytes = b"01") -> bytes:
            return hmac.new(key, text, "sha1").hexdigest().encode() + b" " + text

        sound = signed(b"c4 new 6e32 9 101")
        datagrams = [sound, signed(b"c5 new 6e32 9 101"), signed(b"c4 new 6e32 9 101", b"02"), signed(b"c4")]
        datagrams.append(signed(b"c4 new 6e32 9 1011"))
        for seed in range(2000):
            chance, damaged = random.Random(seed), bytearray(sound)
            start = chance.randrange(len(sound))
            damaged[start : start + chance.randrange(3)] = chance.choices(b"01 9\n\0\xff", k=chance.randrange(3))
            datagrams.append(bytes(damaged))
        preparation = "class Planned:\n    plan, services = '01', ['a', 'b', 'c']"
        views = "[list(view.services) for view in read_view(Planned, 'c4', binascii.a2b_hex(each)).values()]"
        found = self.evaluate(SCRIPT, f"[{views} for each in {[each.hex() for each in datagrams]}]", preparation)
        for datagram, read in zip(datagrams, found, strict=True):
            self.assertEqual([sorted(each) for each in read], [["a", "c"]] * (datagram == sound), datagram)


class OldBootCheckTests(WithPython2, BootCheckTests):
    pass
