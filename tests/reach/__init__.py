"""Measures what the tests reach and find. See README.md."""
