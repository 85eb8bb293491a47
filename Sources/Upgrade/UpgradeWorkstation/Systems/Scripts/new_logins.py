"""The password fields of the services' accounts. As a program, it restores those in a file with lines of /etc/shadow.

Its arguments are that file, and the directory for a copy of /etc/shadow. It runs on Python 3.6.
"""

import hashlib
import json
import os
import pwd
import shutil
import subprocess
import sys
from typing import Dict, List

from node_text import PASSWORD_FILE_LIMIT, encode, read

SHADOW = "/etc/shadow"
# By account, the `summary` of the fields that were last restored.
RESTORED = "/var/lib/cluster-preparation/logins.json"
AGEING_OPTIONS = ["lastday", "mindays", "maxdays", "warndays", "inactive", "expiredate"]
# With so many days or more, a password never expires.
UNLIMITED_AGE = 10000


def fields_in(path: str) -> Dict[str, List[str]]:
    """By account, the password and the six numbers. Both -1 and an empty field mean that there is none."""
    rows = [line.split(":") for line in read(path, PASSWORD_FILE_LIMIT).split("\n")]
    return {row[0]: row[1:2] + [each.replace("-1", "") for each in row[2:8]] for row in rows[::-1] if len(row) == 9}


def summary(fields: List[str]) -> str:
    """What decides whether the account can log in. `Login.summary` is the same."""
    password, changed, _, longest, _, inactive, expiry = fields
    if password.startswith("!"):
        password = "!"
    elif password not in ("", "*"):
        password = "#" + hashlib.sha256(encode(password)).hexdigest()[:3]
    ages = changed == "0" or (longest.isdigit() and int(longest) < UNLIMITED_AGE)
    return ":".join([password, "/".join([changed, longest, inactive]) if ages else "", expiry])


class Logins:
    def __init__(self) -> None:
        self.present = {name: fields for name, fields in fields_in(SHADOW).items() if is_ordinary(name)}
        self.restored: Dict[str, str] = json.loads(read(RESTORED, PASSWORD_FILE_LIMIT) or "{}")

    def is_renewed(self, name: str, summaries: List[str]) -> bool:
        """Whether it has got a new password on this system, and the old systems have not locked it since."""
        if name not in self.restored:
            return False
        former, present, *wanted = (
            each.split(":")[0] for each in [self.restored[name], summary(self.present[name])] + summaries
        )
        return present.startswith("#") and present != former and any(w == former or w[:1] == "#" for w in wanted)

    def differs(self, name: str, summaries: List[str]) -> bool:
        """An account that is absent, or comes from a directory service, has no fields here."""
        if name not in self.present or self.is_renewed(name, summaries):
            return False
        return summary(self.present[name]) not in summaries

    def restore(self, old: Dict[str, List[str]], copies: str) -> None:
        names = [name for name in old if name in self.present and not self.is_renewed(name, [summary(old[name])])]
        changed = [name for name in names if self.present[name] != old[name]]
        if changed and not os.path.exists(copies + SHADOW):
            os.makedirs(os.path.dirname(copies + SHADOW), exist_ok=True)
            shutil.copy2(SHADOW, copies + SHADOW)
        # Until the end of this run, the present fields must not pass for a renewal.
        self.save({name: summary(self.present[name]) for name in changed})
        if changed:
            # Any user could read the arguments of usermod.
            lines = "".join("%s:%s\n" % (name, old[name][0]) for name in changed)
            subprocess.run(["chpasswd", "-e"], input=encode(lines), check=True)
        self.save({name: summary(old[name]) for name in names})
        for name in changed:
            options = ["--%s=%s" % (option, old[name][index] or "-1") for index, option in enumerate(AGEING_OPTIONS, 1)]
            subprocess.run(["chage", *options, "--", name], check=True)

    def save(self, summaries: Dict[str, str]) -> None:
        self.restored.update(summaries)
        with open(RESTORED + ".new", "w") as file:
            json.dump(self.restored, file, sort_keys=True)
        os.replace(file.name, RESTORED)


def is_ordinary(name: str) -> bool:
    try:
        return pwd.getpwnam(name).pw_uid != 0
    except (KeyError, ValueError):
        return False


if __name__ == "__main__":
    try:
        Logins().restore(fields_in(sys.argv[1]), sys.argv[2])
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(str(error))
