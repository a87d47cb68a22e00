//! Evaluates decision tables: finds the matching rules and applies the hit policy.

use std::sync::Arc;

use super::{Evaluated, Evaluator, Frame, Stop};
use crate::ast::{NodeId, RuleNode, TableNode, Tests};
use crate::boxed::{Aggregation, HitPolicy, MatchedRule, Violation};
use crate::builtins;
use crate::dialect::Dialect;
use crate::error::{Failure, WarningKind};
use crate::value::Value;

/// The outputs of a matching rule.
type Row = Vec<Value>;

impl Evaluator<'_> {
    pub(super) fn table(
        &mut self,
        frame: &Frame<'_>,
        node: NodeId,
        table: &TableNode,
    ) -> Evaluated {
        let traced = self.traced == Some(node) && Arc::ptr_eq(frame.program, self.program);
        let mut inputs = Vec::with_capacity(table.inputs.len());
        for (input, allowed) in &table.inputs {
            let value = self.eval(frame, *input)?;
            if traced && let Some(trace) = &mut self.trace {
                trace.inputs.push(value.clone());
            }
            if let Some(allowed) = allowed
                && !self.passes(frame, &value, allowed)?
            {
                return self.violated(table, "an input is none of the values that are allowed");
            }
            inputs.push(value);
        }
        let (mut rows, mut candidates) = (Vec::new(), None);
        for (index, rule) in table.rules.iter().enumerate() {
            if let Some(lookup) = table.index.as_ref().filter(|it| it.first_rule == index) {
                candidates = lookup.candidates(&inputs);
            }
            self.charge(1)?;
            let is_excluded = candidates.as_ref().is_some_and(|it| !it[index]);
            if is_excluded || !self.rule_matches(frame, rule, &inputs)? {
                continue;
            }
            let row = self.row(frame, table, rule)?;
            if traced && let Some(trace) = &mut self.trace {
                let outputs = row.clone();
                trace.matched.push(MatchedRule {
                    rule: index,
                    outputs,
                });
            }
            rows.push(row);
            if table.hit_policy == HitPolicy::First {
                break;
            }
        }
        if rows.is_empty() {
            return self.default_row(frame, table);
        }
        self.hit(frame, table, rows)
    }

    fn rule_matches(
        &mut self,
        frame: &Frame<'_>,
        rule: &RuleNode,
        inputs: &[Value],
    ) -> Evaluated<bool> {
        for (tests, value) in rule.tests.iter().zip(inputs) {
            if let Some(tests) = tests
                && !self.passes(frame, value, tests)?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a value certainly passes the tests.
    fn passes(&mut self, frame: &Frame<'_>, value: &Value, tests: &Tests) -> Evaluated<bool> {
        self.locals.push(value.clone());
        let before = self.held_bytes;
        let result = self.any_test(frame, value, &tests.tests)?;
        self.release(before, &Value::Null);
        self.locals.pop();
        Ok(result.is_some_and(|result| result != tests.negated))
    }

    fn row(&mut self, frame: &Frame<'_>, table: &TableNode, rule: &RuleNode) -> Evaluated<Row> {
        let mut row = Vec::with_capacity(rule.outputs.len());
        for (node, output) in rule.outputs.iter().zip(&table.outputs) {
            let mut value = self.eval(frame, *node)?;
            if let Some(kind) = &output.kind {
                value = self.converted(value, kind)?;
            }
            row.push(value);
        }
        self.charge_elements(row.len())?;
        Ok(row)
    }

    /// The result if no rule matches; null if no output has a default.
    fn default_row(&mut self, frame: &Frame<'_>, table: &TableNode) -> Evaluated {
        if table.outputs.iter().all(|output| output.default.is_none()) {
            return Ok(Value::Null);
        }
        let mut row = Vec::with_capacity(table.outputs.len());
        for output in &table.outputs {
            row.push(match output.default {
                Some(node) => self.eval(frame, node)?,
                None => Value::Null,
            });
        }
        self.row_value(table, row)
    }

    /// The result of a rule: its single output, or a context with all outputs.
    fn row_value(&mut self, table: &TableNode, mut row: Row) -> Evaluated {
        if table.outputs.len() == 1 {
            return Ok(row.pop().unwrap_or(Value::Null));
        }
        let names = table.outputs.iter().map(|output| output.name.clone());
        self.context(names.zip(row).collect())
    }

    /// Applies the hit policy to the matching rules, of which there is at least one.
    fn hit(&mut self, frame: &Frame<'_>, table: &TableNode, mut rows: Vec<Row>) -> Evaluated {
        match table.hit_policy {
            HitPolicy::Unique if rows.len() > 1 => {
                return self.violated(table, "UNIQUE, but several rules match");
            }
            HitPolicy::Any if !self.all_equal(&rows) => {
                return self.violated(table, "ANY, but rules that match have different outputs");
            }
            HitPolicy::Unique | HitPolicy::Any | HitPolicy::First => {
                return self.row_value(table, rows.swap_remove(0));
            }
            HitPolicy::Priority => {
                let mut rows = self.by_priority(frame, table, rows)?;
                return self.row_value(table, rows.swap_remove(0));
            }
            HitPolicy::OutputOrder => rows = self.by_priority(frame, table, rows)?,
            HitPolicy::RuleOrder | HitPolicy::Collect(_) => {}
        }
        let values: Evaluated<Vec<Value>> = rows
            .into_iter()
            .map(|row| self.row_value(table, row))
            .collect();
        let list = self.list(values?)?;
        match table.hit_policy {
            HitPolicy::Collect(Some(aggregation)) => self.aggregate(table, aggregation, list),
            _ => Ok(list),
        }
    }

    fn aggregate(&mut self, table: &TableNode, aggregation: Aggregation, list: Value) -> Evaluated {
        if table.outputs.len() > 1 && aggregation != Aggregation::Count {
            return self.violated(table, "COLLECT adds up only a single output");
        }
        let numbers = list.as_list().unwrap_or(&[]).iter();
        if self.dialect == Dialect::Zeebe
            && aggregation != Aggregation::Count
            && !numbers
                .clone()
                .all(|value| matches!(value, Value::Number(_)))
        {
            return Err(Stop::no_result("COLLECT adds up only numbers"));
        }
        let name = match aggregation {
            Aggregation::Sum => "sum",
            Aggregation::Min => "min",
            Aggregation::Max => "max",
            Aggregation::Count => "count",
        };
        let builtin = builtins::find(name).expect("every aggregation is a built-in function");
        let signature = builtin
            .signatures
            .iter()
            .find(|signature| signature.takes(1));
        let signature = signature.expect("every aggregation takes a list");
        self.run_builtin(signature, &[list])
    }

    /// Orders the rows by the positions of their outputs in the allowed values. Rows with the same
    /// rank keep their order.
    fn by_priority(
        &mut self,
        frame: &Frame<'_>,
        table: &TableNode,
        rows: Vec<Row>,
    ) -> Evaluated<Vec<Row>> {
        let mut ranked = Vec::with_capacity(rows.len());
        for row in rows {
            let mut ranks = String::new();
            for (value, output) in row.iter().zip(&table.outputs) {
                let rank = self.rank(frame, value, output.allowed.as_ref())?;
                match (self.dialect, rank) {
                    (Dialect::Standard, _) => {
                        ranks += &format!("{:010}", rank.unwrap_or(usize::MAX))
                    }
                    // Compared as text, so that the eleventh position comes before the third.
                    (Dialect::Zeebe, Some(rank)) => ranks += &rank.to_string(),
                    (Dialect::Zeebe, None) => ranks.push('_'),
                }
            }
            ranked.push((ranks, row));
        }
        ranked.sort_by(|(a, _), (b, _)| a.cmp(b));
        Ok(ranked.into_iter().map(|(_, row)| row).collect())
    }

    /// The index of the first test that a value passes. In Zeebe only strings and numbers have a
    /// rank.
    fn rank(
        &mut self,
        frame: &Frame<'_>,
        value: &Value,
        allowed: Option<&Tests>,
    ) -> Evaluated<Option<usize>> {
        let has_rank = matches!(value, Value::String(_) | Value::Number(_));
        if self.dialect == Dialect::Zeebe && !has_rank {
            return Ok(None);
        }
        let tests = allowed.map_or(&[][..], |allowed| &allowed.tests);
        for (rank, test) in tests.iter().enumerate() {
            self.locals.push(value.clone());
            let result = self.any_test(frame, value, std::slice::from_ref(test))?;
            self.locals.pop();
            if result == Some(true) {
                return Ok(Some(rank));
            }
        }
        Ok(None)
    }

    fn violated(&mut self, table: &TableNode, violation: &'static str) -> Evaluated {
        match table.on_violation {
            Violation::Fails => Err(Stop::new(Failure::HitPolicy { violation })),
            Violation::IsNull => Ok(self.null(WarningKind::InvalidType, || violation.to_owned())),
        }
    }

    fn all_equal(&self, rows: &[Row]) -> bool {
        let first = &rows[0];
        rows[1..].iter().all(|row| {
            let mut pairs = row.iter().zip(first);
            pairs.all(|(a, b)| self.dialect.equal(a, b) == Some(true))
        })
    }
}
