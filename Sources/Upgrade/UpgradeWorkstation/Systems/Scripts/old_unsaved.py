"""Names the site's directories and files of which neither a package nor the record has a copy."""

import os
import re
import stat

from node_text import names_in, read
from old_files import walk
from old_packages import Packages  # noqa: F401
from path_kinds import COMMON, DISPOSABLE, DISTRIBUTION, RUNTIME, SYSTEM, ancestors, is_within

# The tools of every system write these.
GENERATED = re.compile(
    r".*(\.py[co]|/__pycache__|/lost\+found)$|/usr/.*[./]cache$|/usr/share/(mime|info/dir)$|/var/cache/man$"
    r"|/var/lib/(pam|ucf|python|shells\.state|(sgml|xml)-\w+|insserv|initramfs-tools|alternatives|man-db|vim)$"
    r"|/var/lib/(u?random(-seed)?|logrotate(\.status)?|[ms]locate|dhclient|plymouth|stateless|readahead|prelink)$"
    r"|/var/lib/(ntp|chrony|rhsm|authconfig|dbus|hal|polkit-1|PackageKit|udisks|sudo|ricci|openais|misc/prelink\.\w+)$"
    r"|/var/(db/sudo|spool/(anacron|abrt|plymouth|up2date)|cache/(debconf|apparmor|hald|logwatch))$"
    r"|/var/(log/(sa|audit|journal|anaconda|prelink|ConsoleKit|rhsm)|backups/(dpkg|apt|alternatives)\.[^/]*)$"
    r"|/\.(autofsck|autorelabel|readahead\w*)$|/root/(anaconda-ks\.cfg|install\.log[^/]*|\.t?cshrc)$"
    r"|/(root|home/[^/]+)/\.(\w*history|viminfo|lesshst|cache|rnd|Xauthority|sudo_as\w+|ssh/known_hosts(\.old)?)$"
)
HOME = re.compile("/home/[^/]+/")
KERNELS_OWN = re.compile(r"(?m)^\S+ (\S+) (?:proc|sysfs|cgroup2?|devpts|\w*(?:config|debug|pipe|selinux)fs) ")
# With more files than this, their directory is named instead.
FILES_BY_NAME = 3
ENTRIES_BELOW_MOUNT_POINT = 1000
# A directory with more entries is the site's, whatever they are.
ENTRIES_OF_A_TOOL = 50
LOCAL_DISK = re.compile(r"(?m)^[ \t]*((?:/dev/|LABEL=|UUID=)\S+)[ \t]+(/\S*)[ \t]+(?:ext\d|xfs|reiserfs|jfs|btrfs)\b")


def is_directory(path):
    # type: (str) -> bool
    """Without following a link, which may lead to a share that hangs."""
    try:
        return stat.S_ISDIR(os.lstat(path).st_mode)
    except EnvironmentError:
        return False


def is_generated(path):
    # type: (str) -> bool
    """Whether a tool has written the file, or useradd has copied it."""
    if [above for above in ancestors(path) if GENERATED.match(above)]:
        return True
    model = HOME.sub("/etc/skel/", path)
    return model != path and os.path.isfile(model) and not os.path.islink(path) and read(model) == read(path)


def unmounted_data(shared, foreign):
    # type: (list[str], list[str]) -> dict[str, str]
    """By path, the reason: local files below the mount points in `shared`, and the disks that only /etc/fstab shows."""
    mounted = [line.split()[1].replace("\\040", " ") for line in read("/proc/mounts").splitlines()]
    found = {}
    for path in shared:
        if path not in mounted and not is_within(path, foreign + [each for each in shared if each in mounted]):
            entries = walk(path, mounted, ENTRIES_BELOW_MOUNT_POINT)
            if [status for _, status in entries if not stat.S_ISDIR(status.st_mode)]:
                found[path] = "is not mounted on this node, but has local files"
    for device, path in LOCAL_DISK.findall(read("/etc/fstab")):
        path = os.path.normpath(path.replace("\\040", " "))
        if path not in mounted and path not in shared:
            found[path] = "is not mounted, so what %s holds is unknown" % device
    return found


class Unsaved:
    def __init__(self, packages, covered, mounts):
        # type: (Packages, list[str], list[str]) -> None
        """`covered` are saved, or named already. `mounts` are not entered, but what lies beside them is local."""
        self.packages = packages
        mounts = mounts + KERNELS_OWN.findall(read("/proc/mounts"))
        self.mounts = mounts
        self.covered = dict.fromkeys(covered + mounts + ["/etc"])
        # By path, the reason.
        self.found = {}  # type: dict[str, str]
        # Neither a package nor a service need own the directories above its files.
        self.parents = {}  # type: dict[str, None]
        for directory in dict.fromkeys([path[: path.rfind("/")] for path in list(packages.owners) + covered + mounts]):
            self.parents.update(dict.fromkeys(ancestors(directory)))
        self.knows_distribution = bool(packages.owner("/usr"))
        if not self.knows_distribution:
            self.found["/usr"] = "belongs to no package, so the site's files in it cannot be told from the system's"
        pending = [""]
        for directory in pending:
            pending += self.search(directory)

    def is_settled(self, path):
        # type: (str) -> bool
        """Most paths are a package's files. One that has a checksum needs no access to the disk."""
        if path in self.covered or self.packages.digests.get(path, "").strip("0"):
            return True
        if path in self.packages.owners and not is_directory(path):
            return True
        if not self.knows_distribution and path != "/usr" and DISTRIBUTION.match(path):
            return True
        return bool(SYSTEM.match(path) or RUNTIME.match(path) or GENERATED.match(path))

    def has_own_files(self, directory):
        # type: (str) -> bool
        entries = walk(directory, self.mounts, ENTRIES_OF_A_TOOL)
        files = [path for path, status in entries if not stat.S_ISDIR(status.st_mode) and not is_generated(path)]
        return len(entries) > ENTRIES_OF_A_TOOL or bool(files)

    def search(self, directory):
        # type: (str) -> list[str]
        """Returns the directories in it that the site shares with the system. Any other is named as a whole."""
        shared = []
        files = []
        for path in [directory + "/" + name for name in names_in(directory or "/")]:
            if self.is_settled(path):
                continue
            try:
                status = os.lstat(path)
            except EnvironmentError:
                continue
            if stat.S_ISDIR(status.st_mode):
                if path in self.parents or COMMON.match(path) or self.packages.owner(path):
                    shared.append(path)
                elif self.has_own_files(path):
                    self.found[path] = "is named by no service"
            elif stat.S_ISREG(status.st_mode) and status.st_size:
                if not (self.packages.owner(path) or DISPOSABLE.match(path)):
                    files.append(path)
        if directory and len(files) > FILES_BY_NAME:
            self.found[directory] = "has %d files of no package and no service, such as %s" % (len(files), files[0])
        else:
            self.found.update(dict.fromkeys(files, "is named by no service"))
        return shared
