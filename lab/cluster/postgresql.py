"""The replicated PostgreSQL of a reference cluster: its data directories, and what its administrator does to them.

With three or more nodes a commit waits for any one standby. Two nodes replicate asynchronously, because otherwise the
loss of either would block all commits.
"""

from collections.abc import Sequence

from lab.cluster.node import Node
from lab.cluster.shape import SERVICE, Shape
from lab.harness import LaboratoryError, Output

CLONE = "pgsqld-clone"
RESOURCE = "pgsqld"
ADDRESS = "pgsql-address"
PROGRAMS = "/usr/lib/postgresql/15/bin"
HOME = "/var/lib/postgresql"
"""A volume of its own, which survives a boot, a reinstallation and the rollback to a snapshot."""
DATA = f"{HOME}/data"
SOCKETS = "/run/postgresql"

KEPT_SEGMENTS = 8
"""How many WAL segments of 1 MB a server keeps for standbys that are away."""
AWAIT_STANDBYS = """do $$ declare goal pg_lsn := pg_current_wal_lsn(); begin
    while exists (select from pg_stat_replication where flush_lsn < goal) loop perform pg_sleep(0.05); end loop;
end $$"""
"""Keeps a checkpoint from recycling WAL that a connected standby has yet to receive."""
TIMEOUT = 120
AS_POSTGRES = ("setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups", "env", "--chdir=/")


def _run(node: Node, program: str, *arguments: str) -> Output:
    return node.host.run(*AS_POSTGRES, "PGCONNECT_TIMEOUT=3", f"{PROGRAMS}/{program}", *arguments, timeout=TIMEOUT)


def _must(node: Node, program: str, *arguments: str) -> None:
    if (output := _run(node, program, *arguments)).code:
        raise LaboratoryError(f"{program} failed on {node.host.name}: {output.errors.strip()}")


class Database:
    """The copies on all nodes. Pacemaker starts, promotes and stops them."""

    def __init__(self, shape: Shape) -> None:
        self._shape = shape
        self._address = shape.address(SERVICE)

    def mount(self, node: Node) -> None:
        """Part of a boot. A copy that had crashed is cloned again if there is a primary, as PAF's manual advises."""
        if (output := node.host.run("mount", "-n", "--bind", str(node.volume), HOME, timeout=TIMEOUT)).code:
            raise LaboratoryError(f"cannot mount {HOME} on {node.host.name}: {output.errors.strip()}")
        node.host.path(SOCKETS).mkdir()
        node.host.run("chown", "postgres:postgres", HOME, SOCKETS)
        node.write("/etc/postgresql/node.conf", self._node_settings(node))
        lock = node.volume / "data/postmaster.pid"
        has_crashed = lock.exists()
        # After a boot, the process id in it may be that of any other process.
        lock.unlink(missing_ok=True)
        if has_crashed or not (node.volume / "data").exists():
            self._clone(node, self._address)

    def create(self, nodes: Sequence[Node]) -> None:
        """Leaves a stopped primary on the first node, and a copy of it on each other one."""
        primary, *standbys = nodes
        _must(primary, "initdb", "--no-sync", "--no-locale", "--wal-segsize=1", "--auth=trust", DATA)
        with (primary.volume / "data/postgresql.conf").open("a") as file:
            file.write(self._settings())
        with (primary.volume / "data/pg_hba.conf").open("a") as file:
            file.write(f"host all,replication postgres {self._shape.subnet(0)} trust\n")
        _must(primary, "pg_ctl", "start", "--pgdata", DATA, "--log", f"{HOME}/setup.log")
        source = self._shape.address(primary.number)
        self._execute(primary, source, "create table writes (id bigint primary key)")
        for standby in standbys:
            if (output := self._clone(standby, source)).code:
                raise LaboratoryError(f"cannot clone the database to {standby.host.name}: {output.errors.strip()}")
        _must(primary, "pg_ctl", "stop", "--pgdata", DATA)

    def recycle_wal(self, node: Node) -> bool:
        """From `node`, has the primary write and recycle so much WAL that no absent standby can catch up."""
        statements = ["select pg_logical_emit_message(false, 'load', ''), pg_switch_wal()"] * (2 * KEPT_SEGMENTS)
        return self._execute(node, self._address, *statements, AWAIT_STANDBYS, "checkpoint", "checkpoint").code == 0

    def rebuild(self, node: Node) -> None:
        """Replaces a standby that cannot catch up with a new copy. Pacemaker, if it runs there, starts that."""
        ban = ("crm_resource", "--resource", CLONE, "--node", node.host.name)
        if is_managed := node.runs("pacemaker"):
            node.host.run(*ban, "--ban", timeout=TIMEOUT)
            node.host.run("crm_resource", "--wait", timeout=TIMEOUT)
        if (output := self._clone(node, self._address)).code:
            raise LaboratoryError(f"cannot rebuild the standby on {node.host.name}: {output.errors.strip()}")
        if is_managed:
            node.host.run(*ban, "--clear", timeout=TIMEOUT)
            node.host.run("crm_resource", "--wait", timeout=TIMEOUT)

    @staticmethod
    def clean_up(node: Node) -> None:
        """PAF's probe fails on a copy that has crashed. Pacemaker recovers the copy, but keeps the failure."""
        node.host.run("crm_resource", "--wait", timeout=TIMEOUT)
        node.host.run("crm_resource", "--cleanup", "--resource", CLONE, "--node", node.host.name, timeout=TIMEOUT)

    def working_copies(self, client: Node) -> set[str]:
        """The names of the primary and of the standbys that stream from it; empty if no primary answers."""
        standbys = "select application_name from pg_stat_replication where state = 'streaming'"
        output = self._execute(client, self._address, "show cluster_name", standbys)
        return set() if output.code else set(output.text.split())

    def rows(self, client: Node) -> list[int] | None:
        """The ids of the writes that the primary has; None if no primary answers."""
        output = self._execute(client, self._address, "select id from writes")
        return None if output.code else list(map(int, output.text.split()))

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
            "wal_keep_size": f"{KEPT_SEGMENTS}MB",
            "wal_retrieve_retry_interval": "1s",
            "wal_sender_timeout": "10s",
            "wal_receiver_timeout": "10s",
            "synchronous_standby_names": "ANY 1 (*)" if self._shape.nodes > 2 else "",
            "log_destination": "syslog",
            "include": "/etc/postgresql/node.conf",
        }
        return "".join(f"{name} = '{value}'\n" for name, value in settings.items())

    def _node_settings(self, node: Node) -> str:
        """A standby must not replicate from itself while it still has the virtual address."""
        name = node.host.name
        source = f"host={self._address} target_session_attrs=primary connect_timeout=2 application_name={name}"
        return f"cluster_name = '{name}'\nprimary_conninfo = '{source}'\n"
