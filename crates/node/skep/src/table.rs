//! Tables for people and JSON for programs. What is shown comes from users and other systems, so
//! whatever a terminal would act on is escaped.

use serde::Serialize;
use unicode_width::UnicodeWidthStr;

use crate::failure::{Code, Failure};
use crate::text::line;

/// A value as JSON, over several lines.
pub fn to_json(value: &impl Serialize) -> Result<String, Failure> {
    let json = serde_json::to_string_pretty(value)
        .map_err(|error| Failure::new(Code::Internal, format!("write JSON: {error}")))?;
    Ok(escaped(&json) + "\n")
}

/// Escapes characters that a terminal would interpret. Those that JSON allows unescaped can only be
/// in strings, where they may also be escaped.
fn escaped(json: &str) -> String {
    let mut shown = String::with_capacity(json.len());
    for letter in json.chars() {
        match letter {
            // Control characters, and marks that turn the direction of text.
            '\u{7f}'..='\u{9f}'
            | '\u{61c}'
            | '\u{200e}'
            | '\u{200f}'
            | '\u{2028}'..='\u{202e}'
            | '\u{2066}'..='\u{2069}' => shown.push_str(&format!("\\u{:04x}", u32::from(letter))),
            _ => shown.push(letter),
        }
    }
    shown
}

/// The text of a cell; `-` without a value.
pub fn shown(value: Option<impl ToString>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Adds a column with each row's tenant to a table with a head, unless all are the default one.
pub fn add_tenants<'a>(
    rows: &mut [Vec<String>],
    tenants: impl Iterator<Item: Into<Option<&'a str>>> + Clone,
) {
    let tenants = tenants.map(Into::into);
    if tenants
        .clone()
        .flatten()
        .any(|id| id != skep_protocol::Tenant::DEFAULT_ID)
    {
        for (row, cell) in rows
            .iter_mut()
            .zip(std::iter::once("TENANT").chain(tenants.map(|id| id.unwrap_or("-"))))
        {
            row.push(cell.to_owned());
        }
    }
}

/// Formats a table; each column is as wide as its widest cell in a terminal.
pub fn table(rows: &[Vec<String>]) -> String {
    let shown = |row: &Vec<String>| row.iter().map(|cell| line(cell)).collect();
    let rows: Vec<Vec<String>> = rows.iter().map(shown).collect();
    let columns = rows.first().map_or(0, Vec::len);
    let widths: Vec<usize> = (0..columns)
        .map(|column| {
            let cells = rows.iter().filter_map(|row| row.get(column));
            cells.map(|cell| cell.width()).max().unwrap_or(0)
        })
        .collect();
    let mut text = String::new();
    for row in &rows {
        let cells = row.iter().zip(&widths);
        let row: String = cells
            .map(|(cell, width)| format!("{cell}{}  ", " ".repeat(width - cell.width())))
            .collect();
        text.push_str(row.trim_end());
        text.push('\n');
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_and_combining_characters_are_aligned() {
        let rows = ["東京", "🐝", "u\u{308}", "\t"].map(|cell| vec![cell.into(), "|".into()]);
        assert_eq!(table(&rows), "東京  |\n🐝    |\nu\u{308}     |\n\\t    |\n");
    }

    #[test]
    fn row_without_a_tenant_keeps_its_cell() {
        let mut rows = vec![Vec::new(); 3];
        add_tenants(&mut rows, [None, Some("north")].into_iter());
        assert_eq!(rows, [["TENANT"], ["-"], ["north"]]);
    }
}
