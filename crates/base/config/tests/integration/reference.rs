//! `docs/reference/configuration.md` lists every key.

use skep_config::{properties::PROPERTIES, variable_of};

/// The part of a key that its section is called after.
fn section(key: &str) -> String {
    let parts: Vec<&str> = key.split('.').collect();
    let depth = match parts[..] {
        ["zeebe", "broker", _, _, ..] => 3,
        ["zeebe", _, _, ..] => 2,
        _ => 1,
    };
    parts[..depth].join(".")
}

#[test]
fn the_manual_lists_every_key() {
    let mut text = String::new();
    let mut open = String::new();
    for property in PROPERTIES {
        let section = section(property.key);
        if section != open {
            text.push_str(&format!("\n### {section}\n\n"));
            open = section;
        }
        let default = match property.default {
            "" => "no default".to_owned(),
            default => format!("default `{default}`"),
        };
        let others = property.other_variables.iter();
        let variables: Vec<String> = [variable_of(property.key)]
            .into_iter()
            .chain(others.map(|name| (*name).to_owned()))
            .map(|name| format!("`{name}`"))
            .collect();
        text.push_str(&skep_reference::item(&format!(
            "**`{}`** ({default}): {} {}",
            property.key,
            property.meaning,
            variables.join(", ")
        )));
    }
    skep_reference::check("configuration.md", "-p skep-config --test reference", &text);
}
