//! Checks that only `skep_system::durable` writes a file and renames it into place.

use crate::repository::{Repository, Source};

/// Files that may do it themselves.
const EXEMPT: &[&str] = &[
    // A cache that is deliberately not synced.
    "crates/replication/store/src/prints.rs",
];

const WRITES: &[&str] = &["File::create", "fs::write(", "fs::copy(", ".write_all("];

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let crates = repository.crates.iter().filter(|one| one.name != "xtask");
    crates
        .flat_map(|one| &one.sources)
        .filter(|source| source.is_product())
        .filter(|source| !EXEMPT.iter().any(|path| source.path.ends_with(path)))
        .flat_map(of_source)
        .collect()
}

fn of_source(source: &Source) -> Vec<String> {
    let mut problems = Vec::new();
    let mut has_written = false;
    let lines = source.text.lines();
    for (number, line) in (1..).zip(lines.take_while(|line| *line != "mod tests {")) {
        let code = line.split("//").next().unwrap_or_default();
        has_written &= !code.contains("fn ");
        has_written |= WRITES.iter().any(|write| code.contains(write));
        if has_written && code.contains("rename(") {
            problems.push(format!(
                "{}:{number}: a file is written and renamed. Use skep_system::durable::write",
                source.path.display()
            ));
        }
    }
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rename_after_a_write_is_found_but_not_a_plain_move() {
        let text =
            "fn a() {\nfs::write(t, b);\nfs::rename(t, p);\n}\nfn b() {\nfs::rename(x, y);\n}";
        let found = of_source(&Source {
            path: "x.rs".into(),
            text: text.to_owned(),
        });
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].starts_with("x.rs:3:"), "{found:?}");
    }
}
