"""The reference cluster of campaigns, the driver's tests and the outage generator. See docs/internals/laboratory.md."""
