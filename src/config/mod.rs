//! One settings struct per role, with RocketMQ's keys.

/// Defines a settings struct and its defaults from one table. A key's doc comment is its entry in
/// docs/reference/settings.md. `rows.rs` explains the attributes after a default.
macro_rules! settings {
    (
        $(#[$outer:meta])* $table:ident;
        $(
            $(#[doc = $doc:literal])+ $(#[serde(rename = $key:literal)])?
            $name:ident: $type:ty = $default:expr $(, $rule:ident $(($($argument:expr),+))?)*;
        )+
    ) => {
        $(#[$outer])*
        #[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(rename_all = "camelCase", default)]
        pub struct $table {
            $($(#[doc = $doc])+ $(#[serde(rename = $key)])? pub $name: $type,)+
        }

        impl Default for $table {
            fn default() -> $table {
                $table { $($name: $default,)+ }
            }
        }

        impl $table {
            /// The attributes of the keys, in their order.
            pub(crate) const ROWS: &[$crate::config::rows::Row] =
                &[$($crate::config::rows::Row::PLAIN $(.$rule($($($argument),+)?))*),+];

            /// The doc comments of the keys, in their order.
            #[cfg(any(test, feature = "operations"))]
            pub(crate) const DESCRIPTIONS: &[&str] = &[$(concat!($($doc),+)),+];
        }
    };
}

mod apache;
pub mod broker;
pub(crate) mod bucket_url;
pub(crate) mod controller;
pub(crate) mod encoding;
#[cfg(any(test, feature = "operations"))]
pub(crate) mod entries;
#[cfg(feature = "operations")]
pub(crate) mod group_layout;
pub mod keys;
pub mod nameserver;
pub(crate) mod near_miss;
pub(crate) mod pending;
pub(crate) mod pins;
pub(crate) mod promises;
pub mod properties;
pub(crate) mod retirement;
mod rows;
pub mod security;
pub(crate) mod shared;
pub(crate) mod used;
pub(crate) mod values;
pub(crate) mod yaml;

#[cfg(test)]
#[allow(dead_code, reason = "its test needs the command line's feature")]
pub(crate) mod reference;

#[cfg(feature = "sim")]
pub use self::rows::build_tables;

/// The `transactionCheckMax` from which on no transaction is given up: the largest number that Apache's tools can read.
pub(crate) const NO_CHECK_MAX: u32 = i32::MAX as u32;
