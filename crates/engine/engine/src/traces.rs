//! Traces of process instances: sampling, the ids of spans, and the headers of jobs.
//!
//! **Invariants**
//! - Nothing is stored, recorded or added to a job for an instance that is not sampled.
//! - A record has the whole span that ends with it, so that an exporter needs no state.
//! - A span id follows from the stored trace and a key, so that every leader finds the same.

use skep_protocol::trace::{RecordSpan, TRACEPARENT, TRACESTATE, TraceContext};
use skep_protocol::{
    IncidentIntent, Intent, JobIntent, Key, ProcessInstanceIntent,
    ProcessMessageSubscriptionIntent, Record, RecordType, RecordValue, values,
};

use crate::instances::ElementInstance;
use crate::json::{Document, ObjectBuilder, string};
use crate::processing::{Processing, Result};
use crate::tables::element_instances::{self, Given, Trace};

/// The part of a root process instance's key that stands for the span of its start.
const START: u32 = 1;

/// Whether new instances may be traced.
pub(crate) fn is_on(p: &Processing) -> bool {
    p.config.rules.sampler.is_some()
}

/// The context of a message's sender, if it has to be kept.
pub(crate) fn kept(
    p: &Processing,
    sender: &Option<Box<TraceContext>>,
) -> Option<Box<TraceContext>> {
    sender.as_ref().filter(|_| is_on(p)).cloned()
}

/// The context in the variables with which an instance is created.
pub(crate) fn in_document(variables: &Document) -> Option<TraceContext> {
    let text = |name: &str| {
        let (_, json) = variables.entries.iter().find(|entry| entry.0 == name)?;
        serde_json::from_str::<String>(json).ok()
    };
    TraceContext::parse(&text(TRACEPARENT)?, &text(TRACESTATE).unwrap_or_default())
}

/// The same for variables that are not parsed yet.
pub(crate) fn in_text(variables: &str) -> Option<TraceContext> {
    let mentioned = variables.contains(TRACEPARENT).then_some(variables)?;
    in_document(&Document::parse(mentioned).ok()?)
}

/// The trace of a new root process instance; `None` if it is not sampled.
pub(crate) fn sample(
    p: &Processing,
    instance: Key,
    parent: impl FnOnce() -> Option<TraceContext>,
) -> Option<Trace> {
    let sampler = p.config.rules.sampler.filter(|_| is_on(p))?;
    // Keys repeat in other clusters. The hash hides the seed, which expressions use too.
    let inputs = [p.context.seed, instance.0 as u64, p.now() as u64].map(u64::to_le_bytes);
    let hash = blake3::hash(inputs.as_flattened());
    let (words, _) = hash.as_bytes().as_chunks();
    let random = |at: usize| u64::from_le_bytes(words[at]).max(1);
    let parent = parent().unwrap_or_else(|| TraceContext {
        trace_high: random(0),
        trace_low: random(1),
        ..TraceContext::default()
    });
    let salt = random(2);
    sampler.samples(&parent).then_some(Trace { parent, salt })
}

/// Adds the trace of a new root process instance to what its client has given, if it is sampled.
pub(crate) fn with_trace(given: Option<Given>, trace: Option<Trace>) -> Option<Given> {
    match trace {
        Some(_) => Some(Given {
            trace,
            ..given.unwrap_or_default()
        }),
        None => given,
    }
}

/// Notes when a new element instance began, if it is traced.
pub(crate) fn note_start(p: &Processing, instance: &mut ElementInstance) {
    if instance.trace().is_some() {
        instance.started_at = p.now();
    }
}

/// The span of a key. `part` tells apart several spans of one key.
fn context(trace: &Trace, key: Key, part: u32) -> TraceContext {
    TraceContext {
        span_id: span_id(trace, key, part),
        is_sampled: true,
        ..trace.parent.clone()
    }
}

fn span_id(trace: &Trace, key: Key, part: u32) -> u64 {
    // The finaliser of SplitMix64, which gives another result for each input.
    let mix = |mut z: u64| {
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    };
    mix(mix(trace.salt ^ key.0 as u64) ^ u64::from(part)).max(1)
}

/// Begins the span of an activation. Returns the job's headers for its worker, if they differ from
/// the stored ones. A `traceparent` of the model is kept.
pub(crate) fn begin_attempt(
    p: &Processing,
    element: &ElementInstance,
    key: Key,
    job: &mut values::Job,
) -> Option<String> {
    let trace = element.trace()?;
    // Also while tracing is off, or a later span would get the start of an earlier attempt.
    job.attempt = job.attempt.saturating_add(1);
    job.activated_at = p.now();
    let own = Document::parse(&job.custom_headers).ok()?;
    let has = |name: &str| own.entries.iter().any(|entry| entry.0 == name);
    if !is_on(p) || has(TRACEPARENT) {
        return None;
    }
    let mut headers = ObjectBuilder::new();
    for (name, value) in &own.entries {
        headers.entry(name, value);
    }
    let attempt = context(trace, key, job.attempt);
    headers.entry(TRACEPARENT, &format!("\"{}\"", attempt.traceparent()));
    if !attempt.state.is_empty() && !has(TRACESTATE) {
        headers.entry(TRACESTATE, &string(&attempt.state));
    }
    Some(headers.finish())
}

/// The span that ends with a record that is being written.
pub(crate) fn span_of(p: &Processing, record: &Record) -> Result<Option<Box<RecordSpan>>> {
    use JobIntent::{Canceled, Completed, ErrorThrown, Failed, TimedOut, Yielded};
    use RecordValue as V;
    if record.record_type != RecordType::Event || !is_on(p) {
        return Ok(None);
    }
    let (element, key, part, started_at) = match (record.intent, &record.value) {
        (Intent::ProcessInstance(intent), _) => {
            let instance = p.instances.loaded(record.key);
            return Ok(instance.and_then(|instance| of_element(instance, intent)));
        }
        (
            Intent::Job(Completed | Failed | ErrorThrown | TimedOut | Yielded | Canceled),
            V::Job(job),
        ) if job.attempt > 0 && job.deadline >= 0 => (
            job.element_instance_key,
            record.key,
            job.attempt,
            job.activated_at,
        ),
        (Intent::Incident(IncidentIntent::Created), V::Incident(incident)) => {
            (incident.element_instance_key, record.key, 0, p.now())
        }
        (
            Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlated),
            V::ProcessMessageSubscription(received),
        ) if received.trace_parent.is_some() => {
            // A subscription can get many messages, and a message reach many subscriptions.
            let part = record.key.counter() as u32 | 1 << 31;
            let message = Key(received.message_key);
            (received.element_instance_key, message, part, p.now())
        }
        _ => return Ok(None),
    };
    let element = Key(element);
    let span = |trace: &Trace| {
        Box::new(RecordSpan {
            context: context(trace, key, part),
            parent_id: span_id(trace, element, 0),
            started_at,
        })
    };
    // The process of a banned instance must not be compiled.
    Ok(match p.instances.loaded(element) {
        Some(instance) => instance.trace().map(span),
        None => element_instances::get(p.txn, element)?
            .and_then(|stored| stored.given?.trace.as_ref().map(span)),
    })
}

/// The span of an element instance that ends. A root process instance has a short one at its start
/// too, which is its parent, so that the trace has a root while the instance runs.
fn of_element(
    instance: &ElementInstance,
    intent: ProcessInstanceIntent,
) -> Option<Box<RecordSpan>> {
    use ProcessInstanceIntent::{ElementActivating, ElementCompleted, ElementTerminated};
    let (trace, key) = (instance.trace()?, instance.key);
    let parents = [
        instance.flow_scope_key,
        instance.parent_element_instance_key,
    ];
    let (part, parent_id) = match (intent, parents.into_iter().find(|key| key.is_some())) {
        (ElementActivating, None) => (START, trace.parent.span_id),
        (ElementCompleted | ElementTerminated, None) => (0, span_id(trace, key, START)),
        (ElementCompleted | ElementTerminated, Some(parent)) => (0, span_id(trace, parent, 0)),
        _ => return None,
    };
    Some(Box::new(RecordSpan {
        context: context(trace, key, part),
        parent_id,
        started_at: instance.started_at,
    }))
}
