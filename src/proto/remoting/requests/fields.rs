//! The macro that declares a typed header from its fields, and the types that a field may have.

use std::borrow::Cow;
use std::net::SocketAddr;

use crate::proto::remoting::ext::{boolean, integer};
use crate::proto::remoting::{ExtSink, FieldError, Text};

/// Declares the ext fields of a request or response:
///
/// ```text
/// pub struct Name<'a> {                                 // <'a> if it holds text
///     required: i64 = "wireName",                       // absent: an error
///     optional: Option<Cow<'a, str>> = "wireName",      // absent: None
///     defaulted: bool = "wireName" or true,             // absent: true
///     renamed: bool = "newName" | "oldName" or false,   // read under both names, written under the first
/// }
/// ```
///
/// The type gets `decode` and `encode`. Unknown fields are ignored, as tools and brokers of different
/// versions talk to each other.
///
/// A `lenient` type has fields that all may be absent or malformed. It gets `of`, which cannot fail, and `Default`. Most
/// such types add metaq's fields to a header of RocketMQ's.
///
/// ```text
/// pub lenient struct Name<'a> {
///     text: Option<Cow<'a, str>> = "wireName",   // empty: Some("")
///     number: Option<i64> = "wireName",          // malformed: None
///     flag: bool = "wireName",                   // written only if true
///     mark: bool = "wireName" if present,        // true whatever its value
/// }
/// ```
macro_rules! ext_fields {
    ($(#[$meta:meta])* pub lenient struct $name:ident<$life:lifetime> { $($fields:tt)+ }) => {
        ext_fields!(@lenient [$(#[$meta])*] $name [<$life>] [] $life { $($fields)+ });
    };
    ($(#[$meta:meta])* pub lenient struct $name:ident { $($fields:tt)+ }) => {
        ext_fields!(@lenient [$(#[$meta])*] $name [] [<'a>] 'a { $($fields)+ });
    };
    (@lenient [$($meta:tt)*] $name:ident [$($generics:tt)*] [$($generics_of:tt)*] $life:lifetime {
        $($(#[$doc:meta])* $field:ident: $type:ty = $wire:tt $(if $present:ident)?,)+
    }) => {
        $($meta)*
        #[derive(Clone, Debug, Default, PartialEq, Eq)]
        pub struct $name $($generics)* {
            $(
                #[doc = concat!("`", stringify!($wire), "`.")]
                $(#[$doc])*
                pub $field: $type,
            )+
        }

        impl $($generics)* $name $($generics)* {
            /// Picks the fields out of a header.
            #[inline]
            pub fn of $($generics_of)* (ext: impl $crate::proto::remoting::ExtSource<$life>) -> Self {
                Self { $($field: ext_fields!(@pick ext.text($wire) $(, $present)?),)+ }
            }
        }

        impl $($generics)* $crate::proto::remoting::ToExt for $name $($generics)* {
            fn encode(&self, sink: &mut impl $crate::proto::remoting::ExtSink) {
                $($crate::proto::remoting::requests::fields::LenientValue::put(&self.$field, $wire, sink);)+
            }
        }
    };
    (@pick $text:expr) => {
        $crate::proto::remoting::requests::fields::LenientValue::pick($text)
    };
    (@pick $text:expr, present) => {
        $text.is_some()
    };
    ($(#[$meta:meta])* pub struct $name:ident<$life:lifetime> { $($fields:tt)+ }) => {
        ext_fields!(@define [$(#[$meta])*] $name [<$life>] $life { $($fields)+ });
    };
    ($(#[$meta:meta])* pub struct $name:ident { $($fields:tt)+ }) => {
        ext_fields!(@define [$(#[$meta])*] $name [] '_ { $($fields)+ });
    };
    (@define [$($meta:tt)*] $name:ident [$($generics:tt)*] $life:lifetime {
        $($(#[$doc:meta])* $field:ident: $type:ty = $wire:literal $(| $alias:literal)* $(or $default:expr)?,)+
    }) => {
        $($meta)*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name $($generics)* {
            $(
                #[doc = concat!("`", $wire, "`.")]
                $(#[$doc])*
                pub $field: $type,
            )+
        }

        impl $($generics)* $name $($generics)* {
            /// Picks the fields out of a header.
            #[allow(dead_code, reason = "the product only writes some headers")]
            pub fn decode(ext: &$crate::proto::remoting::ExtFields<$life>)
                -> Result<Self, $crate::proto::remoting::FieldError>
            {
                $(let mut $field = None;)+
                for field in ext {
                    match &*field.name.str() {
                        $($wire $(| $alias)* => $field = field.value,)+
                        _ => {}
                    }
                }
                Ok(Self { $($field: ext_fields!(@read $wire, $field $(, $default)?),)+ })
            }

            /// Writes the fields that are present.
            pub fn encode(&self, sink: &mut impl $crate::proto::remoting::ExtSink) {
                $($crate::proto::remoting::requests::fields::FieldValue::write(&self.$field, $wire, sink);)+
            }
        }

        impl $($generics)* $crate::proto::remoting::ToExt for $name $($generics)* {
            fn encode(&self, sink: &mut impl $crate::proto::remoting::ExtSink) {
                self.encode(sink);
            }
        }
    };
    (@read $wire:literal, $field:ident) => {
        $crate::proto::remoting::requests::fields::FieldValue::read($wire, $field)?
    };
    (@read $wire:literal, $field:ident, $default:expr) => {
        <Option<_> as $crate::proto::remoting::requests::fields::FieldValue>::read($wire, $field)?.unwrap_or($default)
    };
}
pub(super) use ext_fields;

/// A type that a field of [`ext_fields`] may have: a string, an integer, a boolean, or an `Option` of one.
pub(super) trait FieldValue<'a>: Sized {
    /// Parses `text`, the value of the last field called `name` in the header.
    fn read(name: &'static str, text: Option<Text<'a>>) -> Result<Self, FieldError>;

    /// Writes the field, unless it is absent.
    fn write(&self, name: &'static str, sink: &mut impl ExtSink);
}

impl<'a> FieldValue<'a> for Cow<'a, str> {
    #[inline(always)]
    fn read(name: &'static str, text: Option<Text<'a>>) -> Result<Self, FieldError> {
        text.map(Text::str).ok_or(FieldError::Missing(name))
    }

    fn write(&self, name: &'static str, sink: &mut impl ExtSink) {
        sink.put_str(name, self);
    }
}

impl FieldValue<'_> for i32 {
    #[inline(always)]
    fn read(name: &'static str, text: Option<Text<'_>>) -> Result<Self, FieldError> {
        integer(name, text, "a 32-bit integer")?.ok_or(FieldError::Missing(name))
    }

    fn write(&self, name: &'static str, sink: &mut impl ExtSink) {
        sink.put_i64(name, i64::from(*self));
    }
}

impl FieldValue<'_> for i64 {
    #[inline(always)]
    fn read(name: &'static str, text: Option<Text<'_>>) -> Result<Self, FieldError> {
        integer(name, text, "a 64-bit integer")?.ok_or(FieldError::Missing(name))
    }

    fn write(&self, name: &'static str, sink: &mut impl ExtSink) {
        sink.put_i64(name, *self);
    }
}

impl FieldValue<'_> for u64 {
    fn read(name: &'static str, text: Option<Text<'_>>) -> Result<Self, FieldError> {
        integer(name, text, "an unsigned integer")?.ok_or(FieldError::Missing(name))
    }

    fn write(&self, name: &'static str, sink: &mut impl ExtSink) {
        sink.put_plain(name, itoa::Buffer::new().format(*self));
    }
}

impl FieldValue<'_> for bool {
    #[inline(always)]
    fn read(name: &'static str, text: Option<Text<'_>>) -> Result<Self, FieldError> {
        text.map(boolean).ok_or(FieldError::Missing(name))
    }

    fn write(&self, name: &'static str, sink: &mut impl ExtSink) {
        sink.put_bool(name, *self);
    }
}

impl<'a, T: FieldValue<'a>> FieldValue<'a> for Option<T> {
    #[inline(always)]
    fn read(name: &'static str, text: Option<Text<'a>>) -> Result<Self, FieldError> {
        match T::read(name, text.filter(|text| !text.is_empty())) {
            Ok(value) => Ok(Some(value)),
            Err(FieldError::Missing(_)) => Ok(None),
            Err(error) => Err(error),
        }
    }

    fn write(&self, name: &'static str, sink: &mut impl ExtSink) {
        if let Some(value) = self {
            value.write(name, sink);
        }
    }
}

/// A type that a field of a lenient [`ext_fields`] type may have.
pub(super) trait LenientValue<'a> {
    /// Parses the field's value, if it has one.
    fn pick(text: Option<Text<'a>>) -> Self;

    /// Writes the field, unless it is absent.
    fn put(&self, name: &'static str, sink: &mut impl ExtSink);
}

impl<'a> LenientValue<'a> for Option<Cow<'a, str>> {
    #[inline]
    fn pick(text: Option<Text<'a>>) -> Self {
        text.map(Text::str)
    }

    fn put(&self, name: &'static str, sink: &mut impl ExtSink) {
        self.write(name, sink);
    }
}

impl LenientValue<'_> for Option<bool> {
    fn pick(text: Option<Text<'_>>) -> Self {
        text.map(boolean)
    }

    fn put(&self, name: &'static str, sink: &mut impl ExtSink) {
        self.write(name, sink);
    }
}

impl LenientValue<'_> for bool {
    fn pick(text: Option<Text<'_>>) -> Self {
        text.is_some_and(boolean)
    }

    fn put(&self, name: &'static str, sink: &mut impl ExtSink) {
        self.then_some(true).write(name, sink);
    }
}

macro_rules! parsed_leniently {
    ($($type:ty),+) => {$(
        impl LenientValue<'_> for Option<$type> {
            fn pick(text: Option<Text<'_>>) -> Self {
                text?.str().parse().ok()
            }

            fn put(&self, name: &'static str, sink: &mut impl ExtSink) {
                if let Some(value) = self {
                    sink.put_plain(name, &value.to_string());
                }
            }
        }
    )+};
}
parsed_leniently!(i32, i64, u64, SocketAddr);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::remoting::Command;

    ext_fields! {
        /// One field of each kind.
        pub lenient struct Sample<'a> {
            text: Option<Cow<'a, str>> = "text",
            number: Option<i32> = "number",
            flag: bool = "flag",
            mark: bool = "mark" if present,
        }
    }

    #[test]
    fn a_lenient_type_takes_any_values() {
        let odd = Command::request(1).with("text", "").with("number", "seven").with("flag", "1").with("mark", "no");
        let expected = Sample { text: Some("".into()), number: None, flag: false, mark: true };
        assert_eq!(Sample::of(&odd), expected);
        assert_eq!(Sample::of(&odd.ext_fields().unwrap()), expected);
        assert_eq!(Sample::of(&Command::request(1)), Sample::default());
    }

    #[test]
    fn a_lenient_type_writes_only_what_is_set() {
        let command = Command::request(1).with_ext(&Sample { number: Some(7), mark: true, ..Sample::default() });
        assert_eq!(command.ext.iter().collect::<Vec<_>>(), [("number", "7"), ("mark", "true")]);
    }
}
