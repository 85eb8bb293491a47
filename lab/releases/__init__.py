"""Upgrades that a released `ringbridge upgrade` began, and that the current build must complete."""
