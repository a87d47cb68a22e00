//! Parses `.properties` files with Spring's document separators, and the `-D` options of a JVM.

use super::Entries;
use crate::ConfigError;

const BLANKS: [char; 3] = [' ', '\t', '\u{c}'];

/// The documents of a `.properties` file.
pub(super) fn properties(path: &str, text: &str) -> Result<Vec<Entries>, ConfigError> {
    let text = text.replace("\r\n", "\n");
    let mut lines = text.split(['\n', '\r']).zip(1..);
    let (mut documents, mut entries) = (Vec::new(), Entries::new());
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
        if std::mem::take(&mut is_separated) {
            documents.push(std::mem::take(&mut entries));
        }
        let mut joined = String::new();
        while (line.len() - line.trim_end_matches('\\').len()) % 2 == 1 {
            joined.push_str(&line[..line.len() - 1]);
            line = lines
                .next()
                .map_or("", |(next, _)| next.trim_start_matches(BLANKS));
        }
        entries.push(entry(&(joined + line)).ok_or_else(|| ConfigError::File {
            path: path.to_owned(),
            reason: format!("line {number} has an invalid \\u escape; write a backslash as \\\\"),
        })?);
    }
    documents.push(entries);
    Ok(documents)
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
    Some((
        unescape(key.trim_end_matches("[]"))?,
        unescape(value.trim_start_matches(BLANKS))?,
    ))
}

fn unescape(text: &str) -> Option<String> {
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
