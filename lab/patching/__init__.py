"""Patch runs with the shipped hooks and real package managers. See docs/upgrade/patching.md."""
