//! Values from outside of the process that input mappings read: cluster variables and secrets.

use std::sync::Arc;

use skep_feel::{Expression, HOST, HostPath};

/// What stands for a secret in a text, before its name.
const SECRETS: &str = "camunda.secrets.";

/// A path below `camunda` that an input mapping reads, and where its value ends up.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutsideValue {
    /// The names after `camunda`.
    pub names: Vec<Arc<str>>,
    /// JSON pointer into the element's variables.
    pub place: String,
}

/// The outside values that an input mapping with this source and target reads.
pub(crate) fn of_mapping(source: &Expression, target: &[Arc<str>]) -> Vec<OutsideValue> {
    let is_outside = |path: &HostPath| {
        let first = path.names.first().map(|name| &**name);
        matches!(first, Some("secrets" | "vars"))
    };
    let paths = source.host_paths().into_iter().filter(is_outside);
    let outside = paths.map(|path| {
        let keys = target.iter().chain(&path.place);
        OutsideValue {
            place: keys.map(|key| pointer(key)).collect(),
            names: path.names,
        }
    });
    outside.collect()
}

/// The part of a JSON pointer that leads to an entry.
pub fn pointer(key: &str) -> String {
    format!("/{}", key.replace('~', "~0").replace('/', "~1"))
}

/// Names of the secrets whose references stand in a text.
pub fn secrets_in(text: &str) -> impl Iterator<Item = &str> {
    debug_assert!(SECRETS.starts_with(HOST));
    let parts = text.split(SECRETS).skip(1);
    let names = parts.map(|part| {
        let is_name = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
        let end = part.find(|c| !is_name(c)).unwrap_or(part.len());
        &part[..end]
    });
    names.filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn references_are_found_in_a_text() {
        let found = |text| secrets_in(text).collect::<Vec<_>>();
        assert_eq!(found("camunda.secrets.A"), ["A"]);
        assert_eq!(
            found("a camunda.secrets.A:camunda.secrets.b-c_1."),
            ["A", "b-c_1"]
        );
        assert!(found("camunda.secrets. camunda.secret.A secrets.A").is_empty());
    }

    #[test]
    fn a_place_is_a_json_pointer() {
        let source = Expression::parse(
            "{`a/b`: camunda.secrets.X, c: camunda.vars.env.Y.z, d: camunda.processInstance.key}",
        );
        let target = [Arc::from("t")];
        let found = of_mapping(&source.unwrap(), &target);
        let found = found.iter().map(|one| (one.names.join("."), &*one.place));
        assert_eq!(
            found.collect::<Vec<_>>(),
            [
                ("secrets.X".to_owned(), "/t/a~1b"),
                ("vars.env.Y.z".to_owned(), "/t/c")
            ]
        );
    }
}
