"""What compare.py runs: the loads, and the servers of each make."""
