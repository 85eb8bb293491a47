"""A move from RHEL 6 with real applications, as a new user makes it."""
