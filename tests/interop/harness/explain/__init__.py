"""`group explain` and `message explain` under real clients: troubled, busy and healthy groups side by side."""
