"""The named cases."""

from lab.bridged.plan import parse

ONE_LEFT = "upgrade 3; hand-over web; upgrade 2"
EVEN_SPLIT = "upgrade 4; upgrade 3; hand-over web"

SCRIPTS = {
    "upgrade": f"cluster pacemaker3; {ONE_LEFT}; hand-over mail; upgrade 1",
    "failover": f"cluster udpu; {ONE_LEFT}; crash 3",
    "failover-pacemaker3": f"cluster pacemaker3; {ONE_LEFT}; isolate 3",
    "legacy-failover": "cluster; upgrade 3; isolate 1",
    "last-legacy-node": "cluster; upgrade 3; upgrade 2; isolate 1",
    "only-upgraded-node": "cluster udpu; upgrade 3; crash 3",
    "failing-fence-agent": "cluster; upgrade 3; crash-unfenced 3",
    "bridge-loss": "cluster pacemaker3; upgrade 3; upgrade 2; crash-bridge 30",
    "isolated-bridge": "cluster; upgrade 3; cut-bridge 60; upgrade 2; cut-bridge 60",
    "kills": f"cluster nodes=4; {EVEN_SPLIT}" + "; kill-bridge" * 10,
    "kills-udpu": f"cluster nodes=4 udpu pacemaker3; {EVEN_SPLIT}" + "; kill-bridge" * 10,
    "cold-start": "cluster; upgrade 3; upgrade 2; cold-start",
    "takeover": "cluster standby; upgrade 3; upgrade 2; crash-active",
    "handover": f"cluster udpu standby; {ONE_LEFT}; kill-bridge; swap-bridges; hand-over mail; upgrade 1",
    "even-handovers": f"cluster nodes=4 standby; {EVEN_SPLIT}" + "; swap-bridges; restart-bridge" * 2,
    "host-deaths": f"cluster nodes=4 standby; {EVEN_SPLIT}" + "; crash-active" * 5,
    "host-deaths-udpu": f"cluster nodes=4 udpu pacemaker3 standby; {EVEN_SPLIT}" + "; crash-active" * 5,
    "isolated-hosts": f"cluster nodes=4 standby; {EVEN_SPLIT}; isolate 3; isolate-active",
    "long-cut": "cluster token=10000; upgrade 3; cut-bridge 6",
    "short-cuts": "cluster; upgrade 3" + "; cut-bridge 2.5" * 5,
}
CASES = {name: parse(script) for name, script in SCRIPTS.items()}
