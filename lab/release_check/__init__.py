"""The gate of a release and the soak, which run the laboratories on one package and record the results."""
