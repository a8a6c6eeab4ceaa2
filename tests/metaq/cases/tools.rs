//! What commands read, print and change.
