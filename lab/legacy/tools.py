"""Passes each command of an old node to its stand-in."""

from lab.driver.requests import Answer
from lab.legacy import ccs_tools, cman_tool, init_scripts, rgmanager_tools
from lab.legacy.node import OldNode

NO_PROCESS = (1, "")
SOME_PID = 4194304
"""No process can have it."""


def run(node: OldNode, words: list[str]) -> Answer:
    """Takes a command with its arguments. An init script is `service NAME`."""
    return _answer(node, words) or (1, f"The laboratory has no `{' '.join(words)}`.\n")


def _answer(node: OldNode, words: list[str]) -> Answer | None:
    cman = node.cman
    match words:
        case ["service", *arguments]:
            return init_scripts.run(node, arguments)
        case ["ccsd"]:
            return init_scripts.start_ccsd(node)
        case ["cman_tool", *arguments]:
            return cman_tool.run(node, arguments)
        case ["cat", "/proc/cluster/services"]:
            return cman_tool.kernel_services(node)
        case ["ccs_test", *arguments]:
            return ccs_tools.ccs_test(cman, arguments)
        case ["ccs_tool", "update", path]:
            return ccs_tools.update(cman, path)
        case ["ccs_config_validate", *arguments]:
            return ccs_tools.validate(cman, arguments)
        case ["clustat", "-x"]:
            return rgmanager_tools.clustat(node)
        case ["clusvcadm", "-d" | "-e" as option, name]:
            return rgmanager_tools.clusvcadm(node, option, name, None)
        case ["clusvcadm", "-r" | "-e" as option, name, "-m", target]:
            return rgmanager_tools.clusvcadm(node, option, name, target)
        case ["pidof", name]:
            return (0, f"{SOME_PID}\n") if _runs(node, name) else NO_PROCESS
        case ["killall", "-9", name] if name == node.generation.manager and _runs(node, name):
            node.manager.kill(cman)
            return cman_tool.DONE
    return None


def _runs(node: OldNode, name: str) -> bool:
    cman = node.cman
    daemons = {
        "ccsd": cman.ccsd.is_running,
        "fenced": cman in node.domain.members,
        node.generation.manager: cman in node.manager.daemons,
    }
    return daemons.get(name, False)
