//! Checks all documents: lines have a readable length, links and paths exist. Pages of docs/ that
//! sources mention must exist too.

use std::path::{Component, Path, PathBuf};

use crate::repository::{Document, Repository, Source};

/// Maximum length of a line. Tables, code and the targets of links do not count.
const COLUMNS_MAX: usize = 100;

/// Directories whose files documents mention.
const SOURCES: [&str; 4] = ["crates/", "testdata/", "tests/", "tools/"];

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let exists = |path: &str| repository.has(Path::new(path));
    let mut problems = Vec::new();
    for document in &repository.documents {
        problems.extend(long_lines(document));
        problems.extend(dead_links(document, repository));
        problems.extend(unknown_paths(document, exists));
    }
    let crates = repository.crates.iter().filter(|one| one.name != "xtask");
    for source in crates.flat_map(|one| &one.sources) {
        problems.extend(unknown_pages(source, exists));
    }
    problems
}

/// The lines outside of code blocks, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut in_code = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        let fence = line.trim_start().starts_with("```");
        in_code ^= fence;
        !in_code && !fence
    })
}

fn long_lines(document: &Document) -> Vec<String> {
    let lines = prose(&document.text).filter(|(_, line)| !line.starts_with('|'));
    lines
        .filter_map(|(number, line)| {
            let addresses: usize = targets(line).map(|target| target.chars().count()).sum();
            let columns = line.chars().count() - addresses;
            (columns > COLUMNS_MAX).then(|| {
                let path = document.path.display();
                format!("{path}:{number}: {columns} columns; wrap at {COLUMNS_MAX}")
            })
        })
        .collect()
}

/// The targets of a line's links.
fn targets(line: &str) -> impl Iterator<Item = &str> {
    line.split("](")
        .skip(1)
        .filter_map(|rest| rest.split_once(')').map(|(target, _)| target))
}

fn dead_links(document: &Document, repository: &Repository) -> Vec<String> {
    let links = prose(&document.text)
        .flat_map(|(number, line)| targets(line).map(move |target| (number, target)));
    links
        .filter(|(_, target)| !target.contains(':') && !leads(document, target, repository))
        .map(|(number, target)| {
            let path = document.path.display();
            format!("{path}:{number}: the link to {target} is dead")
        })
        .collect()
}

/// Whether the file of a relative link exists, and the heading, if the link has one.
fn leads(document: &Document, target: &str, repository: &Repository) -> bool {
    let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
    let path = match file {
        "" => document.path.clone(),
        _ => normal(&document.path.with_file_name(file)),
    };
    let page = repository.documents.iter().find(|one| one.path == path);
    repository.has(&path) && (anchor.is_empty() || page.is_some_and(|page| has(page, anchor)))
}

fn normal(path: &Path) -> PathBuf {
    let mut normal = PathBuf::new();
    for component in path.components() {
        match component {
            Component::ParentDir => _ = normal.pop(),
            other => normal.push(other),
        }
    }
    normal
}

fn has(page: &Document, anchor: &str) -> bool {
    let mut headings = prose(&page.text).filter(|(_, line)| line.starts_with('#'));
    headings.any(|(_, line)| anchor_of(line.trim_start_matches('#').trim()) == anchor)
}

/// The anchor that Git hosts generate for a heading.
fn anchor_of(heading: &str) -> String {
    let kept = |letter: &char| letter.is_alphanumeric() || [' ', '-', '_'].contains(letter);
    let letters = heading.chars().filter(kept).flat_map(char::to_lowercase);
    letters
        .map(|letter| if letter == ' ' { '-' } else { letter })
        .collect()
}

/// Paths in backquotes below these directories that do not exist.
fn unknown_paths(document: &Document, exists: impl Fn(&str) -> bool) -> Vec<String> {
    let mut problems = Vec::new();
    for (number, line) in prose(&document.text) {
        let quoted = line.split('`').skip(1).step_by(2);
        for path in quoted.filter(|text| is_path(text) && !exists(text)) {
            let document = document.path.display();
            problems.push(format!("{document}:{number}: there is no {path}"));
        }
    }
    problems
}

/// Whether a text is the path of a source, and not a pattern such as `crates/NAME/src`.
fn is_path(text: &str) -> bool {
    let of_paths = |letter: char| letter.is_alphanumeric() || "/.-_".contains(letter);
    let is_open = |part: &str| !part.is_empty() && part.chars().all(|one| one.is_uppercase());
    SOURCES.iter().any(|directory| text.starts_with(directory))
        && text.chars().all(of_paths)
        && !text.split('/').any(is_open)
}

/// Pages that a source mentions and that do not exist.
fn unknown_pages(source: &Source, exists: impl Fn(&str) -> bool) -> Vec<String> {
    let mut problems = Vec::new();
    for (number, line) in (1..).zip(source.text.lines()) {
        for (at, _) in line.match_indices("docs/") {
            let rest = &line[at..];
            let end =
                rest.find(|letter: char| !letter.is_alphanumeric() && !"/.-_".contains(letter));
            let page = rest[..end.unwrap_or(rest.len())].trim_end_matches('.');
            if page.ends_with(".md") && !exists(page) {
                let path = source.path.display();
                problems.push(format!("{path}:{number}: there is no page {page}"));
            }
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    fn document(text: &str) -> Document {
        Document {
            path: "docs/guides/cluster.md".into(),
            text: text.to_owned(),
        }
    }

    #[test]
    fn long_prose_is_found_but_not_tables_code_or_addresses() {
        let long = "word ".repeat(21);
        let address = format!("[a page](https://example.org/{})", "x".repeat(100));
        let text = format!("{long}\n| {long} |\n```\n{long}\n```\n{address}\n");
        assert_eq!(
            long_lines(&document(&text)),
            ["docs/guides/cluster.md:1: 105 columns; wrap at 100"]
        );
    }

    #[test]
    fn links_to_missing_files_and_headings_are_dead() {
        let text = "## What's left, then\n[a](#whats-left-then) [b](#gone) [c](Cargo.toml)\n\
                    [d](crates/../README.md) [e](missing.md) [f](https://example.org/gone)\n";
        let mut repository = Repository::read().unwrap();
        repository.documents = vec![Document {
            path: "ARCHITECTURE.md".into(),
            text: text.to_owned(),
        }];
        assert_eq!(
            dead_links(&repository.documents[0], &repository),
            [
                "ARCHITECTURE.md:2: the link to #gone is dead",
                "ARCHITECTURE.md:3: the link to missing.md is dead"
            ]
        );
    }

    #[test]
    fn a_path_that_is_not_there_is_found() {
        let text = "`crates/replication/log/src/gone.rs`, `crates/replication/log/src`, `crates/<name>/gone`, `crates/NAME/src`\n";
        assert_eq!(
            unknown_paths(&document(text), |path| path == "crates/replication/log/src"),
            ["docs/guides/cluster.md:1: there is no crates/replication/log/src/gone.rs"]
        );
    }

    #[test]
    fn a_source_that_names_a_missing_page_is_found() {
        let source = Source {
            path: "crates/replication/log/src/frame.rs".into(),
            text: "//! Bytes: `docs/there.md`.\n//! See docs/formats/gone.md.\n".to_owned(),
        };
        assert_eq!(
            unknown_pages(&source, |page| page == "docs/there.md"),
            ["crates/replication/log/src/frame.rs:2: there is no page docs/formats/gone.md"]
        );
    }
}
