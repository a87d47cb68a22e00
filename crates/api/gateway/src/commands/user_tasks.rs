//! Commands about user tasks. The engine decides whether a task exists and may be changed.

use skep_protocol::values::UserTask;
use skep_protocol::{Command, Key, UserTaskIntent};

use super::{Gateway, Terms, check_name, variables_of};
use crate::failure::Failure;

/// Highest priority of a task.
const PRIORITY_MAX: i64 = 100;

/// Completes, assigns or updates a task, as the intent says.
pub async fn change(
    gateway: &Gateway,
    key: i64,
    intent: UserTaskIntent,
    mut task: UserTask,
    terms: Terms,
) -> Result<(), Failure> {
    check_name("assignee", &task.assignee)?;
    task.variables = variables_of(task.variables)?;
    let command = Command::new(Key(key), intent, task);
    gateway.on_referred(command, terms).await.map(drop)
}

/// Refuses what is no date and time. An empty text removes a date.
pub fn checked_date(what: &str, date: String) -> Result<String, Failure> {
    if date.is_empty() || skep_query::instant(&date).is_some() {
        return Ok(date);
    }
    Err(Failure::Invalid(format!(
        "The provided {what} '{date}' cannot be parsed as a date according to RFC 3339, section 5.6."
    )))
}

/// Refuses priorities that no task can have.
pub fn checked_priority(priority: i64) -> Result<i32, Failure> {
    match i32::try_from(priority) {
        Ok(priority) if (0..=PRIORITY_MAX).contains(&i64::from(priority)) => Ok(priority),
        _ => Err(Failure::Invalid(format!(
            "The value for priority is '{priority}' but must be within the [0,{PRIORITY_MAX}] range."
        ))),
    }
}
