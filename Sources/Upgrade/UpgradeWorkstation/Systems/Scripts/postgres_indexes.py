"""Asks PostgreSQL 7.4 or later which indexes depend on a collation, for `CollationReport`. It changes nothing.

`CollationQuery` has the arguments.
"""

import binascii
import os
import pwd
import re
import sys

from node_text import answer, decode, names_in, ordered, read, say, sections
from sort_orders import order_of

DATABASES = """SELECT 'row', encode(textsend(datname::text), 'hex'), datallowconn, %s,
    (SELECT count(*) FROM pg_stat_activity a WHERE a.datid = d.oid AND a.usename IS NOT NULL)
    - (CASE WHEN datname = current_database() THEN 1 ELSE 0 END)
    FROM pg_database d WHERE datallowconn OR NOT datistemplate ORDER BY datname"""
# A hash, and an operator class for patterns, compare bytes.
INDEXES = """SELECT 'row', c.relfilenode, %s FROM pg_index i JOIN pg_class c ON c.oid = i.indexrelid
    JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_am m ON m.oid = c.relam
    JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 JOIN pg_opclass o ON o.oid = i.indclass[a.attnum - 1] %s
    AND n.nspname !~ '^pg_' AND m.amname <> 'hash' AND o.opcname !~ 'pattern_ops$'"""
OWN_COLLATION = "JOIN pg_collation l ON l.oid = i.indcollation[a.attnum - 1] WHERE true"
# Before 9.1, all text has the database's collation. An array, a domain or a row may contain some.
ANY_TEXT = """JOIN pg_type t ON t.oid = a.atttypid
    WHERE (t.typname ~ '^_?(text|varchar|bpchar|citext)$' OR t.typtype IN ('c', 'd'))"""
# The bounds of partitions are compared like the keys of an index.
PARTITIONS = """ UNION ALL SELECT 'row', 0, %s FROM pg_partitioned_table p
    JOIN pg_collation l ON l.oid = ANY (p.partcollation) WHERE p.partstrat = 'r'"""
# `DatabaseClosure` sets the seal, and `IndexedDatabase.Loophole` has the other words.
THIS_DATABASE = "(SELECT oid FROM pg_database WHERE datname = current_database())"
CLOSURE = """SELECT 'row', CASE WHEN setdatabase <> 0 AND setrole = 0
    AND entry = 'local_preload_libraries=closed_until_reindex' THEN 'seal' ELSE 'setting' END, ''
    FROM pg_db_role_setting, unnest(setconfig) entry
    WHERE setdatabase IN (0, %s) AND entry ~ '^local_preload_libraries='
    UNION ALL SELECT 'row', 'libraries', setting FROM pg_settings WHERE name = 'shared_preload_libraries'"""
SUBSCRIPTIONS = " UNION ALL SELECT 'row', 'subscription', '' FROM pg_subscription WHERE subenabled AND subdbid = %s"
# These start no worker that writes to a table.
HARMLESS_LIBRARIES = ["auth_delay", "auto_explain", "passwordcheck", "pg_prewarm", "pg_stat_statements", "pgaudit"]
SOCKETS_LIMIT = 1 << 26
PROVIDERS = {"c": "libc", "i": "icu"}


def collation_columns(version):
    # type: (list[int]) -> str
    """The provider and the locale of the collation `l`, where the default is that of the database."""
    if version < [8, 4]:
        return "'c', current_setting('lc_collate')"
    icu = version < [17] and "iculocale" or "locale"
    provider, name = "'c'", "datcollate"
    if version >= [15]:
        provider, name = "datlocprovider", "coalesce(dat%s, datcollate)" % icu
    default = ["(SELECT %s::text FROM pg_database WHERE datname = current_database())" % x for x in (provider, name)]
    if version < [9, 1]:
        return ", ".join(default)
    own = [version < [10] and "'c'" or "l.collprovider", "l.collcollate"]
    if version >= [15]:
        own[1] = "coalesce(l.coll%s, l.collcollate)" % icu
    return ", ".join(["CASE WHEN l.oid = 100 THEN %s ELSE %s::text END" % (default[i], own[i]) for i in (0, 1)])


def index_query(version):
    # type: (list[int]) -> str
    columns = collation_columns(version)
    query = INDEXES % (columns, version < [9, 1] and ANY_TEXT or OWN_COLLATION)
    return query + (version >= [10] and PARTITIONS % columns or "")


class Server:
    def __init__(self, pid, directory):
        # type: (str, str) -> None
        self.directory = directory
        self.version = [int(part) for part in read(directory + "/PG_VERSION").split(".")]
        self.owner = pwd.getpwuid(int(re.findall(r"(?m)^Uid:\s+(\d+)", read("/proc/%s/status" % pid))[0]))
        self.program = re.sub(r" \(deleted\)$", "", os.readlink("/proc/%s/exe" % pid))
        self.psql = os.path.dirname(self.program) + "/psql"
        if not os.path.exists(self.psql):
            self.psql = "psql"
        # Only later versions note their socket in the pid file.
        own = [link("/proc/%s/fd/%s" % (pid, name)) for name in names_in("/proc/%s/fd" % pid)]
        sockets = re.findall(r"(?m) (\d+) (/.*)/\.s\.PGSQL\.(\d+)$", read("/proc/net/unix", SOCKETS_LIMIT))
        places = [(path, port) for inode, path, port in sockets if "socket:[%s]" % inode in own]
        if not places:
            raise OSError("the server of %s has no Unix socket" % directory)
        self.host, self.port = places[0]

    def select(self, database, query):
        # type: (str, str) -> list[list[str]]
        """Logs in as the server's own user. Without a terminal, psql cannot wait for a password."""
        reader, writer = os.pipe()
        child = os.fork()
        if not child:
            try:
                os.setsid()
                os.dup2(os.open("/dev/null", os.O_RDONLY), 0)
                os.dup2(writer, 1)
                os.dup2(writer, 2)
                become(self.owner.pw_uid, self.owner.pw_gid)
                settings = {"HOME": self.owner.pw_dir, "PATH": os.environ["PATH"], "PGDATABASE": database}
                settings.update({"PGUSER": self.owner.pw_name, "PGHOST": self.host, "PGPORT": self.port})
                if self.version >= [9, 5]:
                    settings["PGOPTIONS"] = "-c local_preload_libraries="
                os.execvpe(self.psql, [self.psql, "-XAt", "-c", query], settings)
            finally:
                os._exit(127)
        os.close(writer)
        lines = decode(os.fdopen(reader, "rb").read()).splitlines()
        if os.waitpid(child, 0)[1]:
            cause = " ".join(lines[-2:]) or "it cannot be run"
            raise OSError("%s fails as %s in %s: %s" % (self.psql, self.owner.pw_name, database, cause))
        return [line.split("|")[1:] for line in lines if line.startswith("row|")]

    def closure(self, database):
        # type: (str) -> dict[str, object]
        """Whether the database has the seal, and who would get past it."""
        if self.version < [9, 5]:
            return {"isSealed": False, "loopholes": []}
        query = CLOSURE % THIS_DATABASE + (self.version >= [10] and SUBSCRIPTIONS % THIS_DATABASE or "")
        rows = dict([(row[0], row[1]) for row in self.select(database, query)])
        loopholes = [name for name in ("setting", "subscription") if name in rows]  # type: list[str]
        # Only a superuser sees that setting.
        libraries = re.findall(r"[^\s,\"]+", rows.get("libraries", "unknown").replace("$libdir/", ""))
        if [name for name in libraries if name not in HARMLESS_LIBRARIES]:
            loopholes.append("workers")
        return {"isSealed": "seal" in rows, "loopholes": loopholes}

    def databases(self):
        # type: () -> list[dict[str, object]]
        """Those with an index that depends on a collation."""
        rows = self.select("template1", DATABASES % (self.version < [8, 1] and "-1" or "datconnlimit"))
        if not rows:
            raise OSError("%s lists no database" % self.psql)
        found = []
        for digits, is_open, limit, sessions in rows:
            name = decode(binascii.unhexlify(digits))
            if is_open != "t":
                raise OSError("the database %s allows no connections" % name)
            indexes = self.select(name, index_query(self.version))
            indexes = [row for row in indexes if row[1] in PROVIDERS and row[1:] not in (["c", "C"], ["c", "POSIX"])]
            if indexes:
                entry = {"name": name, "limit": int(limit), "sessions": int(sessions)}  # type: dict[str, object]
                entry["files"] = [int(file) for file in ordered([row[0] for row in indexes]) if file != "0"]
                entry["collations"] = ordered(["%s:%s" % (PROVIDERS[row[1]], row[2]) for row in indexes])
                entry["login"] = {"user": self.owner.pw_name, "psql": self.psql, "host": self.host, "port": self.port}
                entry["version"] = self.version
                entry.update(self.closure(name))
                found.append(entry)
        return found


def become(uid, gid):
    # type: (int, int) -> None
    if os.getuid() == 0 and uid != 0:
        os.setgroups([])
        os.setgid(gid)
        os.setuid(uid)


def link(path):
    # type: (str) -> str
    try:
        return os.readlink(path)
    except OSError:
        return ""


def servers_below(tops):
    # type: (list[str]) -> list[Server]
    """A server works in its data directory from 8.1 on. Before, its arguments or its environment name it."""
    tops = [os.path.realpath(top).rstrip("/") + "/" for top in tops]
    found = []
    for pid in [name for name in names_in("/proc") if name.isdigit() and tops]:
        if not re.search(r"/(postgres|postmaster)( \(deleted\))?$", link("/proc/%s/exe" % pid)):
            continue
        words = read("/proc/%s/cmdline" % pid) + "\0" + read("/proc/%s/environ" % pid)
        named = re.findall("\0(?:-D\0?|PGDATA=)(/[^\0]*)", words)
        for directory in ordered([os.path.realpath(path) for path in [link("/proc/%s/cwd" % pid)] + named]):
            is_below = [top for top in tops if (directory + "/").startswith(top)]
            if is_below and read(directory + "/postmaster.pid").split()[:1] == [pid]:
                found.append(Server(pid, directory))
    return found


def report(request):
    # type: (dict[str, list[str]]) -> dict[str, object]
    servers = servers_below(request.get("directory", []))
    databases = [database for server in servers for database in server.databases()]
    program = ([server.program for server in servers] + request.get("program", []) + [""])[0]
    collations = request.get("collation", [])
    for database in databases:
        collations += database["collations"]  # type: ignore[arg-type]
    # The program chooses the library of ICU, so that must not get more rights than the program's owner has.
    if os.path.exists(program):
        become(os.stat(program).st_uid, os.stat(program).st_gid)
    orders = dict([(collation, order_of(collation, program)) for collation in ordered(collations)])
    glibc = [int(part) for part in re.findall(r"\d+", os.popen("getconf GNU_LIBC_VERSION 2> /dev/null").read())[:2]]
    return {"hasServer": bool(servers), "databases": databases, "orders": orders, "program": program, "glibc": glibc}


def main(arguments):
    # type: (list[str]) -> None
    try:
        answer(report(sections(arguments)[0]))
    except (EnvironmentError, ImportError, LookupError, ValueError):
        say("\nringbridge-answer unknown %s" % " ".join(str(sys.exc_info()[1]).split()))
        sys.exit(1)
