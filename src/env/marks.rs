//! Coverage marks: rare states of the product that simulations must reach. Runs that never reach a state prove nothing
//! about it.

mod list;
#[cfg(feature = "sim")]
mod trace;

use std::sync::OnceLock;

pub use list::MARKS;

static LISTENER: OnceLock<fn(&'static str)> = OnceLock::new();

/// Sets the function that is called whenever a mark is reached. Only the first call has an effect.
#[cfg(feature = "internals")]
pub fn listen(listener: fn(&'static str)) {
    let _ = LISTENER.set(listener);
}

/// Reports a mark to the listener, if there is one. [`crate::sometimes!`] calls this.
pub fn reached(name: &'static str) {
    #[cfg(feature = "sim")]
    trace::add(name);
    if let Some(listener) = LISTENER.get() {
        listener(name);
    }
}

/// Whether `list` contains `name`. Usable at compile time.
pub const fn is_listed(list: &[&str], name: &str) -> bool {
    let mut index = 0;
    while index < list.len() {
        if same(list[index].as_bytes(), name.as_bytes()) {
            return true;
        }
        index += 1;
    }
    false
}

const fn same(a: &[u8], b: &[u8]) -> bool {
    if a.len() != b.len() {
        return false;
    }
    let mut index = 0;
    while index < a.len() {
        if a[index] != b[index] {
            return false;
        }
        index += 1;
    }
    true
}

/// Tells the simulator that a rare state was reached: `sometimes!("a batch went on in another segment")`, or with a
/// condition, `sometimes!(late > 0, "…")`. The name must be in `marks/list.rs`. It compiles to nothing in the shipped build.
#[doc(hidden)]
#[macro_export]
macro_rules! sometimes {
    ($name:literal) => {{
        const { assert!($crate::env::is_listed($crate::env::MARKS, $name), "this mark is not in env::MARKS") };
        if cfg!(feature = "sim") {
            $crate::env::reached($name);
        }
    }};
    ($condition:expr, $name:literal) => {{
        if cfg!(feature = "sim") && $condition {
            $crate::sometimes!($name);
        }
    }};
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_compared_as_a_whole_and_stand_once() {
        let list = ["a mark", "another"];
        assert!(is_listed(&list, "a mark") && is_listed(&list, "another"));
        assert!(!is_listed(&list, "a mar") && !is_listed(&list, "a mark!") && !is_listed(&list, ""));
        let unique: std::collections::BTreeSet<_> = MARKS.iter().collect();
        assert_eq!(unique.len(), MARKS.len());
    }
}
