"""Compares what programs on cman's ports observe with and without the bridge."""
