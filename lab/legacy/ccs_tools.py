"""The tools that read and distribute cluster.conf."""

from lab.driver.requests import Answer
from lab.legacy.ccsd import Document
from lab.legacy.cman import Cman
from lab.legacy.cman_tool import set_version
from lab.legacy.system import CLUSTER_CONF, Generation

REFUSED = "Connection refused"


def ccs_test(cman: Cman, words: list[str]) -> Answer | None:
    """ccs/ccs_test/ccs_test.c:48-108@2006. None for a form that the laboratory lacks."""
    ccsd = cman.ccsd
    reason = "Invalid request descriptor" if ccsd.is_running else REFUSED
    match words:
        case ["connect"] | ["connect", "force"]:
            force = "Force is set.\n" * ("force" in words)
            if (descriptor := ccsd.connect(force=bool(force))) is None:
                return 1, f"{force}ccs_connect failed: {REFUSED}\n"
            return 0, f"{force}Connect successful.\n Connection descriptor = {descriptor}\n"
        case ["get", number, "/cluster/@config_version"] if number.isdigit():
            if not (ccsd.is_running and (document := ccsd.connections.get(int(number)))):
                return 1, f"ccs_get failed: {reason}\n"
            return 0, f"Get successful.\n Value = <{document.version}>\n"
        case ["disconnect", number] if number.isdigit():
            if not ccsd.connections.pop(int(number), None):
                return 1, f"ccs_disconnect failed: {reason}\n"
            return 0, "Disconnect successful.\n"
    return None


def update(cman: Cman, path: str) -> Answer:
    """`ccs_tool update` (ccs/ccs_tool/update.c:109-304@2006, :146-386@cluster2)"""
    if cman.generation is Generation.RHEL6:
        return 1, "Unknown command, update.\nTry 'ccs_tool help' for help.\n"
    if not (current := cman.ccsd.serve()):
        return _failure(f"Unable to connect to the CCS daemon: {REFUSED}")
    if not (proposed := Document.read(cman.host.path(path))):
        return _failure(f"Unable to parse {path}")
    if proposed.version <= current.version:
        return _failure(
            "Proposed updated config file does not have greater version number.\n"
            f"  Current config_version :: {current.version}\n  Proposed config_version:: {proposed.version}"
        )
    members = cman.members
    daemons = {name: cman.ccsd.network.get(name) for name in sorted(members, key=members.__getitem__)}
    for name, ccsd in daemons.items():
        if not (ccsd and ccsd.is_running):
            # Nothing answers for a proxy.
            reason = REFUSED if ccsd and ccsd.has_host else "Host is unreachable"
            return _failure(f"Unable to open connection to {name}: {reason}")
        if not ccsd.accepts(proposed):
            hint = f"Hint: Check the log on {name} for reason."
            return _failure(f"Failed to receive COMM_UPDATE_NOTICE_ACK from {name}.\n{hint}")
    for ccsd in filter(None, daemons.values()):
        ccsd.commit(proposed)
    if cman.generation is Generation.RHEL5:
        set_version(cman, proposed.version)
    return 0, f"Config file updated from version {current.version} to {proposed.version}\n\nUpdate complete.\n"


def validate(cman: Cman, words: list[str]) -> Answer | None:
    """`ccs_config_validate`, without a schema and without the messages of libxml2."""
    match words:
        case [] | ["-f" | "-l", _]:
            if Document.read(cman.host.path(words[-1] if words else CLUSTER_CONF)):
                return 0, "Configuration validates\n"
            return 1, ""
    return None


def _failure(text: str) -> Answer:
    return 1, f"{text}\n\nFailed to update config file.\n"
