"""Keeps a node that has missed a handover from starting a service of the other side. It runs on Python 2.3.

    announce    answers each node's challenge with this node's view, for as long as it has settings
    detach      the same in the background
    hear        fails unless the other side answers
    start       on an old system, before cman: removes the services that Pacemaker has from cluster.conf, and detaches
    admit       on a new system, before Pacemaker: fails if rgmanager has a service that this node's CIB enables

A view has a version of cluster.conf, and says which services the sender's side has in it. The higher version is right.
It counts only with the challenge of the node that has asked, and with a signature whose key is the plan's id.
`BootCheck` writes the settings.
"""

import binascii
import fcntl
import hmac
import os
import re
import select
import socket
import stat
import sys
import syslog
import time
from xml.dom import minidom

MYPY = False
if MYPY:
    from typing import Callable  # noqa: F401

SHA1 = sys.version_info < (2, 5) and __import__("sha") or __import__("hashlib").sha1
DIRECTORY = "/var/lib/ringbridge-upgrade"
SETTINGS = DIRECTORY + "/boot-check.conf"
CLUSTER_CONF = "/etc/cluster/cluster.conf"
WHOLE_CONF = CLUSTER_CONF + ".ringbridge-whole"
CIB = "/var/lib/pacemaker/cib/cib.xml"
COROSYNC_CONF = "/etc/corosync/corosync.conf"
# Only root can use these ports, and they are below those that RPC takes at random.
SENDER_PORT = 290
LISTENER_PORT = 291
PERIOD = 0.5
# In seconds. A switch can block a port for 30 s after its link has come up, and systemd waits 60 s for `admit`.
PATIENCE = 45
PATIENCE_OF_LONE_OLD_NODE = 180
PATIENCE_OF_TEST = 10
DATAGRAMS_PER_PERIOD = 1000
# linux/in6.h
IPV6_ONLY = (41, 26)
CHALLENGE = re.compile(r"[0-9a-f]{32}$")
VIEW = re.compile(r"([0-9a-f]*) (old|new) ([0-9a-f]*) (\d{1,10}) ([01]*)$")
REMEDY = "run `ringbridge upgrade status` on the workstation"


def text_of(digits):
    # type: (str) -> str
    return binascii.a2b_hex(digits).decode("utf-8")


def report(text):
    # type: (str) -> None
    line = "ringbridge: " + str(re.sub("[^ -~]", "?", text))
    syslog.syslog(syslog.LOG_DAEMON | syslog.LOG_WARNING, line)
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


class Settings:
    def __init__(self):
        # type: () -> None
        file = open(SETTINGS)
        rows = [line.rstrip("\n").split(" ") for line in file]
        file.close()
        values = dict([(row[0], row[1]) for row in rows])
        self.plan = values["plan"]
        self.side = values["side"]
        self.nodes = int(values["nodes"])
        self.version = int(values["version"])
        self.can_return = values["can-return"] == "1"
        self.addresses = [row[1] for row in rows if row[0] == "address"]
        self.services = [text_of(row[1]) for row in rows if row[0] == "service"]
        self.groups = dict([(text_of(row[1]), text_of(row[2])) for row in rows if row[0] == "service"])
        self.given = [text_of(row[1]) for row in rows if row[0] == "service" and row[3] == "1"]


class View:
    def __init__(self, side, version, services):
        # type: (str, int, list[str]) -> None
        self.side = side
        self.version = version
        self.services = dict.fromkeys(services)


def children(parent, tag):
    # type: (minidom.Element, str) -> list[minidom.Element]
    return [each for each in parent.childNodes if isinstance(each, minidom.Element) and tag in ["*", each.tagName]]


class ClusterConf:
    def __init__(self, path):
        # type: (str) -> None
        self.document = minidom.parse(path)
        root = self.document.getElementsByTagName("cluster")[0]
        self.version = int(root.getAttribute("config_version"))
        self.is_alone = len(root.getElementsByTagName("clusternode")) == 1
        self.services = []  # type: list[tuple[str, minidom.Element, minidom.Element]]
        for manager in children(root, "rm"):
            for each in children(manager, "*"):
                kind = {"service": "service", "resourcegroup": "service", "vm": "vm"}.get(each.tagName)
                if kind:
                    name = kind + ":" + (each.getAttribute("ref") or each.getAttribute("name"))
                    self.services.append((name, manager, each))

    def view(self):
        # type: () -> View
        return View("old", self.version, [name for name, _, _ in self.services])


def own_name():
    # type: () -> str
    return str(binascii.b2a_hex(vars(os).get("fsencode", str)(os.uname()[1])).decode("ascii"))


def bound(family, port):
    # type: (int, int) -> socket.socket
    endpoint = socket.socket(family, socket.SOCK_DGRAM)
    try:
        endpoint.setblocking(False)
        if family != socket.AF_INET:
            endpoint.setsockopt(IPV6_ONLY[0], IPV6_ONLY[1], 1)
        endpoint.bind((family != socket.AF_INET and "::" or "", port))
    except socket.error:
        endpoint.close()
        raise
    return endpoint


def family_of(address):
    # type: (str) -> int
    return ":" in address and socket.AF_INET6 or socket.AF_INET


def signed(settings, text):
    # type: (Settings, str) -> bytes
    data = text.encode("latin-1")
    return (hmac.new(settings.plan.encode("ascii"), data, SHA1).hexdigest() + " ").encode("ascii") + data


def verified(settings, datagram):
    # type: (Settings, bytes) -> str
    """The text of a datagram that a node of this plan has signed, or else nothing."""
    text = datagram.decode("latin-1").split(" ", 1)[-1]
    return signed(settings, text) == datagram and text or ""


def exchange(addresses, own_port, peer_port, greeting, respond):
    # type: (list[str], int, int, bytes, Callable[[bytes], bytes | None]) -> list[str]
    """Greets every address, and then responds to datagrams for one period. Returns the causes of a deaf port.

    After the greeting, this node's firewall takes the peers' datagrams for replies, and so needs no rule.
    """
    # With the same sockets in each period, what waits for the dead nodes could fill their buffers.
    endpoints, faults = {}, []
    for family in dict.fromkeys([family_of(address) for address in addresses]):
        try:
            endpoints[family] = bound(family, own_port)
        except socket.error:
            faults.append("cannot listen on UDP port %d: %s" % (own_port, sys.exc_info()[1]))
    try:
        for address in addresses:
            try:
                endpoints[family_of(address)].sendto(greeting, (address, peer_port))
            except (KeyError, socket.error):
                continue
        deadline = now() + PERIOD
        for _ in range(DATAGRAMS_PER_PERIOD):
            ready = select.select(list(endpoints.values()), [], [], max(0, min(PERIOD, deadline - now())))[0]
            if not ready:
                break
            for endpoint in ready:
                try:
                    datagram, source = endpoint.recvfrom(1 << 16)
                    response = source[1] == peer_port and respond(datagram)
                    if response:
                        endpoint.sendto(response, source)
                except socket.error:
                    continue
    finally:
        for endpoint in endpoints.values():
            endpoint.close()
    return faults


def now():
    # type: () -> float
    """The clock may be set at any time during a boot, and this one is not."""
    return os.times()[4]


def answer(datagram):
    # type: (bytes) -> bytes | None
    """This node's view, from files that are read only after the challenge has arrived."""
    settings = Settings()
    challenge = verified(settings, datagram)
    if not CHALLENGE.match(challenge):
        return None
    view = View("new", settings.version, settings.given)
    if settings.side == "old":
        own = ClusterConf(CLUSTER_CONF).view()
        view = View("old", max(own.version, settings.version), list(own.services) + settings.given)
    marks = "".join([name in view.services and "1" or "0" for name in settings.services])
    return signed(settings, "%s %s %s %d %s" % (challenge, view.side, own_name(), view.version, marks))


def read_view(settings, challenge, datagram):
    # type: (Settings, str, bytes) -> dict[str, View]
    """By its sender; empty for anything but an answer to `challenge` from a node of this plan."""
    match = VIEW.match(verified(settings, datagram))
    if not match or match.group(1) != challenge or len(match.group(5)) != len(settings.services):
        return {}
    services = [settings.services[index] for index, mark in enumerate(match.group(5)) if mark == "1"]
    return {match.group(3): View(match.group(2), int(match.group(4)), services)}


def listen(settings, own, seconds):
    # type: (Settings, View, float) -> tuple[bool, list[View]]
    """Whether the other side has answered or is known not to exist, and its views."""
    source = open("/dev/urandom", "rb")
    challenge = binascii.b2a_hex(source.read(16)).decode("ascii")
    source.close()
    heard = {}  # type: dict[str, View]

    def note(datagram):
        # type: (bytes) -> None
        heard.update(read_view(settings, challenge, datagram))

    deadline = now() + seconds
    is_answered = False
    faults = []
    while now() < deadline:
        faults = exchange(settings.addresses, LISTENER_PORT, SENDER_PORT, signed(settings, challenge), note)
        heard.pop(own_name(), None)
        if len(heard) >= settings.nodes - 1:
            is_answered = True
            break
        if not is_answered and [view for view in heard.values() if view.side != own.side]:
            # The first one may have missed a change itself.
            is_answered = True
            deadline = min(deadline, now() + 3 * PERIOD)
    for fault in faults:
        report(fault)
    return is_answered, [view for view in heard.values() if view.side != own.side]


def announce():
    # type: () -> None
    # The agent locks the directory itself.
    lock = os.open(DIRECTORY + "/boot-check.lock", os.O_WRONLY | os.O_CREAT, stat.S_IRUSR | stat.S_IWUSR)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except EnvironmentError:
        return
    while os.path.exists(SETTINGS):
        try:
            exchange(Settings().addresses, SENDER_PORT, LISTENER_PORT, "knock".encode("ascii"), answer)
        except Exception:
            # ccsd rewrites its file in place. Silence is the safe answer until that can be read.
            time.sleep(PERIOD)


def detach():
    # type: () -> None
    if os.fork() == 0:
        os.setsid()
        for descriptor in [0, 1, 2]:
            os.dup2(os.open("/dev/null", os.O_RDWR), descriptor)
        for descriptor in range(3, 256):
            try:
                os.close(descriptor)
            except OSError:
                continue
        announce()
        os._exit(0)


def restore():
    # type: () -> None
    """Undoes what an earlier boot has removed, unless the node has got another version since."""
    if not os.path.exists(WHOLE_CONF):
        return
    if not os.path.exists(CLUSTER_CONF) or ClusterConf(CLUSTER_CONF).version == ClusterConf(WHOLE_CONF).version:
        os.rename(WHOLE_CONF, CLUSTER_CONF)
    else:
        os.remove(WHOLE_CONF)


def bar(conf, names):
    # type: (ClusterConf, list[str]) -> None
    """It is not enough to disable a service: rgmanager begins with its stop, which can take a volume's tag away."""
    barred = dict.fromkeys(names)
    for name, manager, element in conf.services:
        if name in barred:
            manager.removeChild(element)
    # If the rest fails, cman finds no file, and so starts nothing.
    os.rename(CLUSTER_CONF, WHOLE_CONF)
    status = os.stat(WHOLE_CONF)
    new = CLUSTER_CONF + ".ringbridge-new"
    file = os.fdopen(os.open(new, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, status.st_mode), "wb")
    os.chown(new, status.st_uid, status.st_gid)
    file.write(conf.document.toxml("utf-8"))
    file.flush()
    os.fsync(file.fileno())
    file.close()
    os.rename(new, CLUSTER_CONF)


def check_old_node():
    # type: () -> None
    settings = Settings()
    conf = ClusterConf(CLUSTER_CONF)
    own = conf.view()
    listed = [name for name in settings.services if name in own.services]
    if not listed:
        return
    is_answered, views = listen(settings, own, conf.is_alone and PATIENCE_OF_LONE_OLD_NODE or PATIENCE)
    later = [view for view in views if view.version > own.version]
    barred = [name for name in listed if [view for view in later if name in view.services]]
    cause = "the upgraded nodes have"
    if conf.is_alone and not is_answered:
        barred, cause = listed, "no upgraded node answers, so they may have"
    if barred:
        bar(conf, barred)
        report("%s %s, which this node therefore does not start: %s" % (cause, ", ".join(barred), REMEDY))


def enabled_services(settings):
    # type: (Settings) -> list[str]
    """Until `finish`, a resource is stopped unless it has a role of its own."""
    if not os.path.exists(CIB):
        return []
    try:
        elements = minidom.parse(CIB).getElementsByTagName("*")
    except Exception:
        # Pacemaker would take an earlier copy.
        return settings.given
    enabled = {}
    for element in elements:
        for attributes in children(element, "meta_attributes"):
            for pair in children(attributes, "nvpair"):
                if pair.getAttribute("name") == "target-role" and pair.getAttribute("value").lower() != "stopped":
                    enabled[element.getAttribute("id")] = True
    return [name for name in settings.services if settings.groups[name] in enabled]


def admit():
    # type: () -> int
    settings = Settings()
    enabled = enabled_services(settings)
    if not enabled or not settings.can_return:
        return 0
    own = View("new", settings.version, settings.given)
    is_answered, views = listen(settings, own, PATIENCE)
    current = [view for view in views if view.version >= own.version]
    taken = [name for name in enabled if [view for view in current if name in view.services]]
    if taken:
        report("rgmanager has %s again, so Pacemaker does not start: %s" % (", ".join(taken), REMEDY))
        return 1
    file = open(COROSYNC_CONF)
    is_alone = len(re.findall(r"(?m)^\s*ring0_addr\s*:", file.read())) == 1
    file.close()
    if is_alone and not is_answered:
        report("no old node answers, so rgmanager may have %s again: %s" % (", ".join(enabled), REMEDY))
        return 1
    return 0


def hear():
    # type: () -> int
    settings = Settings()
    if listen(settings, View(settings.side, 0, []), PATIENCE_OF_TEST)[1]:
        return 0
    report("nothing arrives: let UDP pass both ways between ports %d and %d" % (SENDER_PORT, LISTENER_PORT))
    return 1


def main(command):
    # type: (str) -> int
    if not os.path.exists(SETTINGS):
        return 0
    if command == "admit":
        return admit()
    if command == "hear":
        return hear()
    if command == "announce":
        announce()
    elif command == "detach":
        detach()
    elif command == "start":
        try:
            restore()
        finally:
            # After a loss of power, the other nodes wait for this one too.
            detach()
        check_old_node()
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
