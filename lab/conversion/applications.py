"""Runs each stock application type, as it is converted, against Debian 13's server."""

import argparse
import shutil
import sys
import tempfile
import xml.etree.ElementTree as ET
from pathlib import Path
from typing import NamedTuple

from lab.bridged.plan import BridgedShape
from lab.cluster.installation import must
from lab.cluster.waiting import wait_until
from lab.conversion.files import REFUSED, ROOTS, convert
from lab.conversion.simulation import NOT_RUNNING, Fault, pairs, require
from lab.harness import REPOSITORY, Host, Laboratory, System
from lab.migration.configuration import cluster_conf

ROOT = ROOTS[0].with_name("applications")
PACKAGES = (
    "apache2 samba smbclient bind9 bind9-host bind9-dnsutils slapd ldap-utils postgresql libxml2-utils curl gawk psmisc"
)
SERVERS = Path(__file__).parent / "guest/servers"
ADDRESS = "10.83.0.100"
TIMEOUT = 120


class Application(NamedTuple):
    tag: str
    server: str | None
    """Its name in guest/servers. None if the conversion must refuse it."""
    attributes: str = ""
    is_wrapped: bool = False
    """Whether `--wrap` asks for that."""


APPLICATIONS = {
    "apache": Application("apache", "apache"),
    "mysql": Application("mysql", "mysql", 'mysqld_options="--datadir=/srv/mysql --socket=/srv/mysql/socket"'),
    "mysql-wrapped": Application("mysql", "mysql", is_wrapped=True),
    "named": Application("named", "named"),
    "openldap": Application("openldap", "openldap"),
    "postgres-8": Application("postgres-8", "postgres"),
    "samba": Application("samba", "samba"),
    "smb": Application("smb", "samba"),
    "tomcat-5": Application("tomcat-5", None),
    "tomcat-6": Application("tomcat-6", None),
}


def _expect(host: Host, status: int, *command: str) -> None:
    # A daemon would keep a pipe open.
    code = host.run("sh", "-c", '"$@" > /tmp/output 2>&1', "sh", *command, timeout=TIMEOUT).code
    if code != status:
        output = host.run("sh", "-c", "tail /tmp/output /var/log/*.log /var/log/*/*log*").text
        raise Fault(f"{command[-1]} exits with {code}:\n{output}")


def _exercise(host: Host, primitive: ET.Element, server: str) -> None:
    """Twice, because the second start finds the files of the first."""
    values = pairs(primitive, "instance_attributes") | {"CRM_meta_timeout": f"{TIMEOUT}000"}
    agent = ["env", "OCF_ROOT=/usr/lib/ocf", f"OCF_RESOURCE_INSTANCE={primitive.get('id')}"]
    agent += [f"OCF_RESKEY_{name}={value}" for name, value in values.items()]
    agent.append(f"/usr/lib/ocf/resource.d/{primitive.get('provider')}/{primitive.get('type')}")
    idle = host.processes()
    _expect(host, 0, "sh", "/mnt/servers", ADDRESS, f"prepare_{server}")
    _expect(host, 0, *agent, "validate-all")
    for _ in range(2):
        _expect(host, NOT_RUNNING, *agent, "monitor")
        _expect(host, 0, *agent, "start")
        _expect(host, 0, *agent, "monitor")
        _expect(host, 0, "sh", "/mnt/servers", ADDRESS, f"ask_{server}")
        _expect(host, 0, *agent, "stop")
        require(ADDRESS not in host.run("ss", "-Hlntu").text, "the server listens after its stop")
        require(wait_until(lambda: host.processes() == idle, 5), f"the stop leaves {host.processes()[len(idle) :]}")


def _judge(application: Application, agents: Path, work: Path) -> str:
    resources = f'<ip address="{ADDRESS}"/><{application.tag} name="server" {application.attributes}/>'
    path = work / "cluster.conf"
    path.write_text(cluster_conf(BridgedShape(), f'<rm><service name="app">{resources}</service></rm>'))
    result = convert(path, work / "new", *(["--wrap", application.tag] if application.is_wrapped else []))
    require(result.returncode == (0 if application.server else REFUSED), f"convert exits with {result.returncode}")
    if not application.server:
        return "is refused"
    primitive = ET.parse(work / "new/cib.xml").findall(".//group/primitive")[-1]
    with Laboratory(work / "lab") as laboratory:
        host = laboratory.add_host("node1", 1, [["10.83.0.1/24", f"{ADDRESS}/24"]])
        host.boot(System(ROOT))
        host.path("/etc/hosts").write_text("127.0.0.1 localhost\n10.83.0.1 node1\n")
        shutil.copytree(agents, host.path("/usr/share/cluster"), dirs_exist_ok=True)
        shutil.copy(SERVERS, laboratory.shared)
        for installer in work.glob("new/install-agents.sh"):
            shutil.copy(installer, laboratory.shared)
            _expect(host, 0, "sh", f"/mnt/{installer.name}")
        _exercise(host, primitive, application.server)
    return f"works under ocf:{primitive.get('provider')}:{primitive.get('type')}"


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m lab.conversion.applications", description=__doc__)
    parser.add_argument("agents", type=Path, help="a copy of /usr/share/cluster of RHEL 5 or 6")
    parser.add_argument("--only", action="append", choices=APPLICATIONS)
    options = parser.parse_args()
    must(REPOSITORY / "scripts/debian-root", "trixie", ROOT, *PACKAGES.split())
    status = 0
    for name in options.only or APPLICATIONS:
        with tempfile.TemporaryDirectory() as work:
            try:
                print(name, _judge(APPLICATIONS[name], options.agents, Path(work)), flush=True)
            except Fault as fault:
                print(f"{name} FAILS: {fault}", flush=True)
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
