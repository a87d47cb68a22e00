//! Groups mappings by their targets, and resolves the names that each source reads.
//!
//! Every value has a slot. A mapping's slot is its index, and those of nested contexts follow.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Mapping, MappingSource};
use crate::ast::Node;
use crate::expression::Expression;

/// Names with the slots of their values.
pub(super) type Entries = Vec<(Arc<str>, usize)>;

/// The order of evaluation.
#[derive(Clone, Debug, Default)]
pub(super) struct Plan {
    pub steps: Vec<Step>,
    /// The outermost context.
    pub result: Entries,
    pub slot_count: usize,
    /// For each mapping, the paths that it reads below the first name of an earlier target.
    pub target_reads: Vec<Vec<Vec<Arc<str>>>>,
    /// The mappings, sorted by target.
    pub by_target: Vec<usize>,
}

#[derive(Clone, Debug)]
pub(super) enum Step {
    /// Evaluates a source with the finished entries that it names.
    Source { index: usize, visible: Entries },
    /// Finishes a nested context.
    Context { slot: usize, context: Nested },
}

/// The context at the first `depth` names of the target of mapping `index`.
#[derive(Clone, Debug, Default)]
pub(super) struct Nested {
    pub index: usize,
    pub depth: usize,
    pub entries: Entries,
}

impl Plan {
    pub fn new(mappings: &[Mapping]) -> Plan {
        let mut contexts = group(mappings);
        let mut by_target: Vec<usize> = (0..mappings.len()).collect();
        by_target.sort_by_key(|index| &mappings[*index].target);
        Plan {
            steps: order(mappings, &mut contexts),
            slot_count: mappings.len() + contexts.len(),
            result: contexts.swap_remove(0).entries,
            target_reads: target_reads(mappings),
            by_target,
        }
    }
}

/// The contexts, outermost first. A repeated name keeps its position and gets the later value.
fn group(mappings: &[Mapping]) -> Vec<Nested> {
    let mut contexts = vec![Nested::default()];
    let mut positions = BTreeMap::new();
    for (index, mapping) in mappings.iter().enumerate() {
        assert!(!mapping.target.is_empty(), "a target has a name");
        let mut parent = 0;
        for (name, depth) in mapping.target.iter().zip(1..) {
            let next = contexts.len();
            let entries = &mut contexts[parent].entries;
            let position = *positions.entry((parent, name)).or_insert_with(|| {
                entries.push((Arc::clone(name), index));
                entries.len() - 1
            });
            let slot = &mut entries[position].1;
            if depth == mapping.target.len() {
                *slot = index;
            } else if let Some(existing) = slot.checked_sub(mappings.len()) {
                parent = existing;
            } else {
                *slot = mappings.len() + next;
                parent = next;
                contexts.push(Nested {
                    index,
                    depth,
                    entries: Vec::new(),
                });
            }
        }
    }
    contexts
}

/// Visits the entries depth first, and moves the nested contexts into their steps.
fn order(mappings: &[Mapping], contexts: &mut [Nested]) -> Vec<Step> {
    let mut steps = Vec::new();
    // The slots of each name in the open contexts, innermost last.
    let mut finished: BTreeMap<Arc<str>, Vec<usize>> = BTreeMap::new();
    let mut open = vec![(0, 0)];
    while let Some((current, position)) = open.pop() {
        let entries = &contexts[current].entries;
        if let Some((name, slot)) = entries[..position].last() {
            finished.entry(Arc::clone(name)).or_default().push(*slot);
        }
        let Some(&(_, slot)) = entries.get(position) else {
            for (name, _) in entries {
                finished.get_mut(name).and_then(Vec::pop);
            }
            if current > 0 {
                steps.push(Step::Context {
                    slot: mappings.len() + current,
                    context: std::mem::take(&mut contexts[current]),
                });
            }
            continue;
        };
        open.push((current, position + 1));
        let Some(mapping) = mappings.get(slot) else {
            open.push((slot - mappings.len(), 0));
            continue;
        };
        let names = expression(mapping).map_or(&[][..], Expression::variables);
        let visible = names.iter().filter_map(|name| {
            let (name, slots) = finished.get_key_value(&**name)?;
            Some((Arc::clone(name), *slots.last()?))
        });
        steps.push(Step::Source {
            index: slot,
            visible: visible.collect(),
        });
    }
    steps
}

fn expression(mapping: &Mapping) -> Option<&Expression> {
    match &mapping.source {
        MappingSource::Expression(expression) => Some(expression),
        MappingSource::Constant(_) => None,
    }
}

fn target_reads(mappings: &[Mapping]) -> Vec<Vec<Vec<Arc<str>>>> {
    let mut earlier = BTreeSet::new();
    let mut reads = Vec::new();
    for mapping in mappings {
        let paths = expression(mapping).into_iter().flat_map(paths);
        reads.push(paths.filter(|path| earlier.contains(&path[0])).collect());
        earlier.insert(&mapping.target[0]);
    }
    reads
}

/// The variables of an expression, and the paths below them that it spells out.
fn paths(expression: &Expression) -> BTreeSet<Vec<Arc<str>>> {
    let program = expression.program();
    let bare = |name: &str| vec![Arc::from(name)];
    let mut paths: BTreeSet<_> = program.variables.iter().map(|name| bare(name)).collect();
    for node in &program.nodes {
        let (Node::Path { base, names } | Node::HostPath { base, names }) = node else {
            continue;
        };
        let mut base = program.node(*base);
        while let Node::ItemMember { otherwise, .. } = base {
            base = program.node(*otherwise);
        }
        if let Node::Global(global)
        | Node::Captured {
            global: Some(global),
            ..
        } = base
        {
            let mut path = bare(&program.globals[usize::from(*global)]);
            path.extend_from_slice(names);
            paths.insert(path);
        }
    }
    paths
}
