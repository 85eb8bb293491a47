# shellcheck shell=bash disable=SC2034
# The site's settings for the hooks in this directory. See /usr/share/doc/ringbridge/docs/upgrade/hooks.md.

# A command that `healthy` runs on the node as root, such as (/usr/local/sbin/check-replication --max-lag 5).
health_command=()

# The same for `serving`. Another node is in standby then, so test only that the application works.
serving_command=()

# Units that may have failed on a healthy node, such as (nightly-backup.service).
ignored_units=()

# For how many seconds apt and zypper wait for another package manager. dnf and yum wait until it has ended.
lock_timeout=600
