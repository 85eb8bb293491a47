"""Runs the shell commands of the jobs in docs/reference/compat-in-ci.md, each in a fresh clone of corosync.

They run as they would for a pull request that consists of the clone's last commit.

The jobs install packages, so they run in a mount namespace in which the system's directories are overlays.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import textwrap
import time
from pathlib import Path
from xml.etree import ElementTree

from lab.figures import report_figures
from lab.harness import REPOSITORY

PAGE = REPOSITORY / "docs/reference/compat-in-ci.md"
CACHE = "ringbridge-package"
# GitLab's default for the artifacts of a job, which it compresses first.
ARTIFACT_LIMIT = 100_000_000
# Upstream refuses these profiles, or has other defaults than Debian's corosync.
UNENCRYPTED = ("form/defaults/", "form/plain/", "form/hashed/")
OVERLAID = ("/etc", "/usr", "/var/cache", "/var/lib", "/var/log")


def jobs(page: str) -> dict[str, list[str]]:
    """The scripts of each section's job, which are its literal blocks."""
    sections = re.findall(r"^## ([^\n]+)\n(?:(?!^## ).)*?```yaml\n(.*?)```", page, re.M | re.S)
    block = re.compile(r"^( +)(?:run:|-) \|\n((?:\1 .*\n)+)", re.M)
    return {title: [textwrap.dedent(script) for _, script in block.findall(job)] for title, job in sections}


def _run(scripts: list[str], directory: Path, environment: dict[str, str]) -> bool:
    mounts = []
    for number, path in enumerate(OVERLAID):
        upper, work = directory / f"upper{number}", directory / f"work{number}"
        upper.mkdir()
        work.mkdir()
        mounts.append(f"mount -n -t overlay -o lowerdir={path},upperdir={upper},workdir={work} job {path}")
    # As in Debian's container images, an installation starts no service.
    mounts.append("echo 'exit 101' >/usr/sbin/policy-rc.d && chmod +x /usr/sbin/policy-rc.d")
    steps = "\n".join([*mounts, 'for script; do sh -ec "$script"; done'])
    command = ["unshare", "--mount", "sh", "-ec", steps, "job", *scripts]
    environment = {**os.environ, **environment, "GIT_CONFIG_GLOBAL": str(directory / "gitconfig")}
    return subprocess.run(command, cwd=directory / "corosync", env=environment, check=False).returncode == 0


def _has_passed(report: Path) -> bool:
    """A cell is `restricted` if it has passed, but upstream has a message that Debian's corosync lacks."""
    cells = list(ElementTree.parse(report).iter("testcase")) if report.exists() else []
    cells = [cell for cell in cells if not cell.attrib["name"].startswith(UNENCRYPTED)]
    marks = [mark for cell in cells for tag in ("failure", "error", "skipped") for mark in cell.findall(tag)]
    restricted = [mark for mark in marks if mark.tag == "skipped" and mark.attrib["message"].startswith("restricted")]
    return bool(cells) and marks == restricted


def main() -> int:
    parser = argparse.ArgumentParser(prog="python3 -m lab.ci_jobs", description=__doc__)
    parser.add_argument("source", help="a git repository of corosync")
    parser.add_argument("--package", type=Path, help="fills the cache; otherwise the first job builds HEAD")
    parser.add_argument("--output", type=Path, required=True, help="gets the results of each job")
    options = parser.parse_args()
    commit = subprocess.check_output(["git", "-C", REPOSITORY, "rev-parse", "HEAD"], text=True).strip()
    environment = {"RINGBRIDGE_URL": f"file://{REPOSITORY}", "RINGBRIDGE_COMMIT": commit}
    base = subprocess.check_output(["git", "-C", options.source, "rev-parse", "HEAD^"], text=True).strip()
    environment |= {"BASE": base, "CI_MERGE_REQUEST_DIFF_BASE_SHA": base}
    cache = options.output / CACHE
    if options.package:
        cache.mkdir(parents=True)
        shutil.copy(options.package, cache)
    found = jobs(PAGE.read_text())
    failures = 0 if found else 1
    for title, scripts in found.items():
        with tempfile.TemporaryDirectory(dir="/var/tmp") as directory:
            clone = Path(directory, "corosync")
            subprocess.run(["git", "clone", "--quiet", options.source, clone], check=True)
            is_cached = cache.exists()
            if is_cached:
                shutil.copytree(cache, clone / CACHE)
            start = time.monotonic()
            has_passed = _run(scripts, Path(directory), environment)
            seconds = time.monotonic() - start
            has_passed &= all(_has_passed(clone / "results" / name / "junit.xml") for name in ("base", "debian"))
            size = sum(path.stat().st_size for path in clone.glob("results/**/*") if path.is_file())
            has_passed &= size < ARTIFACT_LIMIT
            for name, target in (("results", options.output / title.split()[0].lower()), (CACHE, cache)):
                if (clone / name).exists() and not target.exists():
                    shutil.copytree(clone / name, target)
        print(
            f"{title}: {'pass' if has_passed else 'FAIL'} ({seconds:.0f} s, {size / 1e6:.1f} MB of results)", flush=True
        )
        report_figures(longest_job=seconds if is_cached else 0)
        failures += not has_passed
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
