//! Jobs of elements: creates, changes and cancels them.

use skep_bpmn::model::{ExecutionListener, Header, Job as JobModel, ListenerEvent, Number, Text};
use skep_protocol::values::{JobKind, JobListenerEventType};
use skep_protocol::{JobIntent, Key, Name, Tenant, values};

use crate::JobGroup;
use crate::behaviours::incidents::{self, Failure, Step};
use crate::behaviours::{agents, expressions, linked_resources, secrets};
use crate::instances::ElementInstance;
use crate::json::{Document, ObjectBuilder, string};
use crate::processing::{Processing, Result};
use crate::tables::jobs::{self, JobState, Place, ProcessQueue, Queue, StoredJob};

/// Evaluates the expressions of an element's job.
pub(crate) fn prepare(
    p: &mut Processing,
    instance: &ElementInstance,
    model: &JobModel,
) -> Step<values::Job> {
    let mut job = prepare_from(p, instance, &model.job_type, &model.retries, &model.headers)?;
    job.priority = priority(p, instance, model.priority.as_ref())?;
    let mut reserved = Vec::new();
    if !model.linked_resources.is_empty() {
        let links = linked_resources::header(p, instance, &model.linked_resources)?;
        reserved.push((linked_resources::HEADER, links));
    }
    reserved.extend(agent_header(instance));
    if !reserved.is_empty() {
        job.custom_headers = headers_with(&model.headers, &reserved);
    }
    job.secret_references = secrets::of_job(p, instance)?;
    Ok(job)
}

fn agent_header(instance: &ElementInstance) -> Option<(&'static str, String)> {
    instance.element().job()?.agent_type.as_ref()?;
    let key = values::agent_definition_key(instance.process.key.0, &instance.element().id);
    Some(("io.camunda.zeebe:agentDefinitionKey", key.to_string()))
}

/// The priority of an element's job: its own, or that of its process.
pub(crate) fn priority(
    p: &mut Processing,
    instance: &ElementInstance,
    own: Option<&Number>,
) -> Step<i32> {
    match own.or(instance.process.job_priority.as_ref()) {
        Some(priority) => expressions::integer(p, instance.key, priority),
        None => Ok(0),
    }
}

/// Evaluates the expressions of an execution listener's job.
pub(crate) fn prepare_listener(
    p: &mut Processing,
    instance: &ElementInstance,
    listener: &ExecutionListener,
) -> Step<values::Job> {
    let mut headers = listener.headers.clone();
    let is_own = |header: &&Header| listener.headers.iter().any(|own| own.key == header.key);
    let of_element = instance.element().headers().iter();
    headers.extend(of_element.filter(|header| !is_own(header)).cloned());
    headers.extend(agent_header(instance).map(|(key, value)| Header {
        key: key.into(),
        value: value.into(),
    }));
    let (job_type, retries) = (&listener.job_type, &listener.retries);
    let job = prepare_from(p, instance, job_type, retries, &headers)?;
    let event = match listener.event {
        ListenerEvent::Start => JobListenerEventType::Start,
        ListenerEvent::End => JobListenerEventType::End,
        ListenerEvent::BeforeAll => JobListenerEventType::BeforeAll,
        ListenerEvent::Cancel => JobListenerEventType::Cancel,
    };
    Ok(values::Job {
        kind: JobKind::ExecutionListener.into(),
        listener_event_type: event.into(),
        ..job
    })
}

fn prepare_from(
    p: &mut Processing,
    instance: &ElementInstance,
    job_type: &Text,
    retries: &Number,
    headers: &[Header],
) -> Step<values::Job> {
    let job_type = self::job_type(p, instance, job_type)?;
    let retries = expressions::number(p, instance.key, retries)?;
    let headers = headers_document(headers);
    Ok(of_element(instance, (&job_type).into(), retries, headers))
}

/// Evaluates the type of a job.
pub(crate) fn job_type(
    p: &mut Processing,
    instance: &ElementInstance,
    text: &Text,
) -> Step<std::sync::Arc<str>> {
    let job_type = expressions::name(p, instance.key, "job type", text)?;
    if job_type.trim().is_empty() {
        return Err(Failure::extract_value(
            "Expected a job type, but its expression gives an empty text, for which no worker can ask.",
        ));
    }
    Ok(job_type)
}

/// The job record for an element instance.
pub(crate) fn of_element(
    instance: &ElementInstance,
    job_type: Name,
    retries: i32,
    custom_headers: String,
) -> values::Job {
    values::Job {
        job_type,
        retries,
        deadline: -1,
        recurring_time: -1,
        custom_headers,
        element_id: (&instance.element().id).into(),
        element_instance_key: instance.key.0,
        process_instance_key: instance.process_instance_key.0,
        bpmn_process_id: (&instance.process.id).into(),
        process_definition_version: instance.process.version,
        process_definition_key: instance.process.key.0,
        tags: instance.tags(),
        tenant: instance.process.tenant.stored().into(),
        business_id: instance.business_id(),
        ..values::Job::default()
    }
}

/// Tells workers the first key of a root instance that continues under a new one.
pub(crate) fn add_original_key(instance: &ElementInstance, job: &mut values::Job) {
    const HEADER: &str = "io.skep:originalInstanceKey";
    let Some(given) = instance.given.as_ref().filter(|it| it.original_key > 0) else {
        return;
    };
    let mut headers = ObjectBuilder::new();
    for (name, value) in Document::parse(&job.custom_headers)
        .unwrap_or_default()
        .entries
    {
        if name != HEADER {
            headers.entry(&name, &value);
        }
    }
    headers.entry(HEADER, &string(&given.original_key.to_string()));
    job.custom_headers = headers.finish();
}

/// Writes JOB CREATED.
pub(crate) fn create(
    p: &mut Processing,
    instance: &ElementInstance,
    mut job: values::Job,
) -> Result<()> {
    let key = p.next_key()?;
    add_original_key(instance, &mut job);
    let stored = StoredJob {
        state: JobState::Activatable.into(),
        job,
        is_skipped: false,
        is_first_lease: false,
    };
    jobs::create(p.txn, key, &stored);
    p.instances
        .change(instance.key, |instance| instance.job_key = key);
    announce(p, &stored.job);
    if Queue::of(&stored.job) != Queue::Usual || !stored.job.tenant.is_empty() {
        waits(p, key, &stored);
    }
    p.event(key, JobIntent::Created, stored.job);
    Ok(())
}

/// Notifies workers of a job that is back in its queue.
pub(crate) fn is_back(p: &mut Processing, key: Key, stored: &StoredJob) {
    announce(p, &stored.job);
    waits(p, key, stored);
}

/// Lets the next search find a job that is back in its queue, or new in one that is not in the order
/// of keys.
fn waits(p: &mut Processing, key: Key, stored: &StoredJob) {
    let job = &stored.job;
    if let Some(queue) = ProcessQueue::of(stored) {
        if let Some(fronts) = p.remembered.process_fronts(&job.job_type) {
            let of_tenant = fronts.entry(Tenant::from_stored(&job.tenant)).or_default();
            let front = of_tenant.entry(queue).or_insert(Place::LAST);
            *front = Place::of(key, job).min(*front);
        }
        return;
    }
    let queue = Queue::of(job);
    let of_type = queue.of_type(&job.job_type);
    match queue {
        Queue::Usual => p.remembered.is_back(&of_type, key),
        Queue::Prioritized | Queue::Leased => {
            p.remembered.is_ranked(&of_type, Place::of(key, job));
        }
    }
}

/// Custom headers as a JSON object.
pub(crate) fn headers_document(headers: &[Header]) -> String {
    match headers.is_empty() {
        true => String::new(),
        false => headers_with(headers, &[]),
    }
}

/// Custom headers, and those that the engine adds.
fn headers_with(headers: &[Header], reserved: &[(&str, String)]) -> String {
    let mut object = ObjectBuilder::new();
    for header in headers {
        object.entry(&header.key, &string(&header.value));
    }
    for (name, value) in reserved {
        object.entry(name, &string(value));
    }
    object.finish()
}

/// Notifies workers of an available job.
fn announce(p: &mut Processing, job: &values::Job) {
    let group = JobGroup {
        job_type: job.job_type.clone(),
        tenant: Tenant::from_stored(&job.tenant),
        process_id: job.bpmn_process_id.clone(),
    };
    if !p.outcome.jobs_available.contains(&group) {
        p.outcome.jobs_available.push(group);
    }
}

/// Stores a changed job.
pub(crate) fn change(p: &mut Processing, key: Key, before: &StoredJob, after: &StoredJob) {
    jobs::update(p.txn, key, before, after);
    if after.state() != JobState::Activatable {
        return;
    }
    // After a migration to another process, other workers may get it.
    if before.state() != JobState::Activatable
        || before.job.bpmn_process_id != after.job.bpmn_process_id
    {
        is_back(p, key, after);
    } else if before.job.priority != after.job.priority || before.is_skipped != after.is_skipped {
        waits(p, key, after);
    }
}

/// Writes JOB CANCELED for the job of an element instance that ends.
pub(crate) fn cancel_of(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    cancel(p, instance, false)
}

/// Writes JOB CANCELED for a job that a migration replaces by a user task.
pub(crate) fn cancel_for_user_task(p: &mut Processing, instance: &ElementInstance) -> Result<()> {
    cancel(p, instance, true)
}

fn cancel(p: &mut Processing, instance: &ElementInstance, is_migration: bool) -> Result<()> {
    let key = instance.job_key;
    if !key.is_some() {
        return Ok(());
    }
    if let Some(stored) = jobs::get(p.txn, key)? {
        jobs::delete(p.txn, key, &stored);
        agents::job_ended(p, &stored.job, false)?;
        let mut job = stored.job;
        job.is_user_task_migration = is_migration;
        p.event(key, JobIntent::Canceled, job);
        incidents::resolve_of(p, key)?;
    }
    p.instances
        .change(instance.key, |instance| instance.job_key = Key::NONE);
    Ok(())
}
