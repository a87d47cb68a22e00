//! `--variables`: a JSON object on the command line, in a file or on standard input.

use std::io::Read as _;

use serde_json::value::RawValue;

use crate::failure::{Code, Failure};
use crate::text;

/// The size limit of gateway messages.
const BYTES_MAX: u64 = 4 << 20;

/// Reads the JSON object from the argument itself, from `@FILE`, or from standard input for `-`.
pub fn read(given: &str) -> Result<String, Failure> {
    let (place, bytes) = match (given, given.strip_prefix('@')) {
        ("-", _) => (
            "standard input".to_owned(),
            read_all(std::io::stdin().lock(), "-")?,
        ),
        (_, Some("")) => {
            return Err(Failure::new(
                Code::Usage,
                "--variables: expected a file name after @",
            ));
        }
        (_, Some(path)) => {
            let shown = text::line(path);
            let file = std::fs::File::open(path).map_err(|error| unreadable(&shown, &error))?;
            let bytes = read_all(file, &shown)?;
            (shown, bytes)
        }
        _ => return checked(given, "--variables"),
    };
    let text = skep_text::decode(&bytes).map_err(|error| {
        Failure::new(Code::Usage, format!("--variables: read {place}: {error}"))
    })?;
    checked(&text, &format!("--variables: {place}"))
}

fn read_all(from: impl std::io::Read, place: &str) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = from.take(BYTES_MAX + 1).read_to_end(&mut bytes);
    read.map_err(|error| unreadable(place, &error))?;
    if bytes.len() as u64 > BYTES_MAX {
        let text =
            format!("--variables: {place} has more than 4 MiB, the maximum that a gateway accepts");
        return Err(Failure::new(Code::Usage, text));
    }
    Ok(bytes)
}

fn unreadable(path: &str, error: &std::io::Error) -> Failure {
    Failure::new(Code::Usage, format!("--variables: read {path}: {error}"))
}

/// Validates the variables before the command starts instances or activates jobs.
fn checked(json: &str, place: &str) -> Result<String, Failure> {
    let reason = match serde_json::from_str::<&RawValue>(json) {
        Ok(value) if value.get().starts_with('{') => return Ok(json.to_owned()),
        Ok(_) => "it is JSON, but not an object".to_owned(),
        Err(_) if json.trim().is_empty() => "it is empty".to_owned(),
        Err(error) if error.is_eof() => format!("it is incomplete ({error})"),
        Err(error) => format!(
            "{error} (JSON needs double quotes, and allows no comments, trailing commas, NaN or surrounding text)"
        ),
    };
    let example = r#"Write variables as '{"paid": true}', or name a file with @FILE"#;
    Err(Failure::new(
        Code::Usage,
        format!("{place} is not a JSON object: {reason}. {example}"),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_is_taken_as_it_was_written() {
        let json = r#"{"amount": 1.10, "b": [1]}"#;
        assert_eq!(read(json).unwrap(), json);
    }

    #[test]
    fn an_empty_file_is_refused() {
        let file = tempfile::NamedTempFile::new().unwrap();
        for content in [&b""[..], b" \r\n", b"\xef\xbb\xbf", b"\xff\xfe\r\0\n\0"] {
            std::fs::write(file.path(), content).unwrap();
            let failure = read(&format!("@{}", file.path().display())).unwrap_err();
            assert_eq!(failure.code(), Code::Usage);
            assert!(failure.to_string().contains("it is empty"), "{failure}");
        }
    }

    #[test]
    fn a_file_may_begin_with_a_byte_order_mark() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), "\u{feff}{\"paid\": true}").unwrap();
        let given = format!("@{}", file.path().display());
        assert_eq!(read(&given).unwrap(), "{\"paid\": true}");
    }

    #[test]
    fn invalid_variables_are_refused_with_their_position() {
        for (given, said) in [
            ("{paid: true}", "line 1 column 2"),
            ("[1]", "not an object"),
            ("@/no/such/file", "/no/such/file"),
        ] {
            let failure = read(given).unwrap_err().to_string();
            assert!(failure.contains(said), "{failure}");
        }
    }
}
