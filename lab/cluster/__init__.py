"""The reference cluster, on which campaigns, the driver's tests and the outage generator run. See docs/laboratory.md."""
