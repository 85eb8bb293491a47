"""What the benchmarks, soak and test-guide add to the harness. Their hosts boot this machine's system."""
