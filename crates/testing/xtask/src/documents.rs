//! Checks what the documents say about tests: each named test must exist, and some tables must be
//! complete.

mod limits;
mod metrics;
pub mod prose;
mod tables;

use std::collections::BTreeSet;

use crate::repository::{Crate, Document, Repository};

/// Directory in which words in backquotes with this many underscores are names of tests. Elsewhere
/// they can be fields of formats, or metrics.
const NAMING_TESTS: &str = "docs/internals/";
const NAMING_FIELDS: &str = "docs/internals/formats/";
const METRICS: &str = "skep_";
const UNDERSCORES_MIN: usize = 3;

const ARCHITECTURE: &str = "ARCHITECTURE.md";

const EXIT_CODES: &str = "docs/reference/exit-codes.md";
const FAILURES: &str = "docs/internals/testing.md";
/// Exit codes from here on belong to a restore; 1 is an internal error, which no test causes.
const RESTORE_CODE_MIN: u32 = 10;

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let known = functions(repository);
    let mut problems = Vec::new();
    for document in &repository.documents {
        let path = document.path.to_string_lossy();
        if path.starts_with(NAMING_TESTS) && !path.starts_with(NAMING_FIELDS) {
            problems.extend(unknown_tests(document, &known));
        }
        if path == limits::PATH {
            problems.extend(limits::problems(document, &repository.crates));
        }
        if path == metrics::PATH {
            let sources = repository.crates.iter().flat_map(|one| &one.sources);
            problems.extend(metrics::problems(document, sources));
        }
    }
    let text = |path: &str| {
        let found = repository
            .documents
            .iter()
            .find(|one| one.path.to_string_lossy() == path);
        found.map_or("", |document| document.text.as_str())
    };
    problems.extend(tables::problems(repository));
    problems.extend(crates_without_a_row(text(ARCHITECTURE), &repository.crates));
    problems.extend(codes_without_a_row(text(EXIT_CODES), text(FAILURES)));
    problems
}

fn functions(repository: &Repository) -> BTreeSet<&str> {
    let sources = repository.crates.iter().flat_map(|one| &one.sources);
    let names = sources.flat_map(|source| source.text.split("fn ").skip(1));
    names
        .filter_map(|rest| rest.split(|letter: char| !is_of_name(letter)).next())
        .collect()
}

fn is_of_name(letter: char) -> bool {
    letter.is_ascii_lowercase() || letter.is_ascii_digit() || letter == '_'
}

/// Whether a word in backquotes is the name of a test.
fn is_name_of_test(word: &str) -> bool {
    let is_name = word.chars().all(is_of_name) && !word.starts_with(METRICS);
    is_name && word.matches('_').count() >= UNDERSCORES_MIN
}

fn unknown_tests(document: &Document, known: &BTreeSet<&str>) -> Vec<String> {
    let mut problems = Vec::new();
    for (number, line) in document.text.lines().enumerate() {
        let quoted = line.split('`').skip(1).step_by(2);
        let named = quoted.filter(|word| is_name_of_test(word));
        for name in named.filter(|name| !known.contains(name)) {
            problems.push(format!(
                "{}:{}: there is no test {name}",
                document.path.display(),
                number + 1
            ));
        }
    }
    problems
}

/// The cells of a table row.
fn cells(line: &str) -> Vec<&str> {
    let inner = line
        .strip_prefix('|')
        .and_then(|line| line.strip_suffix('|'));
    inner.map_or_else(Vec::new, |row| row.split('|').map(str::trim).collect())
}

/// Finds crates that no table of ARCHITECTURE.md names.
fn crates_without_a_row(architecture: &str, crates: &[Crate]) -> Vec<String> {
    let rows: Vec<&str> = architecture
        .lines()
        .filter(|line| line.starts_with('|'))
        .collect();
    let names = crates.iter().map(|one| &one.name);
    names
        .filter(|name| !rows.iter().any(|row| row.contains(&format!("`{name}`"))))
        .map(|name| format!("{ARCHITECTURE}: no row for the crate {name}"))
        .collect()
}

/// Exit codes of a restore that are missing in the table of failures.
fn codes_without_a_row(exit_codes: &str, failures: &str) -> Vec<String> {
    let seen: BTreeSet<&str> = failures
        .lines()
        .filter_map(|line| cells(line).get(1).copied())
        .collect();
    let codes = exit_codes
        .lines()
        .filter_map(|line| cells(line).first().copied());
    codes
        .filter(|code| code.parse().is_ok_and(|code: u32| code >= RESTORE_CODE_MIN))
        .filter(|code| !seen.contains(code))
        .map(|code| format!("{FAILURES}: no row for exit code {code} of a restore"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(text: &str) -> Document {
        Document {
            path: FAILURES.into(),
            text: text.to_owned(),
        }
    }

    #[test]
    fn missing_tests_named_in_documents_are_found() {
        let known = BTreeSet::from(["it_does_what_it_should"]);
        let text = "`it_does_what_it_should`, `it_did_what_it_should`, `partition_count`, it_is_not_quoted_here";
        assert_eq!(
            unknown_tests(&document(text), &known),
            ["docs/internals/testing.md:1: there is no test it_did_what_it_should"]
        );
    }

    #[test]
    fn a_crate_without_a_row_is_found() {
        let crates = ["log", "raft"].map(|name| Crate {
            folder: String::new(),
            name: name.to_owned(),
            dependencies: Vec::new(),
            sources: Vec::new(),
        });
        assert_eq!(
            crates_without_a_row("| 0 | `log` | files |\n`raft` is elsewhere\n", &crates),
            ["ARCHITECTURE.md: no row for the crate raft"]
        );
    }

    #[test]
    fn an_exit_code_without_a_row_is_found() {
        let codes = "| code | cause |\n|---|---|\n| 1 | ours |\n| 10 | no backup |\n| 11 | half a backup |\n";
        let failures = "| no such backup | 10 | says | test |\n";
        assert_eq!(
            codes_without_a_row(codes, failures),
            ["docs/internals/testing.md: no row for exit code 11 of a restore"]
        );
    }
}
