//! Evaluated decisions: one row for each decision of an evaluation, the required ones included.

use serde_json::{Value, json};
use skep_protocol::values::{self, EvaluatedDecision};
use skep_protocol::{Key, PartitionId};
use skep_query::{DecisionInstanceColumn as Column, DecisionRequirementsColumn, Entity, enums};

use super::choices::choice;
use super::model::mentions;
use super::{Fold, Result, set_or_clear};
use skep_exporter::hidden::HIDDEN;

const EVALUATED: i64 = choice(enums::DECISION_INSTANCE_STATE, "EVALUATED");
const FAILED: i64 = choice(enums::DECISION_INSTANCE_STATE, "FAILED");
const UNKNOWN_TYPE: i64 = choice(enums::DECISION_DEFINITION_TYPE, "UNKNOWN");

/// Decisions of one evaluation that get a row: the last ones, as the requested one comes last.
const DECISIONS_MAX: usize = 1 << DECISIONS_BITS;
const DECISIONS_BITS: u32 = 8;

/// First row key for evaluations with a counter of 2^43 or more, as after a restore. It is above
/// the keys of all 64 partitions.
const WIDE_ROWS_START: i64 = 1 << 58;
/// Distance between such rows of adjacent partitions. It is irregular, so that equal or round key
/// floors do not give two partitions the same row keys.
const WIDE_ROWS_STRIDE: i64 = 0x019e_3779_b97f_4a04;

/// Requirements graphs of which is remembered whether they name a hidden variable.
const GRAPHS_MAX: usize = 1_000;

/// Folds an evaluation, also a failed one.
pub(super) fn evaluated(fold: &mut Fold, value: &values::DecisionEvaluation) -> Result<()> {
    let whole = [requested(value)];
    let decisions = match value.evaluated_decisions.as_slice() {
        // Too large for the record, or it failed before.
        [] => &whole,
        decisions => decisions,
    };
    let skipped = decisions.len().saturating_sub(DECISIONS_MAX);
    let is_secret = is_secret(fold, value)?;
    for (index, decision) in decisions.iter().enumerate().skip(skipped) {
        let place = Place {
            index,
            row: index - skipped,
            is_last: index + 1 == decisions.len(),
        };
        add(fold, value, decision, place, is_secret)?;
    }
    Ok(())
}

/// Where a decision is among those of its evaluation.
#[derive(Debug, Clone, Copy)]
struct Place {
    index: usize,
    /// The same without those that get no row.
    row: usize,
    is_last: bool,
}

/// The requested decision, without inputs and rules.
fn requested(value: &values::DecisionEvaluation) -> EvaluatedDecision {
    EvaluatedDecision {
        decision_id: value.decision_id.clone(),
        decision_name: value.decision_name.clone(),
        decision_key: value.decision_key,
        decision_version: value.decision_version,
        decision_output: value.decision_output.clone(),
        ..EvaluatedDecision::default()
    }
}

fn add(
    fold: &mut Fold,
    value: &values::DecisionEvaluation,
    decision: &EvaluatedDecision,
    place: Place,
    is_secret: bool,
) -> Result<()> {
    let (key, time) = (fold.key(), fold.time());
    let in_instance = value.process_instance_key > 0;
    let of_instance = match in_instance {
        true => {
            let instance = fold.instance(value.process_instance_key)?;
            Some((instance.root, fold.business_id(instance.key)?))
        }
        false => None,
    };
    let failure = value.evaluation_failure_message.as_str();
    let has_failed = place.is_last && !failure.is_empty();
    let shown = |value: &'_ str| {
        if is_secret {
            HIDDEN.to_owned()
        } else {
            value.to_owned()
        }
    };
    let (inputs, rules) = (inputs(decision, shown), rules(decision, shown));
    let result = shown(&decision.decision_output);
    let kind = enums::index_of(enums::DECISION_DEFINITION_TYPE, &decision.decision_type);
    let mut row = fold
        .rows
        .insert(Entity::DecisionInstance, row_key(Key(key), place.row));
    row.set(Column::EvaluationKey, key)
        .set(Column::State, if has_failed { FAILED } else { EVALUATED })
        .set(Column::EvaluationDate, time)
        .set(Column::DecisionKey, decision.decision_key)
        .set(
            Column::DecisionVersion,
            i64::from(decision.decision_version),
        )
        .set(Column::DecisionType, kind.unwrap_or(UNKNOWN_TYPE))
        .set(Column::RootDecisionKey, value.decision_key)
        .set(Column::RequirementsKey, value.decision_requirements_key)
        .set_text(Column::Id, &format!("{key}-{}", place.index + 1))
        .set_text(Column::DecisionId, &decision.decision_id)
        .set_text(Column::DecisionName, &decision.decision_name)
        .set_text(Column::Result, &result)
        .set_text(Column::TenantId, fold.exported.record.tenant.id())
        .set_text(Column::EvaluatedInputs, &inputs.to_string())
        .set_text(Column::MatchedRules, &rules.to_string());
    if has_failed {
        set_or_clear(&mut row, Column::EvaluationFailure, failure);
    }
    if let Some((root, business_id)) = of_instance {
        set_or_clear(&mut row, Column::BusinessId, &business_id);
        row.set(Column::DefinitionKey, value.process_definition_key)
            .set(Column::ProcessInstanceKey, value.process_instance_key)
            .set(Column::RootProcessInstanceKey, root)
            .set(Column::ElementInstanceKey, value.element_instance_key);
    }
    Ok(())
}

/// Deletes the decisions of an evaluation.
pub(super) fn deleted(fold: &mut Fold, evaluation: i64) -> Result<()> {
    // A pending segment may have any number of them.
    let is_pending = !fold.rows.pending.segments.is_empty()
        && fold
            .rows
            .get(Entity::DecisionInstance, row_key(Key(evaluation), 0))?
            .is_none();
    for place in 0..DECISIONS_MAX {
        let key = row_key(Key(evaluation), place);
        if !is_pending && fold.rows.get(Entity::DecisionInstance, key)?.is_none() {
            break;
        }
        fold.rows.delete(Entity::DecisionInstance, key)?;
        fold.rows.erase(Entity::DecisionInstance, key);
    }
    Ok(())
}

/// The key of a decision's row: that of the evaluation, with the decision's place in its last bits.
fn row_key(evaluation: Key, place: usize) -> i64 {
    let counter = evaluation.counter() << DECISIONS_BITS | place as u64;
    let partition = u32::try_from(evaluation.partition()).unwrap_or(0);
    if counter <= Key(i64::MAX).counter() {
        return Key::new(PartitionId(partition), counter).0;
    }
    // Partition, counter and place together exceed 63 bits, so the ranges of partitions overlap.
    // Rows stay unique and ordered within a partition; between partitions the key only breaks ties.
    WIDE_ROWS_START
        + i64::from(partition.saturating_sub(1) % 64) * WIDE_ROWS_STRIDE
        + counter as i64
}

fn inputs(decision: &EvaluatedDecision, shown: impl Fn(&str) -> String) -> Value {
    let inputs = decision.evaluated_inputs.iter().map(|input| {
        json!({
            "inputId": input.input_id,
            "inputName": input.input_name,
            "inputValue": shown(&input.input_value),
        })
    });
    inputs.collect()
}

fn rules(decision: &EvaluatedDecision, shown: impl Fn(&str) -> String) -> Value {
    let rules = decision.matched_rules.iter().map(|rule| {
        let outputs = rule.evaluated_outputs.iter().map(|output| {
            json!({
                "outputId": output.output_id,
                "outputName": output.output_name,
                "outputValue": shown(&output.output_value),
                "ruleId": rule.rule_id,
                "ruleIndex": rule.rule_index,
            })
        });
        let outputs: Vec<Value> = outputs.collect();
        json!({
            "ruleId": rule.rule_id,
            "ruleIndex": rule.rule_index,
            "evaluatedOutputs": outputs,
        })
    });
    rules.collect()
}

/// Whether an evaluation can have the value of a hidden variable: it is named anywhere in the
/// requirements graph, or gets the result.
fn is_secret(fold: &mut Fold, value: &values::DecisionEvaluation) -> Result<bool> {
    if fold.known.hidden.is_empty() {
        return Ok(false);
    }
    if value.process_definition_key > 0 {
        let definition = fold.definition(value.process_definition_key)?;
        if fold.hides(definition.variable_of(&value.element_id)) {
            return Ok(true);
        }
    }
    let graph = value.decision_requirements_key;
    if let Some(&is_secret) = fold.known.graphs.get(&graph) {
        return Ok(is_secret);
    }
    let row = fold.rows.get(Entity::DecisionRequirements, graph)?;
    let resource = row.and_then(|row| row.text(DecisionRequirementsColumn::Resource));
    let hidden = &fold.known.hidden;
    let is_secret = mentions(&resource.unwrap_or_default(), |text| {
        hidden.hides_any_in(text)
    });
    if fold.known.graphs.len() == GRAPHS_MAX {
        fold.known.graphs.clear();
    }
    fold.known.graphs.insert(graph, is_secret);
    Ok(is_secret)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_stay_unique_and_ordered_above_any_key_floor() {
        let floors = [0].into_iter().chain((37..=50).map(|bits| 1 << bits));
        let counters: Vec<u64> = floors
            .map(|floor| floor + 7)
            .chain([(1 << 51) - 1])
            .collect();
        let mut seen = std::collections::BTreeSet::new();
        for partition in (1..=64).map(PartitionId) {
            let mut last = 0;
            for counter in &counters {
                for place in [0, DECISIONS_MAX - 1] {
                    let row = row_key(Key::new(partition, *counter), place);
                    assert!(row > last && seen.insert(row), "{partition}: {counter}");
                    last = row;
                }
            }
        }
    }

    #[test]
    fn decisions_of_consecutive_evaluations_have_different_rows() {
        let first = Key::new(PartitionId(3), 70);
        let next = Key(first.0 + 1);
        assert_eq!(row_key(first, DECISIONS_MAX - 1) + 1, row_key(next, 0));
        assert_eq!(Key(row_key(first, 0)).partition(), 3);
    }
}
