//! Finds the rows for which a condition holds.

use std::cell::{Cell, RefCell};
use std::rc::Rc;
use std::time::Instant;

use skep_query::{Column, Condition, Entity};

use super::condition::{Joined, Node, all, any, not, resolve};
use super::known::Known;
use super::ranges::{Ranges, Share};
use super::source::{Selection, Source};
use super::text_test::{Effort, Scope};
use crate::IndexError;
use crate::limits::{COUNTING, RELATED_BLOCKS};
use crate::memory::NULL;
use crate::part::{BLOCK_ROWS, Part, Summary};
use crate::snapshot::Snapshot;

/// The work for one question.
pub struct Scan<'a> {
    /// The rows.
    pub snapshot: &'a Snapshot,
    began: Instant,
    until: Instant,
    relations: Vec<Relation>,
}

/// What is known about the related rows that match.
struct Relation {
    joined: Joined,
    /// For each part the condition, if it was needed.
    conditions: RefCell<Vec<Option<Rc<Node>>>>,
    /// Keys that matching rows have, in ascending order: of all rows, or of those in memory.
    all: RefCell<Option<Rc<Vec<i64>>>>,
    in_memory: RefCell<Option<Rc<Vec<i64>>>>,
    /// How many more blocks to read for some rows before reading for all.
    blocks_left: Cell<Option<usize>>,
}

impl<'a> Scan<'a> {
    /// Begins to answer a question about an entity; returns the condition with its columns.
    pub fn new(
        snapshot: &'a Snapshot,
        entity: Entity,
        condition: &Condition,
        until: Instant,
    ) -> Result<(Scan<'a>, Node), IndexError> {
        let mut joined = Vec::new();
        let node = resolve(entity, condition, &mut joined)?;
        let relations = joined.into_iter().map(|joined| Relation {
            joined,
            conditions: RefCell::new(vec![None; snapshot.parts.len()]),
            all: RefCell::default(),
            in_memory: RefCell::default(),
            blocks_left: Cell::new(None),
        });
        let scan = Scan {
            snapshot,
            began: Instant::now(),
            until,
            relations: relations.collect(),
        };
        Ok((scan, node))
    }

    /// Ends a question that takes too long.
    pub fn check(&self) -> Result<(), IndexError> {
        match Instant::now() < self.until {
            true => Ok(()),
            false => Err(IndexError::TooSlow),
        }
    }

    /// Whether it has taken so long that nothing is counted any more.
    pub fn is_late(&self) -> bool {
        self.began.elapsed() > COUNTING
    }

    /// The condition with the numbers that texts have in a part.
    pub fn in_part(&self, entity: Entity, part: usize, node: &Node) -> Result<Node, IndexError> {
        self.try_in_part(entity, part, node, Effort::Full)
    }

    /// The same with an effort. If that is little, some texts may stay as they are: rows of the part
    /// cannot be selected then, but blocks can be left out.
    pub fn try_in_part(
        &self,
        entity: Entity,
        part: usize,
        node: &Node,
        effort: Effort,
    ) -> Result<Node, IndexError> {
        self.translate((entity, part), node, effort, &[])
    }

    /// The result need only be right for rows that pass all of `given`.
    fn translate(
        &self,
        (entity, part): (Entity, usize),
        node: &Node,
        effort: Effort,
        given: &[&[Node]],
    ) -> Result<Node, IndexError> {
        // A constant that decides the result spares the dictionary scans after it.
        let each = |nodes: &[Node], decisive: bool| {
            let mut translated = Vec::new();
            for node in nodes {
                let before = if decisive { &[][..] } else { &translated[..] };
                let next =
                    self.translate((entity, part), node, effort, &[given, &[before]].concat())?;
                translated.push(next);
                if matches!(translated.last(), Some(Node::Constant(value)) if *value == decisive) {
                    break;
                }
            }
            Ok::<_, IndexError>(translated)
        };
        Ok(match node {
            Node::All(nodes) => all(each(nodes, false)?),
            Node::Any(nodes) => any(each(nodes, true)?),
            Node::Not(node) => not(self.translate((entity, part), node, effort, given)?),
            Node::Text(column, test) => {
                let blocks = &|| {
                    let given = all(given.concat());
                    Known::new(self, entity, part, &given)?
                        .map_or(Ok(0..0), |it| it.text_blocks(*column))
                };
                let part = &self.snapshot.parts[part].part;
                match test.in_part(part, (entity, *column), Scope { effort, blocks }, || {
                    self.check()
                })? {
                    Some(ranges) => in_blocks(part, entity, *column, &Rc::new(ranges))?,
                    None => node.clone(),
                }
            }
            Node::Number(column, ranges) => {
                in_blocks(&self.snapshot.parts[part].part, entity, *column, ranges)?
            }
            other => other.clone(),
        })
    }

    /// How many rows of a block pass, as far as this is known without reading it.
    pub fn share(&self, entity: Entity, part: usize, block: usize, node: &Node) -> Share {
        match self.snapshot.parts[part].part.table(entity) {
            Some(table) => self.share_of(node, Some(block), &|column| table.summary(column, block)),
            None => Share::None,
        }
    }

    /// How many of some rows pass, of whose columns the summaries are known. They may be in one
    /// block.
    pub fn share_of(
        &self,
        node: &Node,
        block: Option<usize>,
        summary: &dyn Fn(Column) -> Summary,
    ) -> Share {
        let of = |node: &Node| self.share_of(node, block, summary);
        match node {
            Node::Constant(true) => Share::All,
            Node::Constant(false) => Share::None,
            Node::All(nodes) => nodes.iter().map(of).min().unwrap_or(Share::All),
            Node::Any(nodes) => nodes.iter().map(of).max().unwrap_or(Share::None),
            Node::Not(node) => of(node).not(),
            Node::InBlocks(_, _, blocks)
                if block.is_some_and(|block| blocks.binary_search(&block).is_err()) =>
            {
                Share::None
            }
            Node::Number(column, ranges) | Node::InBlocks(column, ranges, _) => {
                ranges.share(&summary(*column))
            }
            Node::Text(..) | Node::Digits(..) => Share::Some,
            Node::Related(column, relation) => {
                let Some(keys) = &*self.relations[*relation].all.borrow() else {
                    return Share::Some;
                };
                let summary = summary(*column);
                match within(keys, summary.min, summary.max).is_empty() {
                    true => Share::None,
                    false => Share::Some,
                }
            }
        }
    }

    /// Leaves out the rows that do not pass.
    pub fn select(
        &self,
        node: &Node,
        source: Source<'_>,
        rows: &mut Selection,
    ) -> Result<(), IndexError> {
        match node {
            Node::Constant(true) => {}
            Node::Constant(false) => *rows = Selection::NONE,
            Node::All(nodes) => {
                for node in nodes {
                    if !rows.is_empty() {
                        self.select(node, source, rows)?;
                    }
                }
            }
            Node::Any(nodes) => {
                let mut passed = Selection::NONE;
                for node in nodes {
                    let mut left = rows.clone();
                    left.remove(passed.mask());
                    self.select(node, source, &mut left)?;
                    passed.add(&left);
                }
                *rows = passed;
            }
            Node::Not(node) => {
                let mut passed = rows.clone();
                self.select(node, source, &mut passed)?;
                rows.remove(passed.mask());
            }
            Node::Number(column, ranges) | Node::InBlocks(column, ranges, _) => {
                let values = source.values(*column)?;
                match ranges.single() {
                    Some((from, to)) => {
                        rows.keep_with(&values, |value| (from <= value) & (value <= to));
                    }
                    None => rows.keep_with(&values, |value| ranges.has(value)),
                }
            }
            Node::Digits(column, pattern) => {
                let passes = |value: i64| value != NULL && pattern.matches(&value.to_string());
                rows.keep_with(&source.values(*column)?, passes);
            }
            Node::Text(column, test) => {
                self.check()?;
                let Source::Memory(_, texts) = source else {
                    unreachable!("a condition is translated for each part");
                };
                let values = source.values(*column)?;
                let mut last = (NULL, false);
                rows.keep(|row| {
                    let value = values.get(row);
                    if value != last.0 {
                        last = (value, value != NULL && test.passes(texts.get(value)));
                    }
                    last.1
                });
            }
            Node::Related(column, relation) => self.related(*relation, *column, source, rows)?,
        }
        Ok(())
    }

    /// Leaves out the rows without a related row that matches.
    fn related(
        &self,
        relation: usize,
        column: Column,
        source: Source<'_>,
        rows: &mut Selection,
    ) -> Result<(), IndexError> {
        let values = source.values(column)?;
        let keys = match self.all_related(relation)? {
            Some(all) => all,
            None => {
                let mut wanted: Vec<i64> = rows.rows().map(|row| values.get(row)).collect();
                wanted.sort_unstable();
                wanted.dedup();
                Rc::new(self.keys(relation, Some(&wanted))?)
            }
        };
        // The keys of rows mostly ascend, so that the next one is near the last.
        let (mut place, mut last) = (0, NULL);
        rows.keep(|row| {
            let key = values.get(row);
            if key < last || keys.get(place + 16).is_some_and(|far| *far < key) {
                place = keys.partition_point(|one| *one < key);
            }
            last = key;
            while keys.get(place).is_some_and(|one| *one < key) {
                place += 1;
            }
            key != NULL && keys.get(place) == Some(&key)
        });
        Ok(())
    }

    /// The keys of all matching rows, unless it would take long to find them and few are needed.
    fn all_related(&self, index: usize) -> Result<Option<Rc<Vec<i64>>>, IndexError> {
        let relation = &self.relations[index];
        if let Some(all) = &*relation.all.borrow() {
            return Ok(Some(Rc::clone(all)));
        }
        let left = match relation.blocks_left.get() {
            Some(left) => left,
            None => {
                let blocks = self.blocks(index)?;
                if blocks <= RELATED_BLOCKS {
                    0
                } else {
                    blocks / 4
                }
            }
        };
        // Looking for some rows takes time even if no block has them.
        relation.blocks_left.set(Some(left.saturating_sub(1)));
        if left > 0 {
            return Ok(None);
        }
        let all = Rc::new(self.keys(index, None)?);
        *relation.all.borrow_mut() = Some(Rc::clone(&all));
        Ok(Some(all))
    }

    /// Number of blocks in which a related row may match.
    fn blocks(&self, index: usize) -> Result<usize, IndexError> {
        let Joined {
            entity, condition, ..
        } = &self.relations[index].joined;
        let entity = *entity;
        let mut blocks = 0;
        for part in 0..self.snapshot.parts.len() {
            self.check()?;
            let condition = self.try_in_part(entity, part, condition, Effort::Little)?;
            let condition = Rc::new(condition);
            if !condition.has_text() {
                let known = &self.relations[index].conditions;
                known.borrow_mut()[part] = Some(Rc::clone(&condition));
            }
            if let Some(known) = Known::new(self, entity, part, &condition)? {
                let all = 0..known.table().blocks();
                let possible = all.filter(|block| known.block(*block).share > Share::None);
                blocks += possible.count();
            }
        }
        Ok(blocks)
    }

    /// The condition on related rows in a part.
    fn condition(&self, index: usize, part: usize) -> Result<Rc<Node>, IndexError> {
        let relation = &self.relations[index];
        if let Some(known) = &relation.conditions.borrow()[part] {
            return Ok(Rc::clone(known));
        }
        let Joined {
            entity, condition, ..
        } = &relation.joined;
        let condition = Rc::new(self.in_part(*entity, part, condition)?);
        relation.conditions.borrow_mut()[part] = Some(Rc::clone(&condition));
        Ok(condition)
    }

    /// Keys that matching rows of a relation have, in ascending order: all, or those among
    /// `wanted`.
    fn keys(&self, index: usize, wanted: Option<&[i64]>) -> Result<Vec<i64>, IndexError> {
        let relation = &self.relations[index];
        let Joined { entity, theirs, .. } = relation.joined;
        let is_wanted = |key: &i64| wanted.is_none_or(|keys| keys.binary_search(key).is_ok());
        let in_memory = self.keys_in_memory(index)?;
        let mut found: Vec<i64> = in_memory.iter().copied().filter(is_wanted).collect();
        for (part, live) in self.snapshot.parts.iter().enumerate() {
            let Some(table) = live.part.table(entity) else {
                continue;
            };
            let mut blocks: Vec<usize> = (0..table.blocks()).collect();
            if let Some(keys) = wanted {
                blocks.retain(|block| {
                    let summary = table.summary(theirs, *block);
                    !within(keys, summary.min, summary.max).is_empty()
                });
            }
            if blocks.is_empty() {
                continue;
            }
            let condition = self.condition(index, part)?;
            let known = Known::new(self, entity, part, &condition)?;
            for block in blocks {
                let expected = known.as_ref().map(|known| known.block(block));
                if expected.is_none_or(|expected| expected.share == Share::None) {
                    continue;
                }
                self.check()?;
                if let Some(left) = relation.blocks_left.get() {
                    relation.blocks_left.set(Some(left.saturating_sub(1)));
                }
                let source = Source::Block(live, entity, block);
                let mut rows = source.live();
                self.select(&condition, source, &mut rows)?;
                if rows.is_empty() {
                    continue;
                }
                let keys = source.values(theirs)?;
                let mut last = NULL;
                for row in rows.rows() {
                    let key = keys.get(row);
                    if key != last && is_wanted(&key) {
                        found.push(key);
                    }
                    last = key;
                }
            }
        }
        Ok(sorted(found))
    }

    /// The rows in memory that may pass, judging by their keys.
    pub fn in_memory(&self, entity: Entity, node: &Node) -> Vec<&'a [i64]> {
        let table = &self.snapshot.tables[entity as usize];
        let rows = table.rows_near(|least, greatest| node.admits_keys(least, greatest));
        rows.collect()
    }

    fn keys_in_memory(&self, index: usize) -> Result<Rc<Vec<i64>>, IndexError> {
        let relation = &self.relations[index];
        if let Some(known) = &*relation.in_memory.borrow() {
            return Ok(Rc::clone(known));
        }
        let Joined {
            entity,
            theirs,
            condition,
        } = &relation.joined;
        let mut found = Vec::new();
        let all = self.in_memory(*entity, condition);
        for some in all.chunks(BLOCK_ROWS) {
            let source = Source::Memory(some, &self.snapshot.texts);
            let mut rows = source.live();
            self.select(condition, source, &mut rows)?;
            found.extend(rows.rows().map(|row| some[row][theirs.index()]));
        }
        let found = Rc::new(sorted(found));
        *relation.in_memory.borrow_mut() = Some(Rc::clone(&found));
        Ok(found)
    }
}

/// The test of a column, with the blocks in which rows may pass if the part knows them.
fn in_blocks(
    part: &Part,
    entity: Entity,
    column: Column,
    ranges: &Rc<Ranges>,
) -> Result<Node, IndexError> {
    let ranges = Rc::clone(ranges);
    let blocks = match ranges.few() {
        _ if ranges.is_empty() => return Ok(Node::Constant(false)),
        Some(few) => part.blocks_with(entity, column, few)?,
        None => None,
    };
    Ok(match blocks {
        Some(blocks) if blocks.is_empty() => Node::Constant(false),
        Some(blocks) => Node::InBlocks(column, ranges, Rc::new(blocks)),
        None => Node::Number(column, ranges),
    })
}

fn sorted(mut keys: Vec<i64>) -> Vec<i64> {
    keys.sort_unstable();
    keys.dedup();
    if keys.first() == Some(&NULL) {
        keys.remove(0);
    }
    keys
}

/// Those of some sorted keys that are between two others.
fn within(keys: &[i64], min: i64, max: i64) -> &[i64] {
    let start = keys.partition_point(|key| *key < min);
    let end = keys.partition_point(|key| *key <= max);
    &keys[start.min(end)..end]
}
