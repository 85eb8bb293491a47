"""Degrades healthy captures of the bridge, and judges what `decode -z crossing` and `analyze` make of them."""
