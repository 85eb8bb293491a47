"""The init scripts and tools of an old node, in the forms that the driver uses."""

import time

from lab.cluster.waiting import wait_until
from lab.driver.requests import Answer
from lab.migration.cases import Generation
from lab.migration.legacy import outputs
from lab.migration.legacy.cman import Cman, version_of
from lab.migration.legacy.fenced import FenceDomain
from lab.migration.legacy.rgmanager import ResourceManager, Status

DONE = (0, "")
CCSD_SLEEP = 1
"""For how many seconds its init script sleeps after a start and after a stop."""
JOIN_TIMEOUT = 120
QUORUM_TIMEOUT = 45
"""That of RHEL 6's init script, in seconds."""


class Tools:
    """Serves one boot of a node."""

    def __init__(self, cman: Cman, address: str, domain: FenceDomain, manager: ResourceManager) -> None:
        self._cman = cman
        self._address = address
        self._domain = domain
        self._manager = manager
        self._is_kernel = cman.generation is Generation.RHEL4
        self._has_ccsd = False

    def run(self, words: list[str]) -> Answer:
        """Takes a command with its arguments."""
        cman = self._cman
        match words:
            case ["service", name, "start"]:
                return self._start(name)
            case ["service", name, "stop", *options]:
                return self._stop(name, options == ["remove"] and not self._is_kernel)
            case ["service", "rgmanager", "reload"] if self._is_kernel:
                return DONE
            case ["pidof", name]:
                daemons = {"ccsd": self._has_ccsd, "fenced": cman in self._domain.members}
                return DONE if daemons.get(name) else (1, "")
            case ["cman_tool", "status"] if self._is_kernel and not cman.is_member:
                return 0, outputs.KERNEL_OUTSIDE
            case _ if not cman.is_member:
                return 1, f"{words[0]}: Cannot open connection to cman, is it running ?\n"
            case ["cman_tool", "status"]:
                return 0, outputs.status(cman, self._address)
            case ["cman_tool", "nodes"]:
                return 0, outputs.nodes(cman)
            case ["cman_tool", "leave"] | ["cman_tool", "leave", "remove"]:
                return self._leave("remove" in words)
            case ["cman_tool", "expected", "-e", votes]:
                cman.tell(f"expected {votes}")
                return DONE
            case ["cman_tool", "version", "-r", "-S"] if not self._is_kernel:
                if version_of(cman.file()) <= cman.version:
                    return 1, "cman_tool: Not reloading, config version older or equal the running config\n"
                return self._announce()
            case ["cman_tool", "version", "-r", number] if self._is_kernel and number == str(version_of(cman.file())):
                return self._announce()
            case ["ccs_tool", "update", _] if self._is_kernel:
                return self._update()
            case ["clustat", "-x"]:
                return 0, outputs.clustat(cman, self._manager)
            case ["clusvcadm", "-d" | "-e", name] | ["clusvcadm", "-r", name, "-m", _]:
                status = self._administer(words[1], name.removeprefix("service:"), words[-1])
                return status, f"{name}...{status.name.capitalize()}\n"
        return 1, f"The laboratory has no `{' '.join(words)}`.\n"

    def _start(self, name: str) -> Answer:
        cman = self._cman
        if name == "ccsd":
            if self._has_ccsd:
                return 1, "Starting ccsd: [FAILED]\n"
            self._has_ccsd = True
            cman.configuration = cman.file()
            time.sleep(CCSD_SLEEP)
            return DONE
        if name == "cman":
            cman.join()
            wait_until(lambda: cman.is_member or not cman.is_running, JOIN_TIMEOUT)
        if not cman.is_member:
            return 1, f"Starting {name}: [FAILED]\n"
        if name != "rgmanager" and not self._await_quorum():
            return 1, "Waiting for quorum... Timed-out waiting for cluster\n"
        if name == self._fence_script:
            self._domain.join(cman)
        if name == "rgmanager":
            self._manager.start(cman)
        return DONE

    def _stop(self, name: str, removes: bool) -> Answer:
        if name == "ccsd" and self._has_ccsd:
            self._has_ccsd = False
            time.sleep(CCSD_SLEEP)
        if name == "fenced" and not (self._cman in self._domain.members and self._await_quorum()):
            return 1, "Stopping fence domain: [FAILED]\n"
        if name == "rgmanager":
            self._manager.stop(self._cman)
        if name == self._fence_script:
            if self._cman in self._manager.daemons:
                return 1, "fence_tool: cannot leave due to active systems\n"
            self._domain.members.discard(self._cman)
        return self._leave(removes) if name == "cman" else DONE

    def _await_quorum(self) -> bool:
        return wait_until(lambda: self._cman.is_quorate, JOIN_TIMEOUT if self._is_kernel else QUORUM_TIMEOUT)

    @property
    def _fence_script(self) -> str:
        return "fenced" if self._is_kernel else "cman"

    def _leave(self, removes: bool) -> Answer:
        if self._cman in self._domain.members:
            return 1, "cman_tool: Can't leave cluster while there are active subsystems\n"
        self._cman.tell("leave removed" if removes else "leave")
        return DONE if wait_until(lambda: not self._cman.is_running, JOIN_TIMEOUT) else (1, "cman does not stop\n")

    def _announce(self) -> Answer:
        version = version_of(self._cman.file())
        self._cman.tell("reread")
        if not wait_until(lambda: self._cman.version == version, QUORUM_TIMEOUT, period=0.01):
            return 1, "cman_tool: Error loading configuration in corosync/cman\n"
        return DONE

    def _update(self) -> Answer:
        file = self._cman.file()
        if not self._cman.is_quorate or version_of(file) <= version_of(self._cman.configuration):
            return 1, "Failed to update config file.\n"
        natives = (self._cman, *self._domain.members)
        # ccs_tool connects to the ccsd of every member, and a proxy has none.
        if proxies := self._cman.members.keys() - {member.host.name for member in natives}:
            return 1, f"Unable to open connection to {min(proxies)}: Connection refused\n"
        for member in natives:
            member.configuration = file
        return DONE

    def _administer(self, option: str, name: str, target: str) -> Status:
        manager = self._manager
        if not self._cman.is_quorate:
            return Status.NO_QUORUM
        if self._cman not in manager.active:
            return Status.FAILURE
        if name not in manager.groups:
            return Status.NO_SERVICE
        if option == "-r":
            return manager.relocate(name, target)
        return manager.disable(name) if option == "-d" else manager.enable(name, self._cman)
