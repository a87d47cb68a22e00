//! Describes what a token waits for.

use std::fmt::Write as _;

use serde_json::Value;

use crate::rest::view::headline;
use crate::rest::{field, text_of};
use crate::tasks::JOB_TYPE;
use crate::text::{counted, line};

/// The line about a wait state; `jobs` are those of its element.
pub fn described(wait: &Value, jobs: &[Value]) -> String {
    let details = &wait["details"];
    let kind = field(details, "waitStateType").unwrap_or_default();
    let other_event = field(details, "eventId").filter(|id| wait["elementId"] != *id);
    let event = other_event.map_or_else(String::new, |id| {
        format!(" ({})", named(id, field(details, "eventName")))
    });
    // All other events are boundary events or start an event sub-process: they hold no token up.
    let is_blocking = match (field(wait, "elementType"), kind) {
        (_, "JOB" | "USER_TASK")
        | (Some("INTERMEDIATE_CATCH_EVENT" | "EVENT_BASED_GATEWAY"), _) => true,
        (Some("RECEIVE_TASK"), "MESSAGE") => other_event.is_none(),
        _ => false,
    };
    match (is_blocking, kind) {
        (true, _) => format!("waits {}{event}", awaited(wait, jobs)),
        (false, "TIMER") => format!("time limit at {}{event}", due(details)),
        (false, _) => format!("listens {}{event}", awaited(wait, jobs)),
    }
}

/// An element's id, followed by its name if that adds anything.
pub fn named(id: &str, name: Option<&str>) -> String {
    match name.filter(|name| !name.is_empty() && *name != id) {
        Some(name) => line(&format!("{id} '{name}'")),
        None => line(id),
    }
}

/// The lines about tokens at a joining gateway, which has no element instance yet.
pub fn join(join: &Value, indent: &str) -> String {
    let sources = |flows: &str| {
        let flows = join[flows].as_array().into_iter().flatten();
        let names = flows.map(|flow| {
            named(
                &text_of(flow, "sourceElementId"),
                field(flow, "sourceElementName"),
            )
        });
        names.collect::<Vec<_>>().join(", ")
    };
    let (kind, awaited) = match field(join, "elementType") {
        Some("INCLUSIVE_GATEWAY") => ("inclusive", "tokens that can still arrive"),
        _ => ("parallel", "a token"),
    };
    format!(
        "{indent}{} ({kind} gateway)\n{indent}  waits for {awaited} from {}; {} arrived from {}\n",
        named(&text_of(join, "elementId"), field(join, "elementName")),
        sources("missing"),
        counted(join["tokenCount"].as_u64().unwrap_or_default(), "token"),
        sources("arrived"),
    )
}

/// What an element waits for; `jobs` are those of the element.
fn awaited(wait: &Value, jobs: &[Value]) -> String {
    let details = &wait["details"];
    if field(details, "waitStateType") == Some("CONDITION") {
        let condition = text_of(details, "expression");
        return format!("until {}", line(condition.trim_start_matches('=')));
    }
    format!("for {}", thing(details, jobs))
}

fn thing(details: &Value, jobs: &[Value]) -> String {
    let text = |name| line(&text_of(details, name));
    match field(details, "waitStateType").unwrap_or_default() {
        "JOB" if details["jobType"] == JOB_TYPE => format!(
            "a user to complete user task {} (job-based)",
            text("jobKey")
        ),
        "JOB" => {
            let key = field(details, "jobKey");
            let job = jobs.iter().find(|job| field(job, "jobKey") == key);
            job.map_or_else(
                || format!("a worker of type {}", text("jobType")),
                awaited_job,
            )
        }
        "MESSAGE" => match field(details, "correlationKey") {
            Some(key) => format!(
                "the message {} with the key {}",
                text("messageName"),
                line(key)
            ),
            None => format!("the message {}", text("messageName")),
        },
        "USER_TASK" => format!("a user to complete user task {}", text("taskKey")),
        "TIMER" => format!("a timer, due at {}", due(details)),
        "SIGNAL" => format!("the signal {}", text("signalName")),
        other => line(other),
    }
}

fn awaited_job(job: &Value) -> String {
    let text = |name| line(&text_of(job, name));
    let job_type = text("type");
    let mut shown = match field(job, "deadline") {
        Some(deadline) => format!(
            "the worker '{}' of type {job_type}, which has the job until {}",
            text("worker"),
            line(deadline)
        ),
        None if job["backoffEndTime"].is_string() => format!(
            "the retry back-off of type {job_type} to end at {}",
            text("backoffEndTime")
        ),
        None => format!("a worker of type {job_type}"),
    };
    let noun = if job["retries"] == 1 {
        "retry"
    } else {
        "retries"
    };
    _ = write!(shown, " ({} {noun} left)", text("retries"));
    if let Some(message) = field(job, "errorMessage") {
        _ = write!(shown, "; it has failed: {}", line(&headline(message)));
    }
    shown
}

/// When a timer is due. The API has it in epoch milliseconds.
fn due(details: &Value) -> String {
    let due = details["dueDate"].as_i64();
    let due = due.and_then(|millis| jiff::Timestamp::from_millisecond(millis).ok());
    due.map_or_else(|| "-".to_owned(), |due| due.to_string())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn waits(details: Value, jobs: &[Value]) -> String {
        awaited(&json!({"details": details}), jobs)
    }

    #[test]
    fn each_kind_of_waiting_is_said_in_words() {
        let job = json!({"waitStateType": "JOB", "jobKey": "7", "jobType": "pay"});
        assert_eq!(waits(job.clone(), &[]), "for a worker of type pay");
        let known = json!({"jobKey": "7", "type": "pay", "retries": 2, "deadline": null, "errorMessage": "no\u{7}"});
        let expected = "for a worker of type pay (2 retries left); it has failed: no\\u{7}";
        assert_eq!(waits(job, &[known]), expected);
        let timer = json!({"waitStateType": "TIMER", "dueDate": 1_700_000_000_000_i64});
        assert_eq!(
            waits(timer, &[]),
            "for a timer, due at 2023-11-14T22:13:20Z"
        );
        let message =
            json!({"waitStateType": "MESSAGE", "messageName": "paid", "correlationKey": "17"});
        assert_eq!(waits(message, &[]), "for the message paid with the key 17");
        let signal = json!({"waitStateType": "SIGNAL", "signalName": "alarm"});
        assert_eq!(waits(signal, &[]), "for the signal alarm");
        let condition = json!({"waitStateType": "CONDITION", "expression": "=x > 10"});
        assert_eq!(waits(condition, &[]), "until x > 10");
    }

    #[test]
    fn boundary_events_are_not_described_as_waits() {
        let timer = json!({"waitStateType": "TIMER", "dueDate": 0});
        let message = |id| json!({"waitStateType": "MESSAGE", "messageName": "m", "eventId": id});
        for (element_type, details, expected) in [
            (
                "RECEIVE_TASK",
                timer.clone(),
                "time limit at 1970-01-01T00:00:00Z",
            ),
            (
                "EVENT_BASED_GATEWAY",
                timer,
                "waits for a timer, due at 1970-01-01T00:00:00Z",
            ),
            ("RECEIVE_TASK", message("own"), "waits for the message m"),
            (
                "RECEIVE_TASK",
                message("stop"),
                "listens for the message m (stop)",
            ),
        ] {
            let wait = json!({"elementId": "own", "elementType": element_type, "details": details});
            assert_eq!(described(&wait, &[]), expected);
        }
    }
}
