//! An HTTP client that sends exactly the headers that a test names.

use std::io::{Read, Write};
use std::net::TcpStream;

use serde_json::Value;

use super::wait::PROCESS_LIMIT;

/// `HOST:PORT`
pub struct HttpPort(pub String);

#[derive(Debug)]
pub struct HttpResponse {
    pub status: u16,
    pub head: String,
    pub body: String,
}

impl HttpPort {
    /// `request` is a method and a path.
    pub fn ask(&self, request: &str, headers: &[&str], body: &str) -> HttpResponse {
        self.ask_over(TcpStream::connect(&self.0).unwrap(), request, headers, body)
    }

    pub fn ask_over(&self, mut stream: TcpStream, request: &str, headers: &[&str], body: &str) -> HttpResponse {
        let mut text = format!("{request} HTTP/1.1\r\nConnection: close\r\nContent-Length: {}\r\n", body.len());
        if !headers.iter().any(|header| header.starts_with("Host:")) {
            text += &format!("Host: {}\r\n", self.0);
        }
        let mut response = String::new();
        stream.set_read_timeout(Some(PROCESS_LIMIT)).unwrap();
        stream.write_all([&text, &[headers, &["", body]].concat().join("\r\n")[..]].concat().as_bytes()).unwrap();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        HttpResponse { status: head[9..12].parse().unwrap(), head: head.to_owned(), body: body.to_owned() }
    }

    pub fn get(&self, path: &str) -> HttpResponse {
        self.ask(&format!("GET {path}"), &[], "")
    }

    /// The data of an operation that has to succeed.
    #[track_caller]
    pub fn data(&self, method: &str, path: &str, body: &str) -> Value {
        let response = self.ask(&format!("{method} /api/v1{path}"), &[], body);
        assert_eq!(response.status, 200, "{method} {path}: {response:?}");
        serde_json::from_str::<Value>(&response.body).unwrap()["data"].take()
    }
}
