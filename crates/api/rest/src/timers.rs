//! Fires and reschedules timers, singly or as a batch operation.

use axum::http::Method;
use skep_dispatch::batch_items::timer_owner;
use skep_gateway::access::Rule;
use skep_protocol::access::{Permission, ResourceType};
use skep_protocol::values::{BatchOperationCreation, BatchOperationType, TimerAction, TimerUpdate};
use skep_protocol::{Command, Key, TimerUpdateIntent};
use skep_query::{Entity, instant};

use crate::asked::Asked;
use crate::batch_dry_runs::Begun;
use crate::batches::{self, Batch, Filtered};
use crate::dry_runs::{self, DRY_RUN, Done};
use crate::instances::Reference;
use crate::problem::Problem;
use crate::route::Route;
use crate::search::Row;
use crate::shape::{Document, requests};
use crate::strict::Strict;

requests! {
    /// The new due date of a timer. Exactly one property is required.
    TimerChanges {
        /// A date and time with an offset. A timer in the past fires at once.
        due_date: Option<String>,
        /// Milliseconds to add to the due date; may be negative.
        shift: Option<i64>,
    }
    /// Which timers to reschedule, and how.
    BatchTimerUpdate {
        /// As in the search for timers. An empty one is refused.
        filter: Document,
        changeset: TimerChanges,
        operation_reference: Option<i64>,
    }
}

#[rustfmt::skip]
pub fn routes() -> [Route; 4] {
    const ONE: Rule = Rule::Engine(ResourceType::ProcessDefinition, Permission::ModifyProcessInstance);
    const MANY: Rule = Rule::Handler(ResourceType::Batch, Permission::CreateBatchOperationModifyProcessInstance);
    [
        Route::new(Method::POST, "/timers/{timerKey}/trigger", ONE, "Fire a timer now", trigger),
        Route::new(Method::PATCH, "/timers/{timerKey}", ONE, "Reschedule a timer", reschedule),
        Route::new(Method::POST, "/timers/batch-trigger", MANY, "Fire many timers now", trigger_all),
        Route::new(Method::POST, "/timers/batch-update", MANY, "Reschedule many timers", reschedule_all),
    ]
    .map(|route| route.queried(&[DRY_RUN]))
}

fn update(action: TimerAction, millis: i64) -> TimerUpdate {
    TimerUpdate {
        action: action.into(),
        millis,
        ..TimerUpdate::default()
    }
}

impl TimerChanges {
    fn update(self) -> Result<TimerUpdate, Problem> {
        match (self.due_date, self.shift) {
            (None, Some(shift)) => Ok(update(TimerAction::Shift, shift)),
            (Some(text), None) => match instant(&text) {
                Some(date) => Ok(update(TimerAction::SetDueDate, date)),
                None => Err(Problem::invalid_argument(format!(
                    "The value for dueDate is '{text}' but must be a date and time with an offset, such as 2030-01-01T09:00:00Z."
                ))),
            },
            _ => Err(Problem::invalid_argument(
                "Exactly one of dueDate and shift is required.",
            )),
        }
    }
}

async fn trigger(asked: Asked, Strict(sent): Strict<Reference>) -> Result<Done, Problem> {
    change(
        &asked,
        update(TimerAction::Trigger, 0),
        sent.operation_reference,
    )
    .await
}

async fn reschedule(asked: Asked, Strict(sent): Strict<TimerChanges>) -> Result<Done, Problem> {
    change(&asked, sent.update()?, None).await
}

async fn change(
    asked: &Asked,
    mut update: TimerUpdate,
    reference: Option<i64>,
) -> Result<Done, Problem> {
    let (key, terms) = (asked.key()?, asked.referred(reference)?);
    // The engine checks the permission, and rejects a timer without an owner as unknown.
    if let Some(row) = asked
        .indexes()
        .of_tenants()
        .row(Entity::Timer, key, &[])
        .await?
    {
        let row = Row::read(&row);
        update.owner_key = timer_owner(|field| row.key(field)).unwrap_or_default();
    }
    dry_runs::execute(
        asked,
        Command::new(Key(key), TimerUpdateIntent::Update, update),
        terms,
    )
    .await
}

async fn trigger_all(
    asked: Asked,
    Strict(sent): Strict<Filtered<Batch>>,
) -> Result<Begun, Problem> {
    change_all(&asked, sent, update(TimerAction::Trigger, 0)).await
}

async fn reschedule_all(
    asked: Asked,
    Strict(Filtered(sent, stray)): Strict<Filtered<BatchTimerUpdate>>,
) -> Result<Begun, Problem> {
    let batch = Batch {
        filter: sent.filter,
        operation_reference: sent.operation_reference,
    };
    change_all(&asked, Filtered(batch, stray), sent.changeset.update()?).await
}

async fn change_all(
    asked: &Asked,
    Filtered(sent, stray): Filtered<Batch>,
    update: TimerUpdate,
) -> Result<Begun, Problem> {
    let creation = BatchOperationCreation {
        timer_update: Some(Box::new(update)),
        ..Default::default()
    };
    let (items, kind) = (
        (Entity::Timer, &sent.filter, stray),
        BatchOperationType::UpdateTimer,
    );
    batches::create(asked, items, sent.operation_reference, kind, creation).await
}
