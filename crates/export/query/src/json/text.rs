//! Scans JSON text without building a tree. Invalid input is tolerated.

use std::borrow::Cow;

const PUNCTUATION: &[u8] = b"{}[],:";

/// Removes white space and needless escapes. Unlike the canonical form, this keeps the order of
/// keys and the notation of numbers: clients tell `1.0` from `1`.
pub fn compact_json(json: &str) -> Cow<'_, str> {
    let has_space = json.starts_with(['{', '['])
        && json.bytes().any(|byte| byte.is_ascii_whitespace())
        && tokens(json).map(str::len).sum::<usize>() < json.len();
    match has_space {
        true => Cow::Owned(tokens(json).map(minimize_escapes).collect()),
        false => minimize_escapes(json),
    }
}

/// Rewrites each escape in a fragment of JSON in its shortest form.
pub fn minimize_escapes(text: &str) -> Cow<'_, str> {
    if !text.contains('\\') {
        return Cow::Borrowed(text);
    }
    let mut out = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find('\\') {
        out.push_str(&rest[..at]);
        rest = &rest[at..];
        let length = if let Some((character, length)) = optional_escape(rest) {
            push_escaped(&mut out, character);
            length
        } else {
            let length = if rest.starts_with(r"\\") { 2 } else { 1 };
            out.push_str(&rest[..length]);
            length
        };
        rest = &rest[length..];
    }
    Cow::Owned(out + rest)
}

/// The character and the length of a leading `\/`, `\uXXXX` or surrogate pair.
fn optional_escape(text: &str) -> Option<(char, usize)> {
    if text.starts_with(r"\/") {
        return Some(('/', 2));
    }
    let unit = |at: usize| u16::from_str_radix(text.get(at..at + 6)?.strip_prefix(r"\u")?, 16).ok();
    let character = char::decode_utf16([0, 6].into_iter().map_while(unit))
        .next()?
        .ok()?;
    Some((character, 6 * character.len_utf16()))
}

fn push_escaped(out: &mut String, character: char) {
    if matches!(character, '\0'..' ' | '"' | '\\') {
        let quoted = serde_json::Value::from(character.to_string()).to_string();
        out.push_str(&quoted[1..quoted.len() - 1]);
    } else {
        out.push(character);
    }
}

/// The strings, numbers, booleans and nulls at any depth, as JSON. Keys are left out.
pub fn scalars(json: &str) -> impl Iterator<Item = &str> {
    let mut tokens = tokens(json).peekable();
    std::iter::from_fn(move || {
        loop {
            let token = tokens.next()?;
            if !PUNCTUATION.contains(&token.as_bytes()[0]) && tokens.peek() != Some(&":") {
                return Some(token);
            }
        }
    })
}

/// The content of a string; any other scalar as it is.
pub fn unquote(scalar: &str) -> Cow<'_, str> {
    match scalar
        .strip_prefix('"')
        .and_then(|rest| rest.strip_suffix('"'))
    {
        Some(content) if content.contains('\\') => {
            serde_json::from_str(scalar).map_or(Cow::Borrowed(content), Cow::Owned)
        }
        content => Cow::Borrowed(content.unwrap_or(scalar)),
    }
}

/// Tokens are never empty.
fn tokens(mut rest: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        rest = rest.trim_ascii_start();
        let mut bytes = rest.bytes();
        let length = match bytes.next()? {
            b'"' => {
                let mut is_escaped = false;
                let end = bytes.position(|byte| {
                    let is_end = byte == b'"' && !is_escaped;
                    is_escaped = byte == b'\\' && !is_escaped;
                    is_end
                });
                end.map(|end| end + 2)
            }
            first if PUNCTUATION.contains(&first) => Some(1),
            _ => bytes
                .position(|byte| PUNCTUATION.contains(&byte) || byte.is_ascii_whitespace())
                .map(|end| end + 1),
        };
        let token;
        (token, rest) = rest.split_at(length.unwrap_or(rest.len()));
        Some(token)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn compact_form_keeps_order_and_numbers() {
        for (json, compact) in [
            (r#""M\u00FCller \ud83d\ude00 a\/b""#, r#""Müller 😀 a/b""#),
            (r#""\u000a\u0022\u005c\u001B""#, r#""\n\"\\\u001b""#),
            (r#""\\u00fc \ud83d \u00ü""#, r#""\\u00fc \ud83d \u00ü""#),
            (
                r#"{ "b\\": [1.0, "\" \u0026"], "a": 1 }"#,
                r#"{"b\\":[1.0,"\" &"],"a":1}"#,
            ),
        ] {
            assert_eq!(compact_json(json), compact);
        }
    }

    #[test]
    fn scalars_exclude_keys() {
        let found: Vec<_> = scalars(r#"{"a" : [1, {"b":":\""}], "c":true}"#)
            .map(unquote)
            .collect();
        assert_eq!(found, ["1", ":\"", "true"]);
    }
}
