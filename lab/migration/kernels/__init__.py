"""The migration cluster with live kernels and the real daemons as its old nodes."""
