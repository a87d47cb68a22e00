//! References to secrets: they must stand where a worker can get the secret in their place.

use skep_feel::Expression;

use super::{Context, is_expression};
use crate::document::{Node, extensions, non_empty, zeebe_children};
use crate::model::secrets_in;
use skep_xml::{Problems, quote};

pub(super) fn check(context: &Context<'_>, problems: &mut Problems) {
    for node in &context.draft.nodes {
        for mapping in extensions(node.node, "ioMapping") {
            for input in zeebe_children(mapping, "input") {
                check_value(input, "source", problems);
            }
        }
        for properties in extensions(node.node, "properties") {
            for property in zeebe_children(properties, "property") {
                check_value(property, "value", problems);
            }
        }
    }
}

fn check_value(node: Node<'_>, attribute: &str, problems: &mut Problems) {
    let Some(text) = non_empty(node, attribute).filter(|text| text.contains("secrets")) else {
        return;
    };
    if !is_expression(text) {
        return check_text(node, attribute, text, problems);
    }
    // An expression that cannot be parsed is another problem.
    let Ok(expression) = Expression::parse(&text[1..]) else {
        return;
    };
    for text in expression.texts() {
        check_text(node, attribute, text, problems);
    }
    for path in expression.host_paths() {
        let [first, name, ..] = &path.names[..] else {
            continue;
        };
        let place = match (path.is_in_list, path.is_in_branch) {
            _ if **first != *"secrets" => continue,
            (true, _) => "in a list",
            (_, true) => "in a context that an 'if' gives",
            _ => continue,
        };
        problems.add(
            node,
            format!(
                "The reference to the secret '{}' stands {place}, where it can't be replaced: give it a mapping of its own",
                quote(name)
            ),
        );
    }
}

/// A reference that is only a text would reach the worker as it stands.
fn check_text(node: Node<'_>, attribute: &str, text: &str, problems: &mut Problems) {
    if let Some(name) = secrets_in(text).next() {
        problems.add(
            node,
            format!(
                "'{attribute}' has the reference to the secret '{name}' as a text, which nobody replaces: \
                 write it as an expression, without quotes (e.g. '=camunda.secrets.{name}')"
            ),
        );
    }
}
