"""The packages of an old node, from rpm or from dpkg's files."""

import os
import re
import sys

from node_text import decode, digest, names_in, ordered, read

DPKG = "/var/lib/dpkg"
LIST_LIMIT = 64 << 20
RPM_QUERY = r"rpm -qa --qf 'package %{NAME} %{VERSION}-%{RELEASE}\n[file %{FILEMD5S} %{FILENAMES}\n]'"
ALGORITHMS = {32: "md5", 64: "sha256"}
# Every system has its own, and the cluster stack is replaced.
BASE = re.compile(
    "(%s)$"
    % "|".join(
        r"""
        filesystem setup base-\w+ bash dash coreutils(-libs)? debianutils findutils diffutils grep sed [gm]awk gzip tar
        glibc.* libc6 libc-bin libgcc.* libstdc.* zlib.* libselinux.* (lib)?pam.* nss.* ncurses.* locales tzdata
        util-linux.* bsdutils mount login passwd shadow-utils procps hostname which iproute2? [Ss]ys[Vv]init.* upstart
        initscripts init-system-helpers chkconfig .*lsb.* systemd.* dbus.* udev kernel.* module-init-tools rpm yum dpkg
        apt openssh(-server)? cron.* vixie-cron r?syslog sysklogd cman ccs rgmanager openais corosync.* pacemaker.*
        resource-agents.* fence.* lvm2.* gfs.* drbd.* qemu.*
        """.split()
    )
)


class Packages:
    def __init__(self):
        # type: () -> None
        self.versions = {}  # type: dict[str, str]
        self.owners = {}  # type: dict[str, str]
        self.digests = {}  # type: dict[str, str]
        self.settings = {}  # type: dict[str, list[str]]
        self.sharers = {}  # type: dict[str, list[str]]
        self.modules = {}  # type: dict[str, str]
        self.read_dpkg()
        if not self.versions and names_in("/var/lib/rpm"):
            self.read_rpm()

    def read_rpm(self):
        # type: () -> None
        pipe = os.popen(RPM_QUERY)
        name = ""
        for line in getattr(pipe, "buffer", pipe):
            # For a package without files, RHEL 5 prints this word and no newline (rpmdb/header.c:3318 in rpm 4.4.2.3).
            fields = re.sub(r"^(\(none\))+", "", decode(line)).rstrip("\n").split(" ", 2)
            if len(fields) == 3 and fields[0] == "package":
                name = fields[1]
                self.versions[name] = fields[2]
            elif len(fields) == 3 and fields[0] == "file":
                self.add(fields[2], name)
                self.digests[fields[2]] = fields[1]
        if pipe.close() or not self.versions:
            sys.exit("`rpm -qa` fails, or lists no package")

    def read_dpkg(self):
        # type: () -> None
        for entry in read(DPKG + "/status", LIST_LIMIT).split("\n\n"):
            fields = dict(re.findall(r"(?m)^(Package|Status|Version): (.*)", entry))
            if fields.get("Status", "").endswith(" installed"):
                self.versions[fields["Package"]] = fields.get("Version", "")
                self.digests.update(dict(re.findall(r"(?m)^ (/\S+) ([0-9a-f]{32})", entry)))
        for file in names_in(DPKG + "/info"):
            name = file[: -len(".list")].split(":")[0]
            if file.endswith(".list") and name in self.versions:
                for path in read("%s/info/%s" % (DPKG, file), LIST_LIMIT).splitlines():
                    self.add(path, name)

    def add(self, path, name):
        # type: (str, str) -> None
        self.owners[path] = name
        if path.startswith("/etc/"):
            self.settings.setdefault(name, []).append(path)
            self.sharers.setdefault(path, []).append(name)
        elif "-packages/" in path or path.endswith(".pm"):
            module = re.search(r"-packages/(\w+)", path) or re.search(r"/([A-Z][\w/]*)\.pm$", path)
            if module:
                self.modules[module.group(1).replace("/", "::")] = name

    def listed(self, path):
        # type: (str) -> str
        """The name that a package has for `path`, which may lead through another link."""
        for name in (path, re.sub("^/usr", "", path), path.replace("/etc/init.d/", "/etc/rc.d/init.d/")):
            if name in self.owners and (name == path or os.path.realpath(name) == os.path.realpath(path)):
                return name
        return ""

    def owner(self, path):
        # type: (str) -> str
        return self.owners.get(self.listed(path), "")

    def is_stock(self, path):
        # type: (str) -> bool
        """Whether the file is as its package has installed it."""
        if os.path.islink(path):
            return bool(self.owner(path))
        known = self.digests.get(self.listed(path), "")
        return len(known) in ALGORITHMS and os.path.isfile(path) and digest(path, ALGORITHMS[len(known)]) == known

    def is_edited(self, path):
        # type: (str) -> bool
        """Whether a package's text file is known to have changed. prelink changes the programs of a sound system."""
        has_digest = len(self.digests.get(self.listed(path), "")) in ALGORITHMS
        return has_digest and not self.is_stock(path) and "\0" not in read(path)

    def configuration(self, name):
        # type: (str) -> list[str]
        """The paths in /etc of a server's package, and of those split off from it. No other software has them."""
        stem = re.sub("-(server|bin|core|tools).*", "", name)
        paths = []  # type: list[str]
        for relative in ordered([name, stem, stem + "-common", stem + "-libs", stem + "-server"]):
            paths += self.settings.get(relative, [])
        return [path for path in paths if stem in path or not [n for n in self.sharers[path] if stem not in n]]

    def is_customised(self, path):
        # type: (str) -> bool
        """Whether the site has changed the file, or has added one to the directory."""
        if os.path.isdir(path) and not os.path.islink(path):
            return bool([name for name in names_in(path) if not self.owner(path + "/" + name)])
        return not self.is_stock(path)
