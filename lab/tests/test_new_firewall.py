"""Whether a new system has a firewall, as the real tools print its rules in a network namespace."""

import shutil
import subprocess
import sys
import unittest

from lab.harness import REPOSITORY

SCRIPTS = REPOSITORY / "Sources/Upgrade/UpgradeWorkstation/Systems/Scripts"
BASE = "nft 'add table inet own; add chain inet own {0} {{ type filter hook {0} priority 0; policy {1}; }}'"
INNER = "nft 'add chain inet own inner; add rule inet own inner tcp dport 22 reject'"
RULES = {
    "true": False,
    BASE.format("input", "accept"): False,
    BASE.format("input", "drop"): True,
    BASE.format("forward", "drop"): False,
    f"{BASE.format('input', 'accept')}; {INNER}": False,
    f"{BASE.format('input', 'accept')}; {INNER}; nft add rule inet own input jump inner": True,
    f"{BASE.format('input', 'accept')}; {INNER}; nft 'add rule inet own input iif vmap {{ lo : goto inner }}'": True,
    f"{BASE.format('input', 'accept')}; nft 'add rule inet own input accept comment \"never drop\"'": False,
}


@unittest.skipUnless(shutil.which("nft"), "needs nftables")
class FirewallTests(unittest.TestCase):
    def test_only_a_rule_that_incoming_packets_reach_counts(self):
        for rules, expected in RULES.items():
            script = f'{rules} && "$0" -B -c "import new_firewall; print(new_firewall.is_active())"'
            command = ["unshare", "--map-root-user", "--net", "sh", "-ec", script, sys.executable]
            printed = subprocess.run(command, cwd=SCRIPTS, check=True, capture_output=True, text=True).stdout
            self.assertEqual(printed.strip(), str(expected), rules)
