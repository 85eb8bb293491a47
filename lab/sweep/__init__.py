"""The sweep of broken tools. See docs/internals/sweep.md."""
