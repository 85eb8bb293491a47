"""The model of fenced must tell a node that is still joining from one that has vanished."""

import unittest
from unittest import mock

from lab.migration.legacy import fenced


class FenceDomainTests(unittest.TestCase):
    def test_only_a_node_that_has_merged_can_vanish(self):
        old, new = (mock.Mock(members={name: 1}, **{"host.name": name}) for name in ("old", "new"))
        domain = fenced.FenceDomain()
        domain.members.add(old)

        def merge(condition, _):
            for node in (old, new):
                self.assertFalse(condition())
                domain.step()
                node.members = {"old": 1, "new": 2}
            self.assertTrue(condition())

        with mock.patch.object(fenced, "wait_until", merge), mock.patch.object(fenced, "_fence") as fence:
            domain.join(new)
            domain.step()
            fence.assert_not_called()
            new.is_quorate = False
            old.members = {"old": 1}
            domain.step()
            fence.assert_called_once_with(old, "new")
