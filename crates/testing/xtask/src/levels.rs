//! Checks that every intent, field, table and message kind is listed with its feature level, and
//! that released levels do not change.

mod items;

use std::collections::BTreeSet;

use crate::repository::Repository;

const GOLDEN: &str = "testdata/golden/feature-levels.txt";
/// The number of items of each released level, from level 1 on. A release appends its level.
const RELEASED: [usize; 5] = [698, 559, 445, 199, 51];

pub fn problems(repository: &Repository) -> Vec<String> {
    let found = match std::fs::read_to_string(repository.root().join(GOLDEN)) {
        Ok(golden) => compare(items::all(repository), &golden, &RELEASED),
        Err(error) => vec![error.to_string()],
    };
    found
        .iter()
        .map(|problem| format!("{GOLDEN}: {problem}"))
        .collect()
}

fn compare(mut items: BTreeSet<String>, golden: &str, released: &[usize]) -> Vec<String> {
    let open = released.len() + 1;
    let (mut counts, mut problems) = (vec![0; open], Vec::new());
    for line in golden.lines().filter(|line| !line.starts_with('#')) {
        let (level, item) = line.split_once(' ').unwrap_or_default();
        match level.parse::<usize>() {
            Ok(level) if (1..=open).contains(&level) => counts[level - 1] += 1,
            _ => problems.push(format!("`{line}` must begin with a level from 1 to {open}")),
        }
        // A feature is only a gate, which goes when its level is released.
        let is_retired = item.starts_with("feature ") && level != open.to_string();
        if !items.remove(item) && !is_retired {
            problems.push(format!(
                "the code lacks `{line}`; a released item can only be renamed"
            ));
        } else if item.starts_with("feature ") && !item.ends_with(&format!(" = {level}")) {
            problems.push(format!("`{line}` has another level in the code"));
        }
    }
    for (level, (expected, count)) in (1..).zip(released.iter().zip(counts)) {
        if count != *expected {
            problems.push(format!("level {level} was released with {expected} items, but has {count}; new items need level {open}"));
        }
    }
    let unlisted = items.iter();
    problems.extend(unlisted.map(|item| {
        format!("add `{open} {item}`, and make sure that no broker relies on it below that level")
    }));
    problems
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_items_must_be_listed_at_the_open_level() {
        let check = |golden| {
            let items = ["table A = 1", "table B = 2"].map(String::from);
            compare(items.into(), golden, &[1]).join("\n")
        };
        assert_eq!(check("1 table A = 1\n2 table B = 2"), "");
        assert_eq!(check("1 feature C = 1\n2 table A = 1\n2 table B = 2"), "");
        assert!(check("1 table A = 1").contains("add `2 table B = 2`"));
        assert!(check("1 table A = 1\n1 table B = 2").contains("level 1 was released"));
        assert!(check("1 table A = 3\n2 table B = 2").contains("lacks `1 table A = 3`"));
    }
}
