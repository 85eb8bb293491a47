"""The init scripts. They have the real ones' effects, waits and exit statuses, but print only why they have failed."""

import time

from lab.cluster.waiting import wait_until
from lab.driver.requests import Answer
from lab.legacy.cman_tool import DONE, leave
from lab.legacy.node import OldNode
from lab.legacy.system import Generation

CCSD_SLEEP = 1
"""How many seconds its start takes, and the sleep after SIGTERM (ccs/init.d/ccsd:48@2006)."""
UNLOAD_SLEEP = 3
"""cman/init.d/cman:124@agents-early"""
JOIN_TIMEOUT = 120
QUORUM_TIMEOUTS = {Generation.RHEL4: 300, Generation.RHEL5: 300, Generation.RHEL6: 45}
"""cman/init.d/cman:23@agents-early, cman/init.d/cman:40@cluster2, cman/init.d/cman.in@rhel6"""


def run(node: OldNode, words: list[str]) -> Answer | None:
    """Takes a script's name and its arguments. None for a form that the laboratory lacks."""
    match words:
        case ["ccsd", "start"]:
            return start_ccsd(node)
        case ["ccsd", "stop"]:
            return _stop_ccsd(node)
        case ["ccsd", "restart"]:
            _stop_ccsd(node)
            return start_ccsd(node)
        case ["cman", "start"]:
            return _start_cman(node, joins_domain=node.generation is not Generation.RHEL4)
        case ["cman", "start", "daemons"] if node.generation is Generation.RHEL6:  # cman/init.d/cman.in:887@rhel6
            return _start_cman(node, joins_domain=False)
        case ["cman", "stop", *options]:
            return _stop_cman(node, options)
        case ["fenced", "start"]:
            return _join_domain(node)
        case ["fenced", "stop"]:
            if not (node.cman in node.domain.members and _await_quorum(node)):
                return 1, "Stopping fence domain:[FAILED]\n"
            node.domain.members.discard(node.cman)
        case ["rgmanager", "start"]:
            if not node.cman.is_member:
                return 1, "Starting Cluster Service Manager: [FAILED]\n"
            node.manager.start(node.cman)
        case ["rgmanager", "stop"]:
            node.manager.stop(node.cman)
        case ["rgmanager", "reload"]:  # rgmanager/init.d/rgmanager:123@2006
            if node.cman not in node.manager.daemons:
                return 1, "Reloading Resource Configuration: [FAILED]\n"
            node.manager.reload(node.cman)
        case _:
            return None
    return DONE


def start_ccsd(node: OldNode) -> Answer:
    """It succeeds if ccsd runs already (ccs/init.d/ccsd:23-31@2006)."""
    if not node.cman.ccsd.is_running:
        time.sleep(CCSD_SLEEP)
        node.cman.ccsd.start()
    return DONE


def _stop_ccsd(node: OldNode) -> Answer:
    if node.cman.ccsd.is_running:
        node.cman.ccsd.stop()
        time.sleep(CCSD_SLEEP)
    return DONE


def _await_quorum(node: OldNode) -> bool:
    cman = node.cman
    wait_until(lambda: cman.is_quorate or not cman.is_running, QUORUM_TIMEOUTS[node.generation])
    return cman.is_quorate


def _start_cman(node: OldNode, joins_domain: bool) -> Answer:
    cman = node.cman
    node.has_module = True
    if node.generation is Generation.RHEL5:
        start_ccsd(node)
    cman.join()
    wait_until(lambda: cman.is_member or not cman.is_running, JOIN_TIMEOUT)
    if not cman.is_member:
        return 1, "Starting cman:[FAILED]\n"
    if not _await_quorum(node):
        return 1, "Timed-out waiting for cluster\n"
    return _join_domain(node) if joins_domain else DONE


def _join_domain(node: OldNode) -> Answer:
    """fence_tool waits for quorum and for ccsd (fence/fence_tool/fence_tool.c:126@agents-early)."""
    if not (_await_quorum(node) and wait_until(lambda: node.cman.look_up() is not None, JOIN_TIMEOUT)):
        return 1, "Starting fence domain:[FAILED]\n"
    node.domain.join(node.cman)
    return DONE


def _stop_cman(node: OldNode, options: list[str]) -> Answer:
    cman = node.cman
    if node.generation is Generation.RHEL4:  # cman/init.d/cman:113-143@agents-early
        if cman.is_running and leave(node, removes=False) != DONE:
            return 1, "Stopping cman:[FAILED]\n"
        time.sleep(UNLOAD_SLEEP * node.has_module)
        node.has_module = False
        return DONE
    if cman in node.manager.lockspace:
        return 1, "fence_tool: cannot leave due to active systems\n"
    node.domain.members.discard(cman)
    # RHEL 5 lowers the quorum unless it gets any argument (cman/init.d/cman:475-480@cluster2), and RHEL 6 only if it
    # gets this one (cman/init.d/cman.in:1002@rhel6).
    removes = not options if node.generation is Generation.RHEL5 else options[:1] == ["remove"]
    if cman.is_running and (answer := leave(node, removes)) != DONE:
        return answer
    return _stop_ccsd(node)
