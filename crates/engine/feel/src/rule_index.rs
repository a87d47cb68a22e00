//! An index of a decision table, which excludes rules without evaluating them.
//!
//! The constants of a column are sorted, so that each test is an interval of their positions.
//!
//! **Invariant**: a rule is excluded only if evaluating it would find no match, and would neither
//! fail nor warn on the way. All other rules are evaluated as usual.

use std::cmp::Ordering;
use std::mem::{Discriminant, discriminant};
use std::ops::Bound;

use crate::ast::{Arena, Comparison, Node, NodeId, RuleNode, Test, Tests};
use crate::boxed::HitPolicy;
use crate::dialect::Dialect;
use crate::value::Value;

/// A table with fewer rules is evaluated faster without an index.
const RULES_MIN: usize = 16;
/// About so many intervals are scanned in the time of one step.
const INTERVALS_PER_STEP: usize = 32;

#[derive(Clone, Debug)]
pub(crate) struct RuleIndex {
    columns: Box<[Column]>,
    /// The rule from which on the index is used. With the hit policy FIRST, an early match is
    /// cheaper than a lookup.
    pub(crate) first_rule: usize,
}

#[derive(Clone, Debug, Default)]
struct Column {
    /// The distinct ends of the intervals, in order. They have one type.
    ends: Vec<Value>,
    intervals: Vec<Interval>,
    /// For each rule, whether the column cannot exclude it.
    unindexed: Vec<bool>,
    /// The types of the operands of comparisons, which warn of an input of another type.
    compared: Vec<Discriminant<Value>>,
}

/// The [positions](Column::position) that pass a test of a rule.
#[derive(Clone, Copy, Debug)]
struct Interval {
    first: u32,
    last: u32,
    rule: u32,
}

/// A test without effects, which only values within these bounds pass.
type Bounds<'a> = [Bound<&'a Value>; 2];

impl RuleIndex {
    pub(crate) fn new(arena: &Arena, rules: &[RuleNode], policy: HitPolicy) -> Option<RuleIndex> {
        if rules.len() < RULES_MIN {
            return None;
        }
        let width = rules.iter().map(|rule| rule.tests.len()).min()?;
        let mut has_effects = vec![false; rules.len()];
        let column = |at: usize| {
            let cells = rules.iter().map(|rule| rule.tests[at].as_ref());
            Column::new(arena, cells, &mut has_effects)
        };
        let columns: Box<[Column]> = (0..width).map(column).collect();
        let intervals: usize = columns.iter().map(|it| it.intervals.len()).sum();
        let first_rule = match policy {
            HitPolicy::First => intervals.max(rules.len()) / INTERVALS_PER_STEP,
            _ => 0,
        };
        (intervals > 0).then_some(RuleIndex {
            columns,
            first_rule,
        })
    }

    /// For each rule, whether it may match. `None` if all may.
    pub(crate) fn candidates(&self, inputs: &[Value]) -> Option<Vec<bool>> {
        let columns = self.columns.iter().zip(inputs);
        columns
            .take_while(|(column, input)| {
                column.compared.iter().all(|it| *it == discriminant(*input))
            })
            .filter_map(|(column, input)| column.candidates(input))
            .reduce(|mut all, more| {
                all.iter_mut().zip(more).for_each(|(it, more)| *it &= more);
                all
            })
    }
}

impl Column {
    /// `has_effects` says for each rule whether an earlier cell must be evaluated, and is updated.
    fn new<'a>(
        arena: &'a Arena,
        cells: impl Iterator<Item = Option<&'a Tests>>,
        has_effects: &mut [bool],
    ) -> Column {
        let mut column = Column {
            unindexed: vec![true; has_effects.len()],
            ..Column::default()
        };
        let mut indexed = Vec::new();
        for (rule, cell) in cells.enumerate() {
            let Some(cell) = cell.filter(|_| !has_effects[rule]) else {
                continue;
            };
            let bounds = cell.tests.iter().map(|test| column.bounds(arena, test));
            let Some(bounds) = bounds.collect::<Option<Vec<Bounds>>>() else {
                has_effects[rule] = true;
                continue;
            };
            let ends = || bounds.iter().flatten().filter_map(|it| end(*it));
            let sample = column.ends.first().or_else(|| ends().next());
            let is_ordered = |sample| ends().all(|it| order(it, sample).is_some());
            if !cell.negated && sample.is_some_and(is_ordered) {
                column.ends.extend(ends().cloned());
                column.unindexed[rule] = false;
                indexed.extend(bounds.iter().map(|it| (rule as u32, *it)));
            }
        }
        column.ends.sort_by(order_of_one_type);
        column.ends.dedup_by(|a, b| order_of_one_type(a, b).is_eq());
        let interval = |(rule, [low, high]): (u32, Bounds)| Interval {
            first: end(low).map_or(0, |it| column.position(it) + is_excluded(low)),
            last: end(high).map_or(u32::MAX, |it| column.position(it) - is_excluded(high)),
            rule,
        };
        column.intervals = indexed.into_iter().map(interval).collect();
        column.intervals.sort_by_key(|it| it.first);
        column
    }

    /// `None` if the test is no constant.
    fn bounds<'a>(&mut self, arena: &'a Arena, test: &Test) -> Option<Bounds<'a>> {
        use Bound::{Excluded, Included, Unbounded};
        match *test {
            Test::Any => Some([Unbounded; 2]),
            Test::Compare(comparison, node) => {
                let value = constant(arena, node)?;
                if !self.compared.contains(&discriminant(value)) {
                    self.compared.push(discriminant(value));
                }
                Some(match comparison {
                    Comparison::Equal => [Included(value); 2],
                    Comparison::NotEqual => [Unbounded; 2],
                    _ if order(value, value).is_none() => return None,
                    Comparison::Less => [Unbounded, Excluded(value)],
                    Comparison::LessOrEqual => [Unbounded, Included(value)],
                    Comparison::Greater => [Excluded(value), Unbounded],
                    Comparison::GreaterOrEqual => [Included(value), Unbounded],
                })
            }
            Test::Expression { node, .. } => match *arena.node(node) {
                Node::Range {
                    start,
                    end,
                    start_included,
                    end_included,
                } => {
                    let (low, high) = (constant(arena, start?)?, constant(arena, end?)?);
                    let bound = |value, is_included| match is_included {
                        true => Included(value),
                        false => Excluded(value),
                    };
                    let bounds = [bound(low, start_included), bound(high, end_included)];
                    order(low, high)?.is_le().then_some(bounds)
                }
                _ => Some([Included(constant(arena, node)?); 2]),
            },
        }
    }

    /// The ends have the odd positions, and the gaps around them the even ones.
    fn position(&self, value: &Value) -> u32 {
        match self
            .ends
            .binary_search_by(|it| order_of_one_type(it, value))
        {
            Ok(at) => 2 * at as u32 + 1,
            Err(at) => 2 * at as u32,
        }
    }

    fn candidates(&self, input: &Value) -> Option<Vec<bool>> {
        order(self.ends.first()?, input)?;
        let position = self.position(input);
        let begun = self.intervals.partition_point(|it| it.first <= position);
        let mut candidates = self.unindexed.clone();
        for interval in &self.intervals[..begun] {
            if position <= interval.last {
                candidates[interval.rule as usize] = true;
            }
        }
        Some(candidates)
    }
}

/// A literal of a type whose values can all be compared with each other, in both dialects.
fn constant(arena: &Arena, node: NodeId) -> Option<&Value> {
    match arena.node(node) {
        Node::Literal(
            value @ (Value::Boolean(_) | Value::Number(_) | Value::String(_) | Value::Date(_)),
        ) => Some(value),
        _ => None,
    }
}

fn end(bound: Bound<&Value>) -> Option<&Value> {
    match bound {
        Bound::Included(value) | Bound::Excluded(value) => Some(value),
        Bound::Unbounded => None,
    }
}

fn is_excluded(bound: Bound<&Value>) -> u32 {
    matches!(bound, Bound::Excluded(_)).into()
}

fn order(left: &Value, right: &Value) -> Option<Ordering> {
    Dialect::Standard.order(left, right)
}

fn order_of_one_type(left: &Value, right: &Value) -> Ordering {
    order(left, right).expect("the ends of a column have one ordered type")
}
