//! Shows an answer once, or again and again while it changes.

use std::io::IsTerminal;
use std::time::Duration;

use clap::Args;
use jiff::Timestamp;
use serde_json::Value;

use super::pager::Rows;
use crate::failure::Failure;
use crate::output;
use crate::table::{self, to_json};
use crate::text::line;

/// Interval between two looks.
const INTERVAL: Duration = Duration::from_secs(1);
/// Clears a terminal and goes to its first line.
const CLEAR: &str = "\u{1b}[H\u{1b}[2J\u{1b}[3J";
/// The most letters of a text in a table; `--json` has them all.
const CELL: usize = 60;

/// The most letters of a message in a sentence.
const HEADLINE: usize = 200;

/// How to show what was found.
#[derive(Debug, Args)]
pub struct ShownArguments {
    /// Print JSON, with all fields
    #[arg(long)]
    pub json: bool,
    /// Show it again whenever it changes, until Ctrl-C
    #[arg(long, conflicts_with = "json")]
    pub watch: bool,
}

/// What there is to show.
#[derive(Default)]
pub struct View {
    /// For programs.
    pub json: Value,
    /// For people.
    pub text: String,
    /// What the JSON lacks. The text says that itself.
    pub omissions: Vec<String>,
    /// Why both may be incomplete.
    pub warnings: Vec<String>,
}

impl View {
    /// A table with a row for each item, and with a column for their tenants unless all are the
    /// default one.
    pub fn list(
        rows: Rows,
        head: &[&str],
        row: impl Fn(&Value) -> Vec<String>,
        nothing: &str,
    ) -> View {
        let mut cells = cells(head, rows.items.iter().map(row));
        let tenants = rows.items.iter().map(|item| item["tenantId"].as_str());
        table::add_tenants(&mut cells, tenants);
        View::of_cells(rows, &cells, nothing)
    }

    /// The same without that column.
    pub fn plain_list(
        rows: Rows,
        head: &[&str],
        row: impl Fn(&Value) -> Vec<String>,
        nothing: &str,
    ) -> View {
        let cells = cells(head, rows.items.iter().map(row));
        View::of_cells(rows, &cells, nothing)
    }

    fn of_cells(rows: Rows, cells: &[Vec<String>], nothing: &str) -> View {
        let (mut text, mut omissions) = (listed(cells, nothing), Vec::new());
        if let Some(share) = rows.share() {
            text.push_str(&format!("\n{share}; --limit shows more\n"));
            omissions.push(format!("it has {share} rows. --limit all prints all"));
        }
        View {
            json: rows.items.into(),
            text,
            omissions,
            warnings: rows.warnings,
        }
    }

    /// Prints it once.
    pub fn print(&self, is_json: bool) -> Result<(), Failure> {
        match is_json {
            true => output::print(format_args!("{}", to_json(&self.json)?))?,
            false => output::print(format_args!("{}", self.text))?,
        }
        for omission in self.omissions.iter().filter(|_| is_json) {
            eprintln!("warning: the output is incomplete: {omission}");
        }
        eprint!("{}", self.warning_lines());
        Ok(())
    }

    fn warning_lines(&self) -> String {
        let lines = self.warnings.iter();
        lines
            .map(|one| format!("warning: {}\n", line(one)))
            .collect()
    }
}

/// Prints what `look` returns; with `--watch` again whenever it has changed.
pub async fn show(
    arguments: &ShownArguments,
    look: impl AsyncFn() -> Result<View, Failure>,
) -> Result<(), Failure> {
    let view = look().await?;
    if !arguments.watch {
        return view.print(arguments.json);
    }
    let clear = match std::io::stdout().is_terminal() {
        true => CLEAR,
        false => "",
    };
    // Warnings on standard error would be cleared with the screen.
    let screen = |view: View| format!("{}{}", view.text, view.warning_lines());
    let mut last = screen(view);
    output::print(format_args!("{clear}{last}"))?;
    loop {
        tokio::time::sleep(INTERVAL).await;
        let text = match look().await {
            Ok(view) => screen(view),
            // A broker may be away for a moment.
            Err(failure) => format!("{}\n", line(&failure.to_string())),
        };
        if text != last {
            output::print(format_args!("{clear}{text}"))?;
            last = text;
        }
    }
}

/// The cells of a table: its head and its rows.
pub fn cells(head: &[&str], rows: impl Iterator<Item = Vec<String>>) -> Vec<Vec<String>> {
    let head = head.iter().map(|title| (*title).to_owned()).collect();
    std::iter::once(head).chain(rows).collect()
}

/// A table, or `nothing` if it has only its head.
pub fn listed(cells: &[Vec<String>], nothing: &str) -> String {
    match cells.len() {
        1 => format!("{nothing}\n"),
        _ => table::table(cells),
    }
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
    fn a_list_says_how_much_it_leaves_out() {
        let view = |items: &[u8], count, is_more| {
            let mut rows = Rows::new(items.iter().map(|it| Value::from(*it)).collect());
            rows.total = crate::rest::Total { count, is_more };
            View::list(rows, &["KEY"], |item| vec![item.to_string()], "Nothing.")
        };
        let all = view(&[1], 1, false);
        assert_eq!((&*all.text, all.omissions.len()), ("KEY\n1\n", 0));
        let cut = view(&[1], 10_000, true);
        assert!(
            cut.text
                .ends_with("1 of more than 10000; --limit shows more\n")
        );
        assert!(cut.omissions[0].contains("1 of more than 10000"));
        assert_eq!(view(&[], 0, false).text, "Nothing.\n");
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
