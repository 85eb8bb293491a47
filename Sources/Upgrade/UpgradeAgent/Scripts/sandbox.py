"""The second stage of a test start: replaces the root with a disposable view of it, and gives up its privileges."""

import ctypes
import errno
import os
import re
import shutil
import stat
import struct
import sys
from typing import Dict, List, NamedTuple, Sequence

from . import network
from .system import (
    CHANGES,
    HOME,
    Fields,
    Outcome,
    Verdict,
    is_below,
    make_directory,
    next_stage,
    ownership,
    run,
    run_stage,
    text_of,
)

# One tmpfs holds all that is written. It covers a directory that exists anyway, so that none is left behind.
STAGE = "/sys"
ROOT = STAGE + "/root"
COPIES = "/var/lib/ringbridge-test-data"
REPLACED = ("/proc", "/sys", "/dev", "/run", "/tmp", "/boot", COPIES)
LOCAL_TYPES = ("ext2", "ext3", "ext4", "xfs", "btrfs", "zfs", "f2fs", "overlay")
SYSTEM_DIRECTORIES = ("/", "/usr", "/usr/local", "/etc", "/var", "/var/log")
DEVICES = {"null": (1, 3), "zero": (1, 5), "full": (1, 7), "random": (1, 8), "urandom": (1, 9)}
DEVICE_LINKS = {"fd": "/proc/self/fd", "stdin": "fd/0", "stdout": "fd/1", "stderr": "fd/2", "ptmx": "pts/ptmx"}
# None of these lets a program mount, make a device, load a module, set the clock, reboot, or outrank corosync.
CAPABILITIES = (
    "audit_write chown dac_override fowner fsetid ipc_lock ipc_owner kill lease net_admin net_bind_service "
    "net_broadcast net_raw setfcap setgid setpcap setuid sys_chroot sys_ptrace sys_resource"
).split()
# By machine, for each of its AUDIT_ARCH values, the numbers of add_key, request_key and keyctl. Bit 30 means x32.
KEY_CALLS: Dict[str, Dict[int, Sequence[int]]] = {
    "x86_64": {0xC000003E: (248, 249, 250, 0x400000F8, 0x400000F9, 0x400000FA), 0x40000003: (286, 287, 288)},
    "aarch64": {0xC00000B7: (217, 218, 219), 0x40000028: (309, 310, 311)},
    "ppc64le": {0xC0000015: (269, 270, 271)},
    "s390x": {0x80000016: (278, 279, 280), 0x16: (278, 279, 280)},
}
# linux/filter.h, linux/seccomp.h and linux/prctl.h
BPF_LOAD, BPF_JUMP_IF_EQUAL, BPF_RETURN = 0x20, 0x15, 0x06
OFFSET_OF_NUMBER, OFFSET_OF_ARCHITECTURE = 0, 4
SECCOMP_RET_ERRNO, SECCOMP_RET_ALLOW = 0x50000, 0x7FFF0000
PR_SET_SECCOMP, SECCOMP_MODE_FILTER = 22, 2


class Mount(NamedTuple):
    path: str
    device: str
    kind: str
    options: List[str]


def mount(*arguments: str) -> None:
    run("mount", "--no-mtab", *arguments)


def unescaped(path: str) -> str:
    return re.sub(r"\\([0-7]{3})", lambda match: chr(int(match.group(1), 8)), path)


def visible_mounts() -> List[Mount]:
    """Each follows its parent."""
    found = {}
    for row in [line.split(" ") for line in text_of("/proc/self/mountinfo").split("\n") if line]:
        path = unescaped(row[4])
        found[path] = Mount(path, row[2], row[row.index("-") + 1], row[5].split(","))
    return sorted(each for each in found.values() if not is_below(each.path, REPLACED))


def local_mounts(mounts: Sequence[Mount], shared: Sequence[str]) -> List[Mount]:
    """An overlay keeps its file system busy. A script may have mounted a shared one, so only those of a boot count."""
    rows = [line.partition("#")[0].split() for line in text_of("/etc/fstab").splitlines()]
    at_boot = [unescaped(row[1]).rstrip("/") for row in rows if len(row) > 3 and "noauto" not in row[3].split(",")]
    candidates = [each for each in mounts if not is_below(each.path, shared)]
    devices = {each.device for each in candidates if each.path in at_boot}
    devices -= {each.device for each in mounts if each.path in shared}
    devices |= {each.device for each in candidates if each.path in SYSTEM_DIRECTORIES}
    return [
        each
        for each in candidates
        if each.path == "/" or each.kind == "tmpfs" or (each.kind in LOCAL_TYPES and each.device in devices)
    ]


def overlay(source: str, target: str, name: str) -> None:
    """Unlike a bind mount, an overlay passes on neither writes nor connections to sockets."""
    upper = f"{STAGE}{CHANGES}/{name}"
    work = f"{STAGE}/work/{name}"
    make_directory(upper, ownership(source))
    os.makedirs(work)
    os.makedirs(target, exist_ok=True)
    # The options cannot quote every path.
    os.symlink(source, work + ".lower")
    mount("-t", "overlay", "-o", f"nodev,lowerdir={work}.lower,upperdir={upper},workdir={work}", "test-start", target)


def add_devices() -> None:
    for name, numbers in DEVICES.items():
        os.mknod(f"{ROOT}/dev/{name}", stat.S_IFCHR, os.makedev(*numbers))
        os.chmod(f"{ROOT}/dev/{name}", 0o666)
    for name, target in DEVICE_LINKS.items():
        os.symlink(target, f"{ROOT}/dev/{name}")
    make_directory(ROOT + "/dev/shm", ownership("/dev/shm"))
    os.mkdir(ROOT + "/dev/pts")
    mount("-t", "devpts", "-o", "newinstance,ptmxmode=666", "devpts", ROOT + "/dev/pts")


def protect_proc() -> None:
    """Root needs no capability to write to sysrq-trigger, or to most settings of the kernel."""
    for path in ("/proc/sys/net/ipv4", "/proc/sys/net/ipv6"):
        if os.path.exists(path):
            mount("--bind", path, path)
    for entry in list(os.scandir("/proc")):
        if entry.name.isdigit() or entry.is_symlink():
            continue
        if entry.is_dir() or entry.stat().st_mode & stat.S_IWUSR:
            mount("--rbind", entry.path, entry.path)
            mount("-o", "remount,bind,ro", entry.path)


def hide_keyrings() -> None:
    """A new session keyring would leave root those of each user, so the kernel now seems to have no keyrings at all."""
    machine = os.uname().machine
    if machine not in KEY_CALLS:
        raise Outcome(Verdict.UNKNOWN, f"a test start cannot protect the node's keyrings on {machine}")
    program = []
    for architecture, numbers in KEY_CALLS[machine].items():
        program += [(BPF_LOAD, 0, 0, OFFSET_OF_ARCHITECTURE)]
        program += [(BPF_JUMP_IF_EQUAL, 0, 1 + 2 * len(numbers), architecture), (BPF_LOAD, 0, 0, OFFSET_OF_NUMBER)]
        for number in numbers:
            program += [(BPF_JUMP_IF_EQUAL, 0, 1, number), (BPF_RETURN, 0, 0, SECCOMP_RET_ERRNO | errno.ENOSYS)]
    program += [(BPF_RETURN, 0, 0, SECCOMP_RET_ALLOW)]
    code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *each) for each in program))
    header = struct.pack("HP", len(program), ctypes.addressof(code))
    # With CAP_SYS_ADMIN, this does not need no_new_privs, which would disable the service's setuid programs.
    if ctypes.CDLL(None, use_errno=True).prctl(PR_SET_SECCOMP, ctypes.c_ulong(SECCOMP_MODE_FILTER), header) != 0:
        raise Outcome(Verdict.UNKNOWN, f"seccomp cannot protect the node's keyrings: {os.strerror(ctypes.get_errno())}")
    for path in ("/proc/keys", "/proc/key-users"):
        if os.path.exists(path):
            mount("--bind", "/dev/null", path)


def add_storage(mounts: Sequence[str]) -> None:
    """Agents and scripts check that their storage is a mount point."""
    for index, path in enumerate(mounts):
        source = f"{HOME}/storage/{index}"
        os.makedirs(source, exist_ok=True)
        try:
            os.makedirs(path, exist_ok=True)
        except OSError as error:
            raise Outcome(Verdict.FAILED, f"{path} cannot be a mount point", [str(error)]) from None
        mount("--bind", source, path)


def restrictions(each: Mount, request: Fields) -> List[str]:
    """Those of the real file system, which the overlay would hide."""
    options = [option for option in each.options if option in ("ro", "noexec", "nosuid")]
    space = os.statvfs(each.path)
    if (space.f_blocks and not space.f_bavail) or (space.f_files and not space.f_favail):
        request["full"].append(each.path)
        options.append("ro")
    return options


def isolate(request: Fields) -> None:
    if os.getpid() != 1:
        raise Outcome(Verdict.UNKNOWN, "unshare has made no namespaces")
    mounts = visible_mounts()
    local = local_mounts(mounts, [os.path.realpath(path) for path in request["sharedMounts"]])
    storage = sorted({path for service in request["services"] for path in service["mounts"]})
    request["hidden"] = [each.path for each in mounts if each not in local and each.path not in storage]
    request["copied"] = [path for path in storage if os.path.isdir(COPIES + path)]
    request["layers"] = [each.path for each in local]
    request["full"] = []

    mount("-t", "tmpfs", "-o", f"mode=755,size={request['memory'] // 2}", "test-start", STAGE)
    shutil.move(sys.argv[1], STAGE + HOME)
    restricted = {}
    for index, each in enumerate(local):
        if os.path.isdir(each.path):
            overlay(each.path, ROOT + each.path, str(index))
            restricted[each.path] = restrictions(each, request)
        elif os.path.isfile(each.path) and is_below(each.path, ["/etc"]):
            shutil.copy(each.path, ROOT + each.path, follow_symlinks=False)
    for path in request["copied"]:
        overlay(COPIES + path, f"{STAGE}{HOME}/storage/{storage.index(path)}", f"copy{storage.index(path)}")
    for path in ("/run", "/tmp", "/dev"):
        make_directory(STAGE + path, ownership(path))
        os.makedirs(ROOT + path, exist_ok=True)
        mount("--rbind", STAGE + path, ROOT + path)
    add_devices()
    mount("-t", "proc", "proc", ROOT + "/proc")
    mount("-t", "sysfs", "-o", "ro", "sysfs", ROOT + "/sys")
    os.mkdir(ROOT + HOME + "/former")
    run("pivot_root", ROOT, ROOT + HOME + "/former")
    os.chdir("/")
    run("umount", "--no-mtab", "--lazy", HOME + "/former")
    # This fails if the node's own root is still there.
    os.rmdir(HOME + "/former")

    network.imitate(request["network"], request["addresses"])
    protect_proc()
    hide_keyrings()
    add_storage(storage)
    # The name may come from DNS.
    with open("/etc/hosts", "a") as file:
        file.write("\n" + request["ownName"])
    for path, options in restricted.items():
        if options:
            mount("-o", ",".join(["remount", "bind", "nodev"] + options), path)
    dropped = ",".join("-" + name for name in run("setpriv", "--list-caps").split() if name not in CAPABILITIES)
    command = ["setpriv", "--bounding-set=" + dropped, "--inh-caps=" + dropped] + next_stage("trial", HOME, request)
    os.execvp(command[0], command)


if __name__ == "__main__":
    run_stage(isolate)
