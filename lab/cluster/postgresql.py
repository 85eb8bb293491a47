"""The replicated PostgreSQL of a reference cluster: its data directories, and what its administrator does to them.

With three or more nodes a commit waits for any one standby. Two nodes replicate asynchronously, because otherwise the
loss of either would block all commits.
"""

from collections.abc import Sequence

from lab.cluster.database import SLOW_LINK, TIMEOUT, Database, require
from lab.cluster.node import Node
from lab.cluster.shape import SERVICE, Shape
from lab.harness import Output, run

ADDRESS = "pgsql-address"
PROGRAMS = "/usr/lib/postgresql/15/bin"
HOME = "/var/lib/postgresql"
DATA = f"{HOME}/data"
SOCKETS = "/run/postgresql"

KEPT_SEGMENTS = 8
"""How many WAL segments of 1 MB a server keeps for standbys that are away."""
AWAIT_STANDBYS = """do $$ declare goal pg_lsn := pg_current_wal_lsn(); begin
    while exists (select from pg_stat_replication where flush_lsn < goal) loop perform pg_sleep(0.05); end loop;
end $$"""
"""Keeps a checkpoint from recycling WAL that a connected standby has yet to receive."""
BACKLOG_SEGMENTS = 6
SWITCH_SEGMENT = "select pg_logical_emit_message(false, 'load', ''), pg_switch_wal()"
AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "--chdir=/")


def _run(node: Node, program: str, *arguments: str) -> Output:
    return node.host.run(*AS_POSTGRES, "PGCONNECT_TIMEOUT=3", f"{PROGRAMS}/{program}", *arguments, timeout=TIMEOUT)


def _must(node: Node, program: str, *arguments: str) -> None:
    require(_run(node, program, *arguments), f"run {program} on {node.host.name}")


class PostgreSQL(Database):
    """PostgreSQL under PAF."""

    resource = "pgsqld"
    followers = (ADDRESS,)
    segment_megabytes = 1
    tuning = {
        "wal_keep_size": f"{KEPT_SEGMENTS}MB",
        "wal_retrieve_retry_interval": "1s",
        "wal_sender_timeout": "10s",
        "wal_receiver_timeout": "10s",
    }

    def __init__(self, shape: Shape) -> None:
        super().__init__(shape)
        self._address = shape.address(SERVICE)
        self._slowed: set[int] = set()

    def mount(self, node: Node) -> None:
        """A copy that had crashed is cloned again if there is a primary, as PAF's manual advises."""
        self._mount_volume(node, HOME)
        node.host.path(SOCKETS).mkdir()
        node.host.run("chown", "postgres:postgres", HOME, SOCKETS)
        node.write("/etc/postgresql/node.conf", self._node_settings(node))
        # `status` needs runuser, and this default policy includes files that the node's root lacks.
        node.write("/etc/pam.d/other", "")
        lock = node.volume / "data/postmaster.pid"
        has_crashed = lock.exists()
        # After a boot, the process id in it may be that of any other process.
        lock.unlink(missing_ok=True)
        if has_crashed or not (node.volume / "data").exists():
            self._clone(node, self._address)
        if node.number in self._slowed:
            node.drop({"input": f"tcp sport 5432 {SLOW_LINK}"})

    def create(self, nodes: Sequence[Node]) -> None:
        """Leaves a stopped primary on the first node, and a copy of it on each other one."""
        primary, *standbys = nodes
        _must(
            primary,
            "initdb",
            "--no-sync",
            "--no-locale",
            f"--wal-segsize={self.segment_megabytes}",
            "--auth=trust",
            DATA,
        )
        with (primary.volume / "data/postgresql.conf").open("a") as file:
            file.write(self._settings())
        with (primary.volume / "data/pg_hba.conf").open("a") as file:
            file.write(f"host all,replication postgres {self._shape.subnet(0)} trust\n")
        _must(primary, "pg_ctl", "start", "--pgdata", DATA, "--log", f"{HOME}/setup.log")
        source = self._shape.address(primary.number)
        self._execute(primary, source, "create table writes (id bigint primary key)")
        for standby in standbys:
            require(self._clone(standby, source), f"clone the database to {standby.host.name}")
        _must(primary, "pg_ctl", "stop", "--pgdata", DATA)

    def start_client(self, client: Node) -> None:
        """The client connects to the virtual address."""
        client.start_program("client", f"/usr/bin/database-client postgresql {PROGRAMS}/psql {self._address}")

    def slow_down(self, node: Node, client: Node) -> bool:
        """The primary writes less WAL than it keeps."""
        self._slowed.add(node.number)
        return self._execute(client, self._address, *[SWITCH_SEGMENT] * BACKLOG_SEGMENTS).code == 0

    def spoil(self, node: Node, client: Node) -> bool:
        """The primary writes and recycles so much WAL that no absent standby can catch up."""
        statements = [SWITCH_SEGMENT] * (2 * KEPT_SEGMENTS)
        return self._execute(client, self._address, *statements, AWAIT_STANDBYS, "checkpoint", "checkpoint").code == 0

    def rebuild(self, node: Node) -> None:
        """Replaces a standby that cannot catch up with a new copy. Pacemaker, if it runs there, starts that."""
        ban = ("crm_resource", "--resource", self.clone, "--node", node.host.name)
        if is_managed := node.runs("pacemaker"):
            node.host.run(*ban, "--ban", timeout=TIMEOUT)
            node.host.run("crm_resource", "--wait", timeout=TIMEOUT)
        self._copy_primary(node)
        if is_managed:
            node.host.run(*ban, "--clear", timeout=TIMEOUT)
            node.host.run("crm_resource", "--wait", timeout=TIMEOUT)

    def working_copies(self, client: Node) -> set[str]:
        """The names of the primary and of the standbys that stream from it; empty if no primary answers."""
        standbys = "select application_name from pg_stat_replication where state = 'streaming'"
        output = self._execute(client, self._address, "show cluster_name", standbys)
        return set() if output.code else set(output.text.split())

    def rows(self, client: Node) -> list[int] | None:
        """The ids of the writes that the primary has; None if no primary answers."""
        output = self._execute(client, self._address, "select id from writes")
        return None if output.code else list(map(int, output.text.split()))

    def _copy_primary(self, node: Node) -> None:
        require(self._clone(node, self._address), f"rebuild the standby on {node.host.name}")

    def _clone(self, node: Node, source: str) -> Output:
        """Keeps the old copy if `source` does not deliver a new one."""
        copy = f"{HOME}/copy"
        options = ("--no-sync", "--no-manifest", "--checkpoint=fast", "--pgdata", copy)
        output = _run(node, "pg_basebackup", "--host", source, *options)
        if output.code == 0:
            node.host.run("sh", "-c", f"rm -rf {DATA} && mv {copy} {DATA}", timeout=TIMEOUT)
        return output

    @staticmethod
    def _execute(node: Node, server: str, *statements: str) -> Output:
        commands = [f"--command={statement}" for statement in ("set synchronous_commit = local", *statements)]
        target = f"host={server} target_session_attrs=read-write"
        return _run(node, "psql", "--quiet", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1", *commands, target)

    def _settings(self) -> str:
        settings = {
            "listen_addresses": "*",
            "unix_socket_directories": SOCKETS,
            "shared_buffers": "8MB",
            "jit": "off",
            "autovacuum": "off",
            # A host that loses power keeps this machine's page cache, so fsync would only cost time.
            "fsync": "off",
            **self.tuning,
            "synchronous_standby_names": self._synchronous_standbys(),
            "log_destination": "syslog",
            "include": "/etc/postgresql/node.conf",
        }
        return "".join(f"{name} = '{value}'\n" for name, value in settings.items())

    def _synchronous_standbys(self) -> str:
        return "ANY 1 (*)" if self._shape.nodes > 2 else ""

    def _node_settings(self, node: Node) -> str:
        """A standby must not replicate from itself while it still has the virtual address."""
        name = node.host.name
        source = f"host={self._address} target_session_attrs=primary connect_timeout=2 application_name={name}"
        # The WAL receiver ignores connect_timeout, and would wait forever if the address moves while it connects.
        source += " keepalives_idle=5 keepalives_interval=1 tcp_user_timeout=10000"
        return f"cluster_name = '{name}'\nprimary_conninfo = '{source}'\n"


class UntunedPostgreSQL(PostgreSQL):
    """It keeps no WAL for an absent standby, and takes a minute to miss a peer."""

    segment_megabytes = 16
    tuning = {}

    def create(self, nodes: Sequence[Node]) -> None:
        """The checkpoint of a second base backup would recycle the WAL that the first one needs."""
        super().create(nodes[:2])
        for node in nodes[2:]:
            require(run(["cp", "--archive", str(nodes[1].volume / "data"), str(node.volume)]), "copy the standby")
