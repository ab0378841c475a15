"""Tests that run real nodes as processes on loopback."""
