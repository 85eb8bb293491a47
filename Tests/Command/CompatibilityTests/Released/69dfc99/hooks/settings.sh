# shellcheck shell=bash disable=SC2034
# The site's settings for the hooks in this directory. See /usr/share/doc/ringbridge/docs/upgrade/hooks.md.

# The code name of the Debian release to upgrade to. Set it only if `plan --release` does not know that release.
release=

# Packages to install with the upgrade, such as (fence-agents-sbd).
packages=()

# The size of each LVM snapshot. A snapshot that fills up is lost, so allow for everything that the upgrade writes.
snapshot_size=10G

# A command that `healthy` runs on the node as root, such as (/usr/local/sbin/check-replication --max-lag 5).
health_command=()

# The same for `serving`. Another node is in standby then, so test only that the application works.
serving_command=()

# Units that may have failed on a healthy node, such as (nightly-backup.service).
ignored_units=()

# For how many seconds apt waits for another package manager.
lock_timeout=600
