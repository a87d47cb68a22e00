//! Turns records into spans: their names, attributes and status.
//!
//! **Invariant**: texts come only from the model's ids, the tenant, the worker's name and
//! enumerations. Every other text can be the result of an expression, or quote a variable.

use prost::Message;
use skep_exporter::Exported;
use skep_protocol::trace::RecordSpan;
use skep_protocol::values::{self, BpmnElementType, JobKind};
use skep_protocol::{
    IncidentIntent, Intent, JobIntent, Key, ProcessInstanceIntent,
    ProcessMessageSubscriptionIntent, RecordValue,
};

use crate::otlp::{self, KeyValue, Link, Span, Status};

/// Whether a span can end with an event of this intent.
pub(crate) const fn ends_span(intent: Intent) -> bool {
    use JobIntent::{Canceled, Completed, ErrorThrown, Failed, TimedOut, Yielded};
    use ProcessInstanceIntent::{ElementActivating, ElementCompleted, ElementTerminated};
    matches!(
        intent,
        Intent::ProcessInstance(ElementActivating | ElementCompleted | ElementTerminated)
            | Intent::Job(Completed | Failed | ErrorThrown | TimedOut | Yielded | Canceled)
            | Intent::Incident(IncidentIntent::Created)
            | Intent::ProcessMessageSubscription(ProcessMessageSubscriptionIntent::Correlated)
    )
}

/// Builds one span after another in the same memory.
#[derive(Default)]
pub(crate) struct SpanBuilder(Span);

impl SpanBuilder {
    /// The span that ends with a record, if there is one.
    pub fn build(&mut self, exported: &Exported<'_>) -> Option<&Span> {
        let record = exported.record;
        self.begin(record.hierarchy.span.as_ref()?, exported.timestamp);
        match (record.intent, &record.value) {
            (Intent::ProcessInstance(intent), RecordValue::ProcessInstance(value)) => {
                self.element(record.key, intent, value);
            }
            (Intent::Job(intent), RecordValue::Job(job)) => self.attempt(record.key, intent, job),
            (_, RecordValue::Incident(incident)) => self.incident(record.key, incident),
            (_, RecordValue::ProcessMessageSubscription(received)) => self.message(received),
            _ => return None,
        }
        if !record.tenant.is_default() {
            self.text("skep.tenant.id", record.tenant.id());
        }
        Some(&self.0)
    }

    fn begin(&mut self, recorded: &RecordSpan, end: i64) {
        let nanoseconds = |time: i64| u64::try_from(time).unwrap_or(0).saturating_mul(1_000_000);
        let (span, context) = (&mut self.0, &recorded.context);
        span.clear();
        span.trace_id.extend(context.trace_id().to_be_bytes());
        span.span_id.extend(context.span_id.to_be_bytes());
        span.trace_state.push_str(&context.state);
        if recorded.parent_id != 0 {
            span.parent_span_id.extend(recorded.parent_id.to_be_bytes());
        }
        span.start_time_unix_nano = nanoseconds(recorded.started_at);
        // Clients may set the clock back.
        span.end_time_unix_nano = nanoseconds(end.max(recorded.started_at));
    }

    fn element(
        &mut self,
        key: Key,
        intent: ProcessInstanceIntent,
        value: &values::ProcessInstance,
    ) {
        let is_process = value.element_type() == BpmnElementType::Process;
        match intent {
            ProcessInstanceIntent::ElementActivating => {
                self.name(otlp::KIND_SERVER, "start ", &value.bpmn_process_id);
            }
            _ if is_process => self.name(otlp::KIND_INTERNAL, "process ", &value.bpmn_process_id),
            _ => self.name(otlp::KIND_INTERNAL, "", &value.element_id),
        }
        self.instance(&value.bpmn_process_id, value.process_instance_key);
        if is_process {
            self.number("skep.process.version", value.version.into());
        } else {
            self.text("skep.element.id", &value.element_id);
            self.text("skep.element.type", value.element_type().name());
            self.key("skep.element.key", key.0);
        }
        if intent == ProcessInstanceIntent::ElementTerminated {
            self.text("skep.outcome", "TERMINATED");
        }
    }

    fn attempt(&mut self, key: Key, intent: JobIntent, job: &values::Job) {
        self.name(otlp::KIND_PRODUCER, "job ", &job.element_id);
        self.instance(&job.bpmn_process_id, job.process_instance_key);
        self.text("skep.element.id", &job.element_id);
        self.key("skep.job.key", key.0);
        self.number("skep.job.attempt", job.attempt.into());
        self.text("skep.job.worker", &job.worker);
        if job.kind() != JobKind::BpmnElement {
            self.text("skep.job.kind", job.kind().name());
        }
        let outcome = Intent::Job(intent).name();
        if intent != JobIntent::Completed {
            self.text("skep.outcome", outcome);
        }
        // A thrown error is a path of the model. One that nothing catches raises an incident.
        if matches!(intent, JobIntent::Failed | JobIntent::TimedOut) {
            self.fail(outcome);
        }
    }

    fn incident(&mut self, key: Key, incident: &values::Incident) {
        self.name(otlp::KIND_INTERNAL, "incident ", &incident.element_id);
        self.instance(&incident.bpmn_process_id, incident.process_instance_key);
        self.text("skep.element.id", &incident.element_id);
        self.key("skep.incident.key", key.0);
        self.fail(incident.error_type().name());
    }

    fn message(&mut self, received: &values::ProcessMessageSubscription) {
        self.name(otlp::KIND_CONSUMER, "message ", &received.element_id);
        self.instance(&received.bpmn_process_id, received.process_instance_key);
        self.text("skep.element.id", &received.element_id);
        self.key("skep.message.key", received.message_key);
        let sender = received.trace_parent.as_ref().map(|sender| Link {
            trace_id: sender.trace_id().to_be_bytes().to_vec(),
            span_id: sender.span_id.to_be_bytes().to_vec(),
            trace_state: sender.state.clone(),
        });
        self.0.links.extend(sender);
    }

    fn name(&mut self, kind: i32, prefix: &str, id: &str) {
        self.0.kind = kind;
        self.0.name.extend([prefix, id]);
    }

    fn instance(&mut self, process_id: &str, key: i64) {
        self.text("skep.process.id", process_id);
        self.key("skep.instance.key", key);
    }

    fn fail(&mut self, error_type: &'static str) {
        self.text("error.type", error_type);
        self.0.status = Some(Status {
            message: error_type.to_owned(),
            code: otlp::STATUS_ERROR,
        });
    }

    fn text(&mut self, name: &'static str, text: &str) {
        if !text.is_empty() {
            self.0.attributes.push(KeyValue::text(name, text));
        }
    }

    /// Keys are texts, because viewers written in JavaScript round large numbers.
    fn key(&mut self, name: &'static str, key: i64) {
        self.text(name, itoa::Buffer::new().format(key));
    }

    fn number(&mut self, name: &'static str, number: i64) {
        self.0.attributes.push(KeyValue::number(name, number));
    }
}
