//! Budgets for files, memory and work.
