"""Stages faults on real nodes with real clients, and judges what the console says about them. See run.py."""
