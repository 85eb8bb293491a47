"""Breaks one requirement in each of forty stored captures, and judges what `decode -z requirements` makes of them."""
