"""Compares the recovery of converted services with that under the real rgmanager."""
