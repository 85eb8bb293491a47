"""Judges what `ringbridge analyze` says about recorded outages. It imports nothing from the product or from the rest of the laboratory."""
