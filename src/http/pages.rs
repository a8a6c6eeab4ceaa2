//! The console's page and its files, which are part of the binary.

use hyper::StatusCode;
use include_dir::{Dir, include_dir};

use super::reply::{Reply, reply};

static ASSETS: Dir<'static> = include_dir!("$CARGO_MANIFEST_DIR/src/http/assets");

pub(super) fn find(path: &str) -> Option<Reply> {
    if path == "/" {
        let page = ASSETS.get_file("index.html")?.contents_utf8()?.replace("{{ version }}", env!("CARGO_PKG_VERSION"));
        return Some(reply(StatusCode::OK, "text/html; charset=utf-8", page));
    }
    let name = path.strip_prefix("/assets/")?;
    let content_type = match name.rsplit_once('.')?.1 {
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        _ => return None,
    };
    Some(reply(StatusCode::OK, content_type, ASSETS.get_file(name)?.contents()))
}
