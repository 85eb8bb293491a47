"""Judges the conversion of cluster.conf by the real tools of corosync, Pacemaker and pcs."""
