"""Makes each cause happen, and lets the cluster react to it."""

import re
import signal
import threading
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from random import Random

from lab.cluster.shape import QUORUM_SERVER
from lab.cluster.waiting import wait_until
from lab.outages import configuration
from lab.outages.cluster import AGENTS, MONITOR_TIMEOUT, RecordedCluster
from lab.outages.configuration import DEFAULT_TOKEN, STRANGERS
from lab.outages.plan import CMAN, MISMATCHES, Cause, Plan, SecondFault, SpoiledError

AFTERMATH = 6
"""For how many seconds a recording goes on after the cluster has reacted."""
MONITOR_INTERVAL = 10
"""Of the service, in seconds."""
ELECTION_LOOP = 2
"""For how many seconds a loop of elections is recorded. It takes a whole core, and never rests."""
HEALING = (Cause.ISOLATION, Cause.PARTITION, Cause.DEAF, Cause.MUTE, Cause.PAIR)
"""Without fencing, these are repaired in half of the variants."""
SUBDAEMONS = ("controld", "schedulerd", "based", "execd", "fenced", "attrd")


def starts_late(plan: Plan) -> bool:
    """Whether the victim is down at first. In the other mismatches it is a member, and is restarted with its mistake."""
    always = plan.cause in (Cause.JOIN, Cause.VERSION, Cause.UNLISTED_NODE)
    return always or (plan.cause in MISMATCHES and plan.variant % 3 == 0)


class Fault:
    """The course of one plan's cause."""

    def __init__(self, cluster: RecordedCluster) -> None:
        self._cluster = cluster
        self._plan = plan = cluster.plan
        self._others = [node for node in plan.members if node not in plan.victims]
        self._has_begun = threading.Event()

    def prepare(self) -> None:
        """Starts the cluster, and boots every other host that the cause needs."""
        cluster, plan = self._cluster, self._plan
        if plan.cause is Cause.VERSION:
            cluster.settings[plan.victim] = configuration.mistaken(plan)
        if plan.cause is Cause.SECOND_CLUSTER:
            for _, host in configuration.second_cluster(plan).nodelist:
                cluster.add_stranger(host, configuration.second_cluster(plan), "second")
        if plan.cause in (Cause.DUPLICATE_ID, Cause.DUPLICATE_ADDRESS):
            is_addressed = plan.cause is Cause.DUPLICATE_ID
            cluster.add_stranger(STRANGERS[0], configuration.clone(plan), "common", is_addressed)
        late = plan.members if plan.cause is Cause.COLD_START else [plan.victim] * starts_late(plan)
        cluster.bring_up([node for node in plan.members if node not in late])

    def happen(self) -> None:
        """Returns when the recording should end."""
        cluster, plan = self._cluster, self._plan
        cause = plan.cause
        course: Callable[[], None] = self._mismatch if cause in MISMATCHES else getattr(self, f"_{cause.name.lower()}")
        with ThreadPoolExecutor(1) as pool:
            second = pool.submit(self._hit_bystander, plan.second) if plan.second else None
            try:
                course()
            finally:
                self._has_begun.set()
            if second:
                second.result()
        if not plan.pacemaker and plan.daemon != CMAN and cause in HEALING and plan.variant % 2:
            cluster.drop()
            cluster.drop(table="second")
            cluster.note("heal")
            self._linger()
        if plan.pacemaker and cause is not Cause.NEWER_CIB:
            cluster.settle()

    def _hit_bystander(self, second: SecondFault) -> None:
        """Does nothing if the first fault has cost the bystander its daemon: the second would leave no trace."""
        cluster, plan = self._cluster, self._plan
        victim = cluster.nodes[second.victim]
        self._has_begun.wait()
        time.sleep(second.delay * plan.detection)
        with cluster.power:
            if victim.times_fenced or not victim.runs("corosync"):
                return
            cluster.note("second-fault", victim.number)
            ports = cluster.ports([victim.number])
            if second.cause is Cause.POWER_LOSS:
                victim.is_broken = True
                victim.power_off()
            elif second.cause in (Cause.CRASH, Cause.PAUSE):
                is_crash = second.cause is Cause.CRASH
                victim.services.signal("corosync", signal.SIGKILL if is_crash else signal.SIGSTOP)
                cluster.note("kill" if is_crash else "freeze", victim.number)
            else:
                ways = {Cause.DEAF: ["oifname"], Cause.MUTE: ["iifname"]}.get(second.cause, ["iifname", "oifname"])
                cluster.drop(*(f"{way} {ports}" for way in ways), table="second")
        if second.cause is Cause.PAUSE:
            time.sleep(plan.detection + plan.between(0.5, 4))
            if not victim.times_fenced:
                victim.services.signal("corosync", signal.SIGCONT)
                cluster.note("resume", victim.number)
        self._linger()

    def _begin(self) -> None:
        self._cluster.note("fault", *self._plan.victims)
        self._has_begun.set()

    def _linger(self) -> None:
        time.sleep(self._plan.detection + AFTERMATH + 2)

    def _last(self, seconds: float) -> None:
        """Lets a fault last for this long, and for at least as long as the ring needs to drop a node."""
        time.sleep(max(seconds, self._plan.detection + 2))

    def _lose_victims(self) -> None:
        self._cluster.await_ring(self._others)
        time.sleep(AFTERMATH + 2)

    def _rejoin(self, node: int) -> None:
        self._cluster.start_stack(node)
        self._cluster.await_ring(self._plan.members)

    def _nothing(self) -> None:
        self._begin()
        time.sleep(self._plan.between(10, 18))

    def _planned_stop(self) -> None:
        self._begin()
        self._cluster.stop_stack(self._plan.victim)
        self._lose_victims()

    def _planned_restart(self) -> None:
        self._begin()
        for node in self._plan.victims:
            self._cluster.stop_stack(node)
            self._cluster.await_ring(set(self._plan.members) - {node})
            time.sleep(self._plan.between(0.5, 8) / len(self._plan.victims))
            self._rejoin(node)
            time.sleep(1.5)
            self._cluster.settle()

    _rolling_restart = _planned_restart

    def _join(self) -> None:
        self._begin()
        self._rejoin(self._plan.victim)
        time.sleep(AFTERMATH)

    def _cold_start(self) -> None:
        self._begin()
        for node in self._plan.members:
            self._cluster.start_corosync(self._cluster.nodes[node])
            time.sleep(self._plan.between(0.3, 2))
        self._cluster.await_ring(self._plan.members)
        time.sleep(AFTERMATH)

    def _reload(self) -> None:
        self._begin()
        for node, settings in list(self._cluster.settings.items()):
            self._cluster.settings[node] = replace(settings, config_version=settings.config_version + 1)
            self._cluster.write_files(node)
        if (output := self._cluster.hosts[self._plan.victim].host.run("corosync-cfgtool", "-R")).code:
            raise SpoiledError(f"the reload failed: {output.text}{output.errors}")
        time.sleep(AFTERMATH + 2)

    def _power_loss(self) -> None:
        victim = self._cluster.nodes[self._plan.victim]
        victim.is_broken = True
        self._begin()
        victim.power_off()
        self._lose_victims()

    def _reboot(self) -> None:
        """The host resets and boots by itself, unless fencing is faster. In the end it is a member again."""
        cluster = self._cluster
        victim = cluster.nodes[self._plan.victim]
        for _ in range(1 + self._plan.variant % 2):
            with cluster.power:
                self._begin()
                victim.power_off()
            time.sleep(self._plan.between(0.4, 1) * cluster.boot_time)
            with cluster.power:
                if not (victim.host.is_on or victim.pending_boot):
                    cluster.boot(victim)
            self._linger()
            cluster.settle()
            if not victim.runs("corosync"):
                self._rejoin(victim.number)
                time.sleep(AFTERMATH)
                cluster.settle()

    def _signal_victim(self, which: signal.Signals) -> Callable[[signal.Signals], None]:
        """Returns what signals the same corosync again. That does nothing once the node is fenced."""
        send = partial(self._cluster.nodes[self._plan.victim].services.signal, "corosync")
        self._begin()
        send(which)
        self._cluster.note("kill" if which is signal.SIGKILL else "freeze", self._plan.victim)
        return send

    def _resume(self, send: Callable[[signal.Signals], None]) -> None:
        if not self._cluster.nodes[self._plan.victim].times_fenced:
            send(signal.SIGCONT)
            self._cluster.note("resume", self._plan.victim)
        time.sleep(AFTERMATH + 2)

    def _crash(self) -> None:
        self._signal_victim(signal.SIGKILL)
        self._lose_victims()

    def _hang(self) -> None:
        self._signal_victim(signal.SIGSTOP)
        self._lose_victims()

    def _pause(self) -> None:
        send = self._signal_victim(signal.SIGSTOP)
        self._cluster.await_ring(self._others)
        time.sleep(self._plan.between(0.5, 4))
        self._resume(send)

    def _short_pause(self) -> None:
        send = self._signal_victim(signal.SIGSTOP)
        time.sleep(self._plan.between(0.55, 0.85) * self._plan.timeout)
        self._resume(send)

    def _overload(self) -> None:
        send = self._signal_victim(signal.SIGSTOP)
        random = Random(self._plan.seed)
        scale = self._plan.token / DEFAULT_TOKEN
        end = time.monotonic() + 14 * max(scale, 1)
        while time.monotonic() < end:
            send(signal.SIGSTOP)
            time.sleep(random.uniform(0.3, 1) * self._plan.between(0.6, 1.4) * scale)
            send(signal.SIGCONT)
            time.sleep(0.05)
        self._cluster.note("resume", self._plan.victim)

    def _between(
        self, these: Iterable[int], those: Iterable[int], links: Iterable[int] | None = None
    ) -> tuple[str, str]:
        """The matches for frames from these to those, and back."""
        here, there = self._cluster.ports(these, links), self._cluster.ports(those, links)
        return f"iifname {here} oifname {there}", f"iifname {there} oifname {here}"

    def _drop(self, *matches: str) -> None:
        self._begin()
        self._cluster.drop(*matches)

    def _isolation(self) -> None:
        plan = self._plan
        self._drop(*self._between(plan.victims, set(self._cluster.hosts) - set(plan.victims)))
        for link in range(plan.links if plan.variant < 2 and plan.cause is Cause.ISOLATION else 0):
            self._cluster.note("unplug", plan.victim)
            self._cluster.hosts[plan.victim].plug(link, is_plugged=False)
        self._lose_victims()

    _partition = _isolation

    def _deaf(self) -> None:
        self._drop(f"oifname {self._cluster.ports(self._plan.victims)}")
        self._linger()

    def _mute(self) -> None:
        self._drop(f"iifname {self._cluster.ports(self._plan.victims)}")
        self._linger()

    def _pair(self) -> None:
        self._drop(*self._between(self._plan.victims[:1], self._plan.victims[1:]))
        self._linger()
        time.sleep(4)

    def _firewall(self, verdict: str) -> None:
        port = self._plan.port
        chain = f'chain input {{ type filter hook input priority 0; iifname != "lo" udp dport {port}-{port + 1} {verdict}; }}'
        self._begin()
        self._cluster.hosts[self._plan.victim].host.configure_network(
            "nft", "-f", "-", given=f"table inet firewall {{\n{chain}\n}}\n"
        )
        self._linger()

    def _firewall_reject(self) -> None:
        self._firewall("reject with icmpx admin-prohibited")

    def _firewall_drop(self) -> None:
        self._firewall("drop")

    def _packet_loss(self) -> None:
        share = round(self._plan.between(8, 30))
        self._drop(
            *(f"{match} numgen random mod 100 < {share}" for match in self._between(self._plan.victims, self._others))
        )
        self._last(16)

    def _slow_link(self) -> None:
        self._begin()
        self._cluster.delay(self._plan.between(0.15, 0.5))
        self._last(16)

    def _mtu(self) -> None:
        limit = round(self._plan.between(1000, 1380))
        self._drop(*(f"{match} meta length > {limit}" for match in self._between(self._plan.victims, self._others)))
        self._last(AFTERMATH + 2)

    def _multicast(self) -> None:
        """As a switch does that snoops on IGMP without a querier: it forgets one port, or all."""
        ports = self._cluster.ports(self._plan.victims if self._plan.variant % 2 else self._plan.members)
        self._drop(f"oifname {ports} ip daddr 239.0.0.0/8")
        self._last(AFTERMATH + 1)

    def _one_link(self) -> tuple[str, str]:
        return self._between(self._plan.victims, self._others, [self._plan.variant % 2])

    def _dead_link(self) -> None:
        self._drop(*self._one_link())
        self._linger()

    def _flapping_link(self) -> None:
        for _ in range(3):
            self._drop(*self._one_link())
            time.sleep(0.9 * self._plan.timeout)
            self._cluster.drop()
            time.sleep(0.9 * self._plan.timeout)

    def _mismatch(self) -> None:
        cluster, plan = self._cluster, self._plan
        if not starts_late(plan):
            cluster.stop_stack(plan.victim)
            cluster.await_ring(set(plan.members) - {plan.victim})
            time.sleep(1.5)
        cluster.settings[plan.victim] = configuration.mistaken(plan)
        if plan.cause is Cause.KEY:
            cluster.key_names[plan.victim] = "wrong"
        cluster.write_files(plan.victim)
        self._begin()
        cluster.start_stack(plan.victim)
        time.sleep(26 if plan.cause is Cause.TIMEOUTS else plan.detection + AFTERMATH + 1)
        victim = cluster.nodes[plan.victim]
        # corosync 2 and 3 can abort on each other's packets.
        if plan.cause is Cause.VERSION or victim.times_fenced:
            return
        if (is_running := victim.runs("corosync")) == (plan.cause is Cause.CONFIG_VERSION):
            raise SpoiledError(f"corosync {'still runs' if is_running else 'has ended'} on node {plan.victim}")

    def _second_cluster(self) -> None:
        self._begin()
        for _, host in configuration.second_cluster(self._plan).nodelist:
            self._cluster.start_stack(host)
        self._linger()

    def _duplicate_id(self) -> None:
        self._begin()
        self._cluster.start_stack(STRANGERS[0])
        self._last(AFTERMATH + 2)

    def _duplicate_address(self) -> None:
        """The stranger sends each node a datagram now and then. Its ARP requests divert what the nodes send to the victim."""
        plan, stranger = self._plan, self._cluster.hosts[STRANGERS[0]].host
        self._begin()
        stranger.configure_network("ip", "address", "add", f"{plan.address(plan.victim)}/24", "dev", "eth0")
        end = time.monotonic() + plan.detection + AFTERMATH + 2
        while time.monotonic() < end:
            stranger.configure_network("ip", "neigh", "flush", "all")
            stranger.run(
                "bash", "-c", 'for node; do echo > "/dev/udp/$node/9"; done', "bash", *map(plan.address, self._others)
            )
            time.sleep(plan.between(2, 4))

    def _qdevice(self) -> None:
        """In half of the variants a node is then stopped, which costs the other node its quorum."""
        cluster, plan = self._cluster, self._plan
        if plan.variant % 3:
            self._drop(*self._between([QUORUM_SERVER], plan.members))
        else:
            self._begin()
            server = cluster.hosts[QUORUM_SERVER]
            server.drop_in("corosync-qnetd", "outage.conf", "Restart=no\n")
            server.services.signal("corosync-qnetd", signal.SIGKILL)
        time.sleep(AFTERMATH + 3 * cluster.shape.device_timeout / 1000)
        if plan.variant >= 3:
            cluster.stop_stack(plan.victim)
            self._lose_victims()

    def _too_many_stopped(self) -> None:
        self._begin()
        for node in self._plan.victims:
            self._cluster.stop_stack(node)
            time.sleep(self._plan.between(1, 3))
        self._lose_victims()

    # Pacemaker's layer

    def _administer(self, *command: str) -> None:
        """Runs a tool on a node other than the victim."""
        output = self._cluster.nodes[self._others[0]].host.run(*command, timeout=self._cluster.patience)
        if output.code:
            raise SpoiledError(f"{command[0]} failed: {output.text}{output.errors}")

    def _begin_on_the_service(self) -> None:
        if self._cluster.service_runs()[-1]["node"] != self._plan.victim:
            raise SpoiledError("the service does not run on the victim")
        self._begin()

    def _move_service(self) -> None:
        name = self._plan.name(self._plan.victim)
        if self._plan.variant % 2:
            self._administer("crm_resource", "--ban", "--resource", "writer", "--node", name)
        else:
            self._standby(self._plan.victim)

    def _await_fencing(self) -> None:
        if not wait_until(lambda: self._cluster.nodes[self._plan.victim].times_fenced > 0, self._cluster.patience):
            raise SpoiledError("the victim is not fenced")

    def _planned_move(self) -> None:
        self._begin_on_the_service()
        self._move_service()
        time.sleep(AFTERMATH)

    def _maintenance(self) -> None:
        self._begin()
        for value in ("true", "false"):
            self._administer("crm_attribute", "--name", "maintenance-mode", "--update", value)
            time.sleep(self._plan.between(2, 6))

    def _planned_reboot(self) -> None:
        cluster = self._cluster
        victim = cluster.nodes[self._plan.victim]
        self._begin()
        cluster.stop_stack(victim.number)
        victim.power_off()
        time.sleep(cluster.boot_time)
        cluster.boot(victim)
        self._rejoin(victim.number)
        time.sleep(AFTERMATH)

    def _fail_monitor(self) -> None:
        """The agent reports an error, or finds that the service's process has gone."""
        if self._plan.variant < 3:
            self._cluster.break_agent(self._plan.victims, "writer.monitor", "the service does not answer")
        else:
            self._cluster.nodes[self._plan.victim].host.run("bash", "-c", "kill -KILL $(< /run/writer.pid)")
        time.sleep(MONITOR_INTERVAL + 1)

    def _monitor_fails(self) -> None:
        self._begin_on_the_service()
        self._fail_monitor()

    def _monitor_hangs(self) -> None:
        self._begin_on_the_service()
        self._cluster.break_agent(self._plan.victims, "writer.monitor", "hang")
        time.sleep(MONITOR_INTERVAL + MONITOR_TIMEOUT + 1)

    def _starts_nowhere(self) -> None:
        self._begin_on_the_service()
        self._cluster.break_agent(self._plan.members, "writer.start", "No space left on device")
        self._fail_monitor()

    def _stop_fails(self) -> None:
        self._begin_on_the_service()
        self._cluster.break_agent(self._plan.victims, "writer.stop", "cannot unmount /srv/data")
        self._move_service()
        self._await_fencing()
        self._cluster.repair_agents()
        self._linger()

    def _fence_request(self) -> None:
        self._begin()
        self._administer("stonith_admin", "--reboot", self._plan.name(self._plan.victim))
        self._await_fencing()
        self._linger()

    def _pacemaker_crash(self) -> None:
        host = self._cluster.nodes[self._plan.victim].host
        name = f"/pacemaker-{SUBDAEMONS[self._plan.variant]}"
        pids = [process.pid for process in host.processes() if "".join(process.arguments[:1]).endswith(name)]
        if not pids:
            raise SpoiledError(f"{name} does not run")
        self._begin()
        host.signal(pids, signal.SIGKILL)
        time.sleep(AFTERMATH)

    def _fence_race(self) -> None:
        self._drop(*self._between(self._plan.victims, self._others))
        self._linger()
        self._cluster.drop()
        self._cluster.note("heal")
        time.sleep(AFTERMATH)

    def _fencing_fails(self) -> None:
        self._cluster.break_agent(self._plan.members, "fence_lab.any", "the power switch does not answer")
        self._power_loss()

    def _standby(self, node: int) -> None:
        self._administer("crm_standby", "--node", self._plan.name(node), "--update", "on")

    def _disabled(self) -> None:
        self._begin()
        self._administer("crm_resource", "--resource=writer", "--meta", "-p", "target-role", "-v", "Stopped")
        time.sleep(AFTERMATH)

    def _uplink_lost(self) -> None:
        """Sets the attribute as the ping agent does."""
        update = ("attrd_updater", "--node", self._plan.name(self._plan.victim), "--name", "pingd", "--update")
        self._administer(*update, "1000")
        time.sleep(AFTERMATH)
        self._begin_on_the_service()
        self._administer(*update, "0")
        time.sleep(AFTERMATH)

    def _forgotten_ban(self) -> None:
        self._begin_on_the_service()
        self._standby(self._plan.victim)
        time.sleep(AFTERMATH)

    # Upgrades

    def _reinstall(self) -> None:
        """Stops the victim, and boots its other system."""
        cluster, plan = self._cluster, self._plan
        cluster.stop_stack(plan.victim)
        cluster.await_ring(self._others)
        cluster.nodes[plan.victim].power_off()
        time.sleep(cluster.boot_time)
        cluster.settings[plan.victim] = configuration.reinstalled(plan)
        cluster.boot(cluster.nodes[plan.victim])
        self._begin()

    def _edit_cib(self, attributes: dict[str, str]) -> None:
        """Changes the root element of the victim's CIB, and removes its signature and backups."""
        path = self._cluster.nodes[self._plan.victim].host.path("/var/lib/pacemaker/cib/cib.xml")
        text = path.read_text()
        for name, value in attributes.items():
            text = re.sub(f' {name}="[^"]*"', f' {name}="{value}"', text, count=1)
        path.write_text(text)
        for other in set(path.parent.iterdir()) - {path}:
            other.unlink()

    def _start_until(self, message: str, ring: Iterable[int] = ()) -> None:
        """Starts the victim, and waits until a node logs that the fault has taken effect."""
        cluster = self._cluster
        known = len(cluster.syslog.entries)
        cluster.start_stack(self._plan.victim, ring)

        def is_logged() -> bool:
            return any(re.search(message, entry.text) for entry in cluster.syslog.entries[known:])

        if not wait_until(is_logged, cluster.patience, period=0.5):
            raise SpoiledError(f"no node logs {message!r}")

    def _join_until(self, message: str) -> None:
        """Starts Pacemaker only in the whole ring.

        With a long token timeout, knet's links come up after the laboratory's short dc-deadtime. The victim would then
        elect itself, stop its services for lack of quorum, and perhaps lock the older nodes out.
        """
        self._start_until(message, ring=[self._plan.victim, *self._others])

    def _upgrade(self) -> None:
        self._reinstall()
        self._join_until("Result of probe operation for writer")

    def _rejected_config(self) -> None:
        self._reinstall()
        self._start_until("exiting with status")
        time.sleep(AFTERMATH)

    def _old_feature_set(self) -> None:
        """The victim is restored from a backup of the time before the upgrade."""
        self._reinstall()
        self._edit_cib({"crm_feature_set": "3.16.1", "validate-with": "pacemaker-3.9", "epoch": "1"})
        self._start_until("staying down")

    def _old_schema(self) -> None:
        self._reinstall()
        self._edit_cib({"validate-with": ("pacemaker-next", "pacemaker-0.7")[self._plan.variant % 2]})
        self._start_until("staying down")

    def _newer_cib(self) -> None:
        self._reinstall()
        self._edit_cib({"crm_feature_set": "3.20.0", "validate-with": "pacemaker-4.0", "epoch": "1000"})
        self._start_until("Discarding update with feature set")
        time.sleep(ELECTION_LOOP)

    def _missing_agent(self) -> None:
        """The upgrade goes on with the other nodes, which leaves the service no place."""
        self._reinstall()
        self._cluster.nodes[self._plan.victim].host.path(AGENTS[0]).unlink()
        self._join_until("Result of probe operation for writer")
        for node in self._others:
            self._standby(node)
        time.sleep(AFTERMATH)

    def _started_at_boot(self) -> None:
        """The upgrade has enabled the service's own unit."""
        self._reinstall()
        self._cluster.nodes[self._plan.victim].host.run(AGENTS[0], "start")
        self._join_until("active on 2 nodes")
