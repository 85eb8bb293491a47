"""The fingerprint of a sort order, and the queries for each version of PostgreSQL's catalog."""

import os
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
DEFINITIONS = Path("/usr/share/i18n/locales")


@unittest.skipUnless((DEFINITIONS / "da_DK").exists(), "the package locales is not installed")
class SortOrderTests(WithPython2):
    def test_only_the_order_counts_and_every_python_agrees(self):
        sources = {
            "a.UTF-8": "en_US",
            "b.UTF-8": "en_GB",
            "c.UTF-8": "da_DK",
            "d.ISO-8859-1": "en_US",
            "e.ISO-8859-1": "da_DK",
        }
        expression = f"[libc_order(name) for name in {[*sources, 'absent']}]"
        with tempfile.TemporaryDirectory() as folder, mock.patch.dict(os.environ, LOCPATH=folder):
            for name, source in sources.items():
                command = ["localedef", "-c", "-i", source, "-f", name.split(".")[1], f"{folder}/{name}"]
                subprocess.run(command, capture_output=True, check=True)
            old = self.evaluate(SCRIPTS / "sort_orders.py", expression)
            self.python = sys.executable
            self.assertEqual(self.evaluate(SCRIPTS / "sort_orders.py", expression), old)
        self.assertEqual([old.index(order) for order in old], [0, 0, 2, 3, 4, 5])
        self.assertEqual(old[-1], "missing")


class CatalogTests(WithPython3):
    def test_a_query_names_only_what_its_version_has(self):
        spans = {
            "lc_collate": ([7, 4], [8, 3]),
            "lc_ctype": ([7, 4], [8, 3]),
            "datctype": ([8, 4], [18]),
            "collctype": ([9, 1], [18]),
            "datcollate": ([8, 4], [18]),
            "indcollation": ([9, 1], [18]),
            "attcollation": ([9, 1], [18]),
            "pg_collation": ([9, 1], [18]),
            "pg_range": ([9, 2], [18]),
            "attgenerated": ([12], [18]),
            "collisdeterministic": ([12], [18]),
            "rngmultitypid": ([14], [18]),
            "collprovider": ([10], [18]),
            "pg_partitioned_table": ([10], [18]),
            "datlocprovider": ([15], [18]),
            "daticulocale": ([15], [16]),
            "colliculocale": ([15], [16]),
            "datlocale": ([17], [18]),
            "colllocale": ([17], [18]),
        }
        versions = [[7, 4], [8, 1], [8, 3], [8, 4], [9, 0], [9, 1], [9, 6], [10], [14], [15], [16], [17], [18]]
        expression = f"[object_query(v) + collation_query(v) + part_query(v, []) for v in {versions}]"
        queries = self.evaluate(SCRIPTS / "postgres_indexes.py", expression)
        for version, query in zip(versions, queries, strict=True):
            expected = {word for word, (first, last) in spans.items() if first <= version <= last}
            self.assertEqual({word for word in spans if word in query}, expected, version)
