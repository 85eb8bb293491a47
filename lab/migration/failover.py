"""The failover test on an upgraded cluster: with a start that fails, with a killed driver, and then to its end."""

from lab.driver.administrator import DIRECTORY
from lab.driver.command import Command, Line
from lab.migration.administrator import Administrator, expect
from lab.migration.configuration import SERVICES

OPTION = "--test-failover"


def _kill_after_move(command: Command, line: Line) -> None:
    if (line.get("step"), line.get("state")) == ("test-failover", "done"):
        command.kill()


def take_tour(administrator: Administrator) -> None:
    """The judge expects each service on its former node at every `returned`, and on all nodes before `toured`."""
    site = administrator.site
    name = SERVICES[0].name
    flag = f"/tmp/{name}-cannot-start"
    idle = [node for node in site.servers.values() if site.shell(node, f"/etc/init.d/{name} status").code]

    def note_return() -> None:
        administrator.checkpoint(upgraded=True, crossings=1)
        site.journal.record("returned", constraints=site.shell(idle[0], "cibadmin -Q -o constraints").text)

    expect(administrator.call("apply", DIRECTORY, OPTION, "--dry-run"), event="dry-run")
    site.journal.record("tour")
    site.shell(idle[0], f"touch {flag}")
    expect(administrator.drive("apply", OPTION), outcome="failed", node=idle[0].host.name)
    note_return()
    site.shell(idle[0], f"rm {flag}")
    expect(administrator.drive("apply", OPTION, react=_kill_after_move), outcome="killed")
    expect(administrator.drive("apply"), outcome="upgraded")
    note_return()
    expect(administrator.drive("apply", OPTION), outcome="upgraded")
    note_return()
    site.journal.record("toured", nodes=list(site.servers))
