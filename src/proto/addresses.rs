//! Sets of IP addresses, as settings, policies and `plain_acl.yml` write them.

use std::net::IpAddr;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::sync::Arc;

use ipnet::IpNet;

/// The most patterns in one set.
const PATTERNS_MAX: usize = 1024;
/// Patterns that any file may have in all its lists. A file above 800 KB may have one for every 16 of its bytes.
const FILE_PATTERNS_MIN: usize = 50_000;
/// The longest pattern.
const PATTERN_BYTES_MAX: usize = 1024;

/// Patterns separated by `,` or `;`: `10.0.0.7`, `10.0.0.0/8`, `*`, `10.0.*.*`, `10.0.0.1-20`, `10.0.0.{1,2}`, and the same
/// for IPv6. The empty text is the empty set. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Addresses(Arc<[(String, Pattern)]>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Pattern {
    All,
    Network(IpNet),
    /// The values of each of the 4 bytes of an IPv4 address, or of the 8 groups of an IPv6 address.
    Parts(Vec<Part>),
}

type Part = Vec<RangeInclusive<u16>>;

impl Addresses {
    /// The union of several lists.
    pub(crate) fn of<T: AsRef<str>>(lists: &[T]) -> Result<Addresses, String> {
        let mut patterns = Vec::new();
        for text in lists.iter().flat_map(|list| split(list.as_ref())) {
            if patterns.len() == PATTERNS_MAX {
                return Err(format!("a list has at most {PATTERNS_MAX} addresses"));
            }
            let shown: String = text.chars().take(64).collect();
            let wrong = || {
                format!("`{shown}` is not an IP address, a network such as 10.0.0.0/8, or a pattern such as 10.0.0.*")
            };
            patterns.push((text.to_owned(), pattern(text).ok_or_else(wrong)?));
        }
        Ok(Addresses(patterns.into()))
    }

    /// Limits the total number of patterns in a file before any is parsed. A four-byte pattern can take 500 bytes of
    /// memory, and a YAML alias can repeat it.
    pub(crate) fn check_total<'a>(lists: impl Iterator<Item = &'a str>, file_len: usize) -> Result<(), String> {
        let patterns_max = FILE_PATTERNS_MIN.max(file_len / 16);
        match lists.flat_map(split).nth(patterns_max) {
            Some(_) => Err(format!("it names more than {patterns_max} addresses; use networks, or split the file")),
            None => Ok(()),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, ip: IpAddr) -> bool {
        self.0.iter().any(|(_, pattern)| pattern.matches(ip.to_canonical()))
    }

    /// The patterns as they were written.
    pub(crate) fn texts(&self) -> Vec<String> {
        self.0.iter().map(|(text, _)| text.clone()).collect()
    }
}

impl FromStr for Addresses {
    type Err = String;

    fn from_str(list: &str) -> Result<Addresses, String> {
        Addresses::of(&[list])
    }
}

impl Pattern {
    fn matches(&self, ip: IpAddr) -> bool {
        let all = |parts: &[Part], values: &[u16]| {
            parts.len() == values.len()
                && parts.iter().zip(values).all(|(part, value)| part.iter().any(|range| range.contains(value)))
        };
        match (self, ip) {
            (Pattern::All, _) => true,
            (Pattern::Network(network), _) => network.contains(&ip),
            (Pattern::Parts(parts), IpAddr::V4(ip)) => all(parts, &ip.octets().map(u16::from)),
            (Pattern::Parts(parts), IpAddr::V6(ip)) => all(parts, &ip.segments()),
        }
    }
}

/// Splits at separators outside braces.
fn split(list: &str) -> impl Iterator<Item = &str> {
    let mut in_braces = false;
    let separates = move |c: char| {
        in_braces = c == '{' || in_braces && c != '}';
        !in_braces && matches!(c, ',' | ';')
    };
    list.split(separates).map(str::trim).filter(|text| !text.is_empty())
}

fn pattern(text: &str) -> Option<Pattern> {
    if matches!(text, "*" | "*.*.*.*" | "*:*:*:*:*:*:*:*") {
        return Some(Pattern::All);
    }
    if let Ok(ip) = text.parse::<IpAddr>() {
        return Some(Pattern::Network(ip.to_canonical().into()));
    }
    if text.contains('/') || text.len() > PATTERN_BYTES_MAX {
        return text.parse().ok().map(Pattern::Network);
    }
    let (separator, count, radix, max) = if text.contains(':') { (':', 8, 16, u16::MAX) } else { ('.', 4, 10, 255) };
    let parts = |text: &str| -> Option<Vec<Part>> {
        if text.is_empty() {
            return Some(Vec::new());
        }
        text.split(separator).map(|text| part(text, radix, max)).collect()
    };
    // `::` stands for zeros, and a `*` at the end for all that remains.
    let (mut front, filler, back) = match text.split_once("::") {
        Some((front, back)) => (parts(front)?, Some(0..=0), parts(back)?),
        None => (parts(text)?, text.ends_with('*').then_some(0..=max), Vec::new()),
    };
    let missing = usize::checked_sub(count, front.len() + back.len())?;
    if missing > 0 {
        front.extend(std::iter::repeat_n(vec![filler?], missing));
    }
    front.extend(back);
    Some(Pattern::Parts(front))
}

fn part(text: &str, radix: u32, max: u16) -> Option<Part> {
    let number = |text: &str| u16::from_str_radix(text.trim(), radix).ok().filter(|number| *number <= max);
    let range = |text: &str| match text.split_once('-') {
        Some((from, to)) => Some(number(from)?..=number(to)?).filter(|range| !range.is_empty()),
        None => number(text).map(|number| number..=number),
    };
    match text.strip_prefix('{').and_then(|text| text.strip_suffix('}')) {
        Some(list) => list.split(',').map(range).collect(),
        None if text == "*" => Some(Vec::from_iter(std::iter::once(0..=max))),
        None => Some(vec![range(text)?]),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn each_form_matches_its_addresses_only() {
        for (list, inside, outside) in [
            ("10.0.0.7", "10.0.0.7", "10.0.0.70"),
            ("10.0.0.7", "::ffff:10.0.0.7", "::7"),
            ("10.0.0.0/8", "10.255.1.1", "11.0.0.0"),
            ("192.168.0.*", "192.168.0.255", "192.168.1.0"),
            ("192.168.*", "192.168.9.9", "192.169.0.0"),
            ("192.168.1-3.*", "192.168.3.9", "192.168.4.9"),
            ("10.0.0.1-20", "10.0.0.20", "10.0.0.21"),
            ("10.0.0.{1,3}, 10.0.1.1;10.0.2.1", "10.0.0.3", "10.0.0.2"),
            ("10.0.0.{1,3}, 10.0.1.1;10.0.2.1", "10.0.2.1", "10.0.1.2"),
            ("fd00::/8", "fd12::1", "fe80::1"),
            ("1050::5:600:300c:1-200", "1050::5:600:300c:1ff", "1050::5:600:300c:201"),
            ("1050:0:0:0:5:600:*", "1050::5:600:1:2", "16.80.0.0"),
        ] {
            let set: Addresses = list.parse().unwrap();
            assert!(set.contains(inside.parse().unwrap()), "{list}");
            assert!(!set.contains(outside.parse().unwrap()), "{list}");
        }
        assert!("*".parse::<Addresses>().unwrap().contains("::1".parse().unwrap()));
        assert!(" ".parse::<Addresses>().unwrap().is_empty());
        for wrong in ["host", "10.0.0", "10.0.0.256", "10.0.0.9-1", "10.0.0.0/33", "1.2.3.4.*", "10.0.0.{1", "1::2::3"]
        {
            assert!(wrong.parse::<Addresses>().is_err(), "{wrong}");
        }
    }

    proptest! {
        #[test]
        fn a_list_that_parses_reads_back(list in "[0-9a.:*{},;/ -]{0,24}", ip: IpAddr) {
            if let Ok(set) = list.parse::<Addresses>() {
                prop_assert_eq!(Addresses::of(&set.texts()).unwrap().contains(ip), set.contains(ip));
            }
        }

        #[test]
        fn a_range_holds_exactly_its_numbers(from: u8, to: u8, last: u8) {
            let set = format!("10.0.0.{from}-{to}").parse::<Addresses>();
            prop_assert_eq!(set.is_ok(), from <= to);
            prop_assert_eq!(set.is_ok_and(|set| set.contains([10, 0, 0, last].into())), (from..=to).contains(&last));
        }
    }
}
