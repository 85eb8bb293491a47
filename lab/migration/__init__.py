"""`ringbridge upgrade` from cman and rgmanager to Pacemaker. See docs/internals/migration-cluster.md."""
