"""Debian 13's Pacemaker with the converted files."""

import os
import re
import shutil
import xml.etree.ElementTree as ET
from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from lab.cluster.waiting import wait_until
from lab.conversion.files import ROOTS
from lab.conversion.recovery.judge import PATIENCE, is_whole, preferences
from lab.conversion.recovery.services import Service
from lab.conversion.recovery.site import QUIET_TIME, Site
from lab.conversion.simulation import remove_hold
from lab.harness import Host, Laboratory, System

CIB = "/var/lib/pacemaker/cib/cib.xml"
START = f"""
[ ! -e /mnt/install-agents.sh ] || sh /mnt/install-agents.sh
install -m 400 /mnt/authkey /mnt/corosync.conf /etc/corosync
[ -e {CIB} ] || install -o hacluster -g haclient -m 600 /mnt/cib.xml {CIB}
corosync
setsid -f pacemakerd
"""


class Live(Site):
    def __init__(self, laboratory: Laboratory, converted: Path, nodes: int, services: Sequence[Service]) -> None:
        super().__init__(laboratory, System(ROOTS[-1]), nodes, services)
        self._shared = laboratory.shared
        shutil.copytree(converted, self._shared, dirs_exist_ok=True)
        (self._shared / "authkey").write_bytes(os.urandom(256))

    def start_manager(self, host: Host) -> None:
        self.shell(host, START)

    def is_idle(self) -> bool:
        host = self.survivors[0]
        text = host.run("crm_mon", "--output-as=xml").text
        online = re.findall(r'<node name="(\w+)"[^>]* online="true"', text)
        controller = re.search(r'<current_dc [^>]*name="(\w+)"', text)
        if not controller or online != [each.name for each in self.survivors]:
            return False
        return "S_IDLE" in host.run("crmadmin", "--status", controller[1]).text

    def prefer(self, nodes: Mapping[str, int]) -> None:
        if self.survivors:
            constraints = ET.Element("constraints")
            constraints.extend(preferences(nodes))
            ET.ElementTree(constraints).write(self._shared / "ties.xml")
            self.shell(self.survivors[0], "cibadmin --modify --scope constraints --xml-file /mnt/ties.xml")
        else:
            cib = ET.parse(self._shared / "cib.xml")
            remove_hold(cib.getroot())
            cib.findall("configuration/constraints")[0].extend(preferences(nodes))
            cib.write(self._shared / "cib.xml")

    def still_down(self, services: Collection[str]) -> set[str]:
        down = set(services)

        def are_up() -> bool:
            down.difference_update(name for name, state in self.settle(0).items() if is_whole(name, state))
            return not down

        wait_until(are_up, PATIENCE, period=QUIET_TIME)
        return down
