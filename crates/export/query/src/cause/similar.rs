//! Finds messages that differ in one word, such as the name of a file or a customer.
//!
//! No single message shows which of its words varies, so the index cannot store this.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

use super::{LEFT_OUT, common};

/// Shorter messages have too little left in common: "connection refused", "connection reset".
const WORDS_MIN: usize = 3;
/// Only so many leading words may vary. The rest, usually a stack trace, must be equal.
const VARYING_WORDS_MAX: usize = 64;

/// Two or more messages that differ in the same word.
#[derive(Debug)]
pub struct Similar {
    /// The indexes of the messages.
    pub members: Vec<usize>,
    /// What they share, with `#` for that word and for all numbers.
    pub text: String,
}

/// Groups messages. One that fits several groups joins the largest.
pub fn group(messages: &[&str]) -> Vec<Similar> {
    let messages: Vec<String> = messages.iter().copied().map(common).collect();
    let mut candidates: HashMap<u64, Vec<(usize, Range<usize>)>> = HashMap::new();
    for (index, message) in messages.iter().enumerate() {
        for (signature, word) in signatures(message) {
            candidates.entry(signature).or_default().push((index, word));
        }
    }
    let mut candidates = Vec::from_iter(candidates.into_values().filter(|all| all.len() > 1));
    candidates.sort_by_key(|all| (Reverse(all.len()), all[0].0, all[0].1.start));
    let (mut groups, mut is_taken) = (Vec::new(), vec![false; messages.len()]);
    for mut members in candidates {
        members.retain(|(index, _)| !is_taken[*index]);
        let [(first, word), _, ..] = &members[..] else {
            continue;
        };
        let varying = members
            .iter()
            .map(|(index, word)| &messages[*index][word.clone()]);
        let mut text = messages[*first].clone();
        text.replace_range(word.clone(), &blanked(&Vec::from_iter(varying)));
        let members = Vec::from_iter(members.iter().map(|(index, _)| *index));
        members.iter().for_each(|index| is_taken[*index] = true);
        groups.push(Similar { members, text });
    }
    groups
}

/// For each word that may vary, a hash of all other words.
fn signatures(message: &str) -> Vec<(u64, Range<usize>)> {
    let words = words(message);
    if words.len() < WORDS_MIN {
        return Vec::new();
    }
    let hash = |position: usize| {
        let mut hasher = DefaultHasher::new();
        (position, words.len(), &message[words[position].clone()]).hash(&mut hasher);
        hasher.finish()
    };
    let whole = (0..words.len()).map(hash).fold(0, u64::wrapping_add);
    let leading = words.iter().cloned().enumerate().take(VARYING_WORDS_MAX);
    // The only digits left are HTTP error codes, which are different causes.
    leading
        .filter(|(_, word)| {
            !message[word.clone()]
                .bytes()
                .any(|byte| byte.is_ascii_digit())
        })
        .map(|(position, word)| (whole.wrapping_sub(hash(position)), word))
        .collect()
}

/// Splits at white space, except within quotes.
fn words(message: &str) -> Vec<Range<usize>> {
    let (mut words, mut rest) = (Vec::new(), message.trim_start());
    while let Some(first) = rest.chars().next() {
        let quoted = match first {
            '\'' | '"' | '`' => rest[1..].find(first).map_or(0, |length| length + 1),
            _ => 0,
        };
        let length = rest[quoted..]
            .find(char::is_whitespace)
            .map_or(rest.len(), |at| quoted + at);
        let start = message.len() - rest.len();
        words.push(start..start + length);
        rest = rest[length..].trim_start();
    }
    words
}

/// Keeps the quotes, directory or extension that all words share.
fn blanked(words: &[&str]) -> String {
    let is_name = |letter: char| letter.is_alphanumeric() || letter == LEFT_OUT;
    let prefix = words.iter().fold(words[0], |shared, word| {
        &shared[..equal_bytes(shared.chars(), word.chars())]
    });
    let prefix = prefix.trim_end_matches(is_name);
    let rests = words.iter().map(|word| &word[prefix.len()..]);
    let suffix = rests.reduce(|shared, rest| {
        &shared[shared.len() - equal_bytes(shared.chars().rev(), rest.chars().rev())..]
    });
    let suffix = suffix.unwrap_or_default().trim_start_matches(is_name);
    format!("{prefix}{LEFT_OUT}{suffix}")
}

fn equal_bytes(one: impl Iterator<Item = char>, other: impl Iterator<Item = char>) -> usize {
    one.zip(other)
        .take_while(|(a, b)| a == b)
        .map(|(letter, _)| letter.len_utf8())
        .sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_messages_that_differ_in_one_word_are_grouped() {
        for (messages, expected) in [
            (
                ["no file 'ä b.pdf'", "no file 'äb.pdf'"],
                Some("no file '#.pdf'"),
            ),
            (["order 1 of Eva", "order 22 of Ann"], Some("order # of #")),
            (
                ["cannot read /a/", "cannot read /a/b/"],
                Some("cannot read /a/#"),
            ),
            (["bank says HTTP 503", "bank says HTTP 401"], None),
            (["connection refused", "connection reset"], None),
            (["card is empty", "bank is closed"], None),
            (["card is empty", "card is empty again"], None),
            (["", "' \" `"], None),
        ] {
            let text = group(&messages).pop().map(|found| found.text);
            assert_eq!(text.as_deref(), expected, "{messages:?}");
        }
    }

    #[test]
    fn a_message_joins_only_its_largest_group() {
        let groups = group(&[
            "cannot write a",
            "cannot read a",
            "cannot read b",
            "cannot read c",
        ]);
        assert_eq!(groups.len(), 1);
        assert_eq!(groups[0].members, [1, 2, 3]);
    }
}
