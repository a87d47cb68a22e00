//! Finds everything that brokers store or send under a code, in source that rustfmt has formatted.

use std::collections::BTreeSet;

use crate::repository::Repository;

/// The crates whose codes reach the log, the state or other nodes.
const CRATES: [&str; 7] = [
    "admin",
    "cluster",
    "engine",
    "partition",
    "protocol",
    "raft",
    "transport",
];
/// Enums whose variants are kinds of messages or log entries.
const MESSAGES: [&str; 9] = [
    "cluster::Question",
    "protocol::EnvelopeBody",
    "protocol::LogEntry",
    "protocol::NodeAnswer",
    "protocol::NodeMessage",
    "protocol::NodeRefusal",
    "protocol::NodeRequest",
    "protocol::WriteOp",
    "raft::Request",
];
/// Constants that are the code of a message outside of those enums.
const MESSAGE_CONSTANTS: [&str; 3] = ["HEADER", "KIND", "QUESTION"];

/// One line for each item: its kind, its name and, if it has one, its code.
pub fn all(repository: &Repository) -> BTreeSet<String> {
    let mut items = BTreeSet::new();
    for owner in repository
        .crates
        .iter()
        .filter(|it| CRATES.contains(&&*it.name))
    {
        for source in owner.sources.iter().filter(|source| source.is_product()) {
            let path = source.path.to_string_lossy();
            items.extend(of_file(&owner.name, &path, &source.text));
        }
    }
    items
}

fn of_file(owner: &str, path: &str, text: &str) -> Vec<String> {
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    let lines: Vec<&str> = lines
        .filter(|line| !line.trim().starts_with("//"))
        .collect();
    let module = path.split_once("/src/").map_or(path, |(_, module)| module);
    let module = format!(
        "{owner}::{}",
        module.trim_end_matches(".rs").replace('/', "::")
    );
    let trimmed = lines.iter().map(|line| line.trim());
    // The tables of the engine reuse the names of private types.
    let scope = if owner == "engine" { &module } else { owner };
    match &*module {
        "protocol::intent" => intents(&lines),
        "protocol::feature" => trimmed.filter_map(feature).collect(),
        "admin::operations" => trimmed.filter_map(operation).collect(),
        _ => (trimmed.filter_map(|line| constant(&module, line)))
            .chain(members(scope, &lines))
            .collect(),
    }
}

fn first_word(text: &str) -> &str {
    let end = text.find(|c: char| !c.is_alphanumeric() && c != '_');
    &text[..end.unwrap_or(text.len())]
}

fn without_visibility(line: &str) -> &str {
    match line.trim().split_once(' ') {
        Some((word, rest)) if first_word(word) == "pub" => rest,
        _ => line.trim(),
    }
}

fn intents(lines: &[&str]) -> Vec<String> {
    let words = lines.iter().flat_map(|line| line.split([' ', ',']));
    let words: Vec<&str> = words.filter(|word| !word.is_empty()).collect();
    let (mut value_type, mut type_code, mut items) = ("", "", Vec::new());
    for words in words.windows(4) {
        match *words {
            ["=", code, name, "command" | "event"] => {
                items.push(format!(
                    "intent {value_type}.{} = {type_code}.{code}",
                    name.trim_matches('"')
                ));
            }
            ["=", code, name, intent] if intent.ends_with("Intent") => {
                (value_type, type_code) = (name.trim_matches('"'), code);
            }
            _ => {}
        }
    }
    items
}

fn feature(line: &str) -> Option<String> {
    let (name, level) = line.split_once(" = V")?;
    Some(format!("feature {name} = {}", first_word(level)))
}

fn operation(line: &str) -> Option<String> {
    let rest = line.strip_prefix("Read ").or(line.strip_prefix("Write "))?;
    Some(format!(
        "message admin::{}",
        first_word(rest.split_once('(')?.1)
    ))
}

fn constant(module: &str, line: &str) -> Option<String> {
    let (declaration, code) = without_visibility(line)
        .strip_prefix("const ")?
        .split_once(" = ")?;
    let (name, code) = (first_word(declaration), code.trim_end_matches(';'));
    let is_prefix = module == "engine::tables::mod" && declaration.ends_with(": u8");
    match name {
        _ if !declaration.contains("u8") => None,
        _ if is_prefix || name.ends_with("_KEY") => Some(format!("table {name} = {code}")),
        "PREFIX" => Some(format!("table {module} = {code}")),
        "FIELD" => Some(format!("field {module} = {code}")),
        _ if MESSAGE_CONSTANTS.contains(&name) => Some(format!("message {module} = {code}")),
        _ => None,
    }
}

/// Protobuf fields, message variants, and enum values with a number.
fn members(owner: &str, lines: &[&str]) -> Vec<String> {
    let (mut parent, mut tag, mut items) = (None, None, Vec::new());
    for line in lines {
        let text = without_visibility(line);
        let name = first_word(text);
        let is_capitalized = name.starts_with(char::is_uppercase);
        let declared = (text.strip_prefix("struct ").or(text.strip_prefix("enum ")))
            .or(text.strip_suffix(':').filter(|_| is_capitalized));
        if let Some(declared) = declared {
            parent = Some(format!("{owner}::{}", first_word(declared)));
        } else if *line == "}" {
            parent = None;
        } else if let Some((_, rest)) = text
            .split_once("tag = \"")
            .filter(|_| !text.contains("serde"))
        {
            tag = Some(first_word(rest));
        } else if let Some(parent) = parent.as_deref().filter(|_| !name.is_empty()) {
            let code = text[name.len()..].strip_prefix(" = ").map(first_word);
            if let Some(tag) = tag.take() {
                items.push(format!("field {parent}.{name} = {tag}"));
            } else if let Some(code) = code.filter(|_| is_capitalized) {
                items.push(format!("value {parent}.{name} = {code}"));
            } else if is_capitalized && MESSAGES.contains(&parent) {
                items.push(format!("message {parent}.{name}"));
            }
        }
    }
    items
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_fields_values_and_message_kinds() {
        let text = "pub struct Job {\n    #[prost(string, tag = \"2\")]\n    /// Who.\n    pub worker: String,\n}\n\
            enum Kind {\n    Task = 1,\n}\npub enum NodeMessage {\n    Ask {\n        id: u8,\n    },\n}\nconst KIND: u8 = 9;";
        let expected = [
            "message protocol::a = 9",
            "field protocol::Job.worker = 2",
            "value protocol::Kind.Task = 1",
            "message protocol::NodeMessage.Ask",
        ];
        assert_eq!(
            of_file("protocol", "crates/base/protocol/src/a.rs", text),
            expected
        );
    }
}
