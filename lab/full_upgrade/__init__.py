"""A real upgrade of a pcs cluster from Debian 12 to 13; see docs/internals/full-upgrade.md."""
