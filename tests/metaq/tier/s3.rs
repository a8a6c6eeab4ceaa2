//! A server that speaks as much S3 as metaq uses, with the habits of real ones, and fails as a test says.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use crate::support::ANY;

#[derive(Clone)]
pub struct S3 {
    pub address: String,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
pub struct State {
    pub objects: BTreeMap<String, Vec<u8>>,
    /// The head of each request so far.
    pub heads: Vec<String>,
    /// The status and the error code of all responses. With status 0 there is none.
    pub failure: Option<(u16, &'static str)>,
    pub is_full: bool,
    /// Each listing begins with a page that is empty and truncated.
    pub has_empty_pages: bool,
    /// Requests whose heads have this text are refused with this status and code.
    pub refuses: Option<(&'static str, u16, &'static str)>,
}

impl S3 {
    pub fn start() -> S3 {
        let listener = TcpListener::bind(ANY).unwrap();
        let server = S3 { address: listener.local_addr().unwrap().to_string(), state: Arc::default() };
        let own = server.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let server = own.clone();
                let mut stream = BufReader::new(stream);
                std::thread::spawn(move || while server.serve(&mut stream).is_some() {});
            }
        });
        server
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }

    fn serve(&self, stream: &mut BufReader<TcpStream>) -> Option<()> {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            stream.read_line(&mut head).ok().filter(|read| *read > 0)?;
        }
        let mut body = vec![0; header(&head, "content-length").map_or(0, |len| len.parse().unwrap())];
        stream.read_exact(&mut body).ok()?;
        let (status, body) = self.state().respond(&head, body);
        if status == 0 {
            return Some(());
        }
        let len = body.len();
        let address = &self.address;
        let head =
            format!("HTTP/1.1 {status} X\r\nlocation: http://{address}/elsewhere\r\ncontent-length: {len}\r\n\r\n");
        stream.get_mut().write_all(&[head.as_bytes(), &body].concat()).ok()
    }
}

pub fn header<'a>(head: &'a str, name: &str) -> Option<&'a str> {
    head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
}

impl State {
    fn respond(&mut self, head: &str, body: Vec<u8>) -> (u16, Vec<u8>) {
        self.heads.push(head.to_owned());
        // Real servers quote the request too.
        let error =
            |(status, code)| (status, format!("<Error><Code>{code}</Code><Request>{head}</Request></Error>").into());
        if let Some(failure) = self.failure {
            return error(failure);
        }
        if let Some((_, status, code)) = self.refuses.filter(|(text, ..)| head.contains(text)) {
            return error((status, code));
        }
        let [method, target, ..] = head.split(' ').collect::<Vec<_>>()[..] else { panic!("{head}") };
        let target = target.strip_prefix("http://bucket.invalid").unwrap_or(target);
        match (method, target) {
            // It is its own proxy, STS and container endpoint.
            ("CONNECT", _) => return (200, Vec::new()),
            ("POST", "/sts") => {
                self.heads.push(String::from_utf8(body).unwrap());
                let key = "<AccessKeyId>ROLEKEY</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>";
                return (200, format!("<Response><Result><Credentials>{key}</Credentials></Result></Response>").into());
            }
            ("GET", "/container") => {
                let key =
                    r#"{"AccessKeyId":"PODKEY","SecretAccessKey":"s","Token":"t","Expiration":"2020-01-01T00:00:00Z"}"#;
                return (200, key.into());
            }
            _ => {}
        }
        if let Some(query) = target.strip_prefix("/bucket?") {
            return (200, self.list(query).into());
        }
        let key = target.strip_prefix("/bucket/").unwrap().to_owned();
        match (method, self.objects.get(&key)) {
            ("GET", Some(object)) => {
                let (first, last) = header(head, "range").unwrap()["bytes=".len()..].split_once('-').unwrap();
                // As rclone: not 206.
                return (200, object[first.parse().unwrap()..=last.parse().unwrap()].to_vec());
            }
            ("GET", None) => return error((404, "NoSuchKey")),
            ("PUT", _) if self.is_full => return error((403, "QuotaExceeded")),
            ("PUT", _) if header(head, "content-md5").is_some() => self.objects.insert(key, body),
            ("DELETE", _) => self.objects.remove(&key),
            _ => panic!("{head}"),
        };
        (200, Vec::new())
    }

    /// Three objects a page, last first.
    fn list(&self, query: &str) -> String {
        let value =
            |name| query.split('&').find_map(|pair: &str| pair.strip_prefix(name)).map(|it| it.replace("%2F", "/"));
        if self.has_empty_pages && !query.contains("continuation-token=") {
            let page = "<IsTruncated>true</IsTruncated><NextContinuationToken>0</NextContinuationToken>";
            return format!("<ListBucketResult>{page}</ListBucketResult>");
        }
        let prefix = value("prefix=").unwrap();
        let from = value("continuation-token=").map_or(0, |it| it.parse().unwrap());
        let all: Vec<_> = self.objects.iter().rev().filter(|(key, _)| key.starts_with(&prefix)).collect();
        let mut page = format!("<IsTruncated>{}</IsTruncated>", from + 3 < all.len());
        for (key, bytes) in all.iter().skip(from).take(3) {
            let len = bytes.len();
            let time = "2020-01-01T00:00:00.000Z";
            page +=
                &format!("<Contents><Key>{key}</Key><Size>{len}</Size><LastModified>{time}</LastModified></Contents>");
        }
        format!(
            "<ListBucketResult>{page}<NextContinuationToken>{}</NextContinuationToken></ListBucketResult>",
            from + 3
        )
    }
}
