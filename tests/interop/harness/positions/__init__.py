"""Real consumers get every message that their group is owed, where a broker could let them skip some."""
