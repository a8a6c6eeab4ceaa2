//! Pagination for the requests that return a broker's whole table (21, 43, 201, 402 and some of metaq's own). Two
//! million offsets do not fit one frame.
//!
//! A request names the page size (`pageBytes`) and the last key of the previous page (`after`). Every response but the
//! last has a `nextKey`. A broker that does not know these fields returns the whole table as one last page.
//!
//! The table may change between pages. The copy takes the version of its first page, so a reader that compares versions
//! will fetch it again.
//!
//! RocketMQ's tools after 5.3.3 request topics and groups by row numbers instead: see [`NumberedPage`].

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::ops::Bound::{Excluded, Unbounded};

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::body::modes::RequestModes;
use super::body::reports::Rows;
use super::body::{
    ConsumerOffsetSerializeWrapper, DeletedTopics, ExpiredQueues, JsonError, SubscriptionGroupWrapper,
    TopicConfigSerializeWrapper, from_slice, to_vec,
};
use super::remoting::requests::{NextPage, TableOptions, TablePage};
use super::remoting::{Command, FieldError, HeadError};

/// How much of a table goes into a page, in bytes of JSON, its last entry aside. A larger entry gets a page of its own.
pub const PAGE_BYTES: usize = 4 << 20;
/// Pages that a table may have: 4 GiB, several times what the largest tables hold.
const PAGES_MAX: usize = 1_024;

/// A table that comes in pages.
pub trait Paged: DeserializeOwned {
    /// The optional parts of the table that the request asks for.
    fn options() -> TableOptions {
        TableOptions::default()
    }

    /// Appends the next page to the table.
    fn append(&mut self, page: Self);
}

impl Paged for TopicConfigSerializeWrapper {
    fn append(&mut self, page: Self) {
        self.topic_config_table.extend(page.topic_config_table);
    }
}

impl Paged for SubscriptionGroupWrapper {
    fn append(&mut self, page: Self) {
        self.subscription_group_table.extend(page.subscription_group_table);
        self.forbidden_table.extend(page.forbidden_table);
    }
}

impl Paged for ConsumerOffsetSerializeWrapper {
    fn append(&mut self, page: Self) {
        self.offset_table.extend(page.offset_table);
        self.reset_table.extend(page.reset_table);
    }
}

impl Paged for RequestModes {
    fn append(&mut self, page: Self) {
        self.by_topic.extend(page.by_topic);
    }
}

impl Paged for DeletedTopics {
    fn append(&mut self, page: Self) {
        self.deleted.extend(page.deleted);
    }
}

impl Paged for ExpiredQueues {
    fn append(&mut self, page: Self) {
        self.next.extend(page.next);
    }
}

impl<T: DeserializeOwned> Paged for Rows<T> {
    fn append(&mut self, page: Self) {
        self.rows.extend(page.rows);
        self.is_partial |= page.is_partial;
    }
}

/// Why a table cannot be put together.
#[derive(Debug, thiserror::Error, PartialEq, Eq)]
pub enum PageError {
    /// The header cannot be read.
    #[error(transparent)]
    Head(#[from] HeadError),
    /// A field of the header cannot be read.
    #[error(transparent)]
    Field(#[from] FieldError),
    /// A page cannot be read.
    #[error(transparent)]
    Body(#[from] JsonError),
    /// The table has more pages than the limit allows.
    #[error("a table of more than {PAGES_MAX} pages")]
    Endless,
}

/// The last key of the page in `answer`, unless it is the last page.
pub(crate) fn next_key(answer: &Command) -> Option<String> {
    NextPage::decode(&answer.ext_fields().ok()?).ok()?.next_key.map(String::from)
}

/// Builds the requests for a table's pages, and assembles the responses.
#[derive(Debug)]
pub struct Pages<T> {
    request: Command,
    bytes: usize,
    /// How many pages have come.
    count: usize,
    table: Option<T>,
}

impl<T: Paged> Pages<T> {
    /// Prepares to fetch the table of request `code`, in pages of about `bytes`.
    pub fn new(code: i32, bytes: usize) -> Pages<T> {
        Pages::of(Command::request(code).with_ext(&T::options()), bytes)
    }

    /// Like [`Pages::new`], for a request that has fields of its own.
    pub(crate) fn of(request: Command, bytes: usize) -> Pages<T> {
        Pages { request, bytes, count: 0, table: None }
    }

    /// The first request.
    pub fn first(&self) -> Command {
        self.request(None)
    }

    /// Adds a response's page. Returns the next request, or `None` once the table is complete.
    ///
    /// # Errors
    /// [`PageError`]. The pages received so far must then be discarded.
    pub fn take(&mut self, answer: &Command) -> Result<Option<Command>, PageError> {
        let page: T = from_slice(&answer.body)?;
        match &mut self.table {
            Some(table) => table.append(page),
            none => *none = Some(page),
        }
        self.count += 1;
        let ext = answer.ext_fields()?;
        let Some(next) = NextPage::decode(&ext)?.next_key else { return Ok(None) };
        if self.count >= PAGES_MAX {
            return Err(PageError::Endless);
        }
        Ok(Some(self.request(Some(next.into_owned()))))
    }

    /// The table, once it is whole.
    pub fn into_table(self) -> Option<T> {
        self.table
    }

    fn request(&self, after: Option<String>) -> Command {
        let page_bytes = i32::try_from(self.bytes).unwrap_or(i32::MAX);
        self.request.clone().with_ext(&TablePage { page_bytes: Some(page_bytes), after: after.map(Into::into) })
    }
}

/// The bytes that `value` takes in a page.
pub(crate) fn json_len<T: Serialize>(value: &T) -> usize {
    to_vec(value).len()
}

/// Returns the page of `table` that follows the key `after`, and its last key if more entries follow. `bytes` estimates
/// an entry's size without its key.
pub fn page_of<'a, K, V>(
    table: &'a BTreeMap<K, V>,
    (after, room): (Option<&str>, usize),
    bytes: impl Fn(&V) -> usize,
) -> (Vec<(&'a K, &'a V)>, Option<String>)
where
    K: Ord + Borrow<str>,
{
    let mut left = room;
    let mut page: Vec<(&K, &V)> = Vec::new();
    for (key, value) in table.range::<str, _>((after.map_or(Unbounded, Excluded), Unbounded)) {
        let len = key.borrow().len() + bytes(value);
        if (left == 0 || len > PAGE_BYTES)
            && let Some((last, _)) = page.last()
        {
            let last = (*last).borrow().to_owned();
            return (page, Some(last));
        }
        left = left.saturating_sub(len);
        page.push((key, value));
    }
    (page, None)
}

/// A page as RocketMQ's tools request it. They add up the rows that they have got, until they reach the total that each
/// response names. They begin anew if the data version changes, so the broker need not compare the one that they send.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NumberedPage {
    start: usize,
    rows_max: usize,
}

impl NumberedPage {
    /// `None` if a request has neither field, and so wants the whole table.
    pub(crate) fn of(start: Option<i32>, rows_max: Option<i32>) -> Option<NumberedPage> {
        let count = |number: i32| usize::try_from(number).unwrap_or(0);
        let page = NumberedPage { start: start.map_or(0, count), rows_max: rows_max.map_or(usize::MAX, count) };
        (start.is_some() || rows_max.is_some()).then_some(page)
    }

    /// The page's rows: one at least, and no more once they fill [`PAGE_BYTES`].
    ///
    /// The tools of 5.5.1 stop asking when only one row is left. So the table's last row joins the page before it.
    pub(crate) fn rows_of<V>(self, table: impl ExactSizeIterator<Item = V>, bytes: impl Fn(&V) -> usize) -> Vec<V> {
        let total = table.len();
        let mut page = Vec::new();
        let mut page_bytes = 0;
        for (at, row) in table.enumerate().skip(self.start) {
            let is_full = page.len() >= self.rows_max.max(1) || page_bytes >= PAGE_BYTES;
            if is_full && at + 1 < total {
                break;
            }
            page_bytes += bytes(&row);
            page.push(row);
        }
        page
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::body::TopicConfig;

    fn table(names: &[&str]) -> TopicConfigSerializeWrapper {
        let topics = names.iter().map(|name| ((*name).to_owned(), TopicConfig::new(*name, 4, 6)));
        TopicConfigSerializeWrapper { topic_config_table: topics.collect(), ..Default::default() }
    }

    fn answer(names: &[&str], next_key: Option<&str>) -> Command {
        let header = NextPage { next_key: next_key.map(Into::into) };
        Command::request(0).with_ext(&header).with_body(to_vec(&table(names)))
    }

    #[test]
    fn a_page_ends_where_it_is_full() {
        let table: BTreeMap<String, usize> = ["a", "b", "c", "d"].map(|key| (key.to_owned(), 9)).into();
        let keys = |after, bytes| {
            let (page, next) = page_of(&table, (after, bytes), |bytes| *bytes);
            (page.into_iter().map(|(key, _)| key.as_str()).collect::<String>(), next)
        };
        assert_eq!(keys(None, 20), ("ab".into(), Some("b".into())));
        assert_eq!(keys(Some("b"), 20), ("cd".into(), None), "the last one is full and names nothing behind it");
        assert_eq!(keys(None, 0), ("a".into(), Some("a".into())), "there is always one");
        assert_eq!(keys(Some("bb"), 10), ("c".into(), Some("c".into())), "the key itself may be gone");
        assert_eq!(keys(Some("d"), 10), (String::new(), None));
    }

    #[test]
    fn an_entry_that_is_larger_than_a_page_comes_alone() {
        let table = BTreeMap::from([("a", 9), ("b", 3 * PAGE_BYTES), ("c", 9)]);
        let next = |after| page_of(&table, (after, PAGE_BYTES), |bytes| *bytes).1;
        assert_eq!([None, Some("a"), Some("b")].map(next), [Some("a".to_owned()), Some("b".to_owned()), None]);
    }

    #[test]
    fn a_numbered_page_of_large_rows_ends_early() {
        let page = NumberedPage::of(Some(1), Some(2000)).unwrap();
        assert_eq!(page.rows_of(0..10, |_| PAGE_BYTES / 2), [1, 2]);
    }

    #[test]
    fn pages_become_a_table() {
        let mut pages = Pages::<TopicConfigSerializeWrapper>::new(21, 100);
        let first = pages.first();
        assert_eq!((first.ext("pageBytes"), first.ext("after")), (Some("100"), None));
        let second = pages.take(&answer(&["a", "b"], Some("b"))).unwrap().expect("there is more");
        assert_eq!(second.ext("after"), Some("b"));
        assert!(pages.take(&answer(&["c"], None)).unwrap().is_none());
        assert_eq!(pages.into_table(), Some(table(&["a", "b", "c"])));
    }

    #[test]
    fn a_table_without_end_is_an_error() {
        let mut pages = Pages::<TopicConfigSerializeWrapper>::new(21, 100);
        let endless = answer(&["a"], Some("a"));
        let error = (0..=PAGES_MAX).find_map(|_| pages.take(&endless).err());
        assert_eq!(error, Some(PageError::Endless));
    }
}
