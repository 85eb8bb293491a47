"""The gate of a release, which runs all that CI only samples."""
