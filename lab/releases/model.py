"""A model of a cluster with Pacemaker, which starts from a stored point. It does as it is told, and notes the harm."""

import hashlib
import uuid

from lab.releases.points import Point, System, location_key

COROSYNC = "corosync.service"
PACEMAKER = "pacemaker.service"
RELAY = ("ringbridge-guard.service", "ringbridge-relay.service")
SERVICE = "writer"
"""The resource of the recorded clusters."""
DATABASE = "pgsqld"
CLONE = "pgsqld-clone"


def preference_key(node: str) -> str:
    """The setting that draws the service to `node`."""
    return f"rsc_location ringbridge-trial.{node}"


class Model:
    """Nodes are given by name."""

    def __init__(self, point: Point) -> None:
        self.state = point.state()
        self.nodes = self.state.nodes
        self.harm: list[str] = []
        self._systems = point.systems()
        self._contents = {hashlib.sha256(content).hexdigest(): content for content in point.plan_files().values()}
        self._is_cib_new = False
        self._service: str | None = None
        self.settle()

    def system(self, name: str) -> System:
        """What the node has booted."""
        return self._systems["new" if self.nodes[name].is_upgraded else "old"]

    def running(self, unit: str) -> list[str]:
        """The nodes on which `unit` is active."""
        return [name for name, node in self.nodes.items() if unit in node.active]

    def is_encrypted(self, name: str) -> bool:
        """Whether the node's corosync.conf names a cipher."""
        return b"crypto_cipher: aes" in (self.content(name, "/etc/corosync/corosync.conf") or b"")

    def content(self, name: str, path: str) -> bytes | None:
        """A file of the node, if it exists."""
        digest = self.nodes[name].files.get(path)
        return self._contents[digest] if digest else None

    def is_in_standby(self, name: str) -> bool:
        """Whether the CIB keeps resources off the node."""
        return self.state.settings.get(f"instance_attributes {name} standby") == "on"

    @property
    def dc(self) -> str | None:
        """The oldest Pacemaker wins the election."""
        return min(self.running(PACEMAKER), key=lambda name: self.nodes[name].is_upgraded, default=None)

    def placement(self) -> str | None:
        """Where the scheduler runs the service."""
        able = [name for name in self.running(PACEMAKER) if not self.is_in_standby(name)]
        able = [name for name in able if preference_key(name) in self.state.settings] or able
        return self._service if self._service in able else next(iter(able), None)

    def copies(self) -> list[str]:
        """The nodes on which the database runs."""
        return [name for name in self.running(PACEMAKER) if self.state.primary and not self.is_in_standby(name)]

    def promotion(self) -> str | None:
        """Where the scheduler promotes the database."""
        able = [name for name in self.copies() if location_key(CLONE, name, "Promoted") not in self.state.settings]
        able = [name for name in able if location_key(CLONE, name, "stale") not in self.state.settings]
        return self.state.primary if self.state.primary in able else next(iter(able), None)

    def settle(self) -> None:
        """Lets the daemons react to a change."""
        if self.state.primary and self.state.primary not in self.copies():
            self.harm.append("the primary was stopped without a switchover")
        if self.state.primary and not self.promotion():
            self.harm.append("the database has no primary")
        self.state.primary = self.promotion() or self.state.primary
        self._service = self.placement()
        if self.nodes and self._service is None:
            self.harm.append("the service runs nowhere")
        if self.dc and self.nodes[self.dc].is_upgraded:
            self._is_cib_new = True
        if all(RELAY[0] in node.active and COROSYNC in node.active for node in self.nodes.values()):
            for node in self.nodes.values():
                node.is_committed = True

    def stop(self, name: str) -> None:
        """Stops, disables and masks the cluster stack."""
        node = self.nodes[name]
        if self._service == name:
            self.harm.append(f"{name} was stopped with the service")
        if COROSYNC in node.active and len(self.running(COROSYNC)) < len(self.nodes):
            self.harm.append(f"{name} was stopped while another node was down")
        node.active = [unit for unit in node.active if unit in RELAY]
        node.enabled = []
        node.masked = [COROSYNC, PACEMAKER]

    def start(self, name: str, unit: str) -> None:
        """Starts `unit`, and what its drop-in requires."""
        node = self.nodes[name]
        if unit in node.masked:
            self.harm.append(f"{unit} was started on {name} while it was masked")
        if unit == PACEMAKER and self._is_cib_new and not node.is_upgraded:
            self.harm.append(f"an old Pacemaker was started on {name} past the point of no return")
        if unit == COROSYNC and not node.has_drop_ins and any(other.is_committed for other in self.nodes.values()):
            self.harm.append(f"{name} was started while the relays did not listen to old nodes")
        required = RELAY if unit == COROSYNC and node.has_drop_ins else ()
        node.active = sorted({*node.active, unit, *required})

    def remove_relay(self, name: str) -> None:
        """Stops the relay and the guard, and deletes their files."""
        node = self.nodes[name]
        if COROSYNC in node.active and RELAY[0] in node.active and not node.is_committed:
            self.harm.append(f"the relay of {name} was removed while it carried the ring")
        node.active = [unit for unit in node.active if unit not in RELAY]
        node.has_drop_ins = False
        node.is_committed = False

    def boot(self, name: str, is_upgraded: bool) -> None:
        """Reboots into the new or the old system."""
        node = self.nodes[name]
        if COROSYNC in node.active:
            self.harm.append(f"{name} was rebooted as a member")
        node.is_upgraded = is_upgraded
        node.boot_id = str(uuid.uuid4())
        node.active = []
