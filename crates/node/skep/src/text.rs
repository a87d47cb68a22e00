//! Text from other sources: how to show it safely in a terminal.
//!
//! Ids, names and messages come from models, variables and other programs. In a terminal, a control
//! character could move the cursor, hide text or begin a line that looks like Skep's own output.

use std::fmt::Write as _;

/// The text on one line; characters that a terminal would interpret are escaped, for example as
/// `\u{9b}`.
pub fn line(text: &str) -> String {
    escaped(text, false)
}

/// A message of several lines: all lines after the first are indented, so that none looks like
/// Skep's own output.
pub fn lines(text: &str) -> String {
    escaped(text.trim_end(), true)
}

fn escaped(text: &str, keeps_lines: bool) -> String {
    let mut shown = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '\n' if keeps_lines => shown.push_str("\n  "),
            '\n' | '\r' | '\t' => write!(shown, "{}", letter.escape_default()).expect("a string"),
            _ if is_acted_on(letter) => {
                write!(shown, "{}", letter.escape_unicode()).expect("a string")
            }
            _ => shown.push(letter),
        }
    }
    shown
}

/// Control characters, line separators, and marks that change the text direction.
fn is_acted_on(letter: char) -> bool {
    letter.is_control()
        || matches!(
            letter,
            '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}'
        )
}

/// A number with a regular noun: `1 job`, `2 jobs`.
pub fn counted(count: impl ToString, noun: &str) -> String {
    let count = count.to_string();
    let ending = if count == "1" { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

/// Whether a file has nothing but white space and a byte-order mark.
pub fn is_blank(bytes: &[u8]) -> bool {
    skep_text::decode(bytes).is_ok_and(|text| text.trim().is_empty())
}

/// A name from a model or a variable, as a last argument that is safe to paste into a shell.
pub fn argument(name: &str) -> String {
    let separator = if name.starts_with('-') { "-- " } else { "" };
    match name
        .chars()
        .all(|letter| letter.is_alphanumeric() || "-_.:/".contains(letter))
    {
        true => format!("{separator}{name}"),
        false => format!("{separator}'{}'", name.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_shown_as_escapes() {
        assert_eq!(line("a\nb\tc"), "a\\nb\\tc");
        assert_eq!(line("\u{9b}31mred\u{1b}[0m"), "\\u{9b}31mred\\u{1b}[0m");
        assert_eq!(line("a\u{202e}b\u{2028}c"), "a\\u{202e}b\\u{2028}c");
    }

    #[test]
    fn ordinary_text_of_all_languages_stays_as_it_is() {
        for text in ["Zürich – 東京 🐝", r"C:\orders", "שלום", ""] {
            assert_eq!(line(text), text);
        }
    }

    #[test]
    fn lines_of_a_message_never_begin_where_ours_do() {
        assert_eq!(lines("two errors:\n- one\r\n"), "two errors:\n  - one");
        assert_eq!(lines("a\n\u{9b}2Jerror: x"), "a\n  \\u{9b}2Jerror: x");
    }
}
