//! Reads the file with the S3 credentials. A session token is sent in a header, so no other line may be mistaken for
//! one.

use std::ops::RangeInclusive;

use aws_credential_types::Credentials;

/// The names that AWS's tools, rclone, s3cmd, ossutil and Tencent's tools give each part, without case, `_` and a vendor's prefix.
const KEY_NAMES: [&str; 3] = ["accesskeyid", "accesskey", "secretid"];
const SECRET_NAMES: [&str; 3] = ["secretaccesskey", "accesskeysecret", "secretkey"];
const TOKEN_NAMES: [&str; 4] = ["sessiontoken", "securitytoken", "ststoken", "accesstoken"];
const VENDORS: [&str; 4] = ["aws", "oss", "alibabacloud", "tencentcloud"];
/// The lengths of the secrets that services issue. Their session tokens have hundreds of characters.
const SECRET_LENGTHS: RangeInclusive<usize> = 8..=99;

/// Parses the credentials file. The error never quotes its content.
pub(super) fn parse(bytes: &[u8]) -> Result<Credentials, String> {
    let (text, ..) = encoding_rs::UTF_8.decode(bytes);
    let all_lines: Vec<&str> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let lines: Vec<&str> = all_lines.iter().copied().filter(|line| !is_comment(line)).collect();
    match (&all_lines[..], lines.first()) {
        (_, Some(first)) if first.starts_with('[') || is_assignment(first) => by_names(&lines),
        // A secret may begin like a comment.
        ([key, _], _) if !is_comment(key) => by_position(&all_lines),
        _ => by_position(&lines),
    }
}

fn is_comment(line: &str) -> bool {
    line.starts_with(['#', ';'])
}

/// Whether a line has the form `NAME=value`. A key in base64 can end in `=` too, but it has no `_`, unlike a name with
/// an empty value.
fn is_assignment(line: &str) -> bool {
    line.trim_end_matches('=').contains('=') || (line.ends_with('=') && line.contains('_'))
}

fn by_position(lines: &[&str]) -> Result<Credentials, String> {
    match *lines {
        [key, secret] => checked(key, secret, None),
        [_, _, third] if SECRET_LENGTHS.contains(&third.len()) => {
            Err("the third line looks like a secret, not like a session token; begin a heading with `#`, or write \
             `aws_access_key_id=`, `aws_secret_access_key=` and `aws_session_token=` before the values"
                .to_owned())
        }
        [key, secret, token] => checked(key, secret, Some(token)),
        _ => Err(expected_forms()),
    }
}

/// Reads `NAME=value`, as in a profile or in a file of environment variables. Other names, such as `region`, are for other tools.
fn by_names(lines: &[&str]) -> Result<Credentials, String> {
    let mut key = None;
    let mut secret = None;
    let mut token = None;
    for line in profile(lines)? {
        let (name, value) = line.strip_prefix("export ").unwrap_or(line).split_once('=').ok_or_else(expected_forms)?;
        let name = name.trim().to_ascii_lowercase().replace('_', "");
        let name = VENDORS.iter().find_map(|vendor| name.strip_prefix(vendor)).unwrap_or(&name);
        let value = value.trim().split_once(" #").map_or(value, |(value, _comment)| value);
        let value = unquoted(value.trim());
        let part = match name {
            _ if value.is_empty() => continue,
            _ if KEY_NAMES.contains(&name) => &mut key,
            _ if SECRET_NAMES.contains(&name) => &mut secret,
            _ if TOKEN_NAMES.contains(&name) => &mut token,
            _ => continue,
        };
        if part.replace(value).is_some_and(|earlier| earlier != value) {
            return Err("it has two different keys, secrets or session tokens; leave one of each".to_owned());
        }
    }
    match key.zip(secret) {
        Some((key, secret)) => checked(key, secret, token),
        None => Err("it lacks aws_access_key_id or aws_secret_access_key".to_owned()),
    }
}

/// The lines of the profile `[default]`, or of the only one.
fn profile<'a>(lines: &'a [&'a str]) -> Result<&'a [&'a str], String> {
    let profiles: Vec<&[&str]> = lines.chunk_by(|_, next| !next.starts_with('[')).collect();
    let chosen = match profiles[..] {
        [only] => Some(only),
        _ => profiles.into_iter().find(|profile| profile[0] == "[default]"),
    };
    let chosen = chosen.ok_or("it has several profiles, and none is `[default]`")?;
    Ok(&chosen[usize::from(chosen[0].starts_with('['))..])
}

fn unquoted(value: &str) -> &str {
    ['"', '\''].into_iter().find_map(|quote| value.strip_prefix(quote)?.strip_suffix(quote)).unwrap_or(value)
}

/// Validates the credentials. The key and the token are sent verbatim, so neither may be a line of JSON, CSV or YAML,
/// or s3fs's `bucket:key:secret`, which would leak the secret.
fn checked(key: &str, secret: &str, token: Option<&str>) -> Result<Credentials, String> {
    let is_word = |text: &str| text.bytes().all(|byte| byte.is_ascii_graphic());
    let is_base64 = |text: &str| {
        text.trim_end_matches('=').bytes().all(|byte| byte.is_ascii_alphanumeric() || b"+/-_.".contains(&byte))
    };
    let is_key = is_word(key) && !key.contains([',', '"', '{']) && key.matches(':').count() < 2;
    if !is_key || !is_word(secret) || !token.is_none_or(is_base64) {
        return Err(expected_forms());
    }
    Ok(Credentials::new(key, secret, token.map(str::to_owned), None, "file"))
}

fn expected_forms() -> String {
    "a key, its secret and an optional session token are expected, each alone on a line, or as in AWS's credentials file"
        .to_owned()
}

#[cfg(test)]
mod tests {
    use super::parse;

    const SECRET: &str = "wJalr+XUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEK=";

    fn parsed(file: &str) -> Result<String, String> {
        let credentials = parse(file.replace("SECRET!", SECRET).as_bytes())?;
        let parts = [credentials.access_key_id(), credentials.secret_access_key()];
        Ok(format!("{} {:?}", parts.join(" ").replace(SECRET, "SECRET!"), credentials.session_token()))
    }

    #[test]
    fn files_are_read_as_people_have_them() {
        for file in [
            "KEY\nSECRET!",
            "\u{feff}KEY\r\n\r\n SECRET! \r\n",
            "#prod\nKEY\nSECRET!\n",
            "KEY\n# rotated in May\nSECRET!\n; by ops\n",
            "[default]\naws_access_key_id=KEY\naws_secret_access_key=SECRET!\n",
            "[other]\naws_access_key_id = X\n[default]\nregion = eu-west-1\naws_secret_access_key = SECRET!\naws_access_key_id = KEY",
            "[backup]\ntype = s3\naccess_key_id = KEY\nsecret_access_key = SECRET!\nsession_token =\n",
            "[Credentials]\naccessKeyID=KEY\naccessKeySecret=SECRET!",
            "AWS_ACCESS_KEY_ID=KEY\nAWS_SECRET_ACCESS_KEY=SECRET!",
            "AWS_SESSION_TOKEN=\nAWS_ACCESS_KEY_ID=KEY  # since May\nAWS_SECRET_ACCESS_KEY=SECRET!",
            "export AWS_SECRET_ACCESS_KEY='SECRET!'\nexport AWS_ACCESS_KEY_ID=\"KEY\"",
        ] {
            assert_eq!(parsed(file).as_deref(), Ok("KEY SECRET! None"), "{file}");
        }
        assert_eq!(parsed("KEY\n#secret").as_deref(), Ok("KEY #secret None"));
        assert_eq!(parsed("ewogfQ==\nsecret").as_deref(), Ok("ewogfQ== secret None"));
        let token = "IQoJb3/+".repeat(40) + "==";
        for file in ["KEY\nSECRET!\n", "aws_access_key_id=KEY\naws_secret_access_key=SECRET!\naws_session_token="] {
            assert_eq!(parsed(&format!("{file}{token}")), Ok(format!("KEY SECRET! Some({token:?})")));
        }
    }

    #[test]
    fn no_other_form_gets_its_secret_sent_or_quoted() {
        for file in [
            "",
            "#prod\nKEY",
            "prod\nKEY\nSECRET!",
            "prod\nAKIDaKeyThatIsLongerThanItsSecretAsAtTencent\nSECRET!",
            "prod\nminio\nminio123",
            "orders:KEY:SECRET!\nlogs:OTHER:SECRET!",
            "[default]\nKEY\nSECRET!",
            "[a]\naws_access_key_id=KEY\naws_secret_access_key=SECRET!\n[b]\naws_access_key_id=OTHER",
            "aws_access_key_id=KEY\naws_secret_access_key=SECRET!\naws_access_key_id=OTHER",
            "AWS_ACCESS_KEY_ID=\nAWS_SECRET_ACCESS_KEY=SECRET!",
            "[default]\nrole_arn=arn:aws:iam::1:role/r",
            "{\n\"key\":\"KEY\",\"secret\":\"SECRET!\"\n}",
            "name:prod\naccessKey:KEY\nsecretKey:hunter2",
            "Access key ID,Secret access key\nKEY,SECRET!",
            "KEY,SECRET!\nOTHER,SECRET!",
            "KEY\nSECRET!\ntoken\nmore",
        ] {
            assert!(parsed(file).is_err_and(|reason| !reason.contains(SECRET)), "{file}: {:?}", parsed(file));
        }
    }
}
