//! metaq's own reports for tools.

use std::borrow::Cow;

use super::fields::ext_fields;

ext_fields! {
    /// 70034.
    pub struct GetGroupReport<'a> {
        group: Cow<'a, str> = "group",
        topic: Option<Cow<'a, str>> = "topic",
        /// Leaves out members and offsets.
        settings_only: Option<bool> = "settingsOnly",
    }
}

ext_fields! {
    /// 70035.
    pub struct GetTopicReports<'a> {
        /// Without it, all that the caller may see.
        topic: Option<Cow<'a, str>> = "topic",
        with_figures: Option<bool> = "withFigures",
    }
}
