"""Cluster tests on guests that have their own kernel. docs/machines.md is the manual."""
