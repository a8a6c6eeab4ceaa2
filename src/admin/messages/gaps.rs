//! Says why a search in the key index may have missed messages.

use crate::admin::{Cluster, Failure, note};
use crate::client::Gaps;

/// The sentences for a search's gaps. `cut` says what a cut response means for the command's user.
pub(super) fn describe(cluster: &Cluster, gaps: Gaps, cut: &str) -> Vec<String> {
    let mut sentences = Vec::new();
    if !gaps.cut_at.is_empty() {
        let brokers = gaps.cut_at.join(", ");
        sentences.push(format!("there may be more at {brokers}, since a response has a limited count and size; {cut}"));
    }
    let reach = gaps.indexed_since.map(|since| {
        let minutes = cluster.now().since(since).div_ceil(60_000);
        format!("keys are indexed only in the local log, which goes back about {minutes} min")
    });
    sentences.extend(reach.or(gaps.reach));
    sentences
}

/// Passes the sentences on as notes or, if the search has failed, as its hints: an HTTP error has no notes.
pub(super) fn report(cluster: &Cluster, sentences: Vec<String>, failure: Option<Failure>) -> Result<(), Failure> {
    if let Some(failure) = failure {
        return Err(sentences.into_iter().fold(failure, Failure::hint));
    }
    for sentence in sentences {
        note!(cluster, "note: {sentence}");
    }
    Ok(())
}
