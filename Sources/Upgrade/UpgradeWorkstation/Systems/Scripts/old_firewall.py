"""The firewall of an old node, for `SystemSurvey.Firewall`."""

import glob
import os
import re

from node_text import decode, read

NOT_FOUND = 127 << 8
LINE_LIMIT = 20000
# The kernel's own rules of routing: local, main and default.
STOCK_RULES = 3
NFS_SETTINGS = ["/etc/sysconfig/nfs", "/etc/default/nfs-common", "/etc/default/nfs-kernel-server"]
SETTING = r"(?m)^[ \t]*(?:export )?"
STATD_OPTION = SETTING + r"(?:STATDARG|STATDOPTS)=[^#\n]*[\"' ]"
LOCKD_OPTION = r"(?m)^[ \t]*(?:options lockd [^#\n]*|fs\.nfs\.)"
# By the variable for each port, what else may precede its number.
NFS_PORTS = {
    "MOUNTD_PORT": SETTING + r"RPCMOUNTDOPTS=[^#\n]*[\"' ](?:-p *|--port[ =])",
    "STATD_PORT": STATD_OPTION + "(?:-p *|--port[ =])",
    "STATD_OUTGOING_PORT": STATD_OPTION + "(?:-o *|--outgoing-port[ =])",
    "LOCKD_TCPPORT": LOCKD_OPTION + "nlm_tcpport *= *",
    "LOCKD_UDPPORT": LOCKD_OPTION + "nlm_udpport *= *",
}


def run(command):
    # type: (str) -> tuple[int, list[str]]
    """Its status of wait(2), and its lines."""
    pipe = os.popen("PATH=$PATH:/sbin:/usr/sbin; LC_ALL=C %s 2> /dev/null" % command)
    lines = str(decode(getattr(pipe, "buffer", pipe).read())).splitlines()
    return pipe.close() or 0, lines


def rules(tool, tables):
    # type: (str, str) -> list[str] | None
    """Those in the kernel, because a firewall that is switched off still has its file. None if they are unknown."""
    status, lines = run(tool + "-save")
    saved = "/etc/sysconfig/" + tool
    if status == NOT_FOUND and os.path.isfile(saved):
        lines = read(saved).splitlines()
    elif status and read(tables).strip():
        return None
    elif status:
        # An old iptables-save fails if no table is loaded.
        lines = []
    if len(lines) > LINE_LIMIT:
        return None
    return [line.replace("\t", " ") for line in lines]


def routes(option):
    # type: (str) -> list[str] | None
    """None if the main table does not decide alone."""
    status, lines = run("ip %s route" % option)
    if status or len(lines) > LINE_LIMIT or len(run("ip %s rule" % option)[1]) > STOCK_RULES:
        return None
    return [line.replace("\t", " ") for line in lines]


def family(tool, tables, option):
    # type: (str, str, str) -> dict[str, object]
    lines = rules(tool, tables)
    found = {"rules": lines}  # type: dict[str, object]
    if re.search(r" (-i|--in-interface) (?!lo( |$))", " ".join(lines or [])):
        found["routes"] = routes(option)
    return found


def nfs_ports(text):
    # type: (str) -> dict[str, int]
    """The init scripts put a variable's port after the other options, so that one counts."""
    ports = {}
    for name, option in NFS_PORTS.items():
        for start in (option, SETTING + name + "=[\"']?"):
            for port in re.findall(start + r"(\d{1,5})\b", text):
                if 0 < int(port) < 1 << 16:
                    ports[name] = int(port)
    return ports


def describe_firewall():
    # type: () -> dict[str, object]
    files = ["/etc/modprobe.conf"] + glob.glob("/etc/modprobe.d/*.conf") + ["/etc/sysctl.conf"] + NFS_SETTINGS
    denies = re.search(r"(?m)^[ \t]*[^#\s]", read("/etc/hosts.deny"))
    return {
        "ipv4": family("iptables", "/proc/net/ip_tables_names", "-4"),
        "ipv6": family("ip6tables", "/proc/net/ip6_tables_names", "-6"),
        "nfsPorts": nfs_ports("\n".join([read(path) for path in files])),
        "hasWrappers": bool(denies or re.search(r"(?im)^[^#\n]*:[ \t]*deny\b", read("/etc/hosts.allow"))),
    }
