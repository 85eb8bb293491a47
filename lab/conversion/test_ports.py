"""Lets the probe of the ports meet a firewall, in a network namespace of its own.

It needs root, so `make test-conversion` runs it.
"""

import subprocess

from lab.harness import REPOSITORY
from lab.old_python import WithPython2, WithPython3

PROBE = REPOSITORY / "Sources/Upgrade/UpgradeAgent/Scripts/probe.py"
RULES = "table inet lab { chain input { type filter hook input priority 0; tcp dport 81 reject; }; }"


class FirewallTests(WithPython3):
    def test_a_rejection_is_not_a_closed_port(self) -> None:
        ports = [word for address in ("127.0.0.1", "::1") for port in ("80", "81") for word in (address, port, "tcp")]
        script = 'ip link set lo up && nft "$0" && exec "$@"'
        command = ["unshare", "--net", "sh", "-c", script, RULES, self.python, str(PROBE), "0", *ports]
        output = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        self.assertEqual(output.splitlines()[0].split()[1:], ["refused*", "silent*"] * 2)


class OldFirewallTests(WithPython2, FirewallTests):
    pass
