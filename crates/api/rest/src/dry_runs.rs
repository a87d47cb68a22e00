//! Dry runs: with `dryRun=true`, a request answers what its command would do.
//!
//! **Invariant**: a request that asks for a dry run in any way executes nothing. One that is
//! misspelt, or that has no dry run, is refused.

use std::collections::HashMap;

use axum::http::StatusCode;
use axum::response::Response;
use serde::de::IgnoredAny;
use serde_json::Value;
use skep_gateway::commands::{Terms, dry_runs};
use skep_gateway::failure::Failure;
use skep_protocol::Command;
use skep_protocol::preview::{self, Fate, Place, WaitKind};
use skep_protocol::values::{BpmnElementType, IncidentErrorType};
use skep_text::Query;

use super::asked::{Answer, Asked, Json};
use super::older::Older;
use super::problem::Problem;
use super::shape::{Key, Schemas, Shape, answers};

/// The parameter behind the question mark.
pub const DRY_RUN: &str = "dryRun";

answers! {
    /// What a command would do.
    CommandPreview {
        /// Whether it would be executed.
        accepted: bool,
        /// Why it would not.
        rejection: Option<PreviewedRejection>,
        /// Element instances that would begin, end or be migrated.
        changes: Vec<PreviewedChange>,
        /// What would no longer be waited for.
        waits_ended: Vec<PreviewedWait>,
        /// What would be waited for from then on.
        waits_begun: Vec<PreviewedWait>,
        /// Jobs and timers that the target of a migration defines differently. They keep their old
        /// definition unless it renews them.
        waits_outdated: Vec<OutdatedWait>,
        incidents_created: Vec<PreviewedIncident>,
        incidents_resolved: Vec<PreviewedIncident>,
        /// Variables that would be created or changed.
        variables_changed: Vec<PreviewedVariable>,
        /// Commands that other partitions would get. What these would do there is not known.
        sent_to_partitions: Vec<SentCommands>,
        /// Whether more would happen than is listed.
        is_truncated: bool,
    }
    /// The problem with which the command would be answered.
    PreviewedRejection { title: &'static str, status: u16, detail: String }
    /// An element instance. What does not exist yet has no key.
    PreviewedChange {
        /// What would become of it: `ACTIVATED`, `COMPLETED`, `TERMINATED` or `MIGRATED`.
        change: &'static str,
        element_id: String,
        element_name: Option<String>,
        element_type: &'static str,
        element_instance_key: Option<Key>,
        process_instance_key: Option<Key>,
        process_definition_id: String,
    }
    /// Something that an element instance waits for.
    PreviewedWait {
        /// `JOB`, `USER_TASK`, `MESSAGE`, `TIMER`, `SIGNAL` or `CONDITION`.
        wait_state_type: &'static str,
        job_type: Option<String>,
        message_name: Option<String>,
        signal_name: Option<String>,
        /// A condition, as it is in the model.
        expression: Option<String>,
        /// When a timer is due, in milliseconds since 1970.
        due_date: Option<i64>,
        /// The catch event, such as a boundary event of the waiting element.
        event_id: Option<String>,
        event_name: Option<String>,
        element_id: String,
        element_name: Option<String>,
        element_type: &'static str,
        element_instance_key: Option<Key>,
        process_instance_key: Option<Key>,
    }
    /// A job or timer that the target of a migration defines differently.
    OutdatedWait {
        wait: PreviewedWait,
        /// `TYPE`, `HEADERS` or `RETRIES` of a job; `DEFINITION` of a timer.
        differences: Vec<String>,
        /// The job type as it is in the target model.
        target_job_type: Option<String>,
    }
    /// An incident.
    PreviewedIncident {
        incident_key: Option<Key>,
        error_type: &'static str,
        error_message: String,
        element_id: String,
        element_name: Option<String>,
        element_instance_key: Option<Key>,
        process_instance_key: Option<Key>,
    }
    /// A variable, without its value.
    PreviewedVariable {
        name: String,
        /// Whether it does not exist yet.
        is_new: bool,
        /// The element of the scope that has it.
        element_id: String,
        scope_key: Option<Key>,
        process_instance_key: Option<Key>,
    }
    /// Equal commands for another partition.
    SentCommands { partition_id: u32, value_type: String, intent: String, count: u32 }
}

/// Refuses a body that asks for a dry run, if the route has one: commands ignore fields that they do
/// not know, and would be executed.
pub fn refuse_in_body(body: &[u8], known: &[&str]) -> Result<(), Problem> {
    if !known.contains(&DRY_RUN) {
        return Ok(());
    }
    // Whatever is no object is refused later, or has no such field.
    let fields: HashMap<String, IgnoredAny> = serde_json::from_slice(body).unwrap_or_default();
    match fields.keys().find(|name| is_dry_run(name)) {
        None => Ok(()),
        Some(name) => Err(Problem::invalid_argument(format!(
            "The body has '{name}', but a dry run is asked for by ?{DRY_RUN}=true behind the path. Nothing was executed"
        ))),
    }
}

/// Whether a name has the letters of the parameter.
fn is_dry_run(name: &str) -> bool {
    let letters = name.chars().filter(char::is_ascii_alphanumeric);
    letters.collect::<String>().eq_ignore_ascii_case(DRY_RUN)
}

/// Whether a query asks for a dry run of a route with these parameters. Whoever has tried to ask
/// for one and failed must not execute the command.
pub fn is_wanted(query: &Query, known: &[&str]) -> Result<bool, Problem> {
    let mut names = query.pairs().map(|(name, _)| name);
    if let Some(name) = names.find(|name| is_dry_run(name) && *name != DRY_RUN) {
        let detail = format!("The parameter '{name}' is not known. Write {DRY_RUN}");
        return Err(Problem::invalid_argument(detail));
    }
    let is_wanted = query.flag(DRY_RUN)?;
    if is_wanted && !known.contains(&DRY_RUN) {
        let detail = "This request has no dry run, and nothing was executed";
        return Err(Problem::invalid_argument(detail));
    }
    Ok(is_wanted)
}

/// The answer to a command: nothing if it was executed, otherwise what it would do.
pub enum Done {
    Executed,
    Tried(Box<CommandPreview>),
}

impl Answer for Done {
    /// Clients expect the answer to the command itself.
    fn describe(schemas: &mut Schemas) -> (u16, Option<(&'static str, Value)>) {
        CommandPreview::schema(schemas);
        <()>::describe(schemas)
    }

    fn respond(self, older: Option<Older>) -> Response {
        match self {
            Done::Executed => ().respond(older),
            Done::Tried(preview) => Json(*preview).respond(older),
        }
    }
}

/// Executes a command about an existing entity, or says what it would do.
pub async fn execute(asked: &Asked, command: Command, terms: Terms) -> Result<Done, Problem> {
    if is_wanted(&asked.query, &[DRY_RUN])? {
        let preview = preview(asked, command, terms).await?;
        if let Some(rejection) = &preview.rejection
            && rejection.status == StatusCode::FORBIDDEN
        {
            return Err(Problem::new(
                StatusCode::FORBIDDEN,
                rejection.title,
                &rejection.detail,
            ));
        }
        return Ok(Done::Tried(Box::new(preview)));
    }
    asked.gateway.on_referred(command, terms).await?;
    Ok(Done::Executed)
}

/// What a command would do.
pub async fn preview(
    asked: &Asked,
    command: Command,
    terms: Terms,
) -> Result<CommandPreview, Problem> {
    match dry_runs::preview(&asked.gateway, command, terms).await {
        Ok(preview) => Ok(shown(preview)),
        Err(rejected @ Failure::Rejected { .. }) => {
            let (status, title, detail) = Problem::from(rejected).parts();
            let rejection = PreviewedRejection {
                title,
                status,
                detail,
            };
            Ok(CommandPreview {
                accepted: false,
                rejection: Some(rejection),
                ..shown(preview::Preview::default())
            })
        }
        Err(failure) => Err(failure.into()),
    }
}

fn shown(preview: preview::Preview) -> CommandPreview {
    let sent = preview.sent.into_iter().map(|sent| SentCommands {
        partition_id: sent.partition_id,
        value_type: sent.value_type,
        intent: sent.intent,
        count: sent.count,
    });
    CommandPreview {
        accepted: true,
        rejection: None,
        changes: preview.changes.into_iter().map(change).collect(),
        waits_ended: preview.waits_ended.into_iter().map(wait).collect(),
        waits_begun: preview.waits_begun.into_iter().map(wait).collect(),
        waits_outdated: preview.outdated.into_iter().map(outdated).collect(),
        incidents_created: preview
            .incidents_created
            .into_iter()
            .map(incident)
            .collect(),
        incidents_resolved: preview
            .incidents_resolved
            .into_iter()
            .map(incident)
            .collect(),
        variables_changed: preview
            .variables_changed
            .into_iter()
            .map(variable)
            .collect(),
        sent_to_partitions: sent.collect(),
        is_truncated: preview.is_truncated,
    }
}

fn existing(key: i64) -> Option<Key> {
    (key > 0).then_some(Key(key))
}

fn present(text: String) -> Option<String> {
    Some(text).filter(|text| !text.is_empty())
}

fn type_of(place: &Place) -> &'static str {
    BpmnElementType::try_from(place.element_type)
        .unwrap_or(BpmnElementType::Unspecified)
        .name()
}

fn change(change: preview::ElementChange) -> PreviewedChange {
    let (fate, place): (Fate, _) = (change.fate(), change.place);
    PreviewedChange {
        change: fate.name(),
        element_type: type_of(&place),
        element_id: place.element_id,
        element_name: present(place.element_name),
        element_instance_key: existing(place.element_instance_key),
        process_instance_key: existing(place.process_instance_key),
        process_definition_id: place.bpmn_process_id,
    }
}

fn wait(wait: preview::Wait) -> PreviewedWait {
    let (kind, place) = (wait.kind(), wait.place);
    let named = |wanted: WaitKind| (kind == wanted).then(|| wait.subject.clone());
    PreviewedWait {
        wait_state_type: kind.name(),
        job_type: named(WaitKind::Job),
        message_name: named(WaitKind::Message),
        signal_name: named(WaitKind::Signal),
        expression: named(WaitKind::Condition),
        due_date: (kind == WaitKind::Timer).then_some(wait.due_date),
        event_id: present(wait.event_id),
        event_name: present(wait.event_name),
        element_type: type_of(&place),
        element_id: place.element_id,
        element_name: present(place.element_name),
        element_instance_key: existing(place.element_instance_key),
        process_instance_key: existing(place.process_instance_key),
    }
}

fn outdated(outdated: preview::OutdatedWait) -> OutdatedWait {
    OutdatedWait {
        wait: wait(outdated.wait),
        differences: outdated.differences,
        target_job_type: present(outdated.target_job_type),
    }
}

fn incident(incident: preview::PreviewedIncident) -> PreviewedIncident {
    let error_type: IncidentErrorType = incident.error_type();
    let place = incident.place;
    PreviewedIncident {
        incident_key: existing(incident.incident_key),
        error_type: error_type.name(),
        error_message: incident.error_message,
        element_id: place.element_id,
        element_name: present(place.element_name),
        element_instance_key: existing(place.element_instance_key),
        process_instance_key: existing(place.process_instance_key),
    }
}

fn variable(variable: preview::PreviewedVariable) -> PreviewedVariable {
    PreviewedVariable {
        name: variable.name,
        is_new: variable.is_new,
        element_id: variable.scope.element_id,
        scope_key: existing(variable.scope.element_instance_key),
        process_instance_key: existing(variable.scope.process_instance_key),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_misspelt_dry_run_is_refused_and_not_ignored() {
        for query in ["", "a=b", "dryRun=false", "a&dryRun=false&dryRun=false"] {
            assert_eq!(
                is_wanted(&Query::parse(query).unwrap(), &[DRY_RUN]),
                Ok(false),
                "{query}"
            );
        }
        for query in ["dryRun=true", "a=b&dryRun=true", "dry%52un=TRUE"] {
            assert_eq!(
                is_wanted(&Query::parse(query).unwrap(), &[DRY_RUN]),
                Ok(true),
                "{query}"
            );
            assert!(
                is_wanted(&Query::parse(query).unwrap(), &[]).is_err(),
                "{query}"
            );
        }
        for query in [
            "dryRun",
            "dryRun=",
            "dryRun=1",
            "dryrun=true",
            "dry_run=true",
            "dry-run",
            "dryRun=true&dryRun=false",
        ] {
            assert!(
                is_wanted(&Query::parse(query).unwrap(), &[DRY_RUN]).is_err(),
                "{query}"
            );
        }
    }
}
