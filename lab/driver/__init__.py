"""Runs `ringbridge upgrade` from a workstation against real clusters in namespaces. See docs/internals/laboratory.md."""
