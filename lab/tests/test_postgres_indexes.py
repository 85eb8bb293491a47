"""What postgres_indexes.py finds in a real PostgreSQL."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path
from typing import Any, ClassVar

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPT = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts/postgres_indexes.py"
PROGRAMS = Path("/usr/lib/postgresql/15/bin")
LIBC, CTYPE, ICU = "libc:en_US.UTF-8", "libc:de_DE.UTF-8", "icu:de"
SCHEMA = """CREATE TYPE pair AS (id int, name text); CREATE DOMAIN pairs AS pair[];
CREATE TABLE t (id int PRIMARY KEY, name text, code char(2), tags text[], data jsonb, p pair, ps pairs, days daterange);
"""
FUNCTION = "CREATE FUNCTION f(int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN chr($1) < 'm' %s; END$$;"
LOOSE = "CREATE COLLATION loose (provider = icu, locale = 'de', deterministic = false);"
HEALTHY = """CREATE INDEX ON t (id) WHERE name = 'a' OR name LIKE 'b%' OR code IN ('c', 'd') OR id < 5;
CREATE INDEX ON t (id) INCLUDE (name) WHERE name COLLATE "C" < 'm' AND name ~<~ 'm';
CREATE INDEX ON t (length(name)); CREATE INDEX ON t USING hash (name); CREATE INDEX ON t (name text_pattern_ops);
CREATE INDEX ON t (lower(name COLLATE "C")); CREATE INDEX ON t (lower(days));
CREATE INDEX ON t USING gin (data); CREATE INDEX ON t USING hash (data);
ALTER TABLE t ADD CHECK (name <> '' AND length(name) < 9 AND name ~ '^a' AND greatest(id, 1) > 0),
    ADD CHECK ((data ->> 'n')::int > 0 AND tags @> '{a}'), ADD EXCLUDE USING gist (days WITH &&),
    ADD COLUMN label text GENERATED ALWAYS AS (name || 'a') STORED, ADD COLUMN early bool DEFAULT 'a' < 'b';
CREATE DOMAIN word AS text CHECK (VALUE <> '');
CREATE TABLE l (name text) PARTITION BY LIST (name); CREATE TABLE r (id int, name text) PARTITION BY RANGE (id);
CREATE TABLE c (name text COLLATE "C" CHECK (name < 'm')) PARTITION BY RANGE (name);"""
INDEXES = {
    "key": ("CREATE INDEX i ON t (name)", [LIBC]),
    "partial": ("CREATE INDEX i ON t (id) WHERE name < 'm'", [LIBC]),
    "partial_icu": ("CREATE INDEX i ON t (id) WHERE code COLLATE \"de-x-icu\" >= 'm'", [ICU]),
    "partial_any": ("CREATE INDEX i ON t (id) WHERE name < ANY (tags)", [LIBC]),
    "partial_row": ("CREATE INDEX i ON t (id) WHERE (id, name) < (1, 'm')", [LIBC]),
    "partial_array": ("CREATE INDEX i ON t (id) WHERE tags < '{m}'", [LIBC]),
    "partial_record": ("CREATE INDEX i ON t (id) WHERE p < '(1,m)'::pair", [LIBC]),
    "expression": ("CREATE INDEX i ON t ((name < 'm'))", [LIBC]),
    "hashed_expression": ("CREATE INDEX i ON t USING hash (least(name, 'm'))", [LIBC]),
    "function": (FUNCTION % "" + "CREATE INDEX i ON t (f(id))", [CTYPE, LIBC]),
    "function_icu": (FUNCTION % 'COLLATE "de-x-icu"' + "CREATE INDEX i ON t (f(id))", [ICU, CTYPE, LIBC]),
    "record": ("CREATE INDEX i ON t (p)", [LIBC]),
    "nested": ("CREATE INDEX i ON t (ps)", [LIBC]),
    "json": ("CREATE INDEX i ON t (data)", [LIBC]),
    "exclusion": ("ALTER TABLE t ADD CONSTRAINT i EXCLUDE (id WITH =) WHERE (name < 'm')", [LIBC]),
    "loose_hash": (LOOSE + "CREATE INDEX i ON t USING hash (name COLLATE loose)", [ICU]),
    "lower": ("CREATE INDEX i ON t (lower(name) text_pattern_ops)", [CTYPE]),
    "upper_icu": ('CREATE INDEX i ON t USING hash (upper(name COLLATE "de-x-icu"))', [ICU]),
    "ilike": ("CREATE INDEX i ON t (id) WHERE code ILIKE 'é%'", [CTYPE]),
    "regex": ("CREATE INDEX i ON t (id) WHERE name ~ '[[:alpha:]]'", [CTYPE]),
    "replace": ("CREATE INDEX i ON t USING hash (regexp_replace(name, '\\W', ''))", [CTYPE]),
    "words": ("CREATE INDEX i ON t USING gin (to_tsvector('simple', name COLLATE \"C\"))", [CTYPE]),
    "trigrams": ('CREATE EXTENSION pg_trgm; CREATE INDEX i ON t USING gin (name COLLATE "C" gin_trgm_ops)', [CTYPE]),
    "citext": ("CREATE EXTENSION citext; ALTER TABLE t ADD n citext; CREATE INDEX i ON t USING hash (n)", [CTYPE]),
    "citext_equal": ("CREATE EXTENSION citext; CREATE INDEX i ON t (id) WHERE name::citext = 'é'", [CTYPE]),
}
OTHERS = {
    "check": ("ALTER TABLE t ADD CONSTRAINT \"a|b\" CHECK (name < 'm')", LIBC, "the constraint a|b of public.t"),
    "domain": ("CREATE DOMAIN d AS text CONSTRAINT c CHECK (VALUE < 'm')", LIBC, "the constraint c of public.d"),
    "generated": ("ALTER TABLE t ADD g bool GENERATED ALWAYS AS (name < 'm') STORED", LIBC, "the column g of public.t"),
    "bounds": ("CREATE TABLE r (name text) PARTITION BY RANGE (name)", LIBC, "the partitions of public.r"),
    "record_bounds": ("CREATE TABLE r (p pair) PARTITION BY RANGE (p)", LIBC, "the partitions of public.r"),
    "list": ("CREATE TABLE r (name text) PARTITION BY LIST ((name < 'm'))", LIBC, "the partitions of public.r"),
    "loose_list": (
        LOOSE + "CREATE TABLE r (name text COLLATE loose) PARTITION BY LIST (name)",
        ICU,
        "the partitions of public.r",
    ),
    "lower_list": ("CREATE TABLE r (name text) PARTITION BY LIST (lower(name))", CTYPE, "the partitions of public.r"),
    "range": ("CREATE TYPE span AS RANGE (subtype = text)", LIBC, "the range type public.span"),
}


@unittest.skipUnless(
    os.geteuid() == 0 and PROGRAMS.exists() and Path("/usr/share/i18n/locales/en_US").exists(),
    "it needs root, PostgreSQL 15 and the package locales",
)
class DependencyTests(WithPython3):
    folder: ClassVar[str]

    @classmethod
    def setUpClass(cls) -> None:
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        for name in ("en_US", "de_DE"):
            subprocess.run(["localedef", "-i", name, "-f", "UTF-8", f"{cls.folder}/{name}.UTF-8"], check=True)
        shutil.chown(cls.folder, "postgres")
        locales = ("--no-locale", "--lc-collate=en_US.UTF-8", "--lc-ctype=de_DE.UTF-8")
        cls.call("initdb", "-N", "-A", "trust", "-E", "UTF8", *locales, "data")
        cls.call("pg_ctl", "start", "-D", "data", "-l", "log", "-o", f"-c listen_addresses= -F -k {cls.folder}")
        cls.addClassCleanup(cls.call, "pg_ctl", "stop", "-D", "data", "-m", "immediate")

    @classmethod
    def call(cls, program: str, *arguments: str) -> str:
        environment = {"LOCPATH": cls.folder, "PGHOST": cls.folder}
        command = [str(PROGRAMS / program), *arguments]
        return subprocess.check_output(command, cwd=cls.folder, env=environment, user="postgres", text=True)

    def found(self, statements: str) -> list[dict[str, Any]]:
        self.call("psql", "-Xc", "SET client_min_messages = error", "-c", "DROP SCHEMA public CASCADE")
        self.call("psql", "-Xc", f"CREATE SCHEMA public; {SCHEMA} {statements}")
        return list(self.evaluate(SCRIPT, f"servers_below([{self.folder!r}])[0].databases()"))

    def test_a_database_that_orders_no_text_is_not_reported(self) -> None:
        self.assertEqual(self.found(HEALTHY), [])

    def test_every_index_that_orders_or_classifies_text_awaits_a_rebuild(self) -> None:
        for name, (statements, collations) in INDEXES.items():
            with self.subTest(name):
                found = [(d["collations"], d["files"], d.get("unrepairable")) for d in self.found(statements)]
                file = int(self.call("psql", "-XAtc", "SELECT pg_relation_filenode('i')"))
                self.assertEqual(found, [(collations, [file], None)])

    def test_what_no_rebuild_repairs_is_named(self) -> None:
        for name, (statements, collation, subject) in OTHERS.items():
            with self.subTest(name):
                found = [(d["collations"], d["files"], d.get("unrepairable")) for d in self.found(statements)]
                self.assertEqual(found, [([collation], [], {collation: [subject]})])


class OldDependencyTests(WithPython2, DependencyTests):
    pass
