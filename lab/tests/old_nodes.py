"""Old nodes for the tests of lab/legacy: the real stand-ins, on temporary disks and without processes."""

import tempfile
import time
from pathlib import Path
from unittest import mock

from lab.legacy import tools
from lab.legacy.ccsd import Document
from lab.legacy.cman import Cman
from lab.legacy.fenced import FenceDomain
from lab.legacy.node import OldNode
from lab.legacy.rgmanager import ResourceManager
from lab.legacy.system import CLUSTER_CONF, Generation
from lab.migration import configuration
from lab.migration.cases import Case, Course


class Member(Cman):
    """The cluster stands in for `ringbridge node`."""

    def __init__(self, cluster, name):
        host = mock.Mock(path=lambda inside: cluster.path(name, inside))
        host.name = name
        super().__init__(host, cluster.generation, Path(), cluster.ccsds)
        self.cluster = cluster

    def _spawn(self):
        peers = [cman for cman in self.cluster.cmans() if cman.is_member]
        if self.host.name in self.configured and all(peer.version == self.version for peer in peers):
            self._commands = mock.Mock()
            self.cluster.set_members(*self.cluster.members, self.host.name)

    def tell(self, line):
        cluster = self.cluster
        match line.split():
            case ["leave", *removed]:
                self._commands = None
                cluster.members.remove(self.host.name)
                if removed:
                    cluster.expect(len(cluster.members))
            case ["expected", votes]:
                cluster.expect(int(votes))
            case ["reread"]:
                for cman in cluster.cmans():
                    source = self if self.generation is Generation.RHEL4 else cman
                    cman._apply({"event": "configuration", "version": Document.read(source._file).version})
                if self.generation is Generation.RHEL6:
                    cluster.expect(min(cluster.expected, len(self.configured)))
        cluster.set_members(*cluster.members)


class OldCluster:
    """Three nodes that have run their init scripts. The first of `order` has the services."""

    def __init__(self, test, generation, text=None, order=("node1", "node2", "node3")):
        self.generation = generation
        self.text = text or configuration.cluster_conf(Case(generation, 3, Course.UPGRADE).shape)
        nodes = Document(self.text).root.iter("clusternode")
        self.ids = {node.get("name"): int(node.get("nodeid")) for node in nodes}
        self.nodes, self.ccsds, self.members = {}, {}, set()
        self.expect(len(self.ids))
        self.running = set()
        """Pairs of a service and a node."""
        self.domain = FenceDomain()
        self.manager = ResourceManager(self.domain, self._agents)
        self._top = Path(test.enterContext(tempfile.TemporaryDirectory()))
        self._clock = test.enterContext(mock.patch("lab.legacy.rgmanager.time", time=time.time))
        self._clock.monotonic.return_value = 0
        test.enterContext(mock.patch("lab.legacy.init_scripts.time"))
        for module in ("init_scripts", "fenced"):
            test.enterContext(mock.patch(f"lab.legacy.{module}.wait_until", lambda condition, _: condition()))
        for name in order:
            self.boot(name)
        for script in (*generation.init_scripts[:-1], "cman", "rgmanager"):
            for name in order:
                self.run(name, f"/etc/init.d/{script} start")
        self.wait(0)

    def file(self, version, has_services=True):
        text = self.text.replace('config_version="7"', f'config_version="{version}"')
        return text if has_services else text[: text.index("<rm")] + "</cluster>\n"

    def cmans(self):
        return [node.cman for node in self.nodes.values()]

    def path(self, name, inside=CLUSTER_CONF):
        return self._top / name / inside[1:]

    def run(self, name, line):
        return tools.run(self.nodes[name], line.replace("/etc/init.d/", "service ").split())

    def wait(self, seconds):
        self._clock.monotonic.return_value += seconds
        self.manager.step()

    def expect(self, votes):
        """Nothing else lowers the quorum."""
        self.expected, self._needed = votes, votes // 2 + 1

    def set_members(self, *names):
        self.members = set(names)
        needed = self._needed = max(self._needed, len(names) // 2 + 1)
        for cman in self.cmans():
            for name in names:
                cman._apply({"event": "member-up", "name": name, "id": self.ids[name]})
            cman.members = {name: self.ids[name] for name in names if cman.host.name in names}
            cman.quorum = {"quorate": len(names) >= needed, "needed": needed, "votes": len(names)}
            cman.quorum["expected"] = self.expected

    def boot(self, name):
        for directory in ("/etc/cluster", "/run", "/tmp"):
            self.path(name, directory).mkdir(parents=True, exist_ok=True)
        if not self.path(name).exists():
            self.path(name).write_text(self.text)
        self.nodes[name] = OldNode(Member(self, name), f"10.84.0.{name[-1]}", self.domain, self.manager)

    def crash(self, name):
        """The node is fenced at once, and boots without its init scripts."""
        cman = self.nodes[name].cman
        cman.ccsd.stop()
        if cman.is_member:
            cman.tell("leave")
        self.domain.members.discard(cman)
        self.running = {instance for instance in self.running if instance[1] != name}
        self.boot(name)

    def replace_by_proxy(self, name):
        cman = self.nodes.pop(name).cman
        self.manager.stop(cman)
        self.domain.members.discard(cman)
        self.path(name, "/etc").rename(self.path(name, "/erased"))

    def _agents(self, cman, service, action):
        instance = (service.get("name"), cman.host.name)
        if cman.host.path(f"/tmp/{instance[0]}-cannot-{action}").exists():
            return False
        (self.running.add if action == "start" else self.running.discard)(instance)
        return True
