//! What an AI agent has to give: the calls of `fromAi()` in an expression, read without evaluating
//! it.

use std::sync::Arc;

use crate::ast::{Node, NodeId, Program};
use crate::builtins::OF_FROM_AI;
use crate::expression::Expression;
use crate::value::Value;

/// A value that an AI agent gives, as `fromAi()` describes it.
#[derive(Clone, Debug)]
pub struct Tagged {
    /// The variable or path that is read.
    pub name: String,
    /// What it means.
    pub description: Option<Arc<str>>,
    /// Its type, in the words of JSON Schema.
    pub kind: Option<Arc<str>>,
    /// A context of constants.
    pub schema: Option<Value>,
    /// A context of constants.
    pub options: Option<Value>,
}

/// An argument of `fromAi()` that tells an agent nothing.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("expected the argument '{argument}' of fromAi() to be {expected}")]
pub struct TaggedError {
    /// The name of the parameter.
    pub argument: &'static str,
    /// What it should be.
    pub expected: &'static str,
}

impl Expression {
    /// The values that an AI agent has to give, in the order of the text.
    ///
    /// # Errors
    /// If a call of `fromAi()` does not say which variable the agent sets, or describes it with
    /// something other than constants.
    pub fn tagged(&self) -> Result<Vec<Tagged>, TaggedError> {
        let program = self.program();
        let mut found = Vec::new();
        if !program.source.contains("fromAi") {
            return Ok(found);
        }
        // Nodes can be shared.
        let mut seen = vec![false; program.nodes.len()];
        let mut to_visit = vec![program.root];
        while let Some(id) = to_visit.pop() {
            if std::mem::replace(&mut seen[id.0 as usize], true) {
                continue;
            }
            let node = program.node(id);
            if let Node::Builtin {
                signature,
                arguments,
            } = node
                && signature.parameters == OF_FROM_AI
            {
                found.push(tagged(program, arguments)?);
                continue;
            }
            let first = to_visit.len();
            node.for_each_child(&mut |child| to_visit.push(child));
            to_visit[first..].reverse();
        }
        Ok(found)
    }
}

fn tagged(program: &Program, arguments: &[Option<NodeId>]) -> Result<Tagged, TaggedError> {
    let argument = |at: usize| arguments.get(at).copied().flatten();
    let name = argument(0).and_then(|value| reference(program, value));
    let text = |at: usize| match argument(at).map(|id| program.node(id)) {
        None | Some(Node::Literal(Value::Null)) => Ok(None),
        Some(Node::Literal(Value::String(text))) => Ok(Some(Arc::clone(text))),
        Some(_) => Err(refuse(at, "a text")),
    };
    let context = |at: usize| match argument(at).map(|id| constant(program, id)) {
        None | Some(Some(Value::Null)) => Ok(None),
        Some(Some(context @ Value::Context(_))) => Ok(Some(context)),
        Some(_) => Err(refuse(at, "a context of constants")),
    };
    Ok(Tagged {
        name: name.ok_or_else(|| refuse(0, "a variable or a path, such as 'toolCall.city'"))?,
        description: text(1)?,
        kind: text(2)?,
        schema: context(3)?,
        options: context(4)?,
    })
}

const fn refuse(at: usize, expected: &'static str) -> TaggedError {
    TaggedError {
        argument: OF_FROM_AI[at],
        expected,
    }
}

/// The name of a variable, or a path that begins with one. As deep as an expression may be.
fn reference(program: &Program, id: NodeId) -> Option<String> {
    match program.node(id) {
        Node::Global(slot)
        | Node::Captured {
            global: Some(slot), ..
        } => Some(program.globals[usize::from(*slot)].to_string()),
        Node::ItemMember { otherwise, .. } => reference(program, *otherwise),
        Node::Path { base, names } => {
            let mut path = reference(program, *base)?;
            for name in names {
                path.push('.');
                path.push_str(name);
            }
            Some(path)
        }
        _ => None,
    }
}

/// The value of an expression without variables and functions. As deep as an expression may be.
fn constant(program: &Program, id: NodeId) -> Option<Value> {
    match program.node(id) {
        Node::Literal(value) => Some(value.clone()),
        Node::List(items) => {
            let items = items.iter().map(|item| constant(program, *item));
            Value::list(items.collect::<Option<_>>()?).ok()
        }
        Node::Context(entries) => {
            let entries = entries
                .iter()
                .map(|(key, value)| Some((Arc::clone(key), constant(program, *value)?)));
            Value::context(entries.collect::<Option<_>>()?).ok()
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

    use super::*;

    fn read(source: &str) -> Result<Vec<String>, String> {
        let found = Expression::parse(source).unwrap().tagged();
        let found = found.map_err(|error| error.to_string())?;
        let shown = found.into_iter().map(|one| {
            let json = |value: Option<Value>| value.map_or("-".to_owned(), |value| value.to_json());
            let text =
                |value: Option<Arc<str>>| value.map_or("-".to_owned(), |text| text.to_string());
            let (description, kind) = (text(one.description), text(one.kind));
            let (schema, options) = (json(one.schema), json(one.options));
            format!("{} {description} {kind} {schema} {options}", one.name)
        });
        Ok(shown.collect())
    }

    #[test]
    fn calls_are_found_wherever_they_stand() {
        let cases: [(&str, &[&str]); 9] = [
            ("1 + 2", &[]),
            ("\"fromAi(a)\"", &[]),
            ("fromAi(city)", &["city - - - -"]),
            (
                "fromAi(toolCall.to.city, \"A town\", \"string\", {minLength: -1, enum: [\"a\", null]}, {required: true})",
                &[
                    r#"toolCall.to.city A town string {"minLength":-1,"enum":["a",null]} {"required":true}"#,
                ],
            ),
            (
                "fromAi(type: \"number\", value: toolCall.n)",
                &["toolCall.n - number - -"],
            ),
            (
                "\"x\" + string(fromAi(t.a)) + fromAi(t.b, null, null, {})",
                &["t.a - - - -", "t.b - - {} -"],
            ),
            (
                "{one: [fromAi(t.a), {b: fromAi(t.b)}], two: fromAi(t.c)}",
                &["t.a - - - -", "t.b - - - -", "t.c - - - -"],
            ),
            ("[1, 2][item > fromAi(t.least)]", &["t.least - - - -"]),
            (
                "if fromAi(t.a) then (function(x) fromAi(t.b))(1) else 0",
                &["t.a - - - -", "t.b - - - -"],
            ),
        ];
        for (source, expected) in cases {
            assert_eq!(read(source).unwrap(), expected, "{source}");
        }
    }

    #[test]
    fn arguments_that_tell_an_agent_nothing_are_refused() {
        let of = |argument: &str, expected: &str| {
            format!("expected the argument '{argument}' of fromAi() to be {expected}")
        };
        let path = of("value", "a variable or a path, such as 'toolCall.city'");
        for (source, expected) in [
            ("fromAi(\"toolCall.city\")", &path),
            ("fromAi(10)", &path),
            ("fromAi(fromAi(t.a))", &path),
            ("fromAi(t.a, 10)", &of("description", "a text")),
            ("fromAi(t.a, \"x\", t.b)", &of("type", "a text")),
            (
                "fromAi(value: t.a, schema: \"x\")",
                &of("schema", "a context of constants"),
            ),
            (
                "fromAi(value: t.a, options: {a: t.b})",
                &of("options", "a context of constants"),
            ),
        ] {
            assert_eq!(read(source).unwrap_err(), *expected, "{source}");
        }
    }
}
