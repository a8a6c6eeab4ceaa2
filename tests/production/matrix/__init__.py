"""Foreign consumers side by side: as new groups, and in the table of delivery."""
