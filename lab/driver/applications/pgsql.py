"""PostgreSQL under the agent `pgsql` of resource-agents, which replicates synchronously to one standby."""

from lab.cluster.cib import Cib, Values
from lab.cluster.database import require
from lab.cluster.node import Node
from lab.cluster.postgresql import DATA, HOME, PROGRAMS, SOCKETS, PostgreSQL
from lab.driver.applications.application import Application

STATE = f"{HOME}/tmp"
FUNCTIONS = "/usr/lib/ocf/lib/heartbeat/ocf-shellfuncs"


class Pgsql(PostgreSQL, Application):
    """A former primary keeps a lock file, and does not start until its administrator has removed that."""

    resource = "pgsql"
    mode = "sync"

    def add_resources(self, cib: Cib) -> None:
        """The agent elects a primary in its monitor, so the first start takes two intervals."""
        parameters = {
            "pgctl": f"{PROGRAMS}/pg_ctl",
            "psql": f"{PROGRAMS}/psql",
            "pgdata": DATA,
            "socketdir": SOCKETS,
            "tmpdir": STATE,
            "rep_mode": self.mode,
            "node_list": " ".join(map(self._shape.name, self._shape.members)),
            "master_ip": self._address,
            "primary_conninfo_opt": "target_session_attrs=primary connect_timeout=2",
            "xlog_check_count": 1,
        }
        cib.add_promotable(self, "ocf:heartbeat:pgsql", parameters, (9, 10), {"notify": "true"})
        cib.add_address(self.clone)

    def mount(self, node: Node) -> None:
        """Also gives Debian 12 a fix that Debian 13 has: without it, the agent cannot set a score of -INFINITY."""
        super().mount(node)
        fix = "s/crm_attribute -p [$]@/crm_attribute -p ${OCF_RESOURCE_INSTANCE} $@/"
        require(node.host.run("sed", "--in-place", fix, FUNCTIONS), f"fix {FUNCTIONS}")

    def node_attributes(self, node: int) -> Values:
        """What the agent leaves when a cluster stops whose primary was node1."""
        return {f"{self.resource}-data-status": "LATEST" if node == 1 else "DISCONNECT"}

    def is_noticed(self, cib: str) -> bool:
        """Only the synchronous standby has a positive score."""
        return f'value="HS:{self.mode}"' in cib and cib.count('value="STREAMING|') == self._shape.nodes - 1

    def manual_command(self, node: Node) -> str | None:
        """The removal of the lock."""
        return f"rm {STATE}/PGSQL.lock" if node.host.path(f"{STATE}/PGSQL.lock").exists() else None

    def secure_data(self, node: Node) -> None:
        """The former primary may be ahead of the new one, so it gets a new copy, at full speed."""
        while node.repairs:
            node.repairs.pop()()
        self._copy_primary(node)

    def _synchronous_standbys(self) -> str:
        """The agent sets them."""
        return ""


class AsynchronousPgsql(Pgsql):
    """Of several standbys, none has a promotion score until the primary has gone."""

    mode = "async"
