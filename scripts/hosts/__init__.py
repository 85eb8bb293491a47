"""Hosts in namespaces of one machine, on which commands run as an operator types them: for scripts/test-guide.

A host has its own network, processes and name. It sees the machine's /etc and /usr, and what it changes there stays in its own memory.
`systemctl` and `scp` are the stand-ins of this folder. No namespace has a name: each lasts as long as a pipe from the script is open, and
takes its processes and mounts along, however the script ends.
"""
import contextlib
import importlib.machinery
import importlib.util
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent

# Processes, tables and the like are those of bench-ring, which has no name that `import` takes.
loader = importlib.machinery.SourceFileLoader("bench_ring", str(ROOT / "scripts/bench-ring"))
bench_ring = importlib.util.module_from_spec(importlib.util.spec_from_loader(loader.name, loader))
loader.exec_module(bench_ring)
PROGRAM, Program, run = bench_ring.PROGRAM, bench_ring.Program, bench_ring.run

# Seconds for anything that has to happen; only a run that fails waits for so long.
PATIENCE = 180

# The first process of a host. Arguments: its name, its folder, the folder of the stand-ins.
BOOT = """
hostname "$1"
for place in /run /dev/shm; do mount -t tmpfs tmpfs $place; done
for place in /etc /usr; do
    mkdir -p /run/changed$place /run/work$place
    mount -t overlay overlay -o lowerdir=$place,upperdir=/run/changed$place,workdir=/run/work$place $place
done
install "$3/systemctl" "$3/scp" /usr/bin/
ln -s "$2/.." /run/hosts
mount --bind "$2/srv" /srv
for place in /var/lib /var/log /etc/corosync /etc/systemd/system /etc/dpkg; do mount -t tmpfs tmpfs $place; done
mkdir -p /run/systemd/system /run/services /var/lib/corosync /var/lib/dpkg
echo booted
cat
exit
"""


class Failure(Exception):
    """Something did not hold."""


def eventually(check):
    """Repeats `check` until it raises no Failure."""
    limit = time.monotonic() + PATIENCE
    while True:
        try:
            return check()
        except Failure:
            if time.monotonic() > limit:
                raise
        time.sleep(0.2)


def require(condition, otherwise):
    if not condition:
        raise Failure(otherwise)


class Host:
    def __init__(self, name, folder):
        self.name = name
        (folder / "srv").mkdir(parents=True)
        spaces = ["--net", "--mount", "--ipc", "--uts", "--pid"]
        self.holder = Program(["unshare", *spaces, "--kill-child", "--mount-proc", "bash", "-ec", BOOT, "boot", name, folder, HERE])
        self.holder.wait(0, ["booted"])
        self.pid = self.holder.process.pid
        self.enter = ["nsenter", "-t", str(self.pid), *spaces[:-1], f"--pid=/proc/{self.pid}/ns/pid_for_children"]

    def file(self, path):
        """A file of the host, as the script reaches it."""
        return pathlib.Path(f"/proc/{self.pid}/root{path}")

    def run(self, command, folder="/"):
        """What a line for the shell has said; it must succeed."""
        result = subprocess.run(
            self.enter + ["env", "-C", folder, "LC_ALL=C", "PATH=/usr/sbin:/usr/bin:/sbin:/bin", "bash", "-ec", command],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=2 * PATIENCE,
        )
        require(result.returncode == 0, f"{self.name}: `{command}` ended with {result.returncode}:\n{result.stdout}")
        return result.stdout

    def start(self, *arguments):
        return Program(self.enter + list(arguments))

    def require_members(self, ids):
        """The host's corosync has quorum, with these members."""
        answer = self.run("corosync-quorumtool")
        members = sorted(int(each) for each in re.findall(r"^ +(\d+) +1 ", answer, re.M))
        require(members == sorted(ids) and re.search(r"Quorate: +Yes", answer), f"{self.name}: no quorum of {sorted(ids)}:\n{answer}")

    def show_logs(self):
        for log in sorted(self.file("/run/services").glob("*.log")):
            print(f"--- {self.name}: {log.stem}", *log.read_text(errors="replace").splitlines()[-40:], sep="\n")

    def end(self):
        self.holder.process.stdin.close()
        self.holder.process.wait()


class Network:
    """Hosts at one switch, which leads nowhere else."""

    def __init__(self, folder):
        self.folder, self.hosts = folder, []
        self.switch = Host("switch", folder / "switch")
        self.switch.run("ip link add br0 up type bridge mcast_snooping 0")

    def add_host(self, name, address):
        host = Host(name, self.folder / name)
        self.hosts.append(host)
        run("nsenter", "-t", str(self.switch.pid), "--net",
            "ip", "link", "add", "name", name, "up", "master", "br0", "type", "veth", "peer", "name", "eth0", "netns", str(host.pid))
        host.run(f"ip link set lo up; ip address add {address}/16 broadcast + dev eth0; ip link set eth0 up")
        return host

    def build_client(self):
        """The program that uses corosync's process groups."""
        path = self.folder / "cpg-client"
        run("cc", "-o", path, ROOT / "Tests/Command/InteropTests/Client/cpg-client.c", "-lcpg")
        return path


@contextlib.contextmanager
def network(programs):
    """A Network for the time of a script, which needs `programs`. A failure ends the script, with the last lines of every log."""
    bench_ring.check_requirements(programs)
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="ringbridge-hosts-") as folder:
        made = Network(pathlib.Path(folder))
        try:
            yield made
        except (Failure, subprocess.SubprocessError, SystemExit) as failure:
            for host in made.hosts:
                host.show_logs()
            raise SystemExit(str(failure))
        finally:
            for host in made.hosts + [made.switch]:
                host.end()


def corosync_conf(cluster, addresses, totem=""):
    """A ring over udpu of the nodes in `addresses`, by id. The machine is shared: nobody gets real-time priority."""
    nodes = "".join(f" node {{\n  nodeid: {node}\n  name: node{node}\n  ring0_addr: {at}\n }}\n" for node, at in addresses.items())
    return (
        f"totem {{\n version: 2\n cluster_name: {cluster}\n transport: udpu\n{totem}}}\nnodelist {{\n{nodes}}}\n"
        "quorum {\n provider: corosync_votequorum\n}\nsystem {\n sched_rr: no\n}\n"
        "logging {\n to_stderr: yes\n to_syslog: no\n timestamp: on\n}\n"
    )


class Sender:
    """Gives a program the line `command(number)` ten times a second, numbered from 1 on, until it is stopped or the program ends."""

    def __init__(self, program, command):
        self.count, self._stopped = 0, threading.Event()
        self._thread = threading.Thread(target=self._send, args=(program, command), daemon=True)
        self._thread.start()

    def _send(self, program, command):
        with contextlib.suppress(BrokenPipeError):
            while not self._stopped.wait(0.1):
                program.say(command(self.count + 1))
                self.count += 1

    def stop(self):
        self._stopped.set()
        self._thread.join(PATIENCE)
