"""Lists a node's listening TCP sockets, with what could tie each to a service. Like probe.py, it runs on Python 2.3.

Arguments: the mount points of the services. `Listener` reads the output.
"""

import os
import re
import struct
import sys

LISTENING = "0A"
MANAGERS = ["rgmanager", "clurgmgrd"]
VARIABLES = {"OCF_RESOURCE_INSTANCE": "resource", "OCF_RESKEY_service_name": "service"}


def read(path):
    # type: (str) -> str
    """Only printable ASCII is kept, and a NUL ends a line."""
    try:
        text = open(path, "rb").read().decode("latin-1")
    except EnvironmentError:
        return ""
    return str(re.sub("[^\n -~]", "?", text.replace("\0", "\n")))


def links(pid):
    # type: (str) -> list[str]
    targets = []
    try:
        names = ["cwd", "exe"] + ["fd/" + number for number in os.listdir("/proc/%s/fd" % pid)]
    except EnvironmentError:
        return []
    for name in names:
        try:
            targets.append(os.readlink("/proc/%s/%s" % (pid, name)))
        except EnvironmentError:
            pass
    return targets


def sockets():
    # type: () -> dict[str, str]
    """The address and the port, in hexadecimal, by the name that a descriptor's link has."""
    found = {}
    for line in (read("/proc/net/tcp") + read("/proc/net/tcp6")).splitlines():
        fields = line.split()
        if len(fields) > 9 and fields[3] == LISTENING:
            address, port = fields[1].split(":")
            # The kernel prints each word of the address in its own byte order.
            words = [struct.pack("=I", int(address[i : i + 8], 16)) for i in range(0, len(address), 8)]
            address = "".join(["%08x" % struct.unpack("!I", word)[0] for word in words])
            found["socket:[%s]" % fields[9]] = "%s %s" % (address, port)
    return found


def evidence(pid, targets, mounts):
    # type: (str, list[str], list[str]) -> list[str]
    lines = []
    for line in read("/proc/%s/environ" % pid).splitlines():
        name = line.split("=")[0]
        if name in VARIABLES:
            lines.append("%s %s" % (VARIABLES[name], line[len(name) + 1 :]))
    for unit in re.findall(r"/([^/\n]+\.service)\b", read("/proc/%s/cgroup" % pid))[-1:]:
        lines.append("unit " + unit)
    for index, mount in enumerate(mounts):
        if [target for target in targets if (target + "/").startswith(mount + "/")]:
            lines.append("mount %d" % index)
    return lines


def main(mounts):
    # type: (list[str]) -> None
    listening = sockets()
    details = {}  # type: dict[str, dict[str, bool]]
    boot = int(re.findall(r"btime (\d+)", read("/proc/stat"))[0])
    for pid in [name for name in os.listdir("/proc") if name.isdigit()]:
        status = re.match(r"(?s)\d+ \((.*)\) (.*)", read("/proc/%s/stat" % pid))
        if not status:
            continue
        program = status.group(1).replace("\n", "?")
        start = boot + int(status.group(2).split()[19]) // os.sysconf("SC_CLK_TCK")
        if program in MANAGERS:
            print("manager %d" % start)
        targets = links(pid)
        for name in [target for target in targets if target in listening]:
            for line in ["process %d %s" % (start, program)] + evidence(pid, targets, mounts):
                details.setdefault(name, {})[line] = True
    for name in listening:
        print("\n".join(["socket " + listening[name]] + list(details.get(name, {}))))
    print("end")


main([os.path.realpath(path) for path in sys.argv[1:]])
