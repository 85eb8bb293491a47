"""A node that was given up gets its power back, and boots as it was left. The judge finds a service that runs twice."""

import time

from lab.cluster.cluster import START_TIME
from lab.cluster.waiting import wait_until
from lab.driver.command import Line
from lab.migration.administrator import Administrator, Stuck, expect, stop_at
from lab.migration.handover_faults import AUTOSTART_TIME, lose_node


def boot_old_node(administrator: Administrator) -> Line:
    """The last old node dies before the handovers, and boots after them."""
    site = administrator.site
    result = lose_node(administrator, is_between=False)
    [node] = site.side(upgraded=False)
    site.restart(node)
    if not wait_until(lambda: site.shell(node, "cman_tool status && clustat -x").code == 0, START_TIME, 1):
        raise Stuck(f"{node.host.name} runs no rgmanager after its boot")
    time.sleep(AUTOSTART_TIME)
    return result


def boot_upgraded_node(administrator: Administrator) -> None:
    """The only upgraded node dies with the services, and boots once rgmanager has them again."""
    site = administrator.site
    [node] = site.side(upgraded=True)
    site.journal.record("fault")
    site.crash(node)
    expect(administrator.drive("apply", f"--confirm-fenced={node.host.name}"), outcome="held")
    expect(administrator.drive("rollback", react=stop_at("begin")), outcome="killed")
    site.journal.record("repaired")
    node.is_broken = False
    site.boot(node)
    time.sleep(AUTOSTART_TIME)
    if "rgmanager has" not in (log := site.shell(node, "journalctl --unit pacemaker").text):
        raise Stuck(f"{node.host.name} has not asked the old node: {log}")
