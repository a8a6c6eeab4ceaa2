"""The sections that look like procedures, and are not run on the production set-up."""

WITHOUT_FAILOVER = "The production set-up has automatic failover."
SEPARATE_PROCESSES = "The production set-up has no separate NameServers and brokers."
WITH_APACHE = "It needs Apache's broker, and so runs in tests/interop."
ANOTHER_START = "It starts another set-up. That of production.md is run."

# The reason for each page and heading.
UNTESTED = {
    ("failover.md", "Start three nodes"): ANOTHER_START,
    ("failover.md", "Separate masters and slaves"): SEPARATE_PROCESSES,
    ("growing.md", "Replacing a broker"): "Its new broker has no failover. `retired-group` runs `broker replace`.",
    ("messages.md", "Traces"): "Its steps have no commands. A test in tests/metaq/failover turns traces on.",
    ("monitoring.md", "Monitoring"): "The hosts have no Prometheus. `.ci/monitoring` tests the metrics and the rules.",
    ("security.md", "Try it"): ANOTHER_START,
    ("security.md", "A secure cluster"): ANOTHER_START,
    ("security.md", "Settings for production"): ANOTHER_START,
    ("upgrading.md", "Upgrading"): "It is an overview. The backup and the upgrade that it leads to are run.",
    (
        "upgrading.md",
        "Going back",
    ): "It has no lines of its own. `going-back` runs those that it links to, in its order.",
    ("upgrading.md", "Without automatic failover"): WITHOUT_FAILOVER,
    ("recovery.md", "Recovering separate processes"): SEPARATE_PROCESSES,
    ("recovery.md", "An archive of a slave"): WITHOUT_FAILOVER,
    ("recovery.md", "Restore"): WITHOUT_FAILOVER,
    ("replication.md", "A master with a slave"): WITHOUT_FAILOVER,
    ("replication.md", "Promoting a slave"): WITHOUT_FAILOVER,
    ("migrate.md", "A metaq slave takes over from an Apache master"): WITH_APACHE,
    ("migrate.md", "An Apache slave takes over from a metaq master"): WITH_APACHE,
}

# Their numbered lists are no steps for an operator.
NO_PROCEDURES = {
    ("access-control.md", "How a request is decided"),
    ("compatibility.md", "Promises"),
    ("configuration.md", "Sources"),
    ("definition.md", "Secrets"),
    ("transactions.md", "Guarantees"),
}
