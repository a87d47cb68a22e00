//! Shows an answer once, or again and again while it changes.

use std::io::IsTerminal;
use std::time::Duration;

use jiff::Timestamp;
use serde_json::Value;

use super::api::Total;
use super::arguments::ShownArguments;
use crate::failure::Failure;
use crate::output;
use crate::table::{self, to_json};

/// Interval between two looks.
const INTERVAL: Duration = Duration::from_secs(1);
/// Clears a terminal and goes to its first line.
const CLEAR: &str = "\u{1b}[H\u{1b}[2J\u{1b}[3J";
/// The most letters of a text in a table; `--json` has them all.
const CELL: usize = 60;

/// The most letters of a message in a sentence.
const HEADLINE: usize = 200;

/// What there is to show.
pub struct View {
    /// For programs.
    pub json: Value,
    /// For people.
    pub text: String,
}

/// Prints what `look` returns; with `--watch` again whenever it has changed.
pub async fn show(
    arguments: &ShownArguments,
    look: impl AsyncFn() -> Result<View, Failure>,
) -> Result<(), Failure> {
    let view = look().await?;
    if arguments.json {
        return output::print(format_args!("{}", to_json(&view.json)?));
    }
    let clear = match arguments.watch && std::io::stdout().is_terminal() {
        true => CLEAR,
        false => "",
    };
    output::print(format_args!("{clear}{}", view.text))?;
    if !arguments.watch {
        return Ok(());
    }
    let mut last = view.text;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let text = match look().await {
            Ok(view) => view.text,
            // A broker may be away for a moment.
            Err(failure) => format!("{}\n", crate::text::line(&failure.to_string())),
        };
        if text != last {
            output::print(format_args!("{clear}{text}"))?;
            last = text;
        }
    }
}

/// Repeats the words of a filter that has found nothing, since one may be a mistyped verb.
pub fn note_filter<'a>(is_empty: bool, words: impl IntoIterator<Item = &'a String>) {
    let words = Vec::from_iter(
        words
            .into_iter()
            .map(|it| format!("'{}'", crate::text::line(it))),
    );
    if is_empty && !words.is_empty() {
        NOTED.call_once(|| eprintln!("note: nothing matches the filter {}", words.join(" ")));
    }
}

/// With `--watch`, the note is printed once.
static NOTED: std::sync::Once = std::sync::Once::new();

/// A table of found items, with a line about those that are not shown.
pub fn listed(
    head: &[&str],
    rows: Vec<Vec<String>>,
    items: &[Value],
    total: Total,
    nothing: &str,
) -> String {
    if rows.is_empty() {
        return format!("{nothing}\n");
    }
    let count = rows.len();
    let head = head.iter().map(|title| (*title).to_owned()).collect();
    let mut rows: Vec<Vec<String>> = std::iter::once(head).chain(rows).collect();
    table::add_tenants(
        &mut rows,
        items.iter().filter_map(|item| item["tenantId"].as_str()),
    );
    let mut text = table::table(&rows);
    if total.is_more || total.count > count as u64 {
        text.push_str(&format!("\n{count} of {total}; --limit shows more\n"));
    }
    text
}

/// The time since an instant of the API, such as `5 min ago`.
pub fn age(instant: &str, now: Timestamp) -> String {
    let seconds = instant
        .parse()
        .map(|then| now.duration_since(then).as_secs());
    match seconds {
        Ok(-59..60) => "just now".to_owned(),
        Ok(seconds @ 60..7_200) => format!("{} min ago", seconds / 60),
        Ok(seconds @ 7_200..172_800) => format!("{} h ago", seconds / 3_600),
        Ok(seconds @ 172_800..) => format!("{} days ago", seconds / 86_400),
        // A test may have moved the broker's clock forward.
        _ => instant.to_owned(),
    }
}

/// The first line of a message: workers in Java send a whole stack trace.
pub fn headline(message: &str) -> String {
    cut(message.lines().next().unwrap_or_default(), HEADLINE)
}

/// A text that is cut where it is too long for a table.
pub fn short(text: &str) -> String {
    cut(text, CELL)
}

fn cut(text: &str, letters: usize) -> String {
    match text.char_indices().nth(letters) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_says_how_much_it_leaves_out() {
        let total = |count, is_more| Total { count, is_more };
        let rows = || vec![vec!["1".to_owned()]];
        let all = listed(&["KEY"], rows(), &[], total(1, false), "Nothing.");
        assert_eq!(all, "KEY\n1\n");
        let cut = listed(&["KEY"], rows(), &[], total(10_000, true), "Nothing.");
        assert!(cut.ends_with("1 of more than 10000; --limit shows more\n"));
        let none = listed(&["KEY"], Vec::new(), &[], total(0, false), "Nothing.");
        assert_eq!(none, "Nothing.\n");
    }

    #[test]
    fn past_instants_are_shown_as_ages() {
        let now = "2026-01-10T12:00:00Z".parse().unwrap();
        for (instant, expected) in [
            ("2026-01-10T11:59:30.123Z", "just now"),
            ("2026-01-10T11:55:00Z", "5 min ago"),
            ("2026-01-09T12:00:00Z", "24 h ago"),
            ("2026-01-01T12:00:00Z", "9 days ago"),
            ("2027-01-01T12:00:00Z", "2027-01-01T12:00:00Z"),
        ] {
            assert_eq!(age(instant, now), expected);
        }
    }

    #[test]
    fn long_texts_are_cut_between_letters() {
        assert_eq!(short("ü"), "ü");
        assert_eq!(short(&"ü".repeat(61)), "ü".repeat(60) + "…");
    }
}
