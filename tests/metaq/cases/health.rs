//! What `cluster health` and the statistics report.
