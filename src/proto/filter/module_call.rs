//! Subscriptions that name a filter module: `wasm:NAME ARGUMENT`.

/// What such an expression begins with. No SQL92 expression does, and clients pass those on unread: so every client that
/// can subscribe by SQL92 can name a module.
const PREFIX: &str = "wasm:";

/// A module of the broker's, and what a subscription tells it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModuleCall {
    /// The module's file name without `.wasm`.
    pub name: Box<str>,
    /// Everything behind the first blank; what it means is up to the module.
    pub argument: Box<str>,
}

impl ModuleCall {
    /// The call that an expression is, if it is one.
    pub fn parse(expression: &str) -> Option<ModuleCall> {
        let call = expression.strip_prefix(PREFIX)?;
        let (name, argument) = call.split_once(' ').unwrap_or((call, ""));
        Some(ModuleCall { name: name.into(), argument: argument.into() })
    }
}
