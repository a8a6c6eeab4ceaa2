//! Checks the guarantees of POP. Consumers record their requests and responses in a [`seen::Seen`], which the
//! [`checkers`] examine.

pub(crate) mod checkers;
pub(crate) mod seen;
#[cfg(test)]
mod tests;
