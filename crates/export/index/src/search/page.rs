//! Finds the rows of a page, and counts those that match.

use std::cmp::Ordering;

use skep_query::limits::ANSWER_BYTES_MAX;
use skep_query::{Column, Entity, Found, Item, Search, Value};

use super::condition::{Node, column, entity};
use super::known::{Expected, Known};
use super::order::Order;
use super::ranges::Share;
use super::scan::Scan;
use super::source::{Selection, Source};
use super::text_test::Effort;
use crate::IndexError;
use crate::limits::{COUNTED, COUNTED_BLOCKS};
use crate::part::BLOCK_ROWS;
use crate::snapshot::LivePart;

/// A row that may be on the page.
struct Hit<'a> {
    place: Vec<Value>,
    source: Source<'a>,
    row: usize,
}

/// What is found so far.
struct Page<'a> {
    scan: &'a Scan<'a>,
    entity: Entity,
    order: Order,
    /// Rows have to be behind this place.
    after: Option<&'a [Value]>,
    limit: usize,
    /// The best rows in order, at most as many as the limit.
    hits: Vec<Hit<'a>>,
    total: u64,
    /// Blocks that were read only to count their rows.
    counted: usize,
    is_more: bool,
}

/// Answers a search.
pub fn search(scan: &Scan<'_>, node: &Node, search: &Search) -> Result<Found, IndexError> {
    let entity = entity(&search.entity)?;
    let schema = entity.schema();
    let is_reversed = search.before.is_some();
    let after = search.before.as_ref().or(search.after.as_ref());
    if after.is_some_and(|place| place.len() != search.sort.len() + 1) {
        let detail = "The page's cursor does not belong to this order.";
        return Err(IndexError::Refused(detail.to_owned()));
    }
    let mut page = Page {
        scan,
        entity,
        order: Order::new(schema, search, is_reversed)?,
        after: after.map(Vec::as_slice),
        limit: usize::try_from(search.limit).unwrap_or(usize::MAX),
        hits: Vec::new(),
        total: 0,
        counted: 0,
        is_more: false,
    };
    let mut rows = scan.in_memory(entity, node);
    // Keys and times mostly grow, so that each row would otherwise displace one from the page.
    if page.order.is_descending() {
        rows.reverse();
    }
    for some in rows.chunks(BLOCK_ROWS) {
        page.memory(node, some)?;
    }
    page.parts(node)?;
    let also = search.also.iter().map(|name| column(schema, name));
    let also: Vec<Column> = also.collect::<Result<_, _>>()?;
    let mut found = Found {
        items: Vec::with_capacity(page.hits.len()),
        total: page.total,
        is_more: page.is_more,
        is_cut: false,
    };
    let mut bytes = 0;
    for (index, hit) in page.hits.into_iter().enumerate() {
        scan.check()?;
        let json = match (index as u64) < search.skip {
            true => String::new(),
            false => json(entity, hit.source, hit.row, &also)?,
        };
        let place = hit.place.iter().filter_map(Value::text);
        bytes += json.len() + place.map(str::len).sum::<usize>();
        if bytes > ANSWER_BYTES_MAX && index > 0 {
            found.is_cut = true;
            break;
        }
        found.items.push(Item {
            place: hit.place,
            json,
        });
    }
    if is_reversed {
        found.items.reverse();
    }
    Ok(found)
}

impl<'a> Page<'a> {
    /// The place before which a row has to be, once there are enough rows.
    fn worst(&self) -> Option<&[Value]> {
        match self.limit {
            0 => Some(&[]),
            limit => self.hits.get(limit - 1).map(|hit| hit.place.as_slice()),
        }
    }

    /// Whether further rows are counted only if it takes no time.
    fn has_counted(&self) -> bool {
        self.total >= COUNTED || (self.counted >= COUNTED_BLOCKS && self.scan.is_late())
    }

    /// Adds rows, and drops the worst ones.
    fn add(&mut self, mut hits: Vec<Hit<'a>>) {
        if hits.is_empty() {
            return;
        }
        self.hits.append(&mut hits);
        let order = &self.order;
        self.hits.sort_by(|a, b| order.compare(&a.place, &b.place));
        self.hits.truncate(self.limit);
        // What is behind these bytes is cut off anyway.
        let mut bytes = 0;
        let end = self.hits.iter().position(|hit| {
            let texts = hit.place.iter().filter_map(Value::text);
            bytes += texts.map(str::len).sum::<usize>();
            bytes > ANSWER_BYTES_MAX
        });
        self.hits.truncate(end.map_or(self.limit, |end| end + 2));
    }

    fn memory(&mut self, node: &Node, rows: &'a [&'a [i64]]) -> Result<(), IndexError> {
        let source = Source::Memory(rows, &self.scan.snapshot.texts);
        let mut selected = source.live();
        self.scan.check()?;
        self.scan.select(node, source, &mut selected)?;
        self.total += selected.count();
        if self.limit == 0 {
            return Ok(());
        }
        let values = self.order.values(source)?;
        let mut hits = Vec::new();
        for row in selected.rows() {
            let compare = |place| self.order.compare_row(source, &values, row, place);
            if self
                .after
                .is_some_and(|after| compare(after) != Ordering::Greater)
                || self
                    .worst()
                    .is_some_and(|worst| compare(worst) != Ordering::Less)
            {
                continue;
            }
            hits.push(Hit {
                place: self.order.place(source, &values, row)?,
                source,
                row,
            });
            if hits.len() > self.limit.max(BLOCK_ROWS / 8) {
                self.add(std::mem::take(&mut hits));
            }
        }
        self.add(hits);
        Ok(())
    }

    /// Searches the parts, beginning with the one that has the first rows.
    fn parts(&mut self, node: &Node) -> Result<(), IndexError> {
        let mut parts = Vec::new();
        for index in 0..self.scan.snapshot.parts.len() {
            self.scan.check()?;
            let node = self
                .scan
                .try_in_part(self.entity, index, node, Effort::Little)?;
            let blocks = self.blocks(index, &node)?;
            if !blocks.is_empty() {
                parts.push((index, node, blocks));
            }
        }
        parts.sort_by(|(_, _, a), (_, _, b)| a[0].first.cmp(&b[0].first));
        for (index, node, blocks) in parts {
            self.part(index, node, blocks)?;
        }
        Ok(())
    }

    /// Blocks of a part that may have matching rows, in the order of their first ones.
    fn blocks(&self, index: usize, node: &Node) -> Result<Vec<Possible>, IndexError> {
        let mut blocks = Vec::new();
        let Some(known) = Known::new(self.scan, self.entity, index, node)? else {
            return Ok(blocks);
        };
        for block in 0..known.table().blocks() {
            let expected = known.block(block);
            if expected.share > Share::None {
                let (first, last) = self.order.ends(|column| known.summary(column, block));
                blocks.push(Possible {
                    first,
                    last,
                    block,
                    expected,
                });
            }
        }
        blocks.sort_unstable_by(|a, b| a.first.cmp(&b.first));
        Ok(blocks)
    }

    /// Searches a part, whose blocks come in the order of their first rows.
    fn part(
        &mut self,
        index: usize,
        mut node: Node,
        mut blocks: Vec<Possible>,
    ) -> Result<(), IndexError> {
        let live = &self.scan.snapshot.parts[index];
        let in_part = |place: &[Value]| self.order.in_part(&live.part, self.entity, place);
        let mut best = Best {
            after: self.after.map(in_part).transpose()?,
            worst: self.worst().map(in_part).transpose()?,
            rows: Vec::new(),
            limit: self.limit,
        };
        if node.has_text() {
            if self.has_counted() && !blocks.iter().any(|block| best.may_have(block)) {
                self.is_more = true;
                return Ok(());
            }
            node = self.scan.in_part(self.entity, index, &node)?;
            blocks = self.blocks(index, &node)?;
        }
        let near = match (blocks.first(), &best.worst) {
            (Some(first), Some(worst)) => {
                let ends = (first.first.as_slice(), worst.as_slice());
                self.order.blocks_between(&live.part, self.entity, ends)?
            }
            _ => None,
        };
        for possible in &blocks {
            let block = possible.block;
            // Related rows may be known by now, so that fewer blocks are left.
            if self.scan.share(self.entity, index, block, &node) == Share::None {
                continue;
            }
            let is_near = near
                .as_ref()
                .is_none_or(|near| near.binary_search(&block).is_ok());
            let is_on_page = is_near && best.may_have(possible);
            let count = possible.expected.count;
            self.total += count.unwrap_or(0);
            let is_counted = count.is_some() || self.has_counted();
            self.is_more |= count.is_none() && is_counted;
            if is_counted && !is_on_page {
                continue;
            }
            self.counted += usize::from(!is_on_page);
            self.scan.check()?;
            let source = Source::Block(live, self.entity, block);
            let mut rows = source.live();
            if is_counted {
                let ends = (best.after.as_deref(), best.worst.as_deref());
                self.order.keep_between(source, &mut rows, ends)?;
            }
            if possible.expected.share < Share::All {
                self.scan.select(&node, source, &mut rows)?;
            }
            if count.is_none() {
                self.total += rows.count();
            }
            if is_on_page && !rows.is_empty() {
                best.add(&self.order, source, block, &rows)?;
            }
        }
        best.shorten();
        self.add_best(live, &best.rows)
    }

    /// Adds the first rows of a part.
    fn add_best(
        &mut self,
        live: &'a LivePart,
        rows: &[(Vec<i64>, usize, usize)],
    ) -> Result<(), IndexError> {
        for some in rows.chunks(1_000) {
            let hits = some.iter().map(|(_, block, row)| {
                let source = Source::Block(live, self.entity, *block);
                let values = self.order.values(source)?;
                let place = self.order.place(source, &values, *row)?;
                let row = *row;
                Ok(Hit { place, source, row })
            });
            let hits = hits.collect::<Result<_, IndexError>>()?;
            self.add(hits);
        }
        Ok(())
    }
}

/// A block that may have matching rows, with numbers that compare like places before and behind
/// them.
struct Possible {
    first: Vec<i64>,
    last: Vec<i64>,
    block: usize,
    expected: Expected,
}

/// The first rows of a part, with numbers that compare like their places.
struct Best {
    after: Option<Vec<i64>>,
    /// Rows have to be before this place.
    worst: Option<Vec<i64>>,
    /// Places, blocks and rows.
    rows: Vec<(Vec<i64>, usize, usize)>,
    limit: usize,
}

impl Best {
    /// Whether a block may have a row for the page.
    fn may_have(&self, ends: &Possible) -> bool {
        self.worst.as_ref().is_none_or(|worst| ends.first < *worst)
            && self.after.as_ref().is_none_or(|after| ends.last > *after)
    }

    fn add(
        &mut self,
        order: &Order,
        source: Source<'_>,
        block: usize,
        rows: &Selection,
    ) -> Result<(), IndexError> {
        let values = order.values(source)?;
        for row in rows.rows() {
            let compare = |place: &Vec<i64>| order.compare_numbers(&values, row, place);
            if self
                .worst
                .as_ref()
                .is_some_and(|worst| compare(worst) != Ordering::Less)
                || self
                    .after
                    .as_ref()
                    .is_some_and(|after| compare(after) != Ordering::Greater)
            {
                continue;
            }
            let place = order.by.iter().zip(&values);
            let place = place.map(|(by, values)| by.number(values.get(row)));
            self.rows.push((place.collect(), block, row));
            if self.rows.len() >= 2 * self.limit.max(64) {
                self.shorten();
            }
        }
        // The next block may not be needed any more.
        if self.rows.len() >= self.limit {
            self.shorten();
        }
        Ok(())
    }

    /// Keeps the first rows only.
    fn shorten(&mut self) {
        self.rows.sort_unstable();
        self.rows.truncate(self.limit);
        if self.rows.len() == self.limit
            && let Some((worst, ..)) = self.rows.last()
        {
            self.worst = Some(worst.clone());
        }
    }
}

/// A row as a JSON object, with some further fields.
fn json(
    entity: Entity,
    source: Source<'_>,
    row: usize,
    also: &[Column],
) -> Result<String, IndexError> {
    let schema = entity.schema();
    let value = |column: Column| {
        let number = source.values(column)?.get(row);
        source.value(column, schema.field(column), number)
    };
    let mut out = String::with_capacity(512);
    let mut failed = None;
    schema.put_json(&mut out, |column| {
        value(column).unwrap_or_else(|error| {
            failed = Some(error);
            Value::Null
        })
    });
    if let Some(error) = failed {
        return Err(error);
    }
    for column in also {
        let field = schema.field(*column);
        out.pop();
        out.push_str(",\"");
        out.push_str(field.name);
        out.push_str("\":");
        field.put_json(&mut out, &value(*column)?);
        out.push('}');
    }
    Ok(out)
}
