"""The named cases."""

from dataclasses import replace

from lab.driver.plan import Ending, Fault, Layout, Mishap, Plan, Workload

THREE = Layout(pacemaker=True)
TWO = Layout(nodes=2, pacemaker=True)
KNET = replace(THREE, knet=True)
ENCRYPTED = replace(KNET, encrypted=True)
POSTGRESQL = replace(THREE, postgresql=True)
PACEMAKER1 = replace(THREE, pacemaker1=True, encrypted=True, promotable=True)
RHEL7 = replace(POSTGRESQL, pacemaker1=True, encrypted=True)
PGSQL = replace(TWO, application=Workload.PGSQL)
GALERA = replace(THREE, application=Workload.GALERA)
SLOW = Fault(Mishap.SLOW_REPLICA, "in", "upgrade-system")
STALE = Fault(Mishap.STALE_REPLICA, "in", "upgrade-system")


def _on_knet(layout: Layout) -> Layout:
    return replace(layout, knet=True)


def _modelled(application: Workload) -> Plan:
    return Plan(replace(TWO, knet=True, application=application))


def _replica_faults(name: str, layout: Layout) -> dict[str, Plan]:
    """The first node returns with a slow or a broken replica, under each method."""
    return {
        f"{name}-{method}-{adjective}": Plan(cluster, faults=(fault,))
        for method, cluster in (("relay", layout), ("rolling", _on_knet(layout)))
        for adjective, fault in (("slow", SLOW), ("broken", STALE))
    }


def _asynchronous(application: Workload) -> dict[str, Plan]:
    plan = Plan(replace(TWO, knet=True, application=application))
    return {application.value: plan, f"{application}-broken": replace(plan, cut_everywhere=True)}


CASES = {
    "relay": Plan(THREE),
    "runbook": Plan(THREE, runbook=True),
    "relay-keep-system": Plan(replace(THREE, sudo=True), keep_system=True, restart=True),
    "relay-corosync2": Plan(replace(THREE, corosync2=True, encrypted=True, promotable=True, sudo=True)),
    "relay-reinstall": Plan(replace(TWO, delays=True, promotable=True), reinstall=True, late_reboot=True),
    "quorum-device": Plan(replace(TWO, qdevice=True)),
    "no-node-ids": Plan(replace(TWO, token=30_000, anonymous=True, delays=True)),
    "no-node-ids-corosync2": Plan(
        replace(TWO, token=30_000, anonymous=True, delays=True, corosync2=True, encrypted=True)
    ),
    "pacemaker1": Plan(PACEMAKER1),
    "pacemaker1-rollback": Plan(PACEMAKER1, Ending.FIRST_NODE),
    "pacemaker1-postgresql": Plan(RHEL7),
    "pacemaker1-postgresql-rollback": Plan(RHEL7, Ending.LAST_OLD_NODE),
    "pacemaker1-to-3": Plan(PACEMAKER1, Ending.TWO_HOPS),
    "pacemaker1-no-node-ids": Plan(replace(PACEMAKER1, nodes=2, anonymous=True, delays=True)),
    "rolling": Plan(replace(ENCRYPTED, promotable=True, sudo=True), late_reboot=True),
    "reload-encrypt": Plan(KNET, encrypt=True),
    "reload-new-key": Plan(ENCRYPTED, new_key=True),
    "reload-addresses": Plan(ENCRYPTED, new_addresses=True),
    "rollback-first-node": Plan(replace(TWO, delays=True), Ending.FIRST_NODE),
    "rollback-last-old-node": Plan(THREE, Ending.LAST_OLD_NODE),
    "rollback-after-bypass": Plan(Layout(), Ending.UPGRADED),
    "rollback-too-late": Plan(TWO, Ending.UPGRADED),
    "no-hooks": Plan(TWO, no_hooks=True),
    "second-driver": Plan(Layout(nodes=2), faults=(Fault(Mishap.SECOND_DRIVER, "after", "stop"),)),
    "crash-before-standby": Plan(replace(TWO, knet=True), faults=(Fault(Mishap.CRASH, "after", "begin"),)),
    "crash-in-standby": Plan(replace(TWO, knet=True), faults=(Fault(Mishap.CRASH, "after", "standby"),)),
    "pause": Plan(Layout(knet=True), faults=(Fault(Mishap.PAUSE, "after", "stop", 2),)),
    "remote-nodes": Plan(replace(TWO, knet=True, remote=True)),
    "remote-nodes-relay": Plan(replace(TWO, remote=True)),
    "upload": Plan(Layout(nodes=2, bare=True, sudo=True), reinstall=True),
    "killed-driver": Plan(
        replace(TWO, knet=True),
        faults=(Fault(Mishap.KILL, "after", "standby"), Fault(Mishap.KILL_IN_HOOK, "in", "upgrade-system")),
    ),
    "postgresql": Plan(POSTGRESQL),
    "postgresql-rolling": Plan(replace(POSTGRESQL, nodes=2, knet=True)),
    **_replica_faults("postgresql", POSTGRESQL),
    "postgresql-pause": Plan(_on_knet(POSTGRESQL), manual_switchover=True),
    "order": Plan(_on_knet(POSTGRESQL), order=(3, 1, 2)),
    "failback": Plan(_on_knet(POSTGRESQL), failback=True),
    "rollback-after-switchover": Plan(POSTGRESQL, Ending.FIRST_NODE, order=(1, 2, 3)),
    "killed-in-switchover": Plan(
        replace(POSTGRESQL, nodes=2, knet=True), faults=(Fault(Mishap.KILL, "after", "switchover"),)
    ),
    "pgsql": Plan(PGSQL),
    "pgsql-rolling": Plan(_on_knet(PGSQL)),
    "pgsql-async": Plan(replace(PGSQL, nodes=3, knet=True, asynchronous=True)),
    "pgsql-hook": Plan(_on_knet(PGSQL), before_online=True),
    **_replica_faults("pgsql", PGSQL),
    "galera": Plan(GALERA),
    "galera-rolling": Plan(_on_knet(GALERA)),
    **_replica_faults("galera", GALERA),
    **_asynchronous(Workload.REDIS),
    **_asynchronous(Workload.MYSQL),
    **_asynchronous(Workload.MARIADB),
    "hana": _modelled(Workload.HANA),
    "hana-manual": _modelled(Workload.HANA_MANUAL),
    "ascs-ers": _modelled(Workload.ENQUEUE),
    "db2": _modelled(Workload.DB2),
    "sql-server": _modelled(Workload.SQL_SERVER),
    # Only the hook `healthy` can see that the restored node's replica is stale.
    "sql-server-stale-rollback": replace(
        _modelled(Workload.SQL_SERVER),
        ending=Ending.FIRST_NODE,
        faults=(Fault(Mishap.STALE_REPLICA, "in", "restore-system"),),
    ),
    "kill-everywhere": Plan(replace(TWO, delays=True), kill_everywhere=True),
    "plan-16-nodes": Plan(Layout(nodes=16, token=10_000, pacemaker=True, idle_resources=200), Ending.PLAN),
}
