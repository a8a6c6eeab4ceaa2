//! Parses `tieredStoreUrl`, the location of a broker's object storage.

use std::path::PathBuf;

use http::Uri;

/// The parsed `tieredStoreUrl`: where a broker's objects are stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BucketUrl {
    Off,
    /// The value `forget`: the store stops using the bucket that it had.
    Forget,
    Folder(PathBuf),
    Server {
        is_tls: bool,
        /// The host, with its port if the URL has one.
        authority: String,
        /// The URL's path: empty, or with a trailing slash and no leading one.
        path: String,
    },
}

impl BucketUrl {
    /// Parses the setting. The error never quotes the text, which may hold a secret.
    pub(crate) fn parse(text: &str) -> Result<BucketUrl, &'static str> {
        let text = text.trim();
        let Some((scheme, rest)) = text.split_once("://") else {
            return match text {
                "" => Ok(BucketUrl::Off),
                "forget" => Ok(BucketUrl::Forget),
                _ => Err(EXPECTED),
            };
        };
        match scheme {
            _ if text.contains(['?', '#']) => Err("it has a query or a fragment"),
            "file" if rest.starts_with('/') => Ok(BucketUrl::Folder(rest.into())),
            "file" => Err("a folder is written as file:///absolute/path"),
            "http" | "https" if text.contains('@') => {
                Err("it has a user or a password; put those into tieredStoreCredentialsFile")
            }
            "http" | "https" => server(text),
            _ => Err(EXPECTED),
        }
    }
}

const EXPECTED: &str = "https://HOST/BUCKET/PREFIX, http://…, file:///FOLDER or `forget` is expected";

fn server(text: &str) -> Result<BucketUrl, &'static str> {
    let uri: Uri = text.parse().map_err(|_| EXPECTED)?;
    let authority = uri.authority().filter(|it| !it.host().is_empty()).ok_or(EXPECTED)?;
    if authority.as_str() != authority.host() && authority.port_u16().is_none_or(|port| port == 0) {
        return Err("its port is not a number from 1 to 65535");
    }
    let parts = uri.path().split('/').filter(|part| !part.is_empty());
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    if parts.clone().any(|part| part.starts_with('.') || !part.chars().all(is_plain)) {
        return Err("the parts of its path may have only letters, digits, `-`, `_` and inner dots");
    }
    let path = parts.flat_map(|part| [part, "/"]).collect();
    Ok(BucketUrl::Server { is_tls: uri.scheme_str() == Some("https"), authority: authority.to_string(), path })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_names_a_server_or_a_folder() {
        let server = |is_tls, authority: &str, path: &str| {
            Ok(BucketUrl::Server { is_tls, authority: authority.into(), path: path.into() })
        };
        assert_eq!(BucketUrl::parse("https://s3.test/b//p/"), server(true, "s3.test", "b/p/"));
        assert_eq!(BucketUrl::parse("http://[::1]:9000"), server(false, "[::1]:9000", ""));
        assert_eq!(BucketUrl::parse("file:///mnt/a b"), Ok(BucketUrl::Folder("/mnt/a b".into())));
        assert_eq!([" ", "forget"].map(BucketUrl::parse), [Ok(BucketUrl::Off), Ok(BucketUrl::Forget)]);
    }

    #[test]
    fn other_urls_are_refused_by_name() {
        for (url, says) in [
            ("https://key:secret@s3.test/b", "password"),
            ("https://key:se/cret@s3.test/b", "password"),
            ("https://s3.test/b?x=1", "query"),
            ("s3://b/p", "is expected"),
            ("/mnt/b", "is expected"),
            ("https:///b", "is expected"),
            ("file://mnt", "absolute"),
            ("http://s3.test:99999/b", "port"),
            ("http://s3.test/b/../c", "parts of its path"),
            ("http://s3.test/b/%20", "parts of its path"),
        ] {
            assert!(BucketUrl::parse(url).is_err_and(|why| why.contains(says)), "{url}");
        }
    }
}
