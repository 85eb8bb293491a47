"""The draw of mistakes, and the rule by which a finding counts."""

import unittest

from lab.newcomer import changes, services, trial


class NewcomerTests(unittest.TestCase):
    def test_the_draws_of_a_seed_partition_the_pool(self):
        drawn = [change for number in (1, 2, 3) for change in changes.draw(7, number)]
        self.assertCountEqual(drawn, changes.pool("mistakes"))

    def test_mistakes_that_harm_one_service_are_in_different_batches(self):
        pool = {change.name: change for change in changes.pool("mistakes")}
        db, orders, carts = (pool[name] for name in ("db-no-config", "orders-no-functions", "carts-no-config"))
        self.assertEqual(changes.batches([orders, db, carts]), [[orders], [db, carts]])

    def test_only_mistakes_name_a_service(self):
        names = {service.name for service in services.ALL}
        self.assertEqual({change.service for change in changes.pool("mistakes")}, names)
        self.assertEqual({change.service for change in changes.pool("sound")}, {""})

    def test_a_finding_counts_only_for_the_service_that_it_names(self):
        for finding, expected in {
            "service:db has failed its test start": ["db"],
            "files-samba-scans is not valid": ["files"],
            "/var/lib/pgsql/data needs a locale": ["stock"],
            "10.77.0.105:80 is closed": ["web"],
            "service:db2 lacks some files of shopdb": [],
        }.items():
            about = [service.name for service in services.ALL if trial.is_about(service, finding)]
            self.assertEqual(about, expected, finding)
