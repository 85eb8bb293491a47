"""Campaigns: seeded upgrades of real clusters under faults. See docs/internals/laboratory.md."""
