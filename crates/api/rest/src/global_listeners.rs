//! Requests about listeners of all user tasks.

use skep_gateway::commands::global_listeners::change;
use skep_protocol::GlobalListenerIntent;
use skep_protocol::values::{GlobalListener, GlobalListenerSource};

use crate::asked::{Asked, Created, Json};
use crate::problem::Problem;
use crate::shape::{answers, requests};

/// Attempts of a listener's jobs.
const RETRIES_DEFAULT: i32 = 3;
/// In the middle of 0 to 100.
const PRIORITY_DEFAULT: i32 = 50;

requests! {
    /// A new listener of all user tasks.
    NewGlobalTaskListener {
        /// Its id, which is unique.
        id: String,
        /// Type of its jobs.
        r#type: String,
        /// The events for which it runs: `creating`, `assigning`, `updating`, `completing`,
        /// `canceling`, or `all`.
        event_types: Vec<String>,
        /// Attempts of each job; 3 by default.
        retries: Option<i32>,
        /// Whether it runs after the listeners of the model.
        after_non_global: bool,
        /// 0 to 100, by default 50; those with a higher one run first.
        priority: Option<i32>,
    }
    /// What a listener of all user tasks is from now on.
    GlobalTaskListenerUpdate {
        /// Type of its jobs.
        r#type: String,
        /// The events for which it runs: `creating`, `assigning`, `updating`, `completing`,
        /// `canceling`, or `all`.
        event_types: Vec<String>,
        /// Attempts of each job; 3 by default.
        retries: Option<i32>,
        /// Whether it runs after the listeners of the model.
        after_non_global: bool,
        /// 0 to 100, by default 50; those with a higher one run first.
        priority: Option<i32>,
    }
}

answers! {
    /// A listener of all user tasks.
    GlobalTaskListener {
        id: String,
        r#type: String,
        event_types: Vec<String>,
        retries: i32,
        after_non_global: bool,
        priority: i32,
        source: &'static str,
    }
}

impl From<GlobalListener> for GlobalTaskListener {
    fn from(listener: GlobalListener) -> GlobalTaskListener {
        GlobalTaskListener {
            source: listener.source().name(),
            id: listener.id,
            r#type: listener.job_type,
            event_types: listener.event_types,
            retries: listener.retries,
            after_non_global: listener.after_non_global,
            priority: listener.priority,
        }
    }
}

/// Creates a listener.
pub async fn create(
    asked: Asked,
    request: NewGlobalTaskListener,
) -> Result<Created<GlobalTaskListener>, Problem> {
    let update = GlobalTaskListenerUpdate {
        r#type: request.r#type,
        event_types: request.event_types,
        retries: request.retries,
        after_non_global: request.after_non_global,
        priority: request.priority,
    };
    let listener = listener(request.id, update);
    let created = change(
        &asked.gateway,
        GlobalListenerIntent::Create,
        listener,
        asked.terms(),
    );
    Ok(Created(created.await?.into()))
}

/// Changes a listener.
pub async fn update(
    asked: Asked,
    request: GlobalTaskListenerUpdate,
) -> Result<Json<GlobalTaskListener>, Problem> {
    let listener = listener(asked.parameter(0).to_owned(), request);
    let updated = change(
        &asked.gateway,
        GlobalListenerIntent::Update,
        listener,
        asked.terms(),
    );
    Ok(Json(updated.await?.into()))
}

/// Deletes a listener.
pub async fn delete(asked: Asked, (): ()) -> Result<(), Problem> {
    let listener = GlobalListener {
        id: asked.parameter(0).to_owned(),
        ..GlobalListener::default()
    };
    let deleted = change(
        &asked.gateway,
        GlobalListenerIntent::Delete,
        listener,
        asked.terms(),
    );
    Ok(deleted.await.map(drop)?)
}

fn listener(id: String, request: GlobalTaskListenerUpdate) -> GlobalListener {
    let events = request.event_types.iter();
    GlobalListener {
        id,
        job_type: request.r#type,
        event_types: events.map(|event| event.to_lowercase()).collect(),
        retries: request.retries.unwrap_or(RETRIES_DEFAULT),
        after_non_global: request.after_non_global,
        priority: request.priority.unwrap_or(PRIORITY_DEFAULT),
        source: GlobalListenerSource::Api.into(),
        ..GlobalListener::default()
    }
}
