//! Finds the jobs and timers that the target defines differently, and replaces them on request.
//!
//! Expressions are compared as text, since their variables may have changed since they were
//! evaluated.
//!
//! **Absent on purpose**: the jobs of listeners, user tasks and ad-hoc sub-processes.

use skep_bpmn::model::{Header, Job, Number, Text, Timer, TimerSource, Trigger};
use skep_protocol::preview::{OutdatedWait, Place, Wait, WaitKind};
use skep_protocol::{Rejection, values};

use super::{Checked, Migration};
use crate::behaviours::incidents::{Step, Stop};
use crate::behaviours::timers::{self as timer_behaviour, Schedule};
use crate::behaviours::{jobs as job_behaviour, subscriptions};
use crate::instances::ElementInstance;
use crate::json::string;
use crate::processing::{Processing, Result};
use crate::tables::element_instances::ElementState;
use crate::tables::{jobs, timers};

/// What replaces the outdated job and timers of an element instance.
#[derive(Default)]
pub(super) struct Renewal {
    job: Option<values::Job>,
    /// By the id of the target event. Without a schedule, the target's timer is never due.
    timers: Vec<(String, Option<Schedule>)>,
}

/// Notes what is outdated for the preview. If it `renews`, evaluates the replacements.
pub(super) fn prepare(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
    renews: bool,
) -> Result<Checked<Renewal>> {
    let after = migration.become_of(before);
    let Some(after) = after.filter(|it| it.state == ElementState::Activated) else {
        return Ok(Ok(Renewal::default()));
    };
    let renewal = prepare_job(p, before, &after, renews).and_then(|job| {
        let timers = prepare_timers(p, migration, before, &after, renews)?;
        Ok(Renewal { job, timers })
    });
    match renewal {
        Ok(renewal) => Ok(Ok(renewal)),
        Err(Stop::State(error)) => Err(error),
        Err(Stop::Incident(failure)) => Ok(Err(Rejection::invalid_state(format!(
            "Expected to migrate process instance '{}' but the job or a timer of element '{}' cannot be renewed. \
             Correct the variables or the target process first: {}",
            before.process_instance_key,
            after.element().id,
            failure.message
        )))),
    }
}

/// Replaces the outdated job and timers of an element instance that is migrated.
pub(super) fn apply(p: &mut Processing, renewal: &Renewal, after: &ElementInstance) -> Result<()> {
    if let Some(job) = &renewal.job {
        job_behaviour::cancel_of(p, after)?;
        job_behaviour::create(p, after, job.clone())?;
    }
    for (event, schedule) in &renewal.timers {
        timer_behaviour::cancel_where(p, after.key, &|id| id == event)?;
        if let Some(schedule) = schedule {
            timer_behaviour::create(p, after, event, *schedule)?;
        }
    }
    Ok(())
}

fn prepare_job(
    p: &mut Processing,
    before: &ElementInstance,
    after: &ElementInstance,
    renews: bool,
) -> Step<Option<values::Job>> {
    let (Some(source), Some(target)) = (before.element().job(), after.element().job()) else {
        return Ok(None);
    };
    let job = jobs::get(p.txn, before.job_key)?.map(|stored| stored.job);
    let Some(job) = job.filter(|job| job.kind() == values::JobKind::BpmnElement) else {
        return Ok(None);
    };
    let differences = differences(&job, source, target);
    if differences.is_empty() {
        return Ok(None);
    }
    let outdated = OutdatedWait {
        wait: Wait {
            subject: job.job_type.to_string(),
            ..wait(WaitKind::Job, after)
        },
        differences,
        target_job_type: written(&target.job_type),
    };
    p.outdated.push((before.job_key, outdated));
    let renewed = renews.then(|| job_behaviour::prepare(p, after, target));
    renewed.transpose()
}

/// The job itself counts where it can: after an earlier migration, it may differ from its model.
fn differences(job: &values::Job, source: &Job, target: &Job) -> Vec<String> {
    let has_type = match target.job_type.as_static() {
        Some(job_type) => **job_type == *job.job_type,
        None => written(&source.job_type) == written(&target.job_type),
    };
    let has = |header: &Header| {
        let entry = format!("{}:{}", string(&header.key), string(&header.value));
        job.custom_headers.contains(&entry)
    };
    let is_surplus = |header: &Header| !target.headers.contains(header) && has(header);
    let has_headers = target.headers.iter().all(has) && !source.headers.iter().any(is_surplus);
    let has_retries = match (&source.retries, &target.retries) {
        (Number::Static(a), Number::Static(b)) => a == b,
        (Number::Expression(a), Number::Expression(b)) => a.source() == b.source(),
        _ => false,
    };
    let parts = [
        ("TYPE", has_type),
        ("HEADERS", has_headers),
        ("RETRIES", has_retries),
    ];
    let differing = parts.into_iter().filter(|(_, is_same)| !is_same);
    differing.map(|(name, _)| name.to_owned()).collect()
}

fn written(text: &Text) -> String {
    match text {
        Text::Static(text) => text.to_string(),
        Text::Expression(expression) => format!("={}", expression.source()),
    }
}

fn prepare_timers(
    p: &mut Processing,
    migration: &Migration,
    before: &ElementInstance,
    after: &ElementInstance,
    renews: bool,
) -> Step<Vec<(String, Option<Schedule>)>> {
    let mut renewed = Vec::new();
    for source in subscriptions::events(before) {
        let Some(event) = migration.target_of(source) else {
            continue;
        };
        let (Some(Trigger::Timer(was)), Some(Trigger::Timer(is))) =
            (source.trigger(), event.trigger())
        else {
            continue;
        };
        if is_same(was, is) {
            continue;
        }
        // An event that does not interrupt may have had its last timer.
        let mut open = timers::of_owner(p.txn, before.key)?.into_iter();
        let Some((key, timer)) = open.find(|(_, it)| *it.target_element_id == *source.id) else {
            continue;
        };
        let outdated = OutdatedWait {
            wait: Wait {
                due_date: timer.due_date,
                event_id: event.id.to_string(),
                event_name: event.name.as_deref().unwrap_or_default().to_owned(),
                ..wait(WaitKind::Timer, after)
            },
            differences: vec!["DEFINITION".to_owned()],
            target_job_type: String::new(),
        };
        p.outdated.push((key, outdated));
        if renews {
            let schedule = timer_behaviour::schedule(p, after.key, is)?;
            renewed.push((event.id.to_string(), schedule));
        }
    }
    Ok(renewed)
}

fn is_same(source: &Timer, target: &Timer) -> bool {
    fn same<T: PartialEq>(source: &TimerSource<T>, target: &TimerSource<T>) -> bool {
        match (source, target) {
            (TimerSource::Static(a), TimerSource::Static(b)) => a == b,
            (TimerSource::Expression(a), TimerSource::Expression(b)) => a.source() == b.source(),
            _ => false,
        }
    }
    match (source, target) {
        (Timer::Duration(a), Timer::Duration(b)) => same(a, b),
        (Timer::Date(a), Timer::Date(b)) => same(a, b),
        (Timer::Cycle(a), Timer::Cycle(b)) => same(a, b),
        _ => false,
    }
}

/// The preview completes its place.
fn wait(kind: WaitKind, instance: &ElementInstance) -> Wait {
    Wait {
        kind: kind.into(),
        place: Place {
            element_instance_key: instance.key.0,
            ..Place::default()
        },
        ..Wait::default()
    }
}
