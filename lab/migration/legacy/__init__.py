"""Stand-ins for the cluster software of RHEL 4 and RHEL 6. They run in the laboratory's own process."""
