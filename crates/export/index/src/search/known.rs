//! What a part says about the rows that a condition finds, before any of them is read.

use std::ops::Range;
use std::sync::Arc;

use skep_query::{Column, Entity};

use super::condition::Node;
use super::ranges::Share;
use super::scan::Scan;
use crate::IndexError;
use crate::memory::NULL;
use crate::part::{PartTable, Summary, Tallies};
use crate::snapshot::LivePart;

/// What is known about the rows of a part that pass.
pub struct Known<'a> {
    scan: &'a Scan<'a>,
    live: &'a LivePart,
    entity: Entity,
    table: &'a PartTable,
    node: &'a Node,
    /// How many rows there are of which values, if that says something about the condition.
    tallies: Option<Arc<Tallies>>,
    /// How many rows of each combination pass, in whatever block they are.
    shares: Vec<Share>,
}

/// The rows of a block that pass, as far as they are known.
#[derive(Debug, Clone, Copy)]
pub struct Expected {
    /// How many of all rows pass.
    pub share: Share,
    /// Number of live rows that pass.
    pub count: Option<u64>,
    /// Whether the tallies say which rows pass, dead ones among them.
    pub is_tallied: bool,
}

impl<'a> Known<'a> {
    /// Looks up what is known; `None` if the part has no rows of the entity.
    pub fn new(
        scan: &'a Scan<'a>,
        entity: Entity,
        part: usize,
        node: &'a Node,
    ) -> Result<Option<Known<'a>>, IndexError> {
        let live = &scan.snapshot.parts[part];
        let Some(table) = live.part.table(entity) else {
            return Ok(None);
        };
        let mut tallies = match node {
            Node::Constant(false) => None,
            _ => live.part.tallies(entity)?,
        };
        let mut shares = Vec::new();
        if let Some(known) = &tallies {
            let any = Summary {
                min: NULL + 1,
                max: i64::MAX,
                has_null: true,
            };
            let combinations = 0..known.combinations();
            shares.extend(combinations.map(|combination| {
                scan.share_of(node, None, &|column| {
                    known.known(column, combination).summary(any)
                })
            }));
        }
        if shares.iter().all(|share| *share == Share::Some) {
            tallies = None;
        }
        Ok(Some(Known {
            scan,
            live,
            entity,
            table,
            node,
            tallies,
            shares,
        }))
    }

    /// The rows.
    pub const fn table(&self) -> &PartTable {
        self.table
    }

    /// How many rows there are of which values, if that says something about the condition.
    pub fn tallies(&self) -> Option<&Tallies> {
        self.tallies.as_deref()
    }

    /// How many rows of a combination in a block pass.
    pub fn share(&self, tallies: &Tallies, block: usize, combination: usize) -> Share {
        match self.shares[combination] {
            Share::Some => self.scan.share_of(self.node, Some(block), &|column| {
                let all = self.table.summary(column, block);
                tallies.known(column, combination).summary(all)
            }),
            certain => certain,
        }
    }

    /// What is known about the rows of a block.
    pub fn block(&self, block: usize) -> Expected {
        let live = self.live.live_rows(self.entity, block);
        let all = self.table.rows_of(block) as u64;
        let summary = |column| self.table.summary(column, block);
        let mut share = match live {
            0 => Share::None,
            _ => self.scan.share_of(self.node, Some(block), &summary),
        };
        let mut passed = (share == Share::All).then_some(all);
        if share == Share::Some
            && let Some(tallies) = self.tallies()
        {
            let shares = tallies.block(block);
            let mut shares = shares.map(|(one, rows)| (self.share(tallies, block, one), rows));
            passed = shares.try_fold(0, |sum, (share, rows)| match share {
                Share::None => Some(sum),
                Share::Some => None,
                Share::All => Some(sum + rows),
            });
            share = match passed {
                Some(0) => Share::None,
                Some(passed) if passed == all => Share::All,
                _ => Share::Some,
            };
        }
        let count = match share {
            Share::None => Some(0),
            // Nobody knows how many of them are dead.
            Share::Some => passed.filter(|_| live == all),
            Share::All => Some(live),
        };
        Expected {
            share,
            count,
            is_tallied: passed.is_some(),
        }
    }

    /// The blocks of a column's dictionary between which the texts of the passing rows are.
    pub fn text_blocks(&self, column: Column) -> Result<Range<usize>, IndexError> {
        let summaries = (0..self.table.blocks())
            .filter(|block| self.block(*block).share > Share::None)
            .map(|block| self.summary(column, block));
        let ends = summaries
            .filter(|it| it.max != NULL)
            .map(|it| (it.min, it.max));
        let Some((min, max)) = ends.reduce(|a, b| (a.0.min(b.0), a.1.max(b.1))) else {
            return Ok(0..0);
        };
        let block_of = |text| self.live.part.text_block_of(self.entity, column, text);
        Ok(block_of(min)?..block_of(max)? + 1)
    }

    /// What is known about a column in the rows of a block that pass.
    pub fn summary(&self, column: Column, block: usize) -> Summary {
        let all = self.table.summary(column, block);
        let tallies = self.tallies().filter(|tallies| {
            all.constant().is_none() && self.shares.contains(&Share::None) && tallies.knows(column)
        });
        let Some(tallies) = tallies else {
            return all;
        };
        let combinations = tallies.block(block).map(|(one, _)| one);
        let passing = combinations.filter(|one| self.share(tallies, block, *one) > Share::None);
        let summaries = passing.map(|one| tallies.known(column, one).summary(all));
        summaries.reduce(Summary::and).unwrap_or(all)
    }
}
