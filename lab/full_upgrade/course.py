"""Follows the runbook. The clients' logs, the power switch and the nodes' own tools are the judge."""

import itertools
import math
import time

from lab.conversion.simulation import require
from lab.figures import report_figures
from lab.full_upgrade import output
from lab.full_upgrade.site import DATABASE, NODES, WEB, PcsSite
from lab.machines.images import NEW_RELEASE
from lab.newcomer.administrator import succeed
from lab.newcomer.container import Container
from lab.newcomer.course import check_clients

_SHORTEST_PAUSE = 3
"""In seconds. Load alone causes shorter ones."""
_LONGEST_PAUSE = 60
_REPLICATION_LAG = 2
"""The replication is asynchronous, so a power cut may lose the commits of so many seconds."""
_SETTINGS = """
crm_resource --resource fence-db2 --get-parameter pcmk_delay_base
cibadmin --query --scope resources | grep -c pcmk_delay
cibadmin --query --scope constraints
systemctl is-enabled corosync pacemaker || true
"""
_STALE_DATABASES = "select datname from pg_database where datcollversion <> pg_database_collation_actual_version(oid)"


def complete(site: PcsSite) -> list[str]:
    """Returns the faults of the driver's output, and raises any other."""
    settings = {node: node.run(_SETTINGS) for node in site.nodes.values()}
    start = time.time()
    texts = _upgrade(site)
    check_clients(site, "the upgrade", start)
    pauses = {"pgsqld": _pauses(site, DATABASE.name, start), "nginx": _pauses(site, WEB.name, start)}
    _check_commits(site)
    require(sorted(site.rebooted) == list(NODES), f"each node should reboot once, but these did: {site.rebooted}")
    for node, before in settings.items():
        _check_system(node)
        after = node.run(_SETTINGS)
        require(after == before, f"the settings of {node.name} were\n{before}and are now\n{after}")
    replica, primary = site.nodes.values()
    databases = _query(primary, _STALE_DATABASES)
    files = primary.run("find /etc -name '*.dpkg-dist' -o -name '*.ucf-dist'").split()
    require(bool(databases and files), "the upgrade has left no work, so the list of `finish` cannot be checked")
    _use_pcs(site)
    _cut_power(site, primary, replica)
    return list(output.faults(texts, pauses, [*databases, *files]))


def _upgrade(site: PcsSite) -> output.Texts:
    def upgrade(*commands: str) -> str:
        return "".join(succeed(site, f"ringbridge upgrade {command}") for command in commands)

    succeed(site, "ringbridge --version")
    succeed(site, "cp -r /usr/share/ringbridge/hooks/apt hooks && rm hooks/{snapshot,restore-system,lvm.sh}")
    return output.Texts(
        plan=upgrade(f"plan --ssh root@db1 --hooks hooks --release {NEW_RELEASE} --output shop"),
        apply=upgrade("apply shop", "status shop", "apply shop", "apply shop --past-point-of-no-return"),
        finish=upgrade("finish shop"),
    )


def _pauses(site: PcsSite, service: str, start: float) -> list[float]:
    moments = [start, *(moment for moment in site.acknowledged(service).values() if moment > start)]
    gaps = (round(later - earlier, 1) for earlier, later in itertools.pairwise(moments))
    pauses = [gap for gap in gaps if gap >= _SHORTEST_PAUSE]
    print(f"all pauses of {service}, in seconds: {pauses}", flush=True)
    report_figures(longest_pause=max(pauses, default=0))
    require(max(pauses, default=0) <= _LONGEST_PAUSE, f"{service} has paused for more than {_LONGEST_PAUSE} s")
    return pauses


def _check_commits(site: PcsSite, power_cut: float = math.inf) -> None:
    acknowledged = site.acknowledged(DATABASE.name)
    lost = sorted(acknowledged.keys() - site.stored(DATABASE))
    print(f"{len(lost)} of {len(acknowledged)} acknowledged commits are lost", flush=True)
    is_excused = all(abs(acknowledged[number] - power_cut) < _REPLICATION_LAG for number in lost)
    # The check after the power cut covers all commits again.
    if math.isfinite(power_cut) or not is_excused:
        report_figures(writes=len(acknowledged), lost=len(lost), damage=not is_excused)
    require(is_excused, f"these commits are lost: {lost}")


def _query(node: Container, query: str) -> list[str]:
    return node.run(f"runuser -u postgres -- psql -Atc '{query}'").split()


def _check_system(node: Container) -> None:
    for command, expected in {
        ". /etc/os-release; echo $ID-$VERSION_ID": NEW_RELEASE,
        "dpkg --audit": "",
        "apt-get -qq update; apt-get -qq --simulate full-upgrade": "",
        "systemctl --failed --no-legend": "",
        "corosync-cmapctl -g totem.transport": "totem.transport (str) = knet",
        "pgrep --list-name ringbridge || true": "",
        "pcs resource failcount show": "No failcounts",
    }.items():
        found = node.run(command).strip()
        require(found == expected, f"`{command}` prints {found!r} on {node.name}, instead of {expected!r}")


def _use_pcs(site: PcsSite) -> None:
    for command in (
        "status --full",
        "pcsd status",
        "cluster config",
        "cluster config update totem token=6000",
        "cluster cib-upgrade",
        "resource move web db1",
    ):
        succeed(site, f"ssh root@db1 pcs {command}")
    token = site.nodes["db2"].run("corosync-cmapctl -g runtime.config.totem.token")
    require(token.endswith("= 6000\n"), f"pcs has not changed corosync on the other node: {token}")


def _cut_power(site: PcsSite, primary: Container, replica: Container) -> None:
    require(_query(primary, "select state from pg_stat_replication") == ["streaming"], "the replica does not stream")
    # Under PAF, a crashed primary has to be rebuilt before it rejoins.
    primary.run("pcs cluster disable")
    start = time.time()
    primary.host.power_off()
    check_clients(site, "the power cut", start)
    require(primary.host.is_on, f"{replica.name} has taken over without fencing {primary.name}")
    _check_commits(site, start)
