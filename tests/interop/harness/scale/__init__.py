"""What grows with the number of topics, and of replica groups."""
