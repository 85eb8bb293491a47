"""Runs `upgrade plan` on nodes that are modelled from a cluster.conf.

The nodes are read-only systems whose tools print fixed answers, in the formats of RHEL 6. Each service runs on its best
node. A volume group with GFS2 is clustered, and DRBD below GFS2 has two primaries. Nothing listens on a port, and the
storage is empty. There are no block devices, so `plan` is told not to look for them.
"""

import os
import re
import shlex
import subprocess
import uuid
import xml.etree.ElementTree as ET
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path

from lab.conversion.expected import Cluster, Resource, atoi
from lab.conversion.files import ROOTS, program
from lab.legacy.cman_tool import DAEMON_STATUS

SSH = """#!/bin/bash
node=${@: -2:1}
exec unshare --mount --net --uts --pid --fork sh -ec 'cd "$0"; hostname "$1"
    mount -t overlay -o "lowerdir=$1:system" overlay root; mount --bind /dev/null root/dev/null
    exec chroot root env -i PATH=/usr/local/bin:/usr/bin sh -c "$2"' "${0%/*}" "${node#*@}" "${@: -1}"
"""
AGENT = """case $1 in meta-data) echo '<resource-agent name="{}"/>' ;; *) exit {} ;; esac"""
LSB_STOPPED = 3
ROOT_MOUNT = "rootfs / rootfs rw 0 0\n"
SUPERBLOCK = "Lock protocol: lock_dlm\nLock table: {}\n"
"""The end of `tunegfs2 -l` in gfs2-utils 3.5."""


def plan(
    cluster: Cluster, path: Path, work: Path, changes: Sequence[Mapping[str, str]] = (), further: Sequence[str] = ()
) -> subprocess.CompletedProcess[str]:
    """The driver finds the nodes through a stand-in for ssh. `changes` has further files for the first nodes."""
    (work / "root").mkdir(parents=True)
    (work / "system").symlink_to(ROOTS[0])
    _write(work / "ssh", SSH.encode())
    options = ["--ssh=root@node1", f"--output={work / 'plan'}", *further]
    options += ["--accept=devices-known", "--accept=lock-tables", "--old-programs-may-open-data=yes"]
    # The nodes run no PostgreSQL that could be asked.
    options.append("--accept=collation")
    # A node's root is a view of this host's files, whose size must not decide the result.
    options.append("--backup-exists")
    for number, name in enumerate(cluster.nodes, 1):
        options.append(f"--ssh-node={name}=root@node{number}")
        _write(work / f"node{number}/etc/cluster/cluster.conf", path.read_bytes())
        files = dict(_Node(cluster, name, number).files)
        files.update(changes[number - 1] if number <= len(changes) else {})
        for file, text in files.items():
            # These are links in Debian, which a directory would hide.
            merged = re.sub(r"^/(s?bin|lib)/", r"/usr/\1/", os.path.normpath(f"/./{file}"))
            _write(work / f"node{number}{merged}", text.encode())
    environment = os.environ | {"PATH": f"{work}:{os.environ['PATH']}"}
    command = [program(), "upgrade", "plan", *options]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=False)


def _write(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content)
    path.chmod(0o755)


def _owners(cluster: Cluster) -> dict[str, str]:
    """By running service. An exclusive one has its node to itself."""
    owners: dict[str, str] = {}
    reserved: set[str] = set()
    for service in cluster.services:
        taken = set(owners.values()) if service.exclusive else reserved
        if service.autostart and (free := [node for node in service.ranks if node not in taken]):
            owners[service.name] = min(free, key=service.ranks.__getitem__)
            if service.exclusive:
                reserved.add(owners[service.name])
    return owners


class _Node:
    def __init__(self, cluster: Cluster, name: str, number: int) -> None:
        self._cluster = cluster.root.get("name")
        self.files = defaultdict(str, {"/dev/null": "", "/proc/stat": "btime 1\n", "/proc/mounts": ROOT_MOUNT})
        self.files["/proc/sys/kernel/random/boot_id"] = f"{uuid.uuid4()}\n"
        self.files.update(dict.fromkeys(("/proc/1/maps", "/proc/2/maps"), ""))
        self.files["/sys/block/ram0/dev"] = "1:0\n"
        self.files["/sys/block/ram0/holders/.keep"] = ""
        self._answers: dict[str, dict[str, str]] = defaultdict(lambda: defaultdict(str))
        """By tool and by the pattern of its arguments. Any other call fails."""
        self._answers["pidof"]["init"] = "1\n"
        self._answers["virsh"]["list"] = " Id    Name                           State\n"
        self._answers["ps"]["*"] = "COMMAND\ninit\n"
        for file in ("/etc/init.d/cman", "/etc/init.d/rgmanager", "/usr/local/bin/chkconfig"):
            self._script(file, "exit 0")
        self._script("/usr/local/bin/awk", 'exec gawk "$@"')
        self._script("/usr/local/bin/blkid", 'echo "$3: UUID=\\"$(echo "$3" | cksum | tr " " -)\\""')
        self._script("/usr/share/cluster/script.sh", AGENT.format("script", 0))
        owners = _owners(cluster)
        self._add_cman(cluster, name, number)
        self._add_rgmanager(cluster, owners)
        # What is active comes last, and so decides for a resource that two services share.
        for service in sorted(cluster.services, key=lambda service: owners.get(service.name) == name):
            for resource in (*service.storage, *service.dropped, *service.resources):
                self._add(resource, is_active=owners.get(service.name) == name)
        self._add_drbd(cluster)
        for tool, answers in self._answers.items():
            cases = [f"{pattern}) printf %s {shlex.quote(text)} ;;" for pattern, text in answers.items()]
            self._script(f"/usr/local/bin/{tool}", "\n".join(['case "$*" in', *cases, "*) exit 1 ;; esac"]))

    def _script(self, path: str, text: str) -> None:
        self.files[path] = f"#!/bin/sh\n{text}\n"

    def _add_address(self, address: str) -> None:
        self._answers["ip"]["'-o addr'"] += f"2: eth0    inet {address}/24 scope global eth0\n"

    def _add_cman(self, cluster: Cluster, name: str, number: int) -> None:
        votes = sum(atoi(node.get("votes", "1")) for node in cluster.nodes.values())
        ids = {each: node.get("nodeid", str(index)) for index, (each, node) in enumerate(cluster.nodes.items(), 1)}
        if cluster.has_quorum_disk:
            votes += atoi(cluster.root.findall("quorumd")[0].get("votes", str(len(cluster.nodes) - 1)))
            ids["/dev/block/8:16"] = "0"
            self._answers["pidof"]["qdiskd"] = "2\n"
        is_pair = bool(cluster.root.findall("cman[@two_node='1']"))
        expected = max([votes, *(atoi(cman.get("expected_votes")) for cman in cluster.root.iterfind("cman"))])
        address = name if re.fullmatch(r"[\d.]+", name) else f"203.0.113.{number}"
        self._add_address(address)
        values: dict[str, object] = {
            "version": cluster.root.get("config_version"),
            "count": len(cluster.nodes),
            "expected": 1 if is_pair else expected,
            "votes": votes,
            "needed": 1 if is_pair else expected // 2 + 1,
            "name": name,
            "id": ids[name],
            "address": address,
        }
        self._answers["cman_tool"]["status"] = DAEMON_STATUS.format_map(defaultdict(str, values))
        for each, node_id in ids.items():
            self._answers["cman_tool"]["nodes"] += f"{node_id:>4}   M      8   2026-12-31 01:33:41  {each}\n"

    def _add_rgmanager(self, cluster: Cluster, owners: dict[str, str]) -> None:
        status = ET.Element("clustat")
        groups = ET.SubElement(status, "groups")
        for service in cluster.services:
            state = "started" if service.name in owners else "disabled"
            ET.SubElement(groups, "group", name=service.name, state_str=state, owner=owners.get(service.name, "none"))
        self._answers["clustat"]["-x"] = ET.tostring(status, encoding="unicode")

    def _add_drbd(self, cluster: Cluster) -> None:
        names = [element.get("resource", "") for element in cluster.root.iterfind(".//drbd[@resource]")]
        scripts = {Path(element.get("file", "")).name for element in cluster.root.iter("script")}
        mounts = [each for service in cluster.services for each in service.storage if each.is_gfs2]
        is_below_locks = "drbd" in scripts and bool(mounts or "clvmd" in scripts)
        if is_below_locks or any(mount.values["device"].startswith("/dev/drbd") for mount in mounts):
            names = names or ["r0"]
            self._answers["drbdadm"] = defaultdict(str, {"role*": "Primary/Primary", "dstate*": "UpToDate/UpToDate"})
        if names:
            self.files["/proc/drbd"] = ""
            self._answers["drbdadm"]["sh-resources"] = " ".join(names)

    def _add(self, resource: Resource, is_active: bool) -> None:
        values = resource.attributes
        status = 0 if is_active else LSB_STOPPED
        self._script(f"/usr/share/cluster/{resource.tag}.sh", AGENT.format(resource.tag, status))
        if resource.is_gfs2 and (group := re.match(r"/dev/(?:mapper/(\w+)-|(?!disk|drbd)([^/]+)/)", values["device"])):
            self._answers["pidof"]["clvmd"] = "3\n"
            self._answers["vgs"]["*vg_attr"] += f"  {group[1] or group[2]} wz--nc\n"
            self._answers["lvs"]["*segtype"] += f"  {group[1] or group[2]} linear\n"
            self._answers["pvs"]["*pv_name"] += f"  {group[1] or group[2]} /dev/sdb\n"
        match resource.tag:
            case "script":
                self._script(values["file"].split()[0], f"exit {status}")
            case "drbd":
                role = "Primary/Secondary" if is_active else "Secondary/Primary"
                self._answers["drbdadm"][shlex.quote(f"role {values['resource']}")] = role
                self._answers["drbdadm"]["dstate*"] = "UpToDate/UpToDate"
            case "lvm":
                volume = "/".join(values[key] for key in ("vg_name", "lv_name") if key in values)
                self._answers["lvs"]["*" + shlex.quote(f"lv_attr {volume}")] = "  -wi-ao" if is_active else "  -wi---"
                self._answers["lvs"]["*vg_uuid,*" + shlex.quote(f"_tags {volume}")] = f"  {values['vg_name']}-uuid;\n"
        if is_active:
            self._start(resource)

    def _start(self, resource: Resource) -> None:
        values = resource.attributes
        match resource.tag:
            case "ip":
                self._add_address(resource.values["ip"])
            case "fs" | "clusterfs" | "netfs" | "bind-mount":
                directory = os.path.normpath(values["mountpoint"])
                kind = values.get("fstype", "gfs2" if resource.is_gfs2 else "ext3")
                self.files[f"{directory}/data"] = ""
                self.files["/proc/mounts"] += f"{values.get('device', 'server:/')} {directory} {kind} rw 0 0\n"
                if resource.is_gfs2:
                    table = f"{self._cluster}:{Path(directory).name}"
                    # proto_name_show in Linux's fs/gfs2/sys.c.
                    self.files[f"/sys/fs/gfs2/{table}/lock_module/proto_name"] = "lock_dlm\n"
                    self._answers["tunegfs2"][shlex.quote(f"-l {values['device']}")] = SUPERBLOCK.format(table)
            case "vm":
                self._answers["virsh"]["list"] += f" 1     {values['name']}     running\n"
            case "samba":
                self.files[f"/var/run/cluster/samba/samba:{values['name']}/smbd-smb.conf.pid"] = "1\n"
            case "apache" | "mysql" | "named" | "openldap" | "postgres-8" | "tomcat-5" | "tomcat-6":
                self.files[f"/var/run/cluster/{resource.tag}/{resource.tag}:{values['name']}.pid"] = "1\n"
            case "oracledb" | "orainstance":
                self._answers["ps"]["*"] += f"ora_pmon_{values['name']}\n"
            case "oralistener":
                self._answers["ps"]["*"] += f"tnslsnr {values['name']} -inherit\n"
