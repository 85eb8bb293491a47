"""Test starts on one node, without a cluster: their verdicts, and that nothing escapes from them."""
