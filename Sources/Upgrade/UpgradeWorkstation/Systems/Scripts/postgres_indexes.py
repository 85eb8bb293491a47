"""Asks PostgreSQL 7.4 or later which objects depend on a collation, for `CollationReport`. It changes nothing.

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
# Each object is a row with the file of an index or else 0, a name, and an expression as the catalog stores it. A key is
# written like a node of such an expression: SORTED if its order counts, and MATCHED if only its equality does.
OBJECT = "SELECT 'row', %s, encode(textsend(%s), 'hex'), %s FROM %s AND n.nspname !~ '^pg_|^information_schema$'"
KEY = "'{' || CASE WHEN %s THEN 'SORTED' ELSE 'MATCHED' END || ' :type ' || %s::text || ' :inputcollid ' || %s::text"
RELATION = "JOIN pg_class c ON c.oid = %s JOIN pg_namespace n ON n.oid = c.relnamespace"
INDEXES = "pg_index i " + RELATION % "i.indexrelid"
INDEX_KEYS = """ JOIN pg_am m ON m.oid = c.relam JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0
    JOIN pg_opclass o ON o.oid = i.indclass[a.attnum - 1] WHERE true"""
# A hash, and an operator class for patterns, compare bytes.
IS_SORTED = "m.amname <> 'hash' AND o.opcname !~ 'pattern_ops$'"
# These operator classes ask the database's LC_CTYPE.
CLASSIFYING_KEY = " || CASE WHEN o.opcname ~ 'trgm|citext' THEN '{CLASSIFIED' ELSE '' END"
PARTITIONS_NAME = "the partitions of "
PARTITIONS = "pg_partitioned_table p " + RELATION % "p.partrelid"
PARTITION_KEYS = """ CROSS JOIN generate_series(0, p.partnatts - 1) k
    LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = p.partattrs[k] WHERE true"""
# The type of an expression is not stored, so each type that occurs in it counts.
PARTITION_TYPES = " || ' ' || CASE WHEN a.attnum IS NULL THEN translate(p.partexprs::text, '{}', '') ELSE '' END"
TYPE = "JOIN pg_type t ON t.oid = %s JOIN pg_namespace n ON n.oid = t.typnamespace"
GENERATED = " JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum = d.adnum WHERE a.attgenerated <> ''"
FUNCTIONS = """SELECT 'row', '%s', x.oid, CASE WHEN l.lanname = 'internal' OR p.oid < 16384 THEN 'builtin'
    ELSE l.lanname::text END, CASE WHEN l.lanname IN ('internal', 'c') THEN p.prosrc ELSE '' END
    FROM %s x JOIN pg_proc p ON p.oid = x.%s JOIN pg_language l ON l.oid = p.prolang WHERE x.oid IN (%s)"""
# The collations that the body of any function names.
NAMED = """SELECT 'row', l.oid FROM pg_collation l, pg_proc p
    WHERE p.oid >= 16384 AND p.prosrc ~* 'collate' AND strpos(lower(p.prosrc), lower(l.collname::text)) > 0
    UNION SELECT 'row', refobjid FROM pg_depend
    WHERE classid = 'pg_proc'::regclass AND refclassid = 'pg_collation'::regclass"""
OF_DATABASE = "(SELECT %s::text FROM pg_database WHERE datname = current_database())"
DEFAULT = "100"
# By their names in C, the functions that order text, and those that order values which may contain some.
ORDERS_TEXT = re.compile(r"(bt)?(text|bpchar|name)_?(lt|le|gt|ge|cmp|larger|smaller|text_?cmp|name_?cmp)(text|name)?$")
ORDERS_PARTS = re.compile(r"(bt)?(array|record|jsonb)_?(lt|le|gt|ge|cmp|larger|smaller|sort.*)$|.*range|width_bucket_a")
# Those that change the case of letters or tell letters from other characters, under the collation or the database's.
CLASSIFIES = re.compile(r"(lower|upper|initcap|casefold)$|.*(icn?like|regex)")
CLASSIFIES_BY_DATABASE = re.compile(r".*(to_tsvector|to_tsquery|ts_match_t|citext|similarity|trgm)")
ORDERING_NODES = ["SORTED", "MINMAXEXPR", "MINMAX", "ROWCOMPAREEXPR", "ROWCOMPARE"]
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


def collation_columns(version, category):
    # type: (list[int], str) -> str
    """The provider and the locale of the collation `l`, where the default is that of the database.

    `category` is "collate" or "ctype".
    """
    if version < [8, 4]:
        return "'c', current_setting('lc_%s')" % category
    icu = version < [17] and "iculocale" or "locale"
    provider, name = "'c'", "dat" + category
    if version >= [15]:
        provider, name = "datlocprovider", "coalesce(dat%s, dat%s)" % (icu, category)
    default = [OF_DATABASE % column for column in (provider, name)]
    if version < [9, 1]:
        return ", ".join(default)
    own = [version < [10] and "'c'" or "l.collprovider", "l.coll" + category]
    if version >= [15]:
        own[1] = "coalesce(l.coll%s, l.coll%s)" % (icu, category)
    return ", ".join(["CASE WHEN l.oid = 100 THEN %s ELSE %s::text END" % (default[i], own[i]) for i in (0, 1)])


def object_query(version):
    # type: (list[int]) -> str
    """Whatever stores the result of a comparison, or relies on one."""
    table, type_name = "n.nspname::text || '.' || c.relname::text", "n.nspname::text || '.' || t.typname::text"
    constraint = "'the constraint ' || k.conname::text || ' of ' || "
    key = KEY % (IS_SORTED, "a.atttypid", version >= [9, 1] and "i.indcollation[a.attnum - 1]" or "0")
    expressions = "coalesce(i.indexprs::text, '') || coalesce(i.indpred::text, '')"
    indexes = [(key + CLASSIFYING_KEY, INDEXES + INDEX_KEYS)]
    indexes.append((expressions, INDEXES + " WHERE %s <> ''" % expressions))
    owners = [(constraint + table, RELATION % "k.conrelid"), (constraint + type_name, TYPE % "k.contypid")]
    others = [(name, "k.conbin::text", "pg_constraint k %s WHERE k.contype = 'c'" % owner) for name, owner in owners]
    if version >= [9, 2]:
        key = KEY % ("true", "r.rngsubtype", "r.rngcollation")
        others.append(("'the range type ' || " + type_name, key, "pg_range r %s WHERE true" % (TYPE % "r.rngtypid")))
    if version >= [10]:
        name = "'%s' || %s" % (PARTITIONS_NAME, table)
        key = KEY % ("p.partstrat = 'r'", "coalesce(a.atttypid, 0)", "p.partcollation[k]")
        others.append((name, key + PARTITION_TYPES, PARTITIONS + PARTITION_KEYS))
        others.append((name, "p.partexprs::text", PARTITIONS + " WHERE p.partexprs IS NOT NULL"))
    if version >= [12]:
        name = "'the column ' || a.attname::text || ' of ' || " + table
        others.append((name, "d.adbin::text", "pg_attrdef d " + RELATION % "d.adrelid" + GENERATED))
    parts = [OBJECT % ("c.relfilenode", "''::text", tree, source) for tree, source in indexes]
    return " UNION ".join(parts + [OBJECT % ("0::oid", name, tree, source) for name, tree, source in others])


def collation_query(version):
    # type: (list[int]) -> str
    """Each collation's number, whether equality under it is that of bytes, its provider and locale for the order and
    for the classes of characters, and the database's LC_CTYPE."""
    own = version < [8, 4] and "current_setting('lc_ctype')" or OF_DATABASE % "datctype"
    columns = ", ".join([collation_columns(version, "collate"), collation_columns(version, "ctype"), own])
    if version < [9, 1]:
        return "SELECT 'row', %s, true, %s" % (DEFAULT, columns)
    is_exact = version >= [12] and "l.collisdeterministic" or "true"
    return "SELECT 'row', l.oid, %s, %s FROM pg_collation l" % (is_exact, columns)


def locales_of(rows):
    # type: (list[list[str]]) -> dict[str, str]
    """From a key, a provider and a locale in each row, those that the system defines."""
    rows = [row for row in rows if row[1] in PROVIDERS and row[1:] not in (["c", "C"], ["c", "POSIX"])]
    return dict([(row[0], "%s:%s" % (PROVIDERS[row[1]], row[2])) for row in rows])


def part_query(version, types):
    # type: (list[int], list[str]) -> str
    """For each of `types`, the types that it consists of, and the collations under which it compares them itself."""
    # Before 9.1, all text has the database's collation. The strings in jsonb always have it.
    fixed = version < [9, 1] and "^(text|varchar|bpchar|citext)$" or "^jsonb$"
    own = version < [9, 1] and "0::oid" or "a.attcollation"
    parts = [
        "t.typelem, 0::oid FROM pg_type t WHERE true",
        "t.typbasetype, 0::oid FROM pg_type t WHERE true",
        "0::oid, %s::oid FROM pg_type t WHERE t.typname ~ '%s'" % (DEFAULT, fixed),
        "a.atttypid, %s FROM pg_type t, pg_attribute a WHERE a.attrelid = t.typrelid AND a.attnum > 0" % own
        + " AND NOT a.attisdropped",
    ]
    if version >= [9, 2]:
        ranges = version >= [14] and "r.rngtypid, r.rngmultitypid" or "r.rngtypid"
        parts.append("r.rngsubtype, r.rngcollation FROM pg_type t, pg_range r WHERE t.oid IN (%s)" % ranges)
    return " UNION ".join(["SELECT 'row', t.oid, %s AND t.oid IN (%s)" % (part, oids(types)) for part in parts])


def oids(numbers):
    # type: (list[str]) -> str
    return ",".join(["'%s'" % number for number in ordered(numbers + ["0"])])


def fields(name, tree):
    # type: (str, str) -> list[str]
    """The numbers in those fields of an expression whose names match `name`."""
    return " ".join(re.findall(r":(?:%s) (?:\(o )?(\d[\d ]*)" % name, tree)).split()


def types_in(tree):
    # type: (str) -> list[str]
    return fields(r"\w*type|\w*typeid|typeId", tree)


class Catalog:
    """What one database says about the functions, types and collations in the expressions `trees`."""

    def __init__(self, server, database, trees):
        # type: (Server, str, list[str]) -> None
        self.version = server.version
        rows = server.select(database, collation_query(self.version))
        self.inexact = [row[0] for row in rows if row[1] != "t"]
        self.locales = locales_of([row[:1] + row[2:4] for row in rows])
        self.ctypes = locales_of([row[:1] + row[4:6] for row in rows] + [["database", "c", rows[0][6]]])
        whole = " ".join(trees)
        operators = FUNCTIONS % ("opno", "pg_operator", "oprcode", oids(fields("opno", whole)))
        functions = FUNCTIONS % ("funcid", "pg_proc", "oid", oids(fields("funcid", whole)))
        rows = fields("opno|funcid", whole) and server.select(database, operators + " UNION ALL " + functions) or []
        self.functions = dict([((row[0], row[1]), (row[2], row[3])) for row in rows])
        self.named = []  # type: list[str]
        if self.version >= [9, 1] and [row for row in rows if row[2] not in ("builtin", "c")]:
            self.named = [row[0] for row in server.select(database, NAMED)]
        self.parts = {"0": []}  # type: dict[str, list[list[str]]]
        types = ordered(types_in(whole))
        while types:
            self.parts.update(dict([(each, []) for each in types]))
            rows = server.select(database, part_query(self.version, types))
            for row in rows:
                self.parts[row[0]].append(row[1:])
            types = ordered([row[1] for row in rows if row[1] not in self.parts])

    def within(self, types):
        # type: (list[str]) -> list[str]
        """The collations that those types apply to their parts, which no expression shows."""
        found = []
        for each in ordered(types):
            for part, collation in self.parts[each]:
                found += [collation] + self.within([part])
        return found

    def nodes(self, tree):
        # type: (str) -> list[tuple[str, list[str], str, str]]
        """For each node of an expression: its kind, its collations, and the language and the symbol of its function."""
        found = []
        for kind, node in re.findall(r"\{ ?(\w+)([^{}]*)", tree):
            calls = [(field, number) for field in ("opno", "funcid") for number in fields(field, node)]
            language, symbol = ([self.functions[call] for call in calls] + [("builtin", "")])[0]
            found.append((kind, fields("inputcollids?", node), language, symbol))
        return found

    def classifiers(self, tree):
        # type: (str) -> list[str]
        """The locales whose case or classes of characters can change the value of an expression."""
        found = []
        for kind, given, language, symbol in self.nodes(tree):
            if language not in ("builtin", "c"):
                found += [DEFAULT, "database"] + self.named + fields(r"\w*collid", tree)
            elif kind == "CLASSIFIED" or CLASSIFIES_BY_DATABASE.match(symbol):
                found += [DEFAULT, "database"]
            elif CLASSIFIES.match(symbol):
                found += given or [DEFAULT]
        return [self.ctypes[each] for each in found if each in self.ctypes]

    def collations(self, tree):
        # type: (str) -> list[str]
        """Those whose order can change the value of an expression. Equality and patterns do not depend on it."""
        found = []
        for kind, given, language, symbol in self.nodes(tree):
            found += [each for each in given if each in self.inexact]
            if language not in ("builtin", "c"):
                # Its body may compare anything.
                found += [DEFAULT] + self.named + fields(r"\w*collid", tree) + self.within(types_in(tree))
            elif kind in ORDERING_NODES or ORDERS_PARTS.match(symbol):
                found += given + self.within(types_in(tree))
                if symbol.find("record") >= 0:
                    found += fields(r"\w*collid", tree)
            elif ORDERS_TEXT.match(symbol):
                found += given or [DEFAULT]
            elif language == "c" and not re.search("_(eq|ne)$", symbol):
                found += given + (self.version < [9, 1] and self.within(types_in(tree)) or [])
        return ordered([self.locales[each] for each in found if each in self.locales])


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

    def dependents(self, database):
        # type: (str) -> list[tuple[int, str, str]]
        """For each object and collation that it depends on: the file of an index, or else a name, and the collation."""
        rows = [(row[0], row[1], "|".join(row[2:])) for row in self.select(database, object_query(self.version))]
        trees = ordered([row[2] for row in rows])
        if not trees:
            return []
        catalog = Catalog(self, database, trees)
        collations = dict([(tree, catalog.collations(tree)) for tree in trees])
        classifiers = dict([(tree, catalog.classifiers(tree)) for tree in trees])
        found = []
        for file, digits, tree in rows:
            name = decode(binascii.unhexlify(digits))
            # The server finds a row by computing these expressions again. The others only check or fill a new row.
            finds_rows = not name or name.startswith(PARTITIONS_NAME)
            locales = collations[tree] + (finds_rows and classifiers[tree] or [])
            found += [(int(file), name, locale) for locale in ordered(locales)]
        return found

    def databases(self):
        # type: () -> list[dict[str, object]]
        """Those with an object that depends on a collation."""
        rows = self.select("template1", DATABASES % (self.version < [8, 1] and "-1" or "datconnlimit"))
        if not rows:
            raise OSError("%s lists no database" % self.psql)
        found = []
        for digits, is_open, limit, sessions in rows:
            name = decode(binascii.unhexlify(digits))
            if is_open != "t":
                raise OSError("the database %s allows no connections" % name)
            objects = self.dependents(name)
            if objects:
                entry = {"name": name, "limit": int(limit), "sessions": int(sessions)}  # type: dict[str, object]
                entry["files"] = [int(file) for file in ordered([str(row[0]) for row in objects if row[0]])]
                entry["collations"] = ordered([row[2] for row in objects])
                others = [row for row in objects if row[1]]
                if others:
                    keys = ordered([row[2] for row in others])
                    names = [(key, ordered([row[1] for row in others if row[2] == key])) for key in keys]
                    entry["unrepairable"] = dict(names)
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
