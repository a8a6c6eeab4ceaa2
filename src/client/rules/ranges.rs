//! Range checks for the options of producers and consumers.

use std::fmt::Debug;
use std::ops::RangeInclusive;

use crate::client::error::Error;

/// Checks that the option `name` is within `range`.
///
/// # Errors
/// [`Error::Invalid`] with the option, its value and its range.
pub fn in_range<T: PartialOrd + Debug>(name: &str, value: T, range: RangeInclusive<T>) -> Result<(), Error> {
    if range.contains(&value) {
        return Ok(());
    }
    let (least, most) = range.into_inner();
    Err(Error::Invalid(format!("`{name}` is {value:?}, but must be {least:?} to {most:?}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn an_error_names_option_value_and_range() {
        assert_eq!(in_range("retries", 3, 0..=3), Ok(()));
        let error = in_range("timeout", Duration::ZERO, Duration::from_millis(1)..=Duration::from_secs(60));
        assert_eq!(error.unwrap_err().to_string(), "`timeout` is 0ns, but must be 1ms to 60s");
    }
}
