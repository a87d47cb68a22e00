//! The cause of incidents: their messages without what differs from one to the next, such as
//! numbers, keys and e-mail addresses. HTTP error codes stay, since each needs another fix.
//!
//! **Invariant**: the index keeps the number of a cause, so the same type and message always give
//! the same one.

pub mod similar;

use std::ops::Range;

use crate::Pattern;
use crate::limits::PATTERN_CHARACTERS_MAX;

/// Separates the numbers of a merged cause. Filters accept such a list wherever they accept a number.
pub const SEPARATOR: &str = ",";

/// Stands for whatever was taken out.
const LEFT_OUT: char = '#';
/// A word with digits in several places is a key if it has so many letters.
const KEY_LETTERS_MIN: usize = 8;
/// Words before an HTTP status code, without spaces and punctuation.
const BEFORE_STATUS: [&str; 9] = [
    "http",
    "status",
    "statuscode",
    "response",
    "responsecode",
    "error",
    "errorcode",
    "returned",
    "respondedwith",
];
/// Beginnings of the reason phrases that follow one. "Not found" also follows other numbers, so case
/// matters.
const AFTER_STATUS: [&str; 11] = [
    "Bad ",
    "Unauthorized",
    "Forbidden",
    "Not Found",
    "Conflict",
    "Too Many",
    "Internal Server",
    "Service Unavailable",
    "Gateway Time",
    "Client Error",
    "Server Error",
];
/// Characters before a number that are searched for such words.
const CONTEXT_CHARACTERS: usize = 24;
/// Lengths of the groups of a UUID.
const UUID_GROUPS: [usize; 5] = [8, 4, 4, 4, 12];

/// The number of the cause that an incident of this type with this message has: the 32 bits of
/// FNV-1a, as 8 hexadecimal digits.
pub fn number(error_type: &str, message: &str) -> String {
    let message = common(message);
    let bytes = error_type.bytes().chain([0]).chain(message.bytes());
    let hash = bytes.fold(0x811c_9dc5_u32, |hash, byte| {
        (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193)
    });
    format!("{hash:08x}")
}

/// The message without numbers, keys and addresses.
pub fn common(message: &str) -> String {
    literals(message, &variable_spans(message)).join("#")
}

/// What some messages of one cause share: a number, key or address is blanked only if they differ
/// in it.
#[derive(Debug, Clone)]
pub struct Template {
    message: String,
    /// The variable spans of the message, and whether another message differs there.
    spans: Vec<(Range<usize>, bool)>,
}

impl Template {
    /// The template of a single message.
    pub fn new(message: &str) -> Template {
        let spans = variable_spans(message).into_iter();
        Template {
            message: message.to_owned(),
            spans: spans.map(|span| (span, false)).collect(),
        }
    }

    /// Blanks what differs in another message.
    pub fn merge(&mut self, other: &str) {
        let mut values = variable_spans(other).into_iter().map(|span| &other[span]);
        for (span, differs) in &mut self.spans {
            *differs |= values.next() != Some(&self.message[span.clone()]);
        }
    }

    /// Whether another message could blank more.
    pub fn has_constants(&self) -> bool {
        self.spans.iter().any(|(_, differs)| !differs)
    }

    /// The text, with `#` for what differs.
    pub fn text(&self) -> String {
        self.literals().join("#")
    }

    /// A pattern for the messages that fit; `None` if it is too long for a search.
    pub fn pattern(&self) -> Option<Pattern> {
        let escape = |text: &str| {
            text.replace('\\', r"\\")
                .replace('*', r"\*")
                .replace('?', r"\?")
        };
        let literals: Vec<String> = self.literals().into_iter().map(escape).collect();
        let source = literals.join("*");
        (source.len() <= PATTERN_CHARACTERS_MAX).then(|| Pattern::new(&source))
    }

    fn literals(&self) -> Vec<&str> {
        let blanked = self.spans.iter().filter(|(_, differs)| *differs);
        let blanked: Vec<_> = blanked.map(|(span, _)| span.clone()).collect();
        literals(&self.message, &blanked)
    }
}

/// The text before, between and after the spans.
fn literals<'m>(message: &'m str, spans: &[Range<usize>]) -> Vec<&'m str> {
    let starts = [0].into_iter().chain(spans.iter().map(|span| span.end));
    let ends = spans.iter().map(|span| span.start).chain([message.len()]);
    starts
        .zip(ends)
        .map(|(start, end)| &message[start..end])
        .collect()
}

/// The parts of a message that may differ within a cause, in order.
fn variable_spans(message: &str) -> Vec<Range<usize>> {
    let mut spans: Vec<Range<usize>> = Vec::new();
    spans.extend(runs(message, |letter| {
        letter.is_ascii_digit() || letter == LEFT_OUT
    }));
    spans
        .extend(runs(message, char::is_alphanumeric).filter(|word| is_key(&message[word.clone()])));
    let tokens = runs(message, |letter| {
        letter.is_alphanumeric() || "@.-_+%".contains(letter)
    });
    spans.extend(tokens.filter_map(|span| {
        let token = message[span.clone()].trim_end_matches('.');
        let length = identifier_suffix(token)?;
        Some(span.start + token.len() - length..span.start + token.len())
    }));
    spans.sort_unstable_by_key(|span| span.start);
    // Numbers with a single sign between them are one value, as in IP addresses and times.
    spans.dedup_by(|next, last| {
        let gap = message.get(last.end..next.start).unwrap_or_default();
        let is_joined = matches!(gap, "" | "-" | "." | ":" | "," | "/");
        if is_joined {
            last.end = last.end.max(next.end);
        }
        is_joined
    });
    spans.retain(|span| !is_http_status(message, span));
    spans
}

/// The longest runs of characters that pass a test.
fn runs(text: &str, passes: impl Fn(char) -> bool) -> impl Iterator<Item = Range<usize>> {
    let mut end = 0;
    std::iter::from_fn(move || {
        let start = end + text[end..].find(&passes)?;
        let length = text[start..].find(|letter| !passes(letter));
        end = length.map_or(text.len(), |length| start + length);
        Some(start..end)
    })
}

fn is_hexadecimal(word: &str) -> bool {
    word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

fn is_key(word: &str) -> bool {
    let numbers = runs(word, |letter| letter.is_ascii_digit()).count();
    numbers > 0 && word.len() >= 4 && is_hexadecimal(word)
        || numbers > 1 && word.len() >= KEY_LETTERS_MIN
}

/// The length of the e-mail address or UUID with which a token ends. Some groups of a UUID may have
/// no digit.
fn identifier_suffix(token: &str) -> Option<usize> {
    if let Some((user, host)) = token.split_once('@') {
        return (!user.is_empty() && host.contains('.')).then_some(token.len());
    }
    let length = UUID_GROUPS.iter().sum::<usize>() + UUID_GROUPS.len() - 1;
    let mut groups = token.get(token.len().checked_sub(length)?..)?.split('-');
    (groups.clone().map(str::len).eq(UUID_GROUPS) && groups.all(is_hexadecimal)).then_some(length)
}

fn is_http_status(message: &str, span: &Range<usize>) -> bool {
    if !matches!(message[span.clone()].parse(), Ok(400..600_u16)) {
        return false;
    }
    let after = message[span.end..].trim_start_matches([' ', '(', ':']);
    let context = message[..span.start].chars().rev().take(CONTEXT_CHARACTERS);
    let context: Vec<char> = context.filter(|letter| letter.is_alphanumeric()).collect();
    let before: String = context.iter().rev().map(char::to_ascii_lowercase).collect();
    let mut words = BEFORE_STATUS.iter().chain(&["http11", "http2"]);
    words.any(|word| before.ends_with(word))
        || AFTER_STATUS.iter().any(|phrase| after.starts_with(phrase))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_and_keys_are_taken_out_of_messages() {
        for (message, expected) in [
            ("no route to 10.0.0.17:8080", "no route to #"),
            ("order 4711 is closed", "order # is closed"),
            ("order-4711", "order-#"),
            ("job 550e8400-e29b-41d4-a716-446655440000", "job #"),
            ("at 2026-12-24T18:00:00.5Z.", "at #T#Z."),
            ("token x7Kq9Zp2 has expired", "token # has expired"),
            ("Zürich: face it, no digits", "Zürich: face it, no digits"),
            ("", ""),
            ("12 of 13", "# of #"),
            ("order #17, order #4711", "order #, order #"),
            ("job-550e8400-abcd-41d4-face-446655440000.", "job-#."),
            ("No file for <eva.novák+2@example.org>.", "No file for <#>."),
            ("No file for ann@example.org.", "No file for #."),
            ("@Valid failed", "@Valid failed"),
            ("HTTP 503 (450 ms)", "HTTP 503 (# ms)"),
            ("HTTP/1.1 401", "HTTP/# 401"),
            (r#"{"statusCode":429}"#, r#"{"statusCode":429}"#),
            (
                "404 Not Found: order 404 not found",
                "404 Not Found: order # not found",
            ),
        ] {
            assert_eq!(common(message), expected, "{message}");
        }
    }

    #[test]
    fn a_template_keeps_what_all_messages_share() {
        let mut template = Template::new("'2 * amount > 5000' fails for order 1");
        template.merge("'2 * amount > 5000' fails for order 22");
        assert_eq!(template.text(), "'2 * amount > 5000' fails for order #");
        let pattern = template.pattern().unwrap();
        assert!(pattern.matches("'2 * amount > 5000' fails for order 3"));
        assert!(!pattern.matches("'2 + amount > 5000' fails for order 3"));
        assert!(template.has_constants());
        template.merge("'3 * amount > 1' fails for order 1");
        assert!(!template.has_constants());
    }

    #[test]
    fn messages_with_other_numbers_have_the_same_cause() {
        let closed = number("JOB_NO_RETRIES", "order 17 is closed");
        assert_eq!(closed, "64124076");
        assert_eq!(closed, number("JOB_NO_RETRIES", "order 4 is closed"));
        assert_ne!(closed, number("JOB_NO_RETRIES", "card is empty"));
        assert_ne!(closed, number("UNKNOWN", "order 17 is closed"));
    }
}
