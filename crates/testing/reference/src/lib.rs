//! Pages of `docs/reference` that must agree with the code. Tests use it.
//!
//! A page is prose written by hand. What the code says stands between the lines [`BEGIN`] and
//! [`END`]; a test of the crate that defines it writes that part, or fails when it is outdated.
//!
//! **Absent on purpose**: every other crate of the project, and what the pages say.

use std::fmt::Write as _;
use std::path::PathBuf;

/// The line before the part that is generated.
pub const BEGIN: &str = "<!-- generated -->";
/// The line after it.
pub const END: &str = "<!-- end of generated -->";

/// Longest line of a document, in characters.
const COLUMNS: usize = 100;

/// The text of a page, by its file name.
///
/// # Panics
/// If there is no such page.
pub fn read(page: &str) -> String {
    let path = path(page);
    std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The text of a file of the repository, by its path from the root; empty if there is none.
pub fn source(path: &str) -> String {
    let root = concat!(env!("CARGO_MANIFEST_DIR"), "/../../..");
    std::fs::read_to_string(PathBuf::from(root).join(path)).unwrap_or_default()
}

/// Fails unless this is the generated part of a page. With `UPDATE_GOLDEN=1` in the environment it
/// is written into the page instead.
///
/// # Panics
/// If the page says something else; `test`, the arguments of `cargo test`, renews it.
pub fn check(page: &str, test: &str, generated: &str) {
    let found = read(page);
    let expected = renewed(&found, generated)
        .unwrap_or_else(|| panic!("docs/reference/{page} lacks the lines {BEGIN} and {END}"));
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        let written = std::fs::write(path(page), &expected);
        written.unwrap_or_else(|error| panic!("write docs/reference/{page}: {error}"));
        return;
    }
    let differing = expected.lines().zip(found.lines()).find(|(a, b)| a != b);
    assert!(
        found == expected,
        "docs/reference/{page} is outdated: UPDATE_GOLDEN=1 cargo test {test}\nthe first difference: {differing:?}"
    );
}

fn path(page: &str) -> PathBuf {
    let documents = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/reference");
    PathBuf::from(documents).join(page)
}

/// The page with another generated part.
fn renewed(page: &str, generated: &str) -> Option<String> {
    let (before, rest) = page.split_once(BEGIN)?;
    let (_, after) = rest.split_once(END)?;
    Some(format!(
        "{before}{BEGIN}\n\n{}\n\n{END}{after}",
        generated.trim()
    ))
}

/// An item of a list, in lines that are not too long. Code that has spaces is kept on one line.
pub fn item(text: &str) -> String {
    let mut item = String::from("-");
    let mut column = item.len();
    for word in words(&linked(text)) {
        let length = word.chars().count();
        // At the beginning of a line these would make another list.
        let is_marker = ["*", "-", "+"].contains(&word.as_str());
        let fits = is_marker || column + 1 + length <= COLUMNS;
        item.push_str(if fits || column <= 2 { " " } else { "\n  " });
        column = if fits {
            column + 1 + length
        } else {
            2 + length
        };
        item.push_str(&word);
    }
    item.push('\n');
    item
}

/// What stands between spaces that are outside of code.
fn words(text: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut in_code = false;
    for letter in text.chars() {
        in_code ^= letter == '`';
        match words.last_mut() {
            Some(word) if in_code || !letter.is_whitespace() => word.push(letter),
            Some(word) if word.is_empty() => {}
            _ => words.push(String::new()),
        }
    }
    words.retain(|word| !word.is_empty());
    words
}

/// Makes links of the names of documents: texts in the code name them from the repository's root.
fn linked(text: &str) -> String {
    let mut linked = String::new();
    let mut rest = text;
    while let Some((before, after)) = rest.split_once("docs/") {
        let Some((name, after)) = after.split_once(".md") else {
            break;
        };
        let _ = write!(linked, "{before}[{name}](../{name}.md)");
        rest = after;
    }
    linked + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_generated_part_is_renewed() {
        let page = format!("# Page\n{BEGIN}\nold\n{END}\nprose\n");
        let renewed = renewed(&page, "new\n").unwrap_or_default();
        assert_eq!(renewed, format!("# Page\n{BEGIN}\n\nnew\n\n{END}\nprose\n"));
        assert_eq!(super::renewed("# Page\n", "new"), None);
    }

    #[test]
    fn items_are_wrapped_outside_of_code() {
        let code = format!("`{} end`", "a".repeat(90));
        let item = item(&format!("{} {code} and more words", "word ".repeat(10)));
        let lines: Vec<&str> = item.lines().collect();
        assert_eq!(lines.len(), 3, "{item}");
        assert_eq!(lines[1], format!("  {code}"));
        assert!(lines.iter().all(|line| line.chars().count() <= COLUMNS));
    }

    #[test]
    fn documents_are_linked() {
        assert_eq!(
            linked("see docs/reference/limits.md, and docs/"),
            "see [reference/limits](../reference/limits.md), and docs/"
        );
    }
}
