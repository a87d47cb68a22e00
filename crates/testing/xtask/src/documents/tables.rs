//! Checks that each table of the engine's state is described on a page of the formats.

use std::collections::BTreeSet;

use crate::repository::Repository;

const SOURCE: &str = "crates/engine/engine/src/tables/mod.rs";
const PAGES: &str = "docs/internals/formats/engine-";

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let mut sources = repository.crates.iter().flat_map(|one| &one.sources);
    let source = sources.find(|source| source.path.to_string_lossy() == SOURCE);
    let pages = repository.documents.iter();
    let pages = pages.filter(|page| page.path.to_string_lossy().starts_with(PAGES));
    let described = pages.flat_map(|page| described(&page.text)).collect();
    missing(source.map_or("", |source| &source.text), &described)
}

/// The numbers at the start of rows, such as `| 62, 63 decisions |`.
fn described(page: &str) -> Vec<u8> {
    let rows = page.lines().filter_map(|line| line.strip_prefix("| "));
    let numbers = rows.flat_map(|row| {
        let words = row.split([' ', ',']).filter(|word| !word.is_empty());
        words.map_while(|word| word.parse().ok())
    });
    numbers.collect()
}

fn missing(source: &str, described: &BTreeSet<u8>) -> Vec<String> {
    let mut problems = Vec::new();
    for line in source.lines() {
        let Some((name, number)) = line.trim().split_once(": u8 = ") else {
            continue;
        };
        let number = number.trim_end_matches(';').parse();
        if number.is_ok_and(|number| !described.contains(&number)) {
            let name = name.trim_start_matches("pub const ");
            problems.push(format!(
                "{SOURCE}: no page of {PAGES}*.md has the table {name}"
            ));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_table_without_a_row_is_found() {
        let described =
            described("| table | key |\n|---|---|\n| 10 keys | – |\n| 62, 63 decisions | id |\n");
        assert_eq!(described, [10, 62, 63]);
        let source = "pub const KEYS: u8 = 10;\n    pub const LISTS: u8 = 29;\n";
        assert_eq!(
            missing(source, &described.into_iter().collect()),
            [
                "crates/engine/engine/src/tables/mod.rs: no page of docs/internals/formats/engine-*.md has the table LISTS"
            ]
        );
    }
}
