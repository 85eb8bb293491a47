"""The laboratory: real daemons under generated faults. See docs/internals/laboratory.md."""
