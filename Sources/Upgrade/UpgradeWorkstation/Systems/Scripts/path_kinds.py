"""What a path's name says about it, on the old systems and on the new ones."""

import re
import stat


def _trees(patterns):
    # type: (str) -> re.Pattern[str]
    return re.compile("(%s)(/|$)" % "|".join(patterns.split()))


# It describes the system or the cluster stack, and so never goes from an old system to a new one. rgmanager's agents
# generate their files in /etc/cluster/TYPE/TYPE:NAME.
SYSTEM = _trees(r"""
    /(boot|dev|proc|sys|selinux|tmp) /(usr/)?lib(64)?/(modules|firmware|systemd|udev|locale|gconv|security)
    /etc/(passwd|group|shadow|gshadow|subuid|subgid|sudoers|login\.defs|shells|securetty|skel)(-|\.d)?
    /etc/(ssh/(sshd?_config(\.d)?|sshrc|ssh_host_((rsa|dsa|ecdsa|ed25519)_)?key[^/]*)|security/(opasswd|[^/]+\.d))
    /etc/(fstab|mtab|crypttab|inittab|init|rc|rc\.local|rc\.sysinit|rc.\.d|systemd|udev|lvm|blkid|iscsi|machine-id)
    /etc/(ld\.so|pam|grub2?|modprobe|modules|multipath|mdadm|drbd|dracut|sysctl|yum|(ana)?cron(tab)?)([._-][^/]*)?
    /etc/(hosts|host\.conf|hostname|resolv\.conf|nsswitch\.conf|gai\.conf|networks?|NetworkManager|services|protocols)
    /etc/(bashrc|bash\.bashrc|environment|inputrc|localtime|timezone|adjtime|locale\.\w+|issue|motd)(\.d)?
    /etc/([^/]*-release|debian_version|alternatives|apt|dpkg|dnf|rpm|selinux|apparmor(\.d)?|audit|ufw|firewalld)
    /etc/((r?syslog|logrotate)\.conf|profile|prelink\.[^/]*|tmpfiles\.d|exports|corosync|pacemaker|ringbridge)
    /etc/rc\.d/rc[^/]*
    /etc/cluster/(\.?cluster\.conf[^/]*|cman-notify\.d|[^/]+/[^/]+:[^/]*)
    /etc/sysconfig/(network(ing|-[^/]*)?|init|i18n|clock|keyboard|kernel|grub|selinux|ip6?tables[^/]*|authconfig|sshd)
    /etc/sysconfig/(cman|cluster|rgmanager|corosync|pacemaker) /etc/default/(rcS|locale|grub|useradd|ssh|nss)
    /etc/(pki|ssl)/(.*/)?(ca-bundle[^/]*|ca-certificates\.crt|ca-trust|openssl\.cnf|nssdb|rpm-gpg)
    /var/(lib|log|cache|db)/(rpm|dpkg|apt|yum|dnf|systemd|nscd|sss|nfs|cluster[^/]*|corosync|pacemaker|ringbridge[^/]*)
    /var/cache/(fontconfig|ldconfig|man) /var/log/(messages|secure|wtmp|btmp|lastlog) /var/spool/cron
    /(var/)?run/(cluster|systemd|nscd|dbus|user)
    /usr/share/cluster /root/\.(bash[^/]*|profile) /root/\.ssh/authorized_keys2?
""")
# A site may keep a service's files in these directories of the system, without harm to a node's boot or logins. Only a
# file of no package goes to a new system, where it replaces none.
_GUARDED = r"/etc/(ssh|security|profile\.d|logrotate\.d|r?syslog\.d|dbus-1)"
GUARDED = _trees(_GUARDED)
# Many programs share these directories, so none is taken as a whole.
COMMON = re.compile(
    "(%s)$"
    % "|".join(
        r"""
        / /(home|media|mnt|opt|root|srv|usr|usr/local|var|run|run/lock) /root/\.ssh
        (/usr|/usr/local)?/(s?bin|etc|games|include|lib|lib32|lib64|libexec|man|share|src|var)
        /var/(cache|db|empty|lib|local|lock|log|mail|opt|run|spool|tmp)
        /etc/(cluster|default|sysconfig|opt|rc\.d|(rc\.d/)?init\.d|xinetd\.d|(pki|pki/tls|ssl)(/certs|/private)?)
        """.split()
        + [_GUARDED]
    )
)
DISTRIBUTION = _trees(r"/(s?bin|lib|lib32|lib64) /usr(?!/local(/|$))")
RUNTIME = _trees("/run /var/run /var/lock")
# Every program writes to these, and any client may have chosen what their files say.
DISPOSABLE = _trees("/var/(cache|log|tmp)")
# Such a file is saved and copied like any other, but says nothing about a node's settings.
LOGS = re.compile(r".*(/logs?|/logs?/[^/]*([._-]log|\.out)[^/]*|\.(log|out|err))$")
INIT_FUNCTIONS = re.compile(r".*/init\.d/functions$")
KEYS = re.compile(r".*/\.ssh/authorized_keys2?$")
SETTINGS = re.compile(KEYS.pattern + r"|.*(/(etc|conf|config)/|\.(conf|cnf|cf|cfg|ini|env|properties|ora|ya?ml|sh)$)")
# On a file system other than that of /var/lib, it has the drafts and the files that a copy has replaced.
HOLDING = ".cluster-preparation"
PASSWORDS = re.compile(r".*/[^/]*(passw|passdb|sasldb)[^/]*$")
CODE = re.compile(r".*\.(py[co]?|p[lm]|rb|php|jar|class|so(\.[\d.]+)?)$")
PROGRAM_STARTS = ("#!", "\x7fELF")
# SQLite creates and removes these beside a database that it has open.
COMPANION = re.compile("-(journal|wal|shm)$")


def ancestors(path):
    # type: (str) -> list[str]
    """From the top down to `path` itself, without /."""
    parts = path.split("/")
    return ["/".join(parts[:count]) for count in range(2, len(parts) + 1)]


def is_within(path, directories):
    # type: (str, list[str]) -> bool
    return bool([directory for directory in directories if (path + "/").startswith(directory + "/")])


def own_tree(path):
    # type: (str) -> str
    """The highest directory above `path` that belongs to one application, or else `path`."""
    return ([above for above in ancestors(path) if not COMMON.match(above)] + [path])[0]


def is_numbered(path, stem):
    # type: (str, str) -> bool
    """Whether a program that was given the name `stem` may have made `path` from it, with a number or a date."""
    return path.startswith(stem) and bool(re.match(r"[._-]\d[^/]*$", path[len(stem) :]))


def has_program(mode, start):
    # type: (int, str) -> bool
    """`start` is the beginning of the file. Data may be executable too, as on a share of Samba's."""
    return bool(mode & stat.S_IXUSR and [each for each in PROGRAM_STARTS if start.startswith(each)])


def may_be_written(path, is_program):
    # type: (str, bool) -> bool
    """Whether a service may have written the file, whatever it is called."""
    if path.startswith("/var/spool/") or PASSWORDS.match(path):
        return True
    return not (is_program or path.startswith("/etc/") or CODE.match(path) or KEYS.match(path))
