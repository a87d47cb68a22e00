//! `--cause`: selects incidents by the number of their cause, or by a part of their own message.

use std::collections::{BTreeSet, HashMap};

use serde_json::{Value, json};
use skep_query::Pattern;

use super::cause::{Cause, Stuck, Subset};
use crate::failure::Failure;
use crate::rest::{Api, field, text_of};
use crate::text::line;

/// The most incidents that one command selects.
const INCIDENTS_MAX: usize = 1_000_000;
/// The longest number, key or address that a `#` stands for.
const BLANK_CHARACTERS_MAX: usize = 256;
/// The part of a text that the broker searches for. It limits the length of patterns.
const SEARCHED_CHARACTERS_MAX: usize = 64;
/// The most texts that the broker searches for. It limits the number of conditions.
const SEARCHED_TEXTS_MAX: usize = 16;

/// Whether this names one of the causes as a whole.
pub fn is_name(causes: &[Cause], typed: &str) -> bool {
    causes.iter().any(|cause| cause.is_named(typed))
}

/// The incidents that match `filter` and one of `typed`, if any are given. Narrows `causes` to them.
pub async fn select(
    api: &Api,
    mut filter: Value,
    typed: &[String],
    causes: &mut Vec<Cause>,
) -> Result<Vec<Stuck>, Failure> {
    let is_member = |typed: &str| causes.iter().any(|cause| cause.numbers.contains(typed));
    let (names, texts): (Vec<_>, Vec<_>) = typed
        .iter()
        .map(String::as_str)
        .partition(|one| is_name(causes, one) || is_member(one));
    let named = causes
        .iter()
        .filter(|cause| names.iter().any(|name| cause.is_named(name)));
    let mut numbers = BTreeSet::from_iter(named.flat_map(|cause| cause.numbers.clone()));
    numbers.extend(typed.iter().filter(|one| is_member(one)).cloned());
    if texts.is_empty() && !numbers.is_empty() {
        filter["cause"] = json!({"$in": numbers});
    } else if numbers.is_empty() && (1..=SEARCHED_TEXTS_MAX).contains(&texts.len()) {
        filter["$or"] = texts.iter().copied().map(candidates).collect();
    }
    // A cause that has appeared meanwhile would be missing from the overview.
    let known = by_number(causes);
    let (mut incidents, mut subsets) = (Vec::new(), HashMap::<String, Subset>::new());
    let mut unused = BTreeSet::from_iter(texts.iter().copied());
    let take = |page: Vec<Value>| {
        for incident in &page {
            let cause = text_of(incident, "cause");
            let message = field(incident, "errorMessage").unwrap_or_default();
            let mut is_selected = typed.is_empty() || numbers.contains(&cause);
            for text in texts.iter().filter(|text| is_part(text, message)) {
                unused.remove(text);
                is_selected = true;
            }
            if is_selected && let Some(cause) = known.get(&cause) {
                subsets
                    .entry(cause.number.clone())
                    .or_default()
                    .add(incident);
                incidents.push(Stuck::new(incident));
            }
        }
        incidents.len() < INCIDENTS_MAX
    };
    api.each_page("/incidents/search", &filter, take).await?;
    if incidents.len() >= INCIDENTS_MAX {
        eprintln!(
            "warning: only the first {} matching incidents are selected",
            incidents.len()
        );
    }
    causes.retain_mut(|cause| {
        subsets
            .remove(&cause.number)
            .map(|subset| cause.narrow(subset))
            .is_some()
    });
    causes.sort_by_key(|cause| std::cmp::Reverse(cause.count));
    for text in unused.into_iter().filter(|_| !incidents.is_empty()) {
        eprintln!("warning: no open incident has the cause '{}'", line(text));
    }
    Ok(incidents)
}

fn by_number(causes: &[Cause]) -> HashMap<&String, &Cause> {
    causes
        .iter()
        .flat_map(|cause| cause.numbers.iter().map(move |number| (number, cause)))
        .collect()
}

/// A filter for at least the incidents whose messages have this part.
fn candidates(text: &str) -> Value {
    let start: String = text.chars().take(SEARCHED_CHARACTERS_MAX).collect();
    let pattern = String::from(Pattern::containing(&start)).replace('#', "*");
    json!({"errorMessage": {"$ilike": pattern}})
}

/// Whether the message contains the text, in any letter case. As in the list of causes, `#` stands
/// for a number, key or address, but not in `#17` or in a text without letters.
fn is_part(text: &str, message: &str) -> bool {
    let (text, message) = (text.to_lowercase(), message.to_lowercase());
    if !text.contains('#') || !text.contains(char::is_alphabetic) {
        return !text.trim().is_empty() && message.contains(&text);
    }
    let mut rests: Vec<&str> = message
        .char_indices()
        .map(|(at, _)| &message[at..])
        .collect();
    for (index, literal) in text.split('#').enumerate() {
        if index > 0 && literal.starts_with(|first: char| first.is_ascii_digit()) {
            rests = strip(rests, "#");
        } else if index > 0 {
            let lengths: BTreeSet<usize> = rests.into_iter().flat_map(after_blank).collect();
            rests = lengths
                .iter()
                .map(|length| &message[message.len() - length..])
                .collect();
        }
        rests = strip(rests, literal);
    }
    !rests.is_empty()
}

fn strip<'a>(texts: Vec<&'a str>, prefix: &str) -> Vec<&'a str> {
    texts
        .into_iter()
        .filter_map(|text| text.strip_prefix(prefix))
        .collect()
}

/// The lengths that can remain of a text after a number, key or address at its start.
fn after_blank(text: &str) -> impl Iterator<Item = usize> {
    text.char_indices()
        .take(BLANK_CHARACTERS_MAX)
        .take_while(|(_, character)| !character.is_whitespace())
        .skip_while(|(_, character)| !matches!(character, '0'..='9' | '@' | '#'))
        .map(move |(at, character)| text.len() - at - character.len_utf8())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_a_part_of_the_real_message() {
        let message = "HTTP 503 for order 217 of a@b.de";
        for text in [
            "503",
            "Order 217",
            "a@b.de",
            "HTTP # for order # of #",
            "# for",
        ] {
            assert!(is_part(text, message), "{text}");
        }
        for text in [
            "",
            " ",
            "#",
            "order 218",
            "order #17",
            "HTTP # of",
            "# order",
            "c@b.de",
            "o*",
        ] {
            assert!(!is_part(text, message), "{text}");
        }
        assert!(is_part("order #17", "order #17 is closed"));
    }
}
