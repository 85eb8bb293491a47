"""What scripts/bench-bridge and scripts/soak add to the harness. Their hosts boot this machine's system."""
