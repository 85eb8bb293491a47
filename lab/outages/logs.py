"""Writes the nodes' logs in the forms that administrators have."""

import hashlib
import io
import json
import os
import re
import tarfile
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

from lab.cluster.syslog import Entry
from lab.outages.plan import LogStyle

STAMP = re.compile(r"^([A-Z][a-z]{2} [ \d]\d \d\d:\d\d:\d\d)(\.\d{3})?", re.MULTILINE)
FILE_NAMES = {"syslog": "messages", "syslog-iso": "syslog", "journal-json": "journal.json"}
SOSREPORT_PATHS = {
    "corosync.log": "var/log/cluster/corosync.log",
    "pacemaker.log": "var/log/pacemaker/pacemaker.log",
    "messages": "var/log/messages",
    "syslog": "var/log/syslog",
    "journal.txt": "sos_commands/logs/journalctl_--no-pager",
    "corosync.conf": "etc/corosync/corosync.conf",
}
CRM_REPORT_PATHS = {"journal.txt": "journal.log"}


@dataclass(frozen=True)
class NodeLogs:
    """What one node has logged, in UTC and by the true clock."""

    name: str
    style: LogStyle
    entries: Sequence[Entry]
    files: dict[str, str]
    """The daemons' own log files, by name."""
    configuration: str


def _local(moment: float, style: LogStyle) -> datetime:
    return datetime.fromtimestamp(moment + style.offset, ZoneInfo(style.zone))


def shift(text: str, style: LogStyle, end: float) -> str:
    """Moves the times in a daemon's own file to the node's zone and clock. The lines have no year: none is later than `end`."""
    last = datetime.fromtimestamp(end, UTC)

    def moved(found: re.Match[str]) -> str:
        year = last.year - (found[1].startswith("Dec") and last.month == 1)
        moment = datetime.strptime(f"{year} {found[1]}", "%Y %b %d %H:%M:%S").replace(tzinfo=UTC)
        # A time in whole seconds stands for the middle of that second.
        local = _local((moment + timedelta(seconds=float(found[2] or 0.5))).timestamp(), style)
        return f"{local:%b %d %H:%M:%S}" + (f".{local.microsecond // 1000:03d}" if found[2] else "")

    return STAMP.sub(moved, text)


def _identifier(*parts: object) -> str:
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:32]


def _json_line(entry: Entry, name: str, style: LogStyle) -> str:
    fields = {
        "__REALTIME_TIMESTAMP": round((entry.time + style.offset) * 1e6),
        "_BOOT_ID": _identifier(name, entry.boot),
        "_MACHINE_ID": _identifier(name),
        "_HOSTNAME": name,
        "_TRANSPORT": "kernel" if entry.program == "kernel" else "syslog",
        "PRIORITY": entry.priority % 8,
        "SYSLOG_FACILITY": entry.priority // 8,
        "SYSLOG_IDENTIFIER": entry.program,
        "_COMM": entry.program[:15],
        "_PID": entry.pid,
        # journald strips the white space around a message.
        "MESSAGE": entry.text.strip(),
    }
    return json.dumps({key: str(value) for key, value in fields.items()}, separators=(",", ":"))


def _text_line(entry: Entry, name: str, style: LogStyle) -> str:
    local = _local(entry.time, style)
    stamp = {
        "syslog": f"{local:%b} {local.day:2d} {local:%H:%M:%S}",
        "syslog-iso": local.isoformat(timespec="microseconds"),
        "journal": f"{local:%b %d %H:%M:%S}",
        "journal-iso": f"{local:%Y-%m-%dT%H:%M:%S%z}",
        "journal-precise": f"{local:%b %d %H:%M:%S.%f}",
    }[style.form]
    head = f"{stamp} {name} {entry.program}{f'[{entry.pid}]' if entry.pid else ''}: "
    return head + entry.text.replace("\n", "#012" if style.form.startswith("syslog") else "\n" + " " * len(head))


def render(node: NodeLogs, end: float) -> dict[str, str]:
    """A node's files, by name."""
    form = node.style.form
    if form == "file":
        return {name: shift(text, node.style, end) for name, text in node.files.items()}
    lines = []
    for index, entry in enumerate(node.entries):
        if (
            form.startswith("journal")
            and form != "journal-json"
            and index
            and entry.boot != node.entries[index - 1].boot
        ):
            lines.append(f"-- Boot {_identifier(node.name, entry.boot)} --")
        lines.append((_json_line if form == "journal-json" else _text_line)(entry, node.name, node.style))
    return {FILE_NAMES.get(form, "journal.txt"): "".join(line + "\n" for line in lines)}


def _pack(archive: tarfile.TarFile, files: dict[str, str], end: float) -> None:
    with archive:
        for path, text in files.items():
            member = tarfile.TarInfo(path)
            member.size, member.mtime = len(text.encode()), round(end)
            archive.addfile(member, io.BytesIO(text.encode()))


def _archived(node: NodeLogs, end: float) -> dict[str, str]:
    """Neither tool asks journalctl for JSON, and both collect corosync.conf."""
    style = LogStyle("journal", node.style.zone, node.style.offset) if node.style.form == "journal-json" else node.style
    return render(NodeLogs(node.name, style, node.entries, node.files, node.configuration), end) | {
        "corosync.conf": node.configuration
    }


def write(directory: Path, nodes: Sequence[NodeLogs], archive: str, end: float) -> None:
    """Fills `directory` with a directory or a sosreport for each node, or with one crm_report."""
    directory.mkdir()
    day = datetime.fromtimestamp(end, UTC)
    if archive == "crm_report":
        top = f"pcmk-{day:%a-%d-%b-%Y}"
        files = {
            f"{top}/{node.name}/{CRM_REPORT_PATHS.get(name, name)}": text
            for node in nodes
            for name, text in _archived(node, end).items()
        }
        _pack(tarfile.open(directory / f"{top}.tar.bz2", "w:bz2"), files, end)  # noqa: SIM115
    for node in nodes:
        if archive == "sosreport":
            top = f"sosreport-{node.name}-{day:%Y-%m-%d}-{_identifier(node.name, end)[:7]}"
            files = {f"{top}/{SOSREPORT_PATHS[name]}": text for name, text in _archived(node, end).items()}
            files[f"{top}/sos_commands/host/hostname"] = f"{node.name}\n"
            files[f"{top}/sos_commands/date/date"] = f"{_local(end, node.style):%a %b %e %H:%M:%S %Z %Y}\n"
            files[f"{top}/sos_commands/date/date_--utc"] = (
                f"{_local(end, node.style).astimezone(UTC):%a %b %e %H:%M:%S %Z %Y}\n"
            )
            _pack(tarfile.open(directory / f"{top}.tar.xz", "w:xz", preset=1), files, end)  # noqa: SIM115
        elif not archive:
            (directory / node.name).mkdir()
            for name, text in render(node, end).items():
                (directory / node.name / name).write_text(text)
                os.utime(directory / node.name / name, (end, end + node.style.offset))
