"""Upgrades a cluster of lab.driver with the example playbook of packaging/ansible. See docs/upgrade/hooks.md#ansible."""

import json
import os
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path

from lab.campaign import campaign
from lab.campaign.observation import observe
from lab.cluster.waiting import wait_until
from lab.driver import inventory, run
from lab.driver.administrator import DIRECTORY
from lab.driver.cases import KNET
from lab.driver.installation import HOOKS, install
from lab.driver.plan import Plan
from lab.driver.site import Site
from lab.harness import REPOSITORY, LaboratoryError
from lab.judge import judge

OUTPUT = REPOSITORY / ".build/playbook"

# The further variables of each run of the playbook, how the driver's last call must end, and how many nodes are upgraded by then.
RUNS: tuple[tuple[dict[str, bool], str, int], ...] = (
    ({"is_broken": True}, "waiting", 0),
    ({}, "first-node", 1),
    ({}, "point-of-no-return", 2),
    ({"ringbridge_upgrade_no_way_back": True}, "finished", 3),
)


class Playbook:
    """Ansible runs on this machine, and calls ssh and the driver on the workstation."""

    def __init__(self, site: Site, directory: Path) -> None:
        self._site = site
        self._directory = directory
        self._events = directory / "driver.out"
        enter = shlex.join(site.workstation.enter)
        # The workstation has the plan under another path.
        driver = f'{enter} ringbridge "$1" "$2" {DIRECTORY} "${{@:4}}" | tee -a {shlex.quote(str(self._events))}'
        for name, script in (("ringbridge", driver), ("ssh", f'exec {enter} ssh "$@"')):
            (directory / name).write_text(f"#!/bin/bash\nset -o pipefail\n{script}\n")
            (directory / name).chmod(0o755)
        tasks = [
            {"name": "See the stack stopped", "raw": "! pgrep -x 'corosync|pacemakerd'"},
            {"name": "Fail if asked to", "raw": "false", "when": "is_broken | default(false)"},
            {
                "name": "Boot Debian 13",
                "command": {"argv": [*site.workstation.enter, f"{HOOKS}/upgrade-system", "{{ inventory_hostname }}"]},
                "delegate_to": "localhost",
            },
        ]
        (directory / "system.yml").write_text(json.dumps(tasks))
        # The plan's order is the reverse of this one.
        hosts = "".join(f"node{number} ansible_python_interpreter=/nonexistent\n" for number in site.servers)
        (directory / "inventory").write_text(hosts)

    def run(self, number: int, variables: dict[str, bool]) -> tuple[int, str]:
        """Returns the playbook's exit status, and the reason or the outcome of the driver's last call."""
        directory, started = self._directory, time.time()
        settings = {
            "ringbridge_upgrade_plan": str(self._site.workstation.disk / DIRECTORY[1:]),
            "ringbridge_upgrade_program": str(directory / "ringbridge"),
            "ringbridge_upgrade_system_tasks": str(directory / "system.yml"),
            "ringbridge_upgrade_options": ["--settle", "1"],
        }
        command = ["ansible-playbook", "-i", str(directory / "inventory"), "-e", json.dumps(settings | variables)]
        environment = os.environ | {
            "LC_ALL": "C.UTF-8",
            "ANSIBLE_HOME": str(directory / "ansible"),
            "ANSIBLE_REMOTE_TMP": str(directory / "ansible"),
            "ANSIBLE_SSH_EXECUTABLE": str(directory / "ssh"),
            "ANSIBLE_SSH_ARGS": "-o BatchMode=yes",
            # The hosts have no pseudo-terminals.
            "ANSIBLE_SSH_USETTY": "false",
        }
        with open(directory / f"playbook-{number}.out", "w") as output:
            status = subprocess.call(
                [*command, str(REPOSITORY / "packaging/ansible/upgrade.yml")],
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )
        lines = self._events.read_text().splitlines() if self._events.exists() else []
        result = json.loads(lines[-1]) if lines else {}
        if status == 0:
            words = ["apply", *["--past-point-of-no-return"] * ("ringbridge_upgrade_no_way_back" in variables)]
            self._site.journal.record(
                "command",
                number=number,
                words=words,
                started=started,
                code=0,
                killed=False,
                second=False,
                result=result,
            )
        return status, result.get("reason") or result.get("outcome", "")


def _upgrade(site: Site, directory: Path) -> list[str]:
    """Returns what went wrong."""
    playbook = Playbook(site, directory)
    for number, (variables, ending, upgraded) in enumerate(RUNS, 1):
        status, found = playbook.run(number, variables)
        count = sum(node.upgraded for node in site.servers.values())
        print(f"run {number}: exit status {status}, {found}, {count} nodes upgraded", flush=True)
        if (status != 0, found, count) != (ending == "waiting", ending, upgraded):
            return [
                f"run {number} should have ended as {ending} with {upgraded} nodes upgraded: read playbook-{number}.out"
            ]
    wait_until(lambda: site.are_online(list(site.servers.values())), 60, period=1)
    inventory.record(site, "after")
    observe(site)
    return []


def main() -> int:
    directory = OUTPUT / "run"
    try:
        if not shutil.which("ansible-playbook"):
            raise LaboratoryError("ansible-playbook is missing: install the package ansible-core")
        with (
            campaign.claim(OUTPUT) as scratch,
            run.cluster(Plan(KNET, no_hooks=True), install(scratch, None), directory) as (site, admin),
        ):
            inventory.record(site, "before")
            findings = _upgrade(site, directory) if admin.make_plan() else ["`ringbridge upgrade plan` has failed"]
        verdict = judge(directory)
        if verdict.spoiled and not findings:
            raise LaboratoryError(verdict.spoiled)
    except LaboratoryError as error:
        print(f"playbook: {error}", file=sys.stderr)
        return 2
    findings += map(str, verdict.findings)
    print(*findings, f"playbook: {'FAIL' if findings else 'PASS'}; the evidence is in {directory}", sep="\n")
    return int(bool(findings))


if __name__ == "__main__":
    sys.exit(main())
