"""Moves guests with the real daemons of RHEL 6 to Pacemaker, and back."""
