//! Recognises a file by its beginning: users upload web pages, archives and pointers instead of
//! models.

use std::fmt;

/// The kind of a file, judged by its beginning.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Xml,
    Json,
    /// An HTML page.
    WebPage,
    /// A pointer that Git LFS has left in place of a file.
    LfsPointer,
    /// A file with Git's conflict markers.
    Conflict,
    PlainText,
    Empty,
    /// Not a text; contains the usual name of the format.
    Binary(&'static str),
}

/// The first bytes of formats that are often uploaded by mistake.
const SIGNATURES: [(&[u8], &str); 6] = [
    (b"%PDF-", "a PDF document"),
    (b"PK\x03\x04", "a ZIP archive or an Office document"),
    (b"\x1f\x8b", "a gzip archive"),
    (b"\x89PNG", "an image (PNG)"),
    (b"\xff\xd8\xff", "an image (JPEG)"),
    (b"\x7fELF", "a program"),
];

impl Kind {
    /// The kind of bytes that are certainly not a text; `None` if they may be one.
    pub(crate) fn of_binary(bytes: &[u8]) -> Option<Kind> {
        let found = SIGNATURES.iter().find(|(head, _)| bytes.starts_with(head));
        found.map(|(_, name)| Kind::Binary(name))
    }

    /// The kind of a text.
    #[must_use]
    pub fn of(text: &str) -> Kind {
        let text = text.trim_start();
        match text.as_bytes() {
            [] => Kind::Empty,
            _ if is_web_page(text) => Kind::WebPage,
            _ if text.starts_with("<<<<<<< ") => Kind::Conflict,
            _ if text.starts_with("version https://git-lfs") => Kind::LfsPointer,
            [b'<', ..] => Kind::Xml,
            [b'{' | b'[', ..] => Kind::Json,
            _ => Kind::PlainText,
        }
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Kind::Xml => "XML",
            Kind::Json => "JSON",
            Kind::WebPage => {
                "a web page (HTML), perhaps saved in place of a download that needs a sign-in"
            }
            Kind::LfsPointer => "a pointer to a file in Git LFS, which 'git lfs pull' fetches",
            Kind::Conflict => "a file with a merge conflict that Git has marked",
            Kind::PlainText => "plain text",
            Kind::Empty => "empty",
            Kind::Binary(name) => name,
        })
    }
}

fn is_web_page(text: &str) -> bool {
    let mut rest = text;
    while rest.starts_with("<!--") || rest.starts_with("<?") {
        let end = if rest.starts_with("<?") { "?>" } else { "-->" };
        let Some((_, behind)) = rest.split_once(end) else {
            return false;
        };
        rest = behind.trim_start();
    }
    let begins = |with: &str| {
        let head = rest.as_bytes().get(..with.len());
        head.is_some_and(|head| head.eq_ignore_ascii_case(with.as_bytes()))
    };
    ["<!doctype html", "<html", "<head", "<body"]
        .into_iter()
        .any(begins)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_are_known_by_their_beginning() {
        for (text, kind) in [
            ("<?xml version=\"1.0\"?>\n<a/>", Kind::Xml),
            ("\n<!-- a model --><a/>", Kind::Xml),
            (" {\"id\": 1}", Kind::Json),
            ("[]", Kind::Json),
            ("<?xml version=\"1.0\"?>\n<!DOCTYPE HTML><p>", Kind::WebPage),
            ("<!-- page --> <html lang='en'>", Kind::WebPage),
            (
                "version https://git-lfs.github.com/spec/v1\noid",
                Kind::LfsPointer,
            ),
            ("<<<<<<< HEAD\n<a/>", Kind::Conflict),
            ("404: Not Found", Kind::PlainText),
            (" \r\n", Kind::Empty),
        ] {
            assert_eq!(Kind::of(text), kind, "{text}");
        }
        assert_eq!(
            Kind::of_binary(b"%PDF-1.7"),
            Some(Kind::Binary("a PDF document"))
        );
        assert_eq!(Kind::of_binary(b"<a/>"), None);
    }
}
