//! What `metaq send` reads: lines of standard input, or one whole file.

use std::path::Path;

use anyhow::{Context, Result};
use encoding_rs::{Encoding, UTF_8};
use futures::stream;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};

use crate::admin::messages::send::BODY_MAX;
use crate::admin::{Cluster, Failure};
use crate::env::OpenMode;

/// The maximum length of an input line: a body, plus room for a key.
const LINE_MAX: u64 = BODY_MAX as u64 + 64 * 1024;
/// The maximum length of a JSON line. An escape takes up to six bytes for one byte of text.
const JSON_LINE_MAX: u64 = 6 * LINE_MAX;
const FILE_HINT: &str = "`-f FILE` sends a file as one message, byte for byte";

/// A non-empty line of the input.
pub struct Line {
    /// The line number, counted from 1.
    pub number: u64,
    /// The content, without LF, CRLF or a byte order mark.
    pub text: Vec<u8>,
}

/// Streams the non-empty lines of `input`.
pub fn lines(input: impl AsyncBufRead + Unpin, is_json: bool) -> impl stream::Stream<Item = Result<Line>> {
    let line_max = if is_json { JSON_LINE_MAX } else { LINE_MAX };
    stream::try_unfold((input, 0), move |(mut input, mut number)| async move {
        loop {
            let mut raw = Vec::new();
            let read = (&mut input).take(line_max).read_until(b'\n', &mut raw).await;
            if read.context("standard input cannot be read")? == 0 {
                return Ok(None);
            }
            number += 1;
            let text = text_of(&raw, number, line_max)?.to_vec();
            if !text.is_empty() {
                return Ok(Some((Line { number, text }, (input, number))));
            }
        }
    })
}

fn text_of(raw: &[u8], number: u64, line_max: u64) -> Result<&[u8], Failure> {
    if number == 1 && Encoding::for_bom(raw).is_some_and(|(encoding, _)| encoding != UTF_8) {
        let failure = Failure::usage("standard input is UTF-16");
        return Err(failure.hint("convert it with `iconv -f UTF-16 -t UTF-8`").hint(FILE_HINT));
    }
    let ended = raw.strip_suffix(b"\n");
    let text = ended.unwrap_or(raw);
    let text = &text[..text.iter().rposition(|byte| *byte != b'\r').map_or(0, |last| last + 1)];
    if number == 1 && ended.is_none() && text.contains(&b'\r') {
        let failure = Failure::usage("the lines of standard input end with CR alone");
        return Err(failure.hint(r"convert them with `tr '\r' '\n'`").hint(FILE_HINT));
    }
    if ended.is_none() && raw.len() as u64 == line_max {
        return Err(Failure::usage(format!("line {number} has more than {BODY_MAX} bytes, the maximum message size")));
    }
    // Files that were joined with `cat` can each have a byte order mark, so any line may start with one.
    Ok(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text))
}

/// Reads a whole file as a message body; `-` is standard input.
pub async fn read_file(cluster: &Cluster, path: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    if path == Path::new("-") {
        let mut input = tokio::io::stdin().take(BODY_MAX as u64 + 1);
        if input.read_to_end(&mut bytes).await.context("standard input cannot be read")? > BODY_MAX {
            let what = format!("standard input has more than {BODY_MAX} bytes, the maximum message size");
            return Err(Failure::usage(what).into());
        }
        return Ok(bytes);
    }
    let unreadable = || format!("{} cannot be read", path.display());
    let file = cluster.env.disk.open(path, OpenMode::Read).with_context(unreadable)?;
    let size = file.len().with_context(unreadable)?;
    if size == 0 {
        let failure = Failure::refused(format!("{} is empty, or a pipe", path.display()));
        return Err(failure.hint("`-f -` reads a pipe from standard input").into());
    }
    if size > BODY_MAX as u64 {
        let what = format!("{} has {size} bytes, more than {BODY_MAX}, the maximum message size", path.display());
        return Err(Failure::usage(what).into());
    }
    bytes.resize(size as usize, 0);
    let read = file.read_at(0, &mut bytes).with_context(unreadable)?;
    bytes.truncate(read);
    Ok(bytes)
}
