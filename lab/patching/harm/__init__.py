"""Patch runs whose update harms a service."""
