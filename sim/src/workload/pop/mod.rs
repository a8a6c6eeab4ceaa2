//! The promises of POP: consumers record what they saw in a [`seen::Seen`], and [`checkers`] judge that.

pub(crate) mod checkers;
pub(crate) mod seen;
#[cfg(test)]
mod tests;
