//! Parses Java properties, with Spring's document separators, and the `-D` options of a JVM.

use super::Entries;
use crate::ConfigError;

const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// A key with its value, and the line on which it begins.
pub(crate) struct Property {
    pub key: String,
    pub value: String,
    pub line: usize,
    /// Whether the line has only the key.
    pub is_bare: bool,
    /// Whether a separator of Spring's documents precedes it.
    begins_document: bool,
}

/// The documents of a `.properties` file.
pub(super) fn documents(path: &str, text: &str) -> Result<Vec<Entries>, ConfigError> {
    let all = properties(text).map_err(|reason| ConfigError::File {
        path: path.to_owned(),
        reason,
    })?;
    let (mut documents, mut entries) = (Vec::new(), Entries::new());
    for property in all {
        if property.begins_document {
            documents.push(std::mem::take(&mut entries));
        }
        let key = property.key.trim_end_matches("[]");
        entries.push((key.to_owned(), property.value));
    }
    documents.push(entries);
    Ok(documents)
}

/// The properties of a text. An error shows no value.
pub(crate) fn properties(text: &str) -> Result<Vec<Property>, String> {
    let text = text.replace("\r\n", "\n");
    let mut lines = text.split(['\n', '\r']).zip(1..);
    let mut properties = Vec::new();
    let (mut previous_comment, mut is_separated) = (None, false);
    while let Some((whole, number)) = lines.next() {
        let mut line = whole.trim_start_matches(BLANKS);
        let first = line.chars().next();
        if matches!(first, Some('#' | '!')) {
            // Dashes beside another comment are only decoration.
            is_separated = matches!(whole.trim_end(), "#---" | "!---") && previous_comment != first;
            if !is_separated {
                previous_comment = first;
            }
            continue;
        }
        previous_comment = None;
        if line.is_empty() {
            continue;
        }
        let mut joined = String::new();
        while (line.len() - line.trim_end_matches('\\').len()) % 2 == 1 {
            joined.push_str(&line[..line.len() - 1]);
            line = lines
                .next()
                .map_or("", |(next, _)| next.trim_start_matches(BLANKS));
        }
        joined.push_str(line);
        let (key, value) = entry(&joined).ok_or_else(|| {
            format!("line {number} has an invalid \\u escape; write a backslash as \\\\")
        })?;
        properties.push(Property {
            is_bare: key == joined,
            key,
            value,
            line: number,
            begins_document: std::mem::take(&mut is_separated),
        });
    }
    Ok(properties)
}

fn entry(line: &str) -> Option<(String, String)> {
    let mut is_escaped = false;
    let end = line.find(|c| {
        let is_end = !is_escaped && (c == '=' || c == ':' || BLANKS.contains(&c));
        is_escaped = !is_escaped && c == '\\';
        is_end
    });
    let (key, rest) = line.split_at(end.unwrap_or(line.len()));
    let rest = rest.trim_start_matches(BLANKS);
    let value = rest.strip_prefix(['=', ':']).unwrap_or(rest);
    Some((unescape(key)?, unescape(value.trim_start_matches(BLANKS))?))
}

/// Replaces the escape sequences of a Java string; `None` if one is incomplete.
pub(crate) fn unescape(text: &str) -> Option<String> {
    let (mut chars, mut units) = (text.chars(), Vec::new());
    while let Some(mut c) = chars.next() {
        if c == '\\' {
            c = match chars.next()? {
                't' => '\t',
                'n' => '\n',
                'r' => '\r',
                'f' => '\u{c}',
                'u' => {
                    let (digits, rest) = chars.as_str().split_at_checked(4)?;
                    units.push(u16::from_str_radix(digits, 16).ok()?);
                    chars = rest.chars();
                    continue;
                }
                other => other,
            };
        }
        units.extend_from_slice(c.encode_utf16(&mut [0; 2]));
    }
    String::from_utf16(&units).ok()
}

/// The system properties among the options of a JVM. Quotes keep spaces in an option.
pub(crate) fn system_properties(options: &str) -> Entries {
    let (mut words, mut word, mut quote) = (Vec::new(), String::new(), None);
    for c in options.chars() {
        match quote {
            Some(open) if c == open => quote = None,
            None if c == '"' || c == '\'' => quote = Some(c),
            None if c.is_whitespace() => words.push(std::mem::take(&mut word)),
            _ => word.push(c),
        }
    }
    words.push(word);
    let properties = words.iter().filter_map(|word| word.strip_prefix("-D"));
    let pairs = properties.map(|text| text.split_once('=').unwrap_or((text, "")));
    pairs
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}
