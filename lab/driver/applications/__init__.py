"""The replicated applications that the driver's clusters can have instead of PostgreSQL under PAF."""

from lab.driver.applications.application import Application
from lab.driver.applications.asynchronous import MariaDb, MySql, Redis
from lab.driver.applications.enqueue import Enqueue
from lab.driver.applications.galera import Galera
from lab.driver.applications.hana import Hana, ManualHana
from lab.driver.applications.pgsql import AsynchronousPgsql, Pgsql
from lab.driver.applications.promotable import Db2, SqlServer
from lab.driver.plan import Layout, Workload

CLASSES: dict[Workload, type[Application]] = {
    Workload.PGSQL: Pgsql,
    Workload.GALERA: Galera,
    Workload.REDIS: Redis,
    Workload.MYSQL: MySql,
    Workload.MARIADB: MariaDb,
    Workload.HANA: Hana,
    Workload.HANA_MANUAL: ManualHana,
    Workload.ENQUEUE: Enqueue,
    Workload.DB2: Db2,
    Workload.SQL_SERVER: SqlServer,
}


def of(layout: Layout) -> Application | None:
    """A new instance of the layout's application."""
    if layout.asynchronous:
        return AsynchronousPgsql(layout)
    return CLASSES[layout.application](layout) if layout.application else None
