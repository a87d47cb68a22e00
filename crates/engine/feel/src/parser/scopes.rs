//! Resolves names to slots.
//!
//! A frame is the body of a function, or the whole expression. Slots are numbered by the number of
//! values alive at that point, so that the numbers here always agree with the evaluator's stack. A
//! filter opens an *item*: bare names in it refer first to an entry of the item. A function
//! captures the variables that it reads from outside.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Parsed, Parser};
use crate::ast::{Node, NodeId};
use crate::dialect::Dialect;

/// One of the meanings of a name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Reach {
    /// Number of inner bindings that are skipped.
    skipped: usize,
    /// Whether entries of filter items count.
    sees_items: bool,
}

impl Reach {
    const INNERMOST: Reach = Reach {
        skipped: 0,
        sees_items: true,
    };
}

#[derive(Default)]
pub(super) struct Frame {
    /// Slots by name, the innermost binding last.
    named: BTreeMap<Arc<str>, Vec<u16>>,
    /// Slots of filter items, the innermost last.
    items: Vec<u16>,
    /// Slots in use.
    depth: u16,
    captures: Vec<NodeId>,
    captured: BTreeMap<(Arc<str>, Reach), u16>,
    /// Slots of context entries that are function definitions.
    functions: BTreeSet<u16>,
}

impl Parser<'_> {
    fn frame(&mut self) -> &mut Frame {
        self.frames
            .last_mut()
            .expect("the outermost frame is never closed")
    }

    /// Assigns the next slot to `name` until [`Parser::unbind`].
    pub(super) fn bind(&mut self, name: &Arc<str>) -> Parsed<()> {
        let slot = self.reserve()?;
        self.frame()
            .named
            .entry(name.clone())
            .or_default()
            .push(slot);
        self.know(name);
        Ok(())
    }

    /// Like [`Parser::bind`], but the name is not recognised in texts.
    pub(super) fn bind_unseen(&mut self, name: &Arc<str>) -> Parsed<()> {
        let slot = self.reserve()?;
        let slots = self.frame().named.entry(name.clone()).or_default();
        slots.push(slot);
        Ok(())
    }

    /// Notes that the latest binding is a function definition, which hides no variable in Zeebe.
    pub(super) fn mark_function(&mut self) {
        if self.dialect == Dialect::Zeebe {
            let frame = self.frame();
            frame.functions.insert(frame.depth - 1);
        }
    }

    pub(super) fn unbind(&mut self, name: &Arc<str>) {
        let frame = self.frame();
        frame.depth -= 1;
        frame.functions.remove(&frame.depth);
        if let Some(slots) = frame.named.get_mut(name) {
            slots.pop();
            if slots.is_empty() {
                frame.named.remove(name);
            }
        }
    }

    /// Opens a filter: the next slot holds the item.
    pub(super) fn bind_item(&mut self) -> Parsed<()> {
        let slot = self.reserve()?;
        let frame = self.frame();
        frame.items.push(slot);
        frame.named.entry("item".into()).or_default().push(slot);
        Ok(())
    }

    pub(super) fn unbind_item(&mut self) {
        self.frame().items.pop();
        self.unbind(&"item".into());
    }

    fn reserve(&mut self) -> Parsed<u16> {
        let frame = self.frame();
        let slot = frame.depth;
        match slot.checked_add(1) {
            Some(next) => {
                frame.depth = next;
                Ok(slot)
            }
            None => Err(self.invalid_at(self.token.start, "too many names are visible at once")),
        }
    }

    pub(super) fn open_frame(&mut self) {
        self.frames.push(Frame::default());
    }

    /// Closes a function's frame; returns its captured variables as nodes of the enclosing frame.
    pub(super) fn close_frame(&mut self) -> Vec<NodeId> {
        self.frames
            .pop()
            .map(|frame| frame.captures)
            .unwrap_or_default()
    }

    /// A node that reads `name` at the current position.
    pub(super) fn variable(&mut self, name: &str) -> Parsed<NodeId> {
        match name {
            "?" => self.input_reads += 1,
            "partial" => self.partial_reads += 1,
            _ => {}
        }
        let level = self.frames.len() - 1;
        let innermost = self.lookup(level, name, Reach::INNERMOST)?;
        let skipped = self
            .bindings(name)
            .take_while(|is_function| *is_function)
            .count();
        if skipped == 0 {
            return Ok(innermost);
        }
        let known = self.globals.len();
        let variable = self.lookup(
            level,
            name,
            Reach {
                skipped,
                sees_items: false,
            },
        )?;
        self.optional_variables += self.globals.len() - known;
        self.add(Node::VariableOrFunction {
            variable,
            function: innermost,
        })
    }

    /// For each binding of a name, innermost first, whether it is a function definition.
    fn bindings(&self, name: &str) -> impl Iterator<Item = bool> {
        self.frames.iter().rev().flat_map(move |frame| {
            let slots = frame.named.get(name).into_iter().flatten().rev();
            slots.map(|slot| frame.functions.contains(slot))
        })
    }

    /// The meanings of a called name, innermost first: a value that is not a function hides none.
    pub(super) fn callees(&mut self, name: &str, is_builtin: bool) -> Parsed<Box<[NodeId]>> {
        let level = self.frames.len() - 1;
        let bound = self.bindings(name).count();
        let reads_scope = self.declared.contains(name) || bound == 0 && !is_builtin;
        let mut callees = Vec::new();
        if !is_builtin && self.frames.iter().any(|frame| !frame.items.is_empty()) {
            callees.push(self.lookup(level, name, Reach::INNERMOST)?);
        }
        for skipped in 0..bound + usize::from(reads_scope) {
            let reach = Reach {
                skipped,
                sees_items: false,
            };
            callees.push(self.lookup(level, name, reach)?);
        }
        Ok(callees.into())
    }

    /// Whether the name is bound inside the expression.
    pub(super) fn is_bound(&self, name: &str) -> bool {
        self.frames
            .iter()
            .any(|frame| frame.named.contains_key(name))
    }

    /// Recurses over frames, that is, nested functions; the nesting limit bounds the depth.
    fn lookup(&mut self, level: usize, name: &str, reach: Reach) -> Parsed<NodeId> {
        let frame = &self.frames[level];
        let slots = frame.named.get(name).map_or(&[][..], Vec::as_slice);
        let slot = slots.iter().rev().nth(reach.skipped).copied();
        let items: Vec<u16> = frame
            .items
            .iter()
            .copied()
            .filter(|item| reach.sees_items && slot.is_none_or(|slot| *item >= slot))
            .collect();
        let mut node = match slot {
            Some(slot) => self.add(Node::Local(slot))?,
            None if level == 0 => self.global(name)?,
            None => {
                let skipped = reach.skipped - slots.len();
                self.capture(level, name, Reach { skipped, ..reach })?
            }
        };
        // The outermost item has the lowest priority.
        for slot in items {
            let item = self.add(Node::Local(slot))?;
            node = self.add(Node::ItemMember {
                item,
                name: name.into(),
                otherwise: node,
            })?;
        }
        Ok(node)
    }

    fn capture(&mut self, level: usize, name: &str, reach: Reach) -> Parsed<NodeId> {
        let key = (Arc::from(name), reach);
        let index = match self.frames[level].captured.get(&key) {
            Some(index) => *index,
            None => {
                let outer = self.lookup(level - 1, name, reach)?;
                let frame = &mut self.frames[level];
                let Ok(index) = u16::try_from(frame.captures.len()) else {
                    return Err(
                        self.invalid_at(self.token.start, "a function reads too many names")
                    );
                };
                frame.captures.push(outer);
                frame.captured.insert(key, index);
                index
            }
        };
        let outer = self.frames[level].captures[usize::from(index)];
        let global = match self.arena.node(outer) {
            Node::Global(slot) => Some(*slot),
            Node::Captured { global, .. } => *global,
            _ => None,
        };
        self.add(Node::Captured { index, global })
    }

    fn global(&mut self, name: &str) -> Parsed<NodeId> {
        if let Some(slot) = self.global_slots.get(name).copied() {
            self.repeated[usize::from(slot)] = true;
            return self.add(Node::Global(slot));
        }
        let Ok(slot) = u16::try_from(self.globals.len()) else {
            return Err(
                self.invalid_at(self.token.start, "the expression reads too many variables")
            );
        };
        self.globals.push(name.into());
        self.repeated.push(self.repeating > 0);
        self.global_slots.insert(name.into(), slot);
        self.add(Node::Global(slot))
    }
}
