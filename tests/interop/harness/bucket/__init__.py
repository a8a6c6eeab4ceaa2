"""The parts of bucket_figures.py."""
