"""Stand-ins for the cluster software of RHEL 4, 5 and 6. They run in the laboratory's own process.

Each answer comes from a file in transcripts/ or from a cited line. docs/protocol/sources.md explains the tags of the
citations; `@2006` is commit cfc0577e5 of ClusterLabs/resource-agents, and `@rhel6` is 720cbde5 of krichter722/cluster.
"""
