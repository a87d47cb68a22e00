//! Finds out whether a broker of release 6db3a4c5 would execute a batch operation differently. That
//! mostly depends on the data, so this looks for an affected instance.
//!
//! **Invariant**: it asks only questions that such a broker understands.

use skep_dispatch::batch_items::{in_state, items_of};
use skep_gateway::rest::asked::Asked;
use skep_gateway::rest::dry_runs;
use skep_gateway::rest::problem::Problem;
use skep_protocol::values::{
    BatchOperationType as Kind, MappingInstruction, MoveInstruction, ProcessInstanceModification,
};
use skep_protocol::{Command, Key, ProcessInstanceModificationIntent};
use skep_query::json::{Check, JsonTest};
use skep_query::{Condition, Count, Entity, Pattern, Relation, Test, Value};

use super::value_tests;

const INSTANCE: &str = "processInstanceKey";
const PARENT: &str = "parentProcessInstanceKey";
/// Values that are read for one test. With more, a difference is assumed.
const SPELLINGS_MAX: usize = 1_000;

/// What such a broker would do wrong, if anything.
pub async fn obstacle(
    asked: &Asked,
    filter: &Condition,
    kind: Kind,
    moves: &[MappingInstruction],
) -> Result<Option<&'static str>, Problem> {
    if filter.has_extended_tests() {
        return Ok(Some("cannot evaluate this filter"));
    }
    if depends_on_spelling(asked, filter, kind).await? {
        return Ok(Some("would compare these variables by their JSON spelling"));
    }
    let Some((_, items)) = items_of(kind, filter.clone()) else {
        return Ok(None);
    };
    if let Some(skipped) = skipped(kind, filter, items.clone())
        && exists(asked, skipped).await?
    {
        return Ok(Some(
            "would skip the called or suspended instances of this selection",
        ));
    }
    let is_ignored = !moves.is_empty() && ignores_move(asked, items, moves).await?;
    Ok(is_ignored.then_some("would not report a source element that is unknown or not active"))
}

async fn exists(asked: &Asked, instances: Condition) -> Result<bool, Problem> {
    let found = asked
        .indexes()
        .some(Entity::ProcessInstance, instances, 1)
        .await?;
    Ok(!found.is_empty())
}

fn related(entity: Entity, by: &str, condition: Condition) -> Condition {
    Condition::Related(Relation::new(entity, by, INSTANCE), Box::new(condition))
}

/// The instances that only this release includes.
fn skipped(kind: Kind, filter: &Condition, items: Condition) -> Option<Condition> {
    let suspended = in_state(&["SUSPENDED"]);
    match kind {
        Kind::CancelProcessInstance
        | Kind::SuspendProcessInstance
        | Kind::ResumeProcessInstance => {
            Some(items.and(Condition::Field(PARENT.to_owned(), Test::Exists)))
        }
        Kind::MigrateProcessInstance | Kind::ModifyProcessInstance => Some(items.and(suspended)),
        Kind::ResolveIncident => {
            let called = related(Entity::ProcessInstance, PARENT, filter.clone());
            let skipped = vec![suspended.and(filter.clone()), called.and(!filter.clone())];
            Some(Condition::is("hasIncident", 1).and(Condition::Any(skipped)))
        }
        Kind::DeleteProcessInstance
        | Kind::DeleteDecisionInstance
        | Kind::UpdateJob
        | Kind::UpdateTimer
        | Kind::Unspecified => None,
    }
}

async fn ignores_move(
    asked: &Asked,
    items: Condition,
    moves: &[MappingInstruction],
) -> Result<bool, Problem> {
    let sources = moves
        .iter()
        .map(|one| one.source_element_id.as_str().into());
    let sources = Condition::Field("elementId".to_owned(), Test::OneOf(sources.collect()));
    let has_token = related(
        Entity::ElementInstance,
        INSTANCE,
        sources.and(in_state(&["ACTIVE"])),
    );
    if exists(asked, items.clone().and(!has_token)).await? {
        return Ok(true);
    }
    if moves.len() == 1 {
        return Ok(false);
    }
    // The single command refuses unknown elements in every release, so try it on each version.
    let versions = Count {
        entity: Entity::ProcessInstance.schema().name.to_owned(),
        condition: items,
        by: vec!["processDefinitionKey".to_owned()],
        highest: Some(INSTANCE.to_owned()),
        is_lowest: false,
    };
    for version in asked
        .indexes()
        .count(Entity::ProcessInstance, versions)
        .await?
    {
        let command = modification(version.highest.number().unwrap_or_default(), moves);
        if !dry_runs::preview(asked, command, asked.terms())
            .await?
            .accepted
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn modification(key: i64, moves: &[MappingInstruction]) -> Command {
    let moves = moves.iter().map(|one| MoveInstruction {
        source_element_id: one.source_element_id.clone(),
        target_element_id: one.target_element_id.clone(),
        infer_ancestor_scope_from_source_hierarchy: true,
        ..Default::default()
    });
    let value = ProcessInstanceModification {
        process_instance_key: key,
        move_instructions: moves.collect(),
        ..Default::default()
    };
    Command::new(Key(key), ProcessInstanceModificationIntent::Modify, value)
}

async fn depends_on_spelling(
    asked: &Asked,
    filter: &Condition,
    kind: Kind,
) -> Result<bool, Problem> {
    let state = match kind {
        Kind::DeleteProcessInstance => in_state(&["COMPLETED", "TERMINATED"]),
        _ => in_state(&["ACTIVE", "SUSPENDED"]),
    };
    let candidates = related(
        Entity::ProcessInstance,
        INSTANCE,
        state.and(without_values(filter)),
    );
    for (name, test) in value_tests(filter) {
        let Some(by_value) = JsonTest::of(test) else {
            continue;
        };
        let wanted = name
            .clone()
            .and(ambiguous(test, &by_value.check))
            .and(candidates.clone());
        let rows = asked
            .indexes()
            .some(Entity::Variable, wanted, SPELLINGS_MAX)
            .await?;
        let differs = |json: &str| by_value.passes(json) != passes_as_text(test, json);
        if rows.len() == SPELLINGS_MAX
            || rows
                .iter()
                .any(|row| differs(row.text("value").unwrap_or_default()))
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The filter, widened so that it tests no variable's value.
fn without_values(filter: &Condition) -> Condition {
    match filter {
        _ if value_tests(filter).is_empty() => filter.clone(),
        Condition::All(all) => Condition::All(all.iter().map(without_values).collect()),
        Condition::Any(any) => Condition::Any(any.iter().map(without_values).collect()),
        _ => Condition::everything(),
    }
}

fn passes_as_text(test: &Test, json: &str) -> bool {
    match test {
        Test::OneOf(values) => values.iter().any(|value| value.text() == Some(json)),
        Test::Like(pattern) => pattern.matches(json),
        _ => false,
    }
}

/// The values for which spelling can matter: all but plain strings, integers, booleans and null,
/// and those that an operand spells in another way.
fn ambiguous(test: &Test, check: &Check) -> Condition {
    let value = |test| Condition::Field("value".to_owned(), test);
    let like = |patterns: &[&str]| {
        Condition::Any(
            patterns
                .iter()
                .map(|one| value(Test::Like(Pattern::new(one))))
                .collect(),
        )
    };
    let respelled = match (test, check) {
        (Test::OneOf(written), Check::OneOf(canonical)) => {
            let mut others = canonical.clone();
            for text in written.iter().filter_map(Value::text) {
                others.remove(text);
            }
            Test::OneOf(others.into_iter().map(Value::Text).collect())
        }
        (Test::Like(written), Check::Like(compact)) if written != compact => {
            Test::Like(compact.clone())
        }
        _ => Test::OneOf(Vec::new()),
    };
    let numbers = like(&["*.*", "*e*", "*E*", "-0"]).and(!like(&["\"*", "true", "false"]));
    Condition::Any(vec![
        like(&[r"*\\*", "{*", "[*"]),
        numbers,
        value(respelled),
    ])
}
