//! Refuses a batch operation that would report success with a wrong result.

mod competing_timers;

use skep_protocol::values::{BatchOperationCreation, TimerAction};
use skep_query::json::HIDDEN_VALUE;
use skep_query::{Condition, Entity, Pattern, Test};

use crate::asked::Asked;
use crate::problem::Problem;

/// Checks a batch operation, or its dry run, before it starts.
pub async fn check(
    asked: &Asked,
    filter: &Condition,
    creation: &BatchOperationCreation,
) -> Result<(), Problem> {
    if let Some(update) = &creation.timer_update
        && update.action() == TimerAction::Trigger
    {
        competing_timers::refuse(&asked.indexes(), filter).await?;
    }
    refuse_hidden(asked, filter).await
}

/// The index knows which variables are hidden; a standalone gateway does not have that setting.
async fn refuse_hidden(asked: &Asked, filter: &Condition) -> Result<(), Problem> {
    // The path `*` means all variables whose values are known.
    let any_name = Condition::Field("name".to_owned(), Test::ILike(Pattern::new("*")));
    let names = value_tests(filter).into_iter().map(|(name, _)| name);
    let names: Vec<_> = names.filter(|name| **name != any_name).cloned().collect();
    if names.is_empty() {
        return Ok(());
    }
    let hidden = Condition::is("value", HIDDEN_VALUE)
        .and(Condition::Any(names))
        .and(!Condition::is("isHidden", 0));
    match asked
        .indexes()
        .some(Entity::Variable, hidden, 1)
        .await?
        .pop()
    {
        None => Ok(()),
        Some(row) => Err(Problem::invalid_argument(format!(
            "The filter tests the value of the hidden variable '{}', which searches cannot read. Nothing was changed. Select the instances by another variable or by their keys.",
            row.text("name").unwrap_or_default()
        ))),
    }
}

/// Each test of a variable's value, with the condition on the variable's name.
fn value_tests(filter: &Condition) -> Vec<(&Condition, &Test)> {
    fn value_test(condition: &Condition) -> Option<&Test> {
        match condition {
            Condition::Not(inner) => value_test(inner),
            Condition::Field(field, test) if field == "value" && *test != Test::Exists => {
                Some(test)
            }
            _ => None,
        }
    }
    match filter {
        Condition::All(all) | Condition::Any(all) => match all.as_slice() {
            [name @ Condition::Field(field, _), tests @ ..] if field == "name" => tests
                .iter()
                .filter_map(value_test)
                .map(|test| (name, test))
                .collect(),
            _ => all.iter().flat_map(value_tests).collect(),
        },
        Condition::Not(inner) | Condition::Related(_, inner) => value_tests(inner),
        Condition::Field(..) => Vec::new(),
    }
}
