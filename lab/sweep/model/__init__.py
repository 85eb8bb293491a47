"""The daemons and kernels of two mock nodes, and what their tools print. No cluster daemon runs."""
