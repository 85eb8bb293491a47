"""Records what real corosync daemons make of generated quorum configurations."""
