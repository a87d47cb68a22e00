//! Requests about user tasks.

use skep_gateway::commands::user_tasks::{change, checked_date, checked_priority};
use skep_protocol::UserTaskIntent;
use skep_protocol::values::UserTask;

use super::asked::{Asked, Content, JsonText};
use super::problem::Problem;
use super::shape::{Document, requests};

requests! {
    /// What a completed task leaves behind.
    TaskCompletion {
        /// Variables for the process instance.
        variables: Document,
        /// What the user did, in the application's words; `complete` by default.
        action: Option<String>,
    }
    /// Who gets a task.
    TaskAssignment {
        /// The user's name.
        assignee: String,
        /// Whether the task may be taken from its present assignee; true by default.
        allow_override: Option<bool>,
        /// `assign` by default.
        action: Option<String>,
    }
    /// Changes of a task.
    TaskUpdate {
        changeset: Option<TaskChanges>,
        /// `update` by default.
        action: Option<String>,
    }
    /// Fields that are absent or null stay as they are; an empty list or text removes the value.
    TaskChanges {
        candidate_groups: Option<Vec<String>>,
        candidate_users: Option<Vec<String>>,
        /// A date and time (RFC 3339).
        due_date: Option<String>,
        /// A date and time (RFC 3339).
        follow_up_date: Option<String>,
        /// 0 to 100.
        priority: Option<i64>,
    }
}

async fn send(asked: &Asked, intent: UserTaskIntent, task: UserTask) -> Result<(), Problem> {
    let key = asked.key()?;
    Ok(change(&asked.gateway, key, intent, task, asked.terms()).await?)
}

/// The task record of a command; it contains only the fields to change.
fn task(action: Option<String>, default_action: &str) -> UserTask {
    UserTask {
        form_key: -1,
        creation_timestamp: -1,
        action: action
            .filter(|action| !action.is_empty())
            .unwrap_or_else(|| default_action.to_owned()),
        ..UserTask::default()
    }
}

/// Completes a task.
pub async fn complete(asked: Asked, request: TaskCompletion) -> Result<(), Problem> {
    let task = UserTask {
        variables: request.variables.text(),
        ..task(request.action, "complete")
    };
    send(&asked, UserTaskIntent::Complete, task).await
}

/// Assigns a task. With `allowOverride: false` it is a claim, which fails if another user has the
/// task.
pub async fn assign(asked: Asked, request: TaskAssignment) -> Result<(), Problem> {
    if request.assignee.trim().is_empty() {
        return Err(Problem::invalid_argument("No assignee provided."));
    }
    let intent = match request.allow_override {
        Some(false) => UserTaskIntent::Claim,
        None | Some(true) => UserTaskIntent::Assign,
    };
    let task = UserTask {
        assignee: request.assignee,
        ..task(request.action, "assign")
    };
    send(&asked, intent, task).await
}

/// Takes a task from its assignee.
pub async fn unassign(asked: Asked, (): ()) -> Result<(), Problem> {
    send(&asked, UserTaskIntent::Assign, task(None, "unassign")).await
}

/// Changes a task.
pub async fn update(asked: Asked, request: TaskUpdate) -> Result<(), Problem> {
    let mut changed = Vec::new();
    let mut note = |name: &str| changed.push(name.to_owned());
    let given_action = request.action.is_some();
    let mut task = task(request.action, "update");
    let changeset = request.changeset.unwrap_or_default();
    if let Some(groups) = changeset.candidate_groups {
        task.candidate_groups = groups;
        note("candidateGroupsList");
    }
    if let Some(users) = changeset.candidate_users {
        task.candidate_users = users;
        note("candidateUsersList");
    }
    if let Some(date) = changeset.due_date {
        task.due_date = checked_date("due date", date)?;
        note("dueDate");
    }
    if let Some(date) = changeset.follow_up_date {
        task.follow_up_date = checked_date("follow-up date", date)?;
        note("followUpDate");
    }
    if let Some(priority) = changeset.priority {
        task.priority = checked_priority(priority)?;
        note("priority");
    }
    if changed.is_empty() && !given_action {
        return Err(Problem::invalid_argument(
            "No update data provided. Provide at least an \"action\" or a non-null value for a supported attribute in the \
             \"changeset\".",
        ));
    }
    task.changed_attributes = changed;
    send(&asked, UserTaskIntent::Update, task).await
}

/// Changes a task for older Node.js clients, which send the changes without a `changeset` around
/// them.
pub async fn update_plainly(asked: Asked, JsonText(body): JsonText) -> Result<(), Problem> {
    let mut request = TaskUpdate::read(&asked.headers, body.clone())?;
    if request.changeset.is_none() {
        request.changeset = Some(TaskChanges::read(&asked.headers, body)?);
    }
    update(asked, request).await
}
