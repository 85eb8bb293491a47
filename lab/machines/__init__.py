"""Cluster tests on guests that have their own kernel. docs/internals/machines.md is the manual."""
