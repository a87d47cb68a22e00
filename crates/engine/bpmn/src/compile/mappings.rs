//! Input and output mappings.

use skep_feel::{Mapping, MappingSource, Mappings, Value};

use std::collections::BTreeSet;

use super::Compiler;
use crate::document::{FlowNode, Node, extensions, non_empty, zeebe_children};
use crate::model::outside::of_mapping;
use crate::model::{OutsideValue, Text};

impl<'a> Compiler<'_, 'a> {
    pub(super) fn inputs(&mut self, node: &FlowNode<'a>) -> Option<Mappings> {
        compile(node, "input", |input| {
            Some(match self.optional_text(Some(input), "source")? {
                None => MappingSource::Constant(Value::Null),
                Some(Text::Static(text)) => MappingSource::from_static(&text),
                Some(Text::Expression(expression)) => MappingSource::Expression(expression),
            })
        })
    }

    pub(super) fn outputs(&mut self, node: &FlowNode<'a>) -> Option<Mappings> {
        compile(node, "output", |output| {
            self.expression(output, "source")
                .map(MappingSource::Expression)
        })
    }
}

fn compile<'a>(
    node: &FlowNode<'a>,
    tag: &'static str,
    mut source: impl FnMut(Node<'a>) -> Option<MappingSource>,
) -> Option<Mappings> {
    let nodes = extensions(node.node, "ioMapping").flat_map(|parent| zeebe_children(parent, tag));
    // Compiles all of them, so that every problem is reported.
    let mappings: Vec<Option<Mapping>> = nodes
        .map(|node| {
            Some(Mapping {
                source: source(node)?,
                target: non_empty(node, "target")?
                    .split('.')
                    .map(Into::into)
                    .collect(),
            })
        })
        .collect();
    mappings
        .into_iter()
        .collect::<Option<_>>()
        .map(Mappings::new)
}

/// What input mappings read from outside of the process.
pub(super) fn outside(inputs: &Mappings) -> Vec<OutsideValue> {
    let of_input = |input: &Mapping| match &input.source {
        MappingSource::Expression(source) => of_mapping(source, &input.target),
        MappingSource::Constant(_) => Vec::new(),
    };
    let mut found = Vec::new();
    // A later target replaces one that it equals, contains or lies in.
    let (mut later, mut around_later) = (BTreeSet::new(), BTreeSet::new());
    for input in inputs.as_slice().iter().rev() {
        let prefixes = || (1..=input.target.len()).map(|length| &input.target[..length]);
        if !around_later.contains(&input.target[..]) && !prefixes().any(|it| later.contains(it)) {
            found.push(of_input(input));
        }
        later.insert(&input.target[..]);
        around_later.extend(prefixes());
    }
    found.into_iter().rev().flatten().collect()
}
