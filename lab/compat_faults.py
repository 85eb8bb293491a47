"""Checks on real daemons that a cell of `compat` passes only if its fault has struck."""

import argparse
import json
import subprocess
import sys
from pathlib import Path

CONFIGURATION = """totem {{
    version: 2
    interface {{
        linknumber: 0
        {first_link}
    }}
    interface {{
        linknumber: 1
        knet_link_priority: 9
    }}
}}
"""


def _link_failure(program: str, output: Path, first_link: str) -> tuple[str, str]:
    """The cell's result, and its reason followed by the log of node 1."""
    output.mkdir(parents=True)
    configuration, results = output / "corosync.conf", output / "results"
    configuration.write_text(CONFIGURATION.format(first_link=first_link))
    options = ["--build", "/", "--timeout", "15", "--config", str(configuration), "--output", str(results)]
    subprocess.run([program, "compat", "link-failure", *options], check=False)
    cell = json.loads((results / "results.json").read_text())["pairs"][0]["cells"][0]
    return cell["result"], cell["reason"] + (results / cell["runs"][0]["directory"] / "node1.log").read_text()


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m lab.compat_faults", description=__doc__)
    parser.add_argument("program", help="ringbridge")
    parser.add_argument("--output", type=Path, required=True, help="gets the results of each run")
    options = parser.parse_args()
    failures = 0
    for name, first_link, expected, sign in (
        ("idle-first-link", "knet_link_priority: 1", "pass", "link: 1 is down"),
        ("unnoticed-cut", "knet_ping_interval: 500\nknet_ping_timeout: 100000", "laboratory failure", "did not strike"),
    ):
        result, text = _link_failure(options.program, options.output / name, first_link)
        has_passed = result == expected and sign in text
        print(f"{name}: {'pass' if has_passed else 'FAIL'}", flush=True)
        failures += not has_passed
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
