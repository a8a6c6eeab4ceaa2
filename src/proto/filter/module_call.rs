//! Subscriptions that name a filter module: `wasm:NAME ARGUMENT`.

/// The prefix of a module call. No SQL92 expression begins with it, and clients pass SQL92 expressions on unparsed, so
/// every client that supports SQL92 can name a module.
const PREFIX: &str = "wasm:";

/// The filter module that a subscription names, and its argument.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ModuleCall {
    /// The module's file name without `.wasm`.
    pub name: Box<str>,
    /// Everything after the first space; what it means is up to the module.
    pub argument: Box<str>,
}

impl ModuleCall {
    /// Parses a module call, or returns `None` if the expression lacks the prefix.
    pub fn parse(expression: &str) -> Option<ModuleCall> {
        let call = expression.strip_prefix(PREFIX)?;
        let (name, argument) = call.split_once(' ').unwrap_or((call, ""));
        Some(ModuleCall { name: name.into(), argument: argument.into() })
    }
}
