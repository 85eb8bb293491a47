"""Types the commands of docs/upgrade/rolling-upgrade.md, word for word."""

import re
import shlex
import time
from pathlib import Path

from lab.driver.command import WORKING_DIRECTORY, Command
from lab.driver.installation import HOOKS
from lab.driver.site import Site
from lab.harness import REPOSITORY, LaboratoryError

PAGE = REPOSITORY / "docs/upgrade/rolling-upgrade.md"


def commands(page: str) -> list[tuple[str, str]]:
    """The lines of the blocks that start with `# on the workstation`, each with the text that its comment says it prints."""
    lines = [
        line.strip()
        for block in re.findall(r"^    # on the workstation\n((?:    .*\n)+)", page, re.M)
        for line in block.splitlines()
    ]
    return [(line, "".join(re.findall(r'# says "(.*)"$', line))) for line in lines]


class Runbook:
    """The page's first command makes the plan, and its last one finishes the upgrade."""

    def __init__(self, site: Site, directory: Path) -> None:
        self._site = site
        self._directory = directory
        self._commands = commands(PAGE.read_text())
        if len(self._commands) < 2 or not all(line.startswith("ringbridge upgrade ") for line, _ in self._commands):
            raise LaboratoryError(
                f"{PAGE} needs blocks `# on the workstation` that hold only commands of `ringbridge upgrade`"
            )
        site.workstation.path(f"{WORKING_DIRECTORY}/hooks").symlink_to(HOOKS)

    def make_plan(self) -> bool:
        """Whether `plan` has succeeded."""
        return self._type(1)

    def upgrade(self) -> str:
        """Returns the outcome."""
        return "finished" if all(map(self._type, range(2, len(self._commands) + 1))) else "failed"

    def _type(self, number: int) -> bool:
        (line, says), started = self._commands[number - 1], time.time()
        words = shlex.split(line, comments=True)[2:]
        stem = self._directory / f"{number:03}-{words[0]}"
        code = Command(self._site.workstation, line, stem).follow()
        result = {"outcome": "finished"} if number == len(self._commands) and code == 0 else {}
        texts = {
            "says": says,
            "text": "".join(stem.with_suffix(suffix).read_text(errors="replace") for suffix in (".out", ".err")),
        }
        self._site.journal.record(
            "command",
            number=number,
            words=words,
            started=started,
            code=code,
            killed=False,
            second=False,
            result=result,
            **texts,
        )
        return code == 0
