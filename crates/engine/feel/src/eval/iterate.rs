//! Loops: `for`, `some`, `every`, and filters.

use std::cmp::Ordering;

use super::{Evaluated, Evaluator, Frame};
use crate::ast::{Iteration, Judgement, Node, NodeId};
use crate::dialect::Dialect;
use crate::error::WarningKind;
use crate::number::Number;
use crate::temporal::Date;
use crate::value::{List, Value};

/// Whether a loop continues.
#[derive(PartialEq, Eq)]
enum Flow {
    Continue,
    Break,
}

/// The remaining values of an iterator.
enum Domain {
    List {
        list: List,
        next: usize,
    },
    /// `step` is 1 or -1; `left` is the number of remaining values.
    Numbers {
        next: Number,
        step: Number,
        left: u64,
    },
    Dates {
        next: Date,
        step: i64,
        left: u64,
    },
}

impl Domain {
    fn next(&mut self) -> Option<Value> {
        match self {
            Domain::List { list, next } => {
                let value = list.items().get(*next)?.clone();
                *next += 1;
                Some(value)
            }
            Domain::Numbers { next, step, left } => {
                *left = left.checked_sub(1)?;
                let value = *next;
                *next = value.checked_add(*step)?;
                Some(Value::Number(value))
            }
            Domain::Dates { next, step, left } => {
                *left = left.checked_sub(1)?;
                let value = *next;
                if *left > 0 {
                    *next = value.add_days(*step)?;
                }
                Some(Value::Date(value))
            }
        }
    }

    fn between(start: &Value, end: &Value) -> Option<Domain> {
        match (start, end) {
            (Value::Number(start), Value::Number(end)) => {
                let falling = start.cmp(end) == Ordering::Greater;
                let distance = end
                    .checked_sub(*start)
                    .and_then(|it| it.abs().floor().to_i64());
                // A larger number exceeds any fuel limit.
                let left = distance.unwrap_or(i64::MAX - 1) as u64 + 1;
                let step = Number::from(if falling { -1 } else { 1 });
                Some(Domain::Numbers {
                    next: *start,
                    step,
                    left,
                })
            }
            (Value::Date(start), Value::Date(end)) => {
                let distance = end.epoch_day() - start.epoch_day();
                let left = distance.unsigned_abs() + 1;
                Some(Domain::Dates {
                    next: *start,
                    step: distance.signum(),
                    left,
                })
            }
            _ => None,
        }
    }
}

impl Evaluator<'_> {
    pub(super) fn for_loop(
        &mut self,
        frame: &Frame<'_>,
        iterations: &[Iteration],
        body: NodeId,
        reads_partial: bool,
    ) -> Evaluated {
        let partial = self.locals.len();
        self.locals.push(if reads_partial {
            Value::list(Vec::new())?
        } else {
            Value::Null
        });
        let mut results = Vec::new();
        let complete = self.each(frame, iterations, &mut |evaluator: &mut Self| {
            let result = evaluator.iteration(frame, body)?.unwrap_or(Value::Null);
            if reads_partial {
                evaluator.append_partial(partial, result)?;
            } else {
                evaluator.charge_elements(1)?;
                results.push(result);
            }
            Ok(Flow::Continue)
        })?;
        let partial = self.locals.pop().unwrap_or(Value::Null);
        if !complete {
            return Ok(Value::Null);
        }
        if reads_partial {
            Ok(partial)
        } else {
            Ok(Value::list(results)?)
        }
    }

    /// Evaluates the body of a loop once.
    fn iteration(&mut self, frame: &Frame<'_>, body: NodeId) -> Evaluated<Option<Value>> {
        let before = self.held_bytes;
        let result = self.part(frame, body)?;
        self.release(before, result.as_ref().unwrap_or(&Value::Null));
        Ok(result)
    }

    /// Appends to the list in a local variable: in place, unless the body has kept a reference to
    /// the list.
    fn append_partial(&mut self, at: usize, result: Value) -> Evaluated<()> {
        self.charge_elements(1)?;
        let Value::List(list) = &mut self.locals[at] else {
            return Ok(());
        };
        if list.push_if_unshared(&result)? {
            return Ok(());
        }
        let mut items = list.items().to_vec();
        items.push(result);
        self.locals[at] = self.list(items)?;
        Ok(())
    }

    pub(super) fn quantified(
        &mut self,
        frame: &Frame<'_>,
        every: bool,
        iterations: &[Iteration],
        body: NodeId,
        judgement: Judgement,
    ) -> Evaluated {
        let mut unknown = false;
        let mut decided = false;

        let complete = self.each(frame, iterations, &mut |evaluator: &mut Self| {
            match evaluator.iteration(frame, body)?.unwrap_or(Value::Null) {
                Value::Boolean(value) if value != every => {
                    decided = true;
                    return Ok(Flow::Break);
                }
                Value::Boolean(_) => {}
                Value::Null => unknown = true,
                other => {
                    evaluator.wrong_type("satisfies", "BOOLEAN", &other);
                    unknown = true;
                    if judgement == Judgement::Strict {
                        return Ok(Flow::Break);
                    }
                }
            }
            Ok(Flow::Continue)
        })?;
        Ok(if decided {
            Value::Boolean(!every)
        } else if unknown || !complete {
            Value::Null
        } else {
            Value::Boolean(every)
        })
    }

    /// Runs `body` for every combination; the last iterator changes fastest. Returns false if there
    /// was nothing to iterate over. There is no recursion, because an expression may have any
    /// number of iterators.
    fn each(
        &mut self,
        frame: &Frame<'_>,
        iterations: &[Iteration],
        body: &mut dyn FnMut(&mut Self) -> Evaluated<Flow>,
    ) -> Evaluated<bool> {
        let start = self.locals.len();
        let mut domains: Vec<Domain> = Vec::with_capacity(iterations.len());
        while let Some(iteration) = iterations.get(domains.len()) {
            let Some(domain) = self.domain(frame, iteration)? else {
                self.locals.truncate(start);
                return Ok(false);
            };
            domains.push(domain);
            // Advance until every iterator has a value, then run the body; return to the previous
            // iterator when one is exhausted.
            loop {
                self.charge(1)?;
                self.locals
                    .truncate((start + domains.len()).saturating_sub(1).max(start));
                let Some(domain) = domains.last_mut() else {
                    return Ok(true);
                };
                match domain.next() {
                    None => {
                        domains.pop();
                        continue;
                    }
                    Some(value) => self.locals.push(value),
                }
                if domains.len() < iterations.len() {
                    break;
                }
                if body(self)? == Flow::Break {
                    self.locals.truncate(start);
                    return Ok(true);
                }
            }
        }
        self.locals.truncate(start);
        Ok(true)
    }

    fn domain(&mut self, frame: &Frame<'_>, iteration: &Iteration) -> Evaluated<Option<Domain>> {
        let start = self.part(frame, iteration.list)?.unwrap_or(Value::Null);
        let domain = match (iteration.end, start) {
            (Some(end), start) => {
                let end = self.eval(frame, end)?;
                Domain::between(&start, &end)
            }
            (None, Value::List(list)) => Some(Domain::List { list, next: 0 }),
            (None, Value::Range(range)) => Domain::between(&range.start.value, &range.end.value),
            (None, Value::Null) => None,
            (None, _) if self.dialect == Dialect::Zeebe => None,
            (None, single) => Some(Domain::List {
                list: List::new(vec![single])?,
                next: 0,
            }),
        };
        if domain.is_none() {
            self.null(WarningKind::InvalidType, || {
                "can iterate only over a LIST or a RANGE of whole numbers or dates".to_owned()
            });
        }
        Ok(domain)
    }

    pub(super) fn filter(
        &mut self,
        frame: &Frame<'_>,
        list: NodeId,
        predicate: NodeId,
        judgement: Judgement,
    ) -> Evaluated {
        let list = match self.part(frame, list)?.unwrap_or(Value::Null) {
            Value::List(list) => list,
            single if self.dialect == Dialect::Standard && !single.is_null() => {
                List::new(vec![single])?
            }
            other => return Ok(self.wrong_type("a filter", "LIST", &other)),
        };
        if list.items().is_empty() && self.dialect == Dialect::Zeebe {
            return self.filter_of_nothing(frame, predicate);
        }
        if let Node::Literal(Value::Number(index)) = frame.program.node(predicate)
            && judgement == Judgement::Lenient
        {
            return Ok(self.at_index(&list, *index));
        }
        let mut kept = Vec::new();
        for (at, item) in list.items().iter().enumerate() {
            self.locals.push(item.clone());
            let result = self.iteration(frame, predicate)?;
            self.locals.pop();
            let Some(result) = result else {
                return Ok(Value::Null);
            };
            match result {
                Value::Boolean(true) => {
                    self.charge_elements(1)?;
                    kept.push(item.clone());
                }
                // A number computed for the first item is the index for the whole filter.
                Value::Number(index) if at == 0 && judgement == Judgement::Lenient => {
                    return Ok(self.at_index(&list, index));
                }
                Value::Boolean(false) | Value::Null => {}
                other => {
                    let null = self.wrong_type("a filter", "BOOLEAN", &other);
                    if judgement == Judgement::Strict {
                        return Ok(null);
                    }
                }
            }
        }
        Ok(Value::list(kept)?)
    }

    /// An empty list, unless the filter is a number and so selects a single item.
    fn filter_of_nothing(&mut self, frame: &Frame<'_>, predicate: NodeId) -> Evaluated {
        let mut result = Value::Null;
        if !matches!(
            frame.program.node(predicate),
            Node::Builtin { .. } | Node::Call(_) | Node::NoFunction { .. }
        ) {
            self.locals.push(Value::Null);
            result = self.eval(frame, predicate)?;
            self.locals.pop();
        }
        match result {
            Value::Number(_) => Ok(Value::Null),
            _ => Ok(Value::list(Vec::new())?),
        }
    }

    /// The item at a position, which counts from 1, or from the end if it is negative.
    fn at_index(&mut self, list: &List, index: Number) -> Value {
        let items = list.items();
        // Decimal places are cut off in Zeebe.
        let whole = match self.dialect {
            Dialect::Zeebe => index.floor(),
            Dialect::Standard => index,
        };
        let position = whole.to_i64().and_then(|index| {
            let from_end = i64::try_from(items.len()).ok()?.checked_add(index)?;
            usize::try_from(if index < 0 {
                from_end
            } else {
                index.checked_sub(1)?
            })
            .ok()
        });
        match position.and_then(|position| items.get(position)) {
            Some(item) => item.clone(),
            None => self.null(WarningKind::InvalidType, || {
                format!("index {index} is outside a list of {} items", items.len())
            }),
        }
    }
}
