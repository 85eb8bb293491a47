"""Keeps a cluster up, and does for a person what no command on a node can do."""

import os

from lab.conversion.simulation import Fault
from lab.harness import LaboratoryError
from lab.newcomer import administrator
from lab.newcomer.examiner import Examiner
from lab.newcomer.site import PROGRAM, install_program

_REQUESTS = "reinstall NODE, restore NODE, snapshot NODE, original NODE, cut NODE, plan, program, judge and end"


def serve(examiner: Examiner) -> None:
    """Carries out each line that is written to a named pipe."""
    directory = examiner.site.directory
    os.mkfifo(pipe := directory / "requests")
    print(f"{directory}/desk/enter ringbridge upgrade status /mnt/{administrator.PLAN}")
    print(f"{pipe} takes the lines {_REQUESTS}", flush=True)
    # As a writer of its own pipe, it never reads the end of the file.
    with open(os.open(pipe, os.O_RDWR)) as lines:
        while (words := lines.readline().split()) != ["end"]:
            try:
                _carry_out(examiner, words)
                examiner.say(f"done: {' '.join(words)}")
            except (Fault, LaboratoryError, OSError, KeyError) as error:
                examiner.say(f"failed: {' '.join(words)}: {error}")


def _carry_out(examiner: Examiner, words: list[str]) -> None:
    site = examiner.site
    match words:
        case ["reinstall", name]:
            site.reinstall(site.nodes[name])
            administrator.prepare(site, name)
        case ["restore", name]:
            site.restore(site.nodes[name])
        case ["snapshot", name]:
            examiner.give_snapshot(site.nodes[name])
        case ["original", name]:
            examiner.give_original(site.nodes[name])
        case ["cut", name]:
            examiner.cut_power(site.nodes[name])
        case ["plan"]:
            administrator.plan(site)
        case ["program"]:
            for host in (site.workstation, *site.nodes.values()):
                if (host.root / PROGRAM[1:]).exists():
                    install_program(host, site.program)
        case ["judge"]:
            examiner.check("the steps by hand")
        case _:
            raise LaboratoryError(f"the requests are {_REQUESTS}")
