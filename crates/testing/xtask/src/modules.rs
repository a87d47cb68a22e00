//! Checks the order of modules within a crate where it matters: `docs/internals/commands.md` has
//! that of the engine.

use crate::repository::{Repository, Source};

/// Folders with the modules above them, which they must not use.
const ABOVE: &[(&str, &[&str])] = &[
    (
        "crates/engine/engine/src/tables/",
        &[
            "behaviours",
            "elements",
            "engine",
            "processing",
            "processors",
        ],
    ),
    // Behaviours use elements where BPMN is recursive: they activate what an element contains.
    (
        "crates/engine/engine/src/behaviours/",
        &["engine", "processors"],
    ),
    (
        "crates/engine/engine/src/elements/",
        &["engine", "processors"],
    ),
];

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let sources = repository.crates.iter().flat_map(|one| &one.sources);
    sources.flat_map(of_source).collect()
}

fn of_source(source: &Source) -> Vec<String> {
    let path = source.path.to_string_lossy();
    let Some((_, above)) = ABOVE.iter().find(|(folder, _)| path.starts_with(folder)) else {
        return Vec::new();
    };
    let code = source
        .text
        .lines()
        .take_while(|line| *line != "#[cfg(test)]");
    let code = code.map(|line| line.split("//").next().unwrap_or_default());
    let uses = |line: &str, module: &&str| line.contains(&format!("crate::{module}::"));
    code.enumerate()
        .filter_map(|(at, line)| {
            let module = above.iter().find(|module| uses(line, module))?;
            let number = at + 1;
            Some(format!(
                "{path}:{number}: must not use crate::{module}, which is above it"
            ))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_use_of_a_module_above_is_found() {
        let of = |path: &str, text: &str| {
            of_source(&Source {
                path: path.into(),
                text: text.to_owned(),
            })
        };
        let upward = "use crate::engine::Engine; // crate::elements::x\n";
        let found = of("crates/engine/engine/src/tables/jobs.rs", upward);
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(of("crates/engine/engine/src/engine.rs", upward).is_empty());
        let down = "use crate::tables::jobs;\n";
        assert!(of("crates/engine/engine/src/behaviours/jobs.rs", down).is_empty());
    }
}
