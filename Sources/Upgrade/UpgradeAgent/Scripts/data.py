"""Puts the sample that sample.py has taken in the place of a service's storage."""

import base64
import glob
import gzip
import os
import re
import shutil
import tempfile
from typing import List, Sequence

from .system import Fields, Outcome, Verdict, is_below, ownership, run, text_of

NOTES = "/run/ringbridge-sample"
POSTGRESQL_PROGRAMS = (
    "/usr/bin /usr/lib/postgresql/*/bin /usr/pgsql-*/bin /usr/lib/postgresql*/bin /usr/local/pgsql/bin /opt/*/bin"
).split()


def noted(name: str) -> List[str]:
    """A list of paths that came with the latest sample."""
    return [path for path in text_of(f"{NOTES}/{name}").split("\0") if path]


def filled(service: Fields, services: Sequence[Fields]) -> List[str]:
    """The mounts that already have a sample, on which a prerequisite runs. Services can share GFS2."""
    earlier = {path for each in services[: services.index(service)] for path in each["mounts"]}
    empty = set(service["mounts"]) - earlier
    return [path for path in earlier if not any(is_below(each, [path]) for each in empty)]


def install(service: Fields, request: Fields) -> None:
    """The mounts in `copied` have the administrator's own copy. No path in the archive can leave the sandbox."""
    copied = request["copied"]
    kept = copied + filled(service, request["services"])
    shutil.rmtree(NOTES, ignore_errors=True)
    if not service.get("sample"):
        return
    options = ["--numeric-owner", "--keep-directory-symlink", "--delay-directory-restore", "--no-wildcards"]
    options += ["--anchored"] + ["--exclude=" + path.lstrip("/") for path in kept]
    run("tar", "-xp", "-f", "-", "-C", "/", *options, data=gzip.decompress(base64.b64decode(service["sample"])))
    for uid, gid, path in (owner.split(" ", 2) for owner in noted("owners")):
        if os.path.lexists(path) and not is_below(path, kept):
            os.lchown(path, int(uid), int(gid))
    types = [member["parameters"].get("rgmanager_type", member["type"]) for member in service["members"]]
    for directory in noted("mysql8"):
        # On GFS2, it may be the database of another service.
        is_own = "mysql" in types or directory in noted("used")
        if is_own and not is_below(directory, copied):
            raise Outcome(Verdict.UNSUITED, f"MySQL 8 needs a consistent copy of {directory}")
    databases = [path for path in noted("postgresql") if not is_below(path, copied)]
    agents = [member["parameters"] for member in service["members"] if member["type"] == "pgsql"]
    controls = [os.path.realpath(parameters.get("pgctl", "/usr/bin/pg_ctl")) for parameters in agents]
    running = [path for path in databases if path in noted("used")]
    for directory in running if len(running) >= max(1, len(agents)) else databases:
        if not os.path.exists(directory + "/global/pg_control"):
            create_database(directory, [os.path.dirname(path) for path in controls if os.path.exists(path)])
    for index, parameters in enumerate(agents):
        # By default, the agent discards the server's messages.
        parameters.setdefault("logfile", f"/tmp/postgresql-{index}.log")


def create_database(directory: str, preferred: Sequence[str]) -> None:
    """Gives the real configuration of PostgreSQL an empty database."""
    programs = [path for place in preferred for path in glob.glob(glob.escape(place) + "/initdb")]
    programs = programs or [path for place in POSTGRESQL_PROGRAMS for path in sorted(glob.glob(place + "/initdb"))]
    if not programs:
        raise Outcome(Verdict.FAILED, f"{directory} has data of PostgreSQL, but no initdb was found")
    version = text_of(directory + "/PG_VERSION").strip()
    fitting = [path for path in programs if f") {version}." in run(path, "--version")]
    uid, gid, _ = ownership(directory)
    fresh = tempfile.mkdtemp(dir="/run")
    os.chown(fresh, uid, gid)
    as_owner = ["setpriv", f"--reuid={uid}", f"--regid={gid}", "--clear-groups"]
    initdb = (fitting or programs)[-1]
    # Any min_wal_size fits the smallest segments.
    options = ["--wal-segsize=1"] if "--wal-segsize" in run(initdb, "--help") else []
    run(*as_owner, initdb, "--no-locale", "--auth=trust", *options, "-D", fresh)
    if not fitting:
        # The check `data` demands a conversion, which brings settings of its own. Those are tested afterwards.
        ports = re.findall(r"^\s*port\b.*", text_of(directory + "/postgresql.conf"), re.MULTILINE)
        with open(fresh + "/postgresql.conf", "a") as file:
            file.write("\n".join(["listen_addresses = '*'"] + ports + [""]))
    for name in os.listdir(fresh):
        if not fitting or not os.path.lexists(f"{directory}/{name}"):
            run("mv", f"{fresh}/{name}", directory)
