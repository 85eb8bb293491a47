"""Campaigns: seeded upgrades of real clusters under faults. See docs/laboratory.md."""
