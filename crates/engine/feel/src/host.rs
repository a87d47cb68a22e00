//! Finds out which of the host's names an expression reads, and where in the result they end up,
//! without evaluating it.

use std::sync::Arc;

use crate::ast::{Node, NodeId};
use crate::expression::Expression;
use crate::value::Value;

/// A path below [`HOST`](crate::HOST) in an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostPath {
    /// Its names after the first.
    pub names: Vec<Arc<str>>,
    /// Keys that lead to its place in the result, if that consists of contexts; none if the whole
    /// result depends on it.
    pub place: Vec<Arc<str>>,
    /// Whether it stands in a list.
    pub is_in_list: bool,
    /// Whether it stands in a context that is only the result under a condition.
    pub is_in_branch: bool,
}

/// How a node contributes to the result.
#[derive(Clone, Default)]
struct Position {
    place: Vec<Arc<str>>,
    /// The node's value is not the value at `place`, but has a part in it.
    is_part: bool,
    is_conditional: bool,
    is_in_list: bool,
    is_in_branch: bool,
}

impl Position {
    fn part(&self) -> Position {
        Position {
            is_part: true,
            ..self.clone()
        }
    }
}

impl Expression {
    /// The paths below [`HOST`](crate::HOST) that it may read.
    pub fn host_paths(&self) -> Vec<HostPath> {
        let mut found = Vec::new();
        if self
            .variables()
            .binary_search_by(|name| (**name).cmp(crate::HOST))
            .is_err()
        {
            return found;
        }
        let program = self.program();
        let mut open = vec![(program.root, Position::default())];
        while let Some((id, position)) = open.pop() {
            let node = program.node(id);
            if let Node::HostPath { names, .. } = node {
                found.push(HostPath {
                    names: names.to_vec(),
                    place: position.place.clone(),
                    is_in_list: position.is_in_list,
                    is_in_branch: position.is_in_branch,
                });
            }
            let first = open.len();
            follow(node, &position, &mut open);
            open[first..].reverse();
        }
        found
    }

    /// The texts that it contains.
    pub fn texts(&self) -> impl Iterator<Item = &str> {
        let nodes = self.program().nodes.iter();
        nodes.filter_map(|node| match node {
            Node::Literal(Value::String(text)) => Some(&**text),
            _ => None,
        })
    }
}

/// Adds the parts of a node with their positions.
fn follow(node: &Node, position: &Position, open: &mut Vec<(NodeId, Position)>) {
    match node {
        Node::Context(entries) => {
            for (key, value) in entries {
                let mut entry = position.clone();
                entry.is_in_branch |= position.is_conditional;
                if !position.is_part {
                    entry.place.push(Arc::clone(key));
                }
                open.push((*value, entry));
            }
        }
        Node::If {
            condition,
            then,
            otherwise,
            ..
        } => {
            let branch = Position {
                is_conditional: true,
                ..position.clone()
            };
            open.push((*condition, position.part()));
            open.push((*then, branch.clone()));
            open.push((*otherwise, branch));
        }
        Node::List(items) => {
            let item = Position {
                is_in_list: true,
                ..position.part()
            };
            open.extend(items.iter().map(|one| (*one, item.clone())));
        }
        other => other.for_each_child(&mut |child| open.push((child, position.part()))),
    }
}
