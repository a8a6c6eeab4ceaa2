//! Saved roles, addresses and registration.
