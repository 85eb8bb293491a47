"""Redis, and MariaDB with a binary log, under the agents `redis`, `mysql` and `mariadb` of resource-agents."""

from abc import abstractmethod
from collections.abc import Callable, Sequence

from lab.cluster.cib import Cib
from lab.cluster.database import TIMEOUT, require
from lab.cluster.node import Node
from lab.cluster.shape import Shape
from lab.cluster.waiting import wait_until
from lab.driver.applications.application import Application
from lab.harness import LaboratoryError, Output

PASSWORD = "canary-9f3e"
PERMIT = "".join(f"{kind} required pam_permit.so\n" for kind in ("auth", "account", "session"))
MYSQL_HOME = "/var/lib/mysql"
MYSQL_RUNTIME = "/run/mysqld"
SCHEMA = f"""flush privileges;
create database shop;
create table shop.writes (id bigint primary key);
create user client;
grant all on shop.* to client;
create user replicator identified by '{PASSWORD}', replicator@localhost identified by '{PASSWORD}';
grant all on *.* to replicator, replicator@localhost;
insert into mysql.gtid_slave_pos values (0, 1, 1, 1);
"""
"""The agent `mariadb` elects no server that lacks a GTID."""


class Asynchronous(Application):
    """The agent keeps a replica's score although its link hangs. The client writes to whichever node lets it."""

    port: int
    protocol: str
    """Its name in guest/database-client."""

    def __init__(self, shape: Shape) -> None:
        super().__init__(shape)
        self._names = [shape.name(number) for number in shape.members]
        self._mends: dict[int, Callable[[], None]] = {}

    @abstractmethod
    def _read_rows(self, client: Node, server: str) -> Output:
        """Prints the ids of the writes."""

    def start_client(self, client: Node) -> None:
        """The client knows every node."""
        client.write("/etc/hosts", self._shape.hosts_file(self._shape.members))
        client.start_program("client", self._client("asynchronous"))

    def working_copies(self, client: Node) -> set[str]:
        """The primary, and the replicas that have its recent writes."""
        return set(self._copies(client))

    def primary(self, client: Node) -> str | None:
        """The name of the node that accepts writes."""
        return next(iter(self._copies(client)), None)

    def rows(self, client: Node) -> list[int] | None:
        """The writes that the primary has."""
        answers = [self._read_rows(client, name) for name in self._copies(client)[:1]]
        return sorted(map(int, answers[0].text.split())) if answers and answers[0].code == 0 else None

    def slow_down(self, node: Node, client: Node) -> bool:
        """No case asks for it."""
        raise LaboratoryError(f"{self.resource} has no slow replica")

    def spoil(self, node: Node, client: Node) -> bool:
        """Nothing from the primary reaches the running `node` any more, and neither side is told."""
        self._mends[node.number] = node.drop({"input": f"tcp sport {self.port}"})
        return True

    def is_spoiled(self, node: Node) -> bool:
        """A boot ends that."""
        return self._mends.get(node.number) in node.repairs

    def rebuild(self, node: Node) -> None:
        """The replica catches up by itself."""
        if mend := self._mends.pop(node.number, None):
            mend()

    def _client(self, task: str) -> str:
        return f"/usr/bin/database-client {task} {self.protocol} {' '.join(self._names)}"

    def _copies(self, client: Node) -> list[str]:
        return client.host.run(*self._client("list_copies").split(), timeout=TIMEOUT).text.split()

    @staticmethod
    def _prepare_agent(node: Node) -> None:
        # The agent needs the login shell of root to be bash (crm_mon_no_validation in ocf-shellfuncs).
        node.drop_in("pacemaker", "shell.conf", "Environment=SHELL=/bin/bash\n")
        for service in ("su", "runuser"):
            node.write(f"/etc/pam.d/{service}", PERMIT)


class Redis(Asynchronous):
    """The agent reads its password from redis.conf."""

    resource = "cache"
    port = 6379
    protocol = "redis"

    def add_resources(self, cib: Cib) -> None:
        """One promotable clone."""
        parameters = {"user": "nobody", "config": "/etc/redis.conf"}
        cib.add_promotable(self, "ocf:heartbeat:redis", parameters, (10, 11), {"notify": "true"})

    def mount(self, node: Node) -> None:
        """Also writes the server's configuration."""
        if not node.host.path("/usr/bin/redis-cli").exists():
            raise LaboratoryError("the nodes' system has no Redis: run `scripts/setup interop`")
        home = "/var/lib/redis"
        node.host.path(home).mkdir(exist_ok=True)
        self._mount_volume(node, home)
        node.host.run("chown", "nobody", home)
        settings = {
            "protected-mode": "no",
            "dir": home,
            "appendonly": "yes",
            "repl-diskless-sync-delay": 0,
            "logfile": f"{home}/redis.log",
            "requirepass": PASSWORD,
            "masterauth": PASSWORD,
            "user": "client on nopass ~* +@all",
        }
        node.write("/etc/redis.conf", "".join(f"{name} {value}\n" for name, value in settings.items()))
        self._prepare_agent(node)

    def create(self, nodes: Sequence[Node]) -> None:
        """Redis creates its files itself."""

    def start_client(self, client: Node) -> None:
        """Each server starts as a primary, and would accept writes until the agent has made it a replica."""
        addresses = [self._shape.address(number, 0) for number in self._shape.members]
        if not wait_until(lambda: any("connected" in self._ask(client, a, "role").text for a in addresses), TIMEOUT, 1):
            raise LaboratoryError("no replica of Redis connects to a primary")
        super().start_client(client)

    def _read_rows(self, client: Node, server: str) -> Output:
        return self._ask(client, server, "zrange", "writes", "0", "-1")

    @staticmethod
    def _ask(client: Node, server: str, *command: str) -> Output:
        login = ("--user", "client", "--pass", "none", "--no-auth-warning")
        return client.host.run("redis-cli", "-h", server, *login, *command, timeout=TIMEOUT)


class MySql(Asynchronous):
    """The agent `mysql` replicates by positions in the binary log."""

    resource = "mysql"
    port = 3306
    protocol = "mariadb"

    def add_resources(self, cib: Cib) -> None:
        """One promotable clone."""
        parameters = {
            "binary": "/usr/bin/mariadbd-safe",
            "client_binary": "mariadb",
            "datadir": f"{MYSQL_HOME}/data",
            **dict.fromkeys(("replication_user", "test_user"), "replicator"),
            **dict.fromkeys(("replication_passwd", "test_passwd"), PASSWORD),
            **({"node_list": " ".join(self._names)} if self.resource == "mariadb" else {}),
        }
        cib.add_promotable(self, f"ocf:heartbeat:{self.resource}", parameters, (10, 11), {"notify": "true"})

    def mount(self, node: Node) -> None:
        """Also writes the server's configuration."""
        directories = (MYSQL_HOME, MYSQL_RUNTIME, "/var/log/mysql")
        for directory in directories:
            node.host.path(directory).mkdir(exist_ok=True)
        self._mount_volume(node, MYSQL_HOME)
        node.host.run("chown", "mysql:mysql", *directories)
        settings = {
            "datadir": f"{MYSQL_HOME}/data",
            "tmpdir": MYSQL_RUNTIME,
            "skip_name_resolve": "ON",
            "server_id": node.number,
            "log_bin": "binary",
            "relay_log": "relay",
            "binlog_format": "ROW",
            "innodb_buffer_pool_size": "16M",
            "innodb_log_file_size": "8M",
            "innodb_undo_tablespaces": 0,
            "innodb_use_native_aio": "OFF",
            "aria_pagecache_buffer_size": "1M",
            "key_buffer_size": "1M",
            # Otherwise the client could write to a server before the agent has made it a replica.
            "read_only": "ON",
        }
        lines = "".join(f"{name} = {value}\n" for name, value in settings.items())
        node.write("/etc/mysql/my.cnf", f"[mysqld]\n{lines}")
        self._prepare_agent(node)

    def create(self, nodes: Sequence[Node]) -> None:
        """Every node gets the same empty table."""
        schema = f"{MYSQL_RUNTIME}/schema.sql"
        options = ("--user=mysql", "--skip-test-db", "--skip-name-resolve", f"--extra-file={schema}")
        for node in nodes:
            node.write(schema, SCHEMA)
            require(node.host.run("mariadb-install-db", *options, timeout=TIMEOUT), "create MariaDB")

    def _read_rows(self, client: Node, server: str) -> Output:
        options = ("--no-defaults", "--user=client", "--batch", "--skip-column-names", f"--host={server}")
        return client.host.run("mariadb", *options, "--execute=select id from shop.writes", timeout=TIMEOUT)


class MariaDb(MySql):
    """The agent `mariadb` replicates by GTIDs, and elects a primary only when there is none."""

    resource = "mariadb"

    def is_noticed(self, cib: str) -> bool:
        """A replica has no score."""
        return True
