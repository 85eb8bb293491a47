"""The judge of the dry run and the command logs rejects wrong answers."""

import unittest

from lab.judge.commands import differences

STOP, MASK, START = (f"systemctl {verb} corosync.service" for verb in ("stop", "mask", "start"))
LISTED = [{"command": STOP}, {"command": MASK, "condition": "installed"}, {"command": START}]


def judged(logged, seen=None, on_node=None, code=0):
    def records(commands):
        return [{"node": "node1", "command": command, "status": 0} for command in commands]

    logs = {
        "steps": [{"commands": [command | {"place": "nodes", "nodes": ["node1"]} for command in LISTED]}],
        "plan": records(logged),
        "nodes": {"node1": records(on_node or logged)},
    }
    return list(differences(logs, [{"node": 1, "words": c.split()[1:], "code": code} for c in seen or logged]))


class Commands(unittest.TestCase):
    def test_only_a_conditional_command_may_be_left_out(self):
        self.assertEqual(judged([STOP, MASK, START]) + judged([STOP, START]), [])
        for ran in ([], [STOP, MASK], [START, STOP], [STOP, START, START], [STOP, "systemctl reboot", START]):
            self.assertTrue(judged(ran), ran)

    def test_both_logs_must_have_what_ran(self):
        self.assertTrue(judged([STOP, START], seen=[STOP, MASK, START]))
        self.assertTrue(judged([STOP, START], on_node=[STOP]))
        self.assertTrue(judged([STOP, START], code=1))
