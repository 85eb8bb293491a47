"""Named faults of relay, guard and status, each of which a real cluster must come through."""
