"""What the benchmarks, scripts/soak and scripts/test-guide add to the harness. Their hosts boot this machine's system."""
