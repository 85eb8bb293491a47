# shellcheck shell=bash disable=SC2034
# The site's settings for the hooks in this directory. See docs/upgrade-hooks.md.

# The code name of the Debian release to upgrade to, such as trixie. If it is empty, only the current release's updates are installed.
release=

# Packages to install after the upgrade, such as (fence-agents-sbd).
packages=()

# The size of each LVM snapshot. A snapshot that fills up is lost, so allow for everything that the upgrade downloads and writes.
snapshot_size=10G

# A command that `healthy` runs on the node as root, such as (/usr/local/sbin/check-replication --max-lag 5).
health_command=()
