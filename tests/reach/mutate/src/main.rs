//! Prints the sites of the Rust files that it is given, each as a line of JSON. `tests/reach/planting.py` applies their edits.
#![allow(clippy::disallowed_methods, clippy::disallowed_macros, reason = "a tool, which has no `Env`")]

mod sites;
mod syntax;

use std::error::Error;

use serde_json::json;

fn main() -> Result<(), Box<dyn Error>> {
    for path in std::env::args().skip(1) {
        let text = std::fs::read_to_string(&path)?;
        let found = sites::find(&text).map_err(|error| format!("{path}:{}: {error}", error.span().start().line))?;
        for sites::Site { operator, range, function, edits } in found {
            let edits = Vec::from_iter(edits.into_iter().map(|(range, new)| (range.start, range.end, new)));
            let site = json!({
                "path": path,
                "function": function,
                "operator": operator,
                "start": range.start,
                "end": range.end,
                "edits": edits,
            });
            println!("{site}");
        }
    }
    Ok(())
}
