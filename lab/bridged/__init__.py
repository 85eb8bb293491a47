"""The bridged reference cluster, from cman to Pacemaker. See docs/internals/bridged-cluster.md."""
