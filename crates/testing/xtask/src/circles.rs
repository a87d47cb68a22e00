//! Checks that files of a crate do not use each other in a circle, where a crate promises it.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::Path;

use crate::repository::{Crate, Repository};

/// Crates whose files form no circles. Those of other crates may: BPMN itself is recursive.
const WITHOUT_CIRCLES: &[&str] = &[
    "backup",
    "backup-service",
    "bpmn",
    "broker",
    "cluster",
    "config",
    "consumers",
    "data-dir",
    "recovery",
    "protocol",
    "skep",
    "state",
];

/// Crates whose folders form no circles either, not even through re-exports in `lib.rs`.
const LAYERED: &[&str] = &["backup"];

/// The path of a module within its crate.
type Module = Vec<String>;

/// The modules that each module uses.
type Uses = BTreeMap<Module, BTreeSet<Module>>;

/// Finds violations.
pub fn problems(repository: &Repository) -> Vec<String> {
    let crates = repository.crates.iter();
    let checked = crates.filter(|one| WITHOUT_CIRCLES.contains(&one.name.as_str()));
    checked.flat_map(of_crate).collect()
}

fn of_crate(one: &Crate) -> Vec<String> {
    let sources = one.sources.iter();
    let texts: BTreeMap<Module, &str> = sources
        .filter_map(|source| Some((module(&source.path)?, source.text.as_str())))
        .collect();
    let is_layered = LAYERED.contains(&one.name.as_str());
    let exported = if is_layered {
        re_exports(one)
    } else {
        Vec::new()
    };
    let uses: Uses = texts
        .iter()
        .map(|(module, text)| (module.clone(), used(module, text, &texts, &exported)))
        .collect();
    let problems = circles(one, "modules", &uses);
    match is_layered && problems.is_empty() {
        true => circles(one, "folders", &by_folder(&uses)),
        false => problems,
    }
}

/// The paths that `lib.rs` re-exports.
fn re_exports(one: &Crate) -> Vec<Module> {
    let sources = one.sources.iter();
    let root = sources.filter(|source| source.path.ends_with("src/lib.rs"));
    root.flat_map(|source| source.text.split("pub use ").skip(1))
        .flat_map(paths)
        .collect()
}

/// Merges the modules of each top-level folder.
fn by_folder(uses: &Uses) -> Uses {
    let mut folders = Uses::new();
    for (module, used) in uses {
        let others = used.iter().filter(|other| other[0] != module[0]);
        let folder = folders.entry(module[..1].to_vec()).or_default();
        folder.extend(others.map(|other| other[..1].to_vec()));
    }
    folders
}

fn circles(one: &Crate, what: &str, uses: &Uses) -> Vec<String> {
    let mut reported = BTreeSet::new();
    let mut problems = Vec::new();
    for module in uses.keys() {
        let Some(circle) = circle(module, uses) else {
            continue;
        };
        if circle.iter().any(|module| reported.contains(module)) {
            continue;
        }
        let names: Vec<String> = circle.iter().map(|module| module.join("::")).collect();
        problems.push(format!(
            "crates/{}: the {what} {} use each other in a circle. Move what they share to a module of its own",
            one.name,
            names.join(" → ")
        ));
        reported.extend(circle);
    }
    problems
}

/// The module of a file in `src`; `None` for the root of the crate and for tests.
fn module(path: &Path) -> Option<Module> {
    let path = path.to_string_lossy();
    let (_, within) = path.split_once("/src/")?;
    let within = within.strip_suffix(".rs")?;
    let within = within.strip_suffix("/mod").unwrap_or(within);
    let module: Module = within.split('/').map(str::to_owned).collect();
    let is_other = ["lib", "main", "bin", "tests"]
        .iter()
        .any(|name| module.iter().any(|one| one == name));
    (!is_other).then_some(module)
}

/// The modules that a module names by `crate::` or `super::`.
fn used(
    own: &Module,
    text: &str,
    all: &BTreeMap<Module, &str>,
    exported: &[Module],
) -> BTreeSet<Module> {
    let code: Vec<&str> = text
        .split("#[cfg(test)]\nmod tests {")
        .next()
        .unwrap_or_default()
        .lines()
        .map(|line| line.split("//").next().unwrap_or_default())
        .collect();
    let code = code.join("\n");
    let mut used = BTreeSet::new();
    for (prefix, base) in [("crate::", &[][..]), ("super::", &own[..own.len() - 1])] {
        for (at, _) in code.match_indices(prefix) {
            if code[..at].ends_with("super::") {
                continue;
            }
            for path in paths(&code[at + prefix.len()..]) {
                let up = path.iter().take_while(|name| *name == "super").count();
                let named = [&base[..base.len().saturating_sub(up)], &path[up..]].concat();
                let origin = exported.iter().find(|path| path.last() == named.first());
                let named = origin.unwrap_or(&named);
                let mut lengths = (1..=named.len()).rev();
                let found = lengths.find(|length| all.contains_key(&named[..*length]));
                used.extend(found.map(|length| named[..length].to_vec()));
            }
        }
    }
    used.remove(own);
    used
}

/// The paths at the beginning of a text: one, or several in braces.
fn paths(text: &str) -> Vec<Module> {
    let text = text.trim_start();
    if let Some(group) = text.strip_prefix('{') {
        return parts(group).into_iter().flat_map(paths).collect();
    }
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_');
    let (name, rest) = text.split_at(end.unwrap_or(text.len()));
    let further = rest.strip_prefix("::").map(paths).unwrap_or_default();
    if further.is_empty() {
        return vec![vec![name.to_owned()]];
    }
    let joined = further
        .into_iter()
        .map(|path| [vec![name.to_owned()], path].concat());
    joined.collect()
}

/// The parts of a group in braces, up to its end.
fn parts(group: &str) -> Vec<&str> {
    let (mut parts, mut begin, mut depth) = (Vec::new(), 0, 0);
    for (at, c) in group.char_indices() {
        match c {
            '{' => depth += 1,
            '}' if depth > 0 => depth -= 1,
            '}' | ',' if depth == 0 => {
                parts.push(&group[begin..at]);
                begin = at + 1;
                if c == '}' {
                    break;
                }
            }
            _ => {}
        }
    }
    parts.retain(|part| !part.trim().is_empty());
    parts
}

/// The shortest way from a module back to itself.
fn circle(from: &Module, uses: &Uses) -> Option<Vec<Module>> {
    let mut ways = VecDeque::from([vec![from.clone()]]);
    let mut seen = BTreeSet::new();
    while let Some(way) = ways.pop_front() {
        for next in way
            .last()
            .and_then(|last| uses.get(last))
            .into_iter()
            .flatten()
        {
            let longer = [&way[..], std::slice::from_ref(next)].concat();
            if next == from {
                return Some(longer);
            }
            if seen.insert(next.clone()) {
                ways.push_back(longer);
            }
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use crate::repository::Source;

    use super::*;

    fn found(files: &[(&str, &str)]) -> Vec<String> {
        let source = |(name, text): &(&str, &str)| Source {
            path: format!("crates/backup/backup/src/{name}.rs").into(),
            text: (*text).to_owned(),
        };
        of_crate(&Crate {
            folder: String::new(),
            name: "backup".to_owned(),
            dependencies: Vec::new(),
            sources: files.iter().map(source).collect(),
        })
    }

    #[test]
    fn modules_in_a_circle_are_found_once() {
        let files = [
            ("a", "use crate::{VERSION, b::{self, Inner}};\n"),
            ("b", "mod inner;\nfn f() { crate::c::inner::g() }\n"),
            ("c/inner", "use super::super::Root;\nuse crate::a;\n"),
            ("d", "use crate::a;\n"),
        ];
        let found = found(&files);
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].contains("a → b → c::inner → a"), "{found:?}");
    }

    #[test]
    fn folders_in_a_circle_are_found_through_re_exports() {
        let found = found(&[
            ("lib", "pub use a::low::{One, Two};\n"),
            ("a/high", "use crate::b::low;\n"),
            ("a/low", ""),
            ("b/high", "use crate::Two;\n"),
            ("b/low", ""),
        ]);
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].contains("folders a → b → a"), "{found:?}");
    }

    #[test]
    fn a_module_below_may_use_the_one_above() {
        let files = [
            (
                "a",
                "pub mod b;\n// crate::a::b is below\n#[cfg(test)]\nmod tests {\n use crate::a::b;\n}\n",
            ),
            ("a/b", "use super::Shared;\nuse crate::a::Other;\n"),
        ];
        assert_eq!(found(&files), Vec::<String>::new());
        let upward = [("a", "pub mod b;\nuse crate::a::b::C;\n"), files[1]];
        assert_eq!(found(&upward).len(), 1);
    }
}
