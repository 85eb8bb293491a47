"""The laboratory: real daemons under generated faults. See docs/laboratory.md."""
