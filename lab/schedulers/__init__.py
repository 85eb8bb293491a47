"""Judges the Pacemaker findings of `ringbridge check` by the real tools of Pacemaker."""
