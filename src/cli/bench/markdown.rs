//! Results as rows of a Markdown table.

use crate::cli::support::output::say;

/// One row; cells that do not apply stay empty.
#[derive(Default)]
pub(crate) struct TableRow {
    pub(crate) workload: String,
    pub(crate) result: String,
    pub(crate) reference: String,
    pub(crate) ratio: Option<f64>,
    pub(crate) target: &'static str,
    pub(crate) is_missed: bool,
}

impl TableRow {
    /// A result that has no reference.
    pub(crate) fn plain(workload: &str, result: String, target: &'static str) -> TableRow {
        TableRow { workload: workload.to_owned(), result, target, ..TableRow::default() }
    }

    /// Prints the table's header, and a row that names the command and its reference.
    pub(crate) fn print_head(command: &str, reference: &str) {
        say!("| workload | metaq | reference | ratio | target |");
        say!("| --- | --- | --- | --- | --- |");
        say!("| **`{command}`** | | **{reference}** | | |");
    }

    pub(crate) fn print(&self) {
        let bold = if self.is_missed { "**" } else { "" };
        let ratio = self.ratio.map(|ratio| format!("{bold}{ratio:.2}{bold}")).unwrap_or_default();
        say!("| {} | {} | {} | {ratio} | {} |", self.workload, self.result, self.reference, self.target);
    }
}
