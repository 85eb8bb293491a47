"""Outages of real corosync clusters, drawn from seeds and recorded as administrators record them."""
