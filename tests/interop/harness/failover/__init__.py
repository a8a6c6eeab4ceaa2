"""Automatic failover: three `metaq up --peers` processes, and what clients see when one of them fails."""
