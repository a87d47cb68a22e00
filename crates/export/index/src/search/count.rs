//! Counts rows by the values of some columns.

use std::cmp::Reverse;

use rustc_hash::FxHashMap;
use skep_query::{Column, Count, Entity, Group, Value};

use super::condition::{Node, column, entity};
use super::known::{Expected, Known};
use super::ranges::Share;
use super::scan::Scan;
use super::source::{Selection, Source, Values};
use crate::IndexError;
use crate::limits::GROUPS;
use crate::memory::NULL;
use crate::part::{BLOCK_ROWS, Numbers, Tallies};

/// Rows of a block, from which on it pays to look at whole columns.
const MANY: u64 = BLOCK_ROWS as u64 / 16;

/// Number of rows, and the highest number among them.
type Total = (u64, i64);

/// Totals of one source, by the numbers of its values.
type Totals = FxHashMap<Vec<i64>, Total>;

/// What is asked for.
struct Wanted {
    by: Vec<Column>,
    /// The column of which the highest number is wanted.
    highest: Option<Column>,
    order: Order,
}

/// The lowest number is found as the highest of the negated ones.
#[derive(Clone, Copy)]
struct Order {
    is_reversed: bool,
}

impl Order {
    /// Its own inverse, which keeps [`NULL`].
    const fn rank(self, number: i64) -> i64 {
        if self.is_reversed {
            number.wrapping_neg()
        } else {
            number
        }
    }

    /// The highest rank in a block.
    fn top(self, known: &Known<'_>, column: Column, block: usize) -> i64 {
        let summary = known.table().summary(column, block);
        self.rank(summary.min).max(self.rank(summary.max))
    }
}

/// What is counted so far.
struct Groups<'a> {
    scan: &'a Scan<'a>,
    entity: Entity,
    wanted: Wanted,
    /// Places in `totals`.
    known: FxHashMap<Vec<Value>, usize>,
    totals: Vec<Total>,
}

/// Answers a count.
pub fn count(scan: &Scan<'_>, node: &Node, count: &Count) -> Result<Vec<Group>, IndexError> {
    let entity = entity(&count.entity)?;
    let schema = entity.schema();
    let by = count.by.iter().map(|name| column(schema, name));
    let highest = count.highest.as_ref().map(|name| column(schema, name));
    let wanted = Wanted {
        by: by.collect::<Result<_, _>>()?,
        highest: highest.transpose()?,
        order: Order {
            is_reversed: count.is_lowest,
        },
    };
    if let Some(highest) = wanted.highest
        && !schema.field(highest).kind.is_number()
    {
        let detail = "The highest value is known of numbers only.";
        return Err(IndexError::Refused(detail.to_owned()));
    }
    let mut groups = Groups {
        scan,
        entity,
        wanted,
        known: FxHashMap::default(),
        totals: Vec::new(),
    };
    let rows = scan.in_memory(entity, node);
    for some in rows.chunks(BLOCK_ROWS) {
        scan.check()?;
        let source = Source::Memory(some, &scan.snapshot.texts);
        let mut selected = source.live();
        scan.select(node, source, &mut selected)?;
        let mut totals = Totals::default();
        groups.wanted.add(source, &selected, &mut totals)?;
        groups.join(source, totals)?;
    }
    // The newest ones first, which mostly have the highest values.
    for part in (0..scan.snapshot.parts.len()).rev() {
        scan.check()?;
        let node = scan.in_part(entity, part, node)?;
        groups.part(part, &node)?;
    }
    let groups = groups.known.into_iter().map(|(values, place)| {
        let (count, highest) = groups.totals[place];
        let highest = match highest {
            NULL => Value::Null,
            highest => Value::Number(groups.wanted.order.rank(highest)),
        };
        Group {
            values,
            count,
            highest,
        }
    });
    Ok(groups.filter(|group| group.count > 0).collect())
}

impl Groups<'_> {
    /// The place of the rows with these numbers.
    fn place(&mut self, source: Source<'_>, numbers: &[i64]) -> Result<usize, IndexError> {
        let schema = self.entity.schema();
        let values = self.wanted.by.iter().zip(numbers);
        let values =
            values.map(|(column, number)| source.named(*column, schema.field(*column), *number));
        let next = self.totals.len();
        let place = *self
            .known
            .entry(values.collect::<Result<_, _>>()?)
            .or_insert(next);
        if place == next {
            self.totals.push((0, NULL));
            check_size(self.totals.len())?;
        }
        Ok(place)
    }

    fn join(&mut self, source: Source<'_>, totals: Totals) -> Result<(), IndexError> {
        for (numbers, total) in totals {
            let place = self.place(source, &numbers)?;
            add_to(&mut self.totals[place], total);
        }
        Ok(())
    }

    fn part(&mut self, part: usize, node: &Node) -> Result<(), IndexError> {
        let Some(known) = Known::new(self.scan, self.entity, part, node)? else {
            return Ok(());
        };
        let live = &self.scan.snapshot.parts[part];
        // The numbers of texts are the same in all blocks of a part.
        let any = Source::Block(live, self.entity, 0);
        let mut tallied = Tallied::new(&known, &self.wanted);
        let mut blocks: Vec<usize> = (0..known.table().blocks()).collect();
        if let Some(highest) = self.wanted.highest {
            blocks.sort_by_key(|block| Reverse(self.wanted.order.top(&known, highest, *block)));
        }
        let (mut totals, mut dead) = (Totals::default(), Totals::default());
        for block in blocks {
            let expected = known.block(block);
            if expected.share == Share::None {
                continue;
            }
            self.scan.check()?;
            let source = Source::Block(live, self.entity, block);
            if let Some(tallied) = &mut tallied
                && tallied.add(self, source, block, expected)?
            {
                // Mostly few rows are dead, so that looking at these is quicker than at all.
                let mut selected = source.dead();
                if !selected.is_empty() {
                    self.scan.select(node, source, &mut selected)?;
                    self.wanted.add(source, &selected, &mut dead)?;
                }
                continue;
            }
            let mut selected = source.live();
            if expected.share == Share::Some {
                self.scan.select(node, source, &mut selected)?;
            }
            self.wanted.add(source, &selected, &mut totals)?;
            if self.wanted.highest.is_some() {
                // Other blocks need not be read if their values are not higher.
                self.join(any, std::mem::take(&mut totals))?;
            }
        }
        for (numbers, (count, _)) in dead {
            let place = self.place(any, &numbers)?;
            self.totals[place].0 -= count;
        }
        self.join(any, totals)
    }
}

/// Counts rows of a part by its tallies.
struct Tallied<'a> {
    known: &'a Known<'a>,
    tallies: &'a Tallies,
    highest: Option<Column>,
    /// Of each combination the place of its total, once it is needed.
    places: Vec<Option<usize>>,
}

impl<'a> Tallied<'a> {
    /// `None` if the tallies do not say enough.
    fn new(known: &'a Known<'a>, wanted: &Wanted) -> Option<Tallied<'a>> {
        let tallies = known.tallies()?;
        let mut by = wanted.by.iter();
        by.all(|column| tallies.has_values(*column))
            .then(|| Tallied {
                known,
                tallies,
                highest: wanted.highest,
                places: vec![None; tallies.combinations()],
            })
    }

    /// Adds the rows of a block; `false` if it has to be read.
    fn add(
        &mut self,
        groups: &mut Groups<'_>,
        source: Source<'_>,
        block: usize,
        expected: Expected,
    ) -> Result<bool, IndexError> {
        // Nobody knows whether the row with the highest value is dead.
        let is_whole = self.highest.is_none() || source.dead().is_empty();
        if !expected.is_tallied || !is_whole {
            return Ok(false);
        }
        let highest = match self.highest {
            None => NULL,
            Some(column) => groups.wanted.order.top(self.known, column, block),
        };
        let mut found = Vec::new();
        for (combination, rows) in self.tallies.block(block) {
            if self.known.share(self.tallies, block, combination) == Share::None {
                continue;
            }
            let place = match self.places[combination] {
                Some(place) => place,
                None => {
                    let by = groups.wanted.by.iter();
                    let numbers = by.map(|column| self.tallies.value(*column, combination));
                    groups.place(source, &numbers.collect::<Vec<_>>())?
                }
            };
            self.places[combination] = Some(place);
            if groups.totals[place].1 < highest {
                return Ok(false);
            }
            found.push((place, rows));
        }
        for (place, rows) in found {
            groups.totals[place].0 += rows;
        }
        Ok(true)
    }
}

impl Wanted {
    fn add(
        &self,
        source: Source<'_>,
        rows: &Selection,
        totals: &mut Totals,
    ) -> Result<(), IndexError> {
        let all = rows.count();
        if all == 0 {
            return Ok(());
        }
        let values = self.by.iter().map(|column| source.values(*column));
        let values: Vec<Values<'_>> = values.collect::<Result<_, _>>()?;
        let highest = self
            .highest
            .map(|column| source.values(column))
            .transpose()?;
        let constant_highest = match &highest {
            None => Some(NULL),
            Some(values) => values.constant().map(|number| self.order.rank(number)),
        };
        let constants = values.iter().map(Values::constant);
        if let (Some(constants), Some(highest)) = (constants.collect(), constant_highest) {
            add_to(totals.entry(constants).or_insert((0, NULL)), (all, highest));
            return Ok(());
        }
        if all >= MANY
            && let Some(ranges) = Dense::ranges(&values)
        {
            ranges.add(&values, highest.as_ref(), self.order, rows, totals);
            return check_size(totals.len());
        }
        // Rows that follow one another mostly have the same values.
        let mut last: Vec<i64> = Vec::new();
        let mut total = (0, NULL);
        for row in rows.rows() {
            let mut pairs = values.iter().zip(&last);
            if total.0 > 0 && !pairs.all(|(one, last)| one.get(row) == *last) {
                flush(totals, &last, std::mem::replace(&mut total, (0, NULL)));
            }
            if total.0 == 0 {
                last.clear();
                last.extend(values.iter().map(|one| one.get(row)));
            }
            let highest = highest.as_ref().map_or(NULL, |values| values.get(row));
            add_to(&mut total, (1, self.order.rank(highest)));
        }
        flush(totals, &last, total);
        check_size(totals.len())
    }
}

/// Groups in a list instead of a map, for columns with few values.
struct Dense {
    /// For each column the least value, and the number of possible ones from there. "No value" is
    /// the first.
    columns: Vec<(i64, usize)>,
    length: usize,
}

impl Dense {
    fn ranges(values: &[Values<'_>]) -> Option<Dense> {
        let mut columns = Vec::with_capacity(values.len());
        let mut length = 1_usize;
        for values in values {
            let summary = values.summary()?;
            let range = summary.max.checked_sub(summary.min.max(NULL + 1))?;
            let range = usize::try_from(range).ok()?.checked_add(2)?;
            columns.push((summary.min, range));
            length = length
                .checked_mul(range)
                .filter(|length| *length <= BLOCK_ROWS)?;
        }
        Some(Dense { columns, length })
    }

    fn add(
        &self,
        values: &[Values<'_>],
        highest: Option<&Values<'_>>,
        order: Order,
        rows: &Selection,
        totals: &mut Totals,
    ) {
        // Column by column, which is several times as fast as row by row.
        let mut indexes = [0_u32; BLOCK_ROWS];
        for ((least, range), values) in self.columns.iter().zip(values) {
            let place = |value: i64| match value {
                NULL => 0,
                value => (value.wrapping_sub(*least) as u32).wrapping_add(1),
            };
            match values {
                Values::Block(Numbers::Each(values)) => {
                    for (index, value) in indexes.iter_mut().zip(values.iter()) {
                        *index = *index * *range as u32 + place(*value);
                    }
                }
                Values::Block(Numbers::Near(near)) => {
                    let places: [u32; 256] =
                        std::array::from_fn(|one| place(near.value(one as u8)));
                    for (index, distance) in indexes.iter_mut().zip(near.distances()) {
                        *index = *index * *range as u32 + places[usize::from(*distance)];
                    }
                }
                other => {
                    let place = place(other.get(0));
                    for index in &mut indexes {
                        *index = *index * *range as u32 + place;
                    }
                }
            }
        }
        let mut groups: Vec<Total> = vec![(0, NULL); self.length];
        for row in rows.rows() {
            let highest = highest.map_or(NULL, |values| values.get(row));
            add_to(&mut groups[indexes[row] as usize], (1, order.rank(highest)));
        }
        for (mut index, total) in groups.into_iter().enumerate() {
            if total.0 == 0 {
                continue;
            }
            let mut group = vec![NULL; self.columns.len()];
            for (value, (least, range)) in group.iter_mut().zip(&self.columns).rev() {
                let place = index % range;
                index /= range;
                if place > 0 {
                    *value = least + place as i64 - 1;
                }
            }
            flush(totals, &group, total);
        }
    }
}

fn add_to(total: &mut Total, other: Total) {
    total.0 += other.0;
    total.1 = total.1.max(other.1);
}

fn flush(totals: &mut Totals, values: &[i64], total: Total) {
    match totals.get_mut(values) {
        Some(known) => add_to(known, total),
        None => {
            totals.insert(values.to_vec(), total);
        }
    }
}

fn check_size(groups: usize) -> Result<(), IndexError> {
    if groups > GROUPS {
        return Err(IndexError::Refused(format!(
            "There are more than {GROUPS} groups. Count by fields that have fewer values."
        )));
    }
    Ok(())
}
