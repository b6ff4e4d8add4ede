"""Tests the verdicts of the console against real nodes and real clients. See run.py."""
