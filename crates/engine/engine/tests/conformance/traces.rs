//! Traces: the spans in records, and the headers of jobs.

use std::collections::BTreeMap;

use proptest::prelude::*;
use skep_bpmn::builder::ProcessBuilder;
use skep_engine::{Context, Engine, EngineConfig, Input, Rules, TimeZone};
use skep_protocol::trace::{RecordSpan, Sampler, TraceContext};
use skep_protocol::{
    Command, FeatureLevel, JobIntent, Key, MessageIntent, PartitionId, Position,
    ProcessInstanceCreationIntent, Record, RecordValue, values,
};
use skep_state::Transaction;

use crate::harness::{Harness, START};
use crate::random::blocks::{block, processes};
use crate::random::steps::{apply, step};
use crate::random::{cases, run_to_the_end};
use crate::returns::{bring_back, taken};

const CALLER: &str = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
const OTHER: &str = "00-11111111111111112222222222222222-3333333333333333-01";

fn context(traceparent: &str) -> TraceContext {
    TraceContext::parse(traceparent, "vendor=1").unwrap()
}

fn rules() -> Rules {
    Rules {
        sampler: Some(Sampler::new(1.0, true)),
        ..Rules::default()
    }
}

/// The process `p` calls `called`, which has a task.
fn with_call(rules: Rules, header: &str) -> Harness {
    let mut harness = Harness::by_rules(rules);
    let called = ProcessBuilder::new("called").start();
    let called = called.service_task("task", "work").header(header, "own");
    harness.deploy(&called.end().xml());
    let caller = ProcessBuilder::new("p").start();
    let caller = caller.element("callActivity", "call", "");
    let caller = caller.extension(r#"<zeebe:calledElement processId="called"/>"#);
    harness.deploy(&caller.end().xml());
    harness
}

fn creation(traceparent: Option<&str>, variables: &str) -> Command {
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: variables.to_owned(),
        trace_parent: traceparent.map(|text| Box::new(context(text))),
        ..Default::default()
    };
    Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, creation)
}

fn publish(harness: &mut Harness, name: &str, traceparent: &str) {
    let message = values::Message {
        name: name.to_owned(),
        correlation_key: "k".to_owned(),
        time_to_live: 1_000,
        trace_parent: Some(Box::new(context(traceparent))),
        ..Default::default()
    };
    let command = Command::new(Key::NONE, MessageIntent::Publish, message);
    harness.ask(command).unwrap();
}

fn label(record: &Record) -> String {
    let subject = match &record.value {
        RecordValue::ProcessInstance(value) => &value.element_id,
        other => other.value_type().name(),
    };
    format!("{subject} {}", record.intent.name())
}

/// The spans in order, each with a label for its record.
fn spans(records: &[Record]) -> Vec<(String, RecordSpan)> {
    let span = |record: &Record| Some((label(record), *record.hierarchy.span.clone()?));
    records.iter().filter_map(span).collect()
}

/// The first span with this label, and its ancestors.
fn ancestry(harness: &Harness, label: &str) -> Vec<(String, RecordSpan)> {
    let all = spans(&harness.records);
    let first = all.iter().find(|one| one.0 == label);
    let parent = |child: &&(String, RecordSpan)| {
        let mut all = all.iter();
        all.find(|one| one.1.context.span_id == child.1.parent_id)
    };
    std::iter::successors(first, parent).cloned().collect()
}

fn activate(harness: &mut Harness) -> (Key, BTreeMap<String, String>) {
    let (key, job) = harness.activate("work", 1).remove(0);
    (key, serde_json::from_str(&job.custom_headers).unwrap())
}

#[test]
fn caller_leads_through_called_instances_to_the_worker() {
    let mut harness = with_call(rules(), "model");
    harness.ask(creation(Some(CALLER), "{}")).unwrap();
    harness.advance(10);
    let (job, headers) = activate(&mut harness);
    let longer = values::Job {
        timeout: 99_000,
        ..Default::default()
    };
    harness.advance(10);
    let updated = harness.report(job, JobIntent::UpdateTimeout, longer);
    updated.unwrap();
    harness.complete(job, "{}").unwrap();
    harness.assert_clean();

    let (labels, chain): (Vec<_>, Vec<_>) = ancestry(&harness, "JOB COMPLETED").into_iter().unzip();
    let expected = [
        "JOB COMPLETED",
        "task ELEMENT_COMPLETED",
        "called ELEMENT_COMPLETED",
        "call ELEMENT_COMPLETED",
        "p ELEMENT_COMPLETED",
        "p ELEMENT_ACTIVATING",
    ];
    assert_eq!(labels, expected);
    let starts: Vec<i64> = chain.iter().map(|span| span.started_at - START).collect();
    assert_eq!(starts, [10, 0, 0, 0, 0, 0]);
    assert_eq!(chain[5].parent_id, context(CALLER).span_id);
    assert_eq!(chain[0].context.trace_id(), context(CALLER).trace_id());
    assert_eq!(headers["traceparent"], chain[0].context.traceparent());
    assert_eq!(headers["tracestate"], "vendor=1");
    assert_eq!(headers["model"], "own");
}

#[test]
fn each_attempt_and_incident_has_a_span() {
    let mut harness = with_call(rules(), "model");
    let instance = harness.create("p", "{}");
    let mut given = vec![activate(&mut harness).1];
    harness.advance(60_000);
    for retries in [1, 0] {
        let (job, headers) = activate(&mut harness);
        given.push(headers);
        let failure = values::Job {
            retries,
            ..Default::default()
        };
        harness.report(job, JobIntent::Fail, failure).unwrap();
    }
    harness.cancel(instance).unwrap();

    let mut attempts = spans(&harness.records);
    attempts.retain(|(label, _)| label.starts_with("JOB"));
    let found = attempts.iter();
    let found = found.map(|(label, span)| (label.as_str(), span.context.traceparent()));
    let given = given.iter().map(|headers| headers["traceparent"].clone());
    let expected = ["JOB TIMED_OUT", "JOB FAILED", "JOB FAILED"].into_iter();
    assert_eq!(Vec::from_iter(found), Vec::from_iter(expected.zip(given)));
    assert_ne!(attempts[1].1.context, attempts[2].1.context);
    let incident = ancestry(&harness, "INCIDENT CREATED");
    assert_eq!(incident[1].0, "task ELEMENT_TERMINATED");
    assert_eq!(incident.last().unwrap().1.parent_id, 0);
}

/// Spans of running instances refer to ids that an earlier release has derived.
#[test]
fn derivation_of_span_ids_never_changes() {
    let mut harness = with_call(rules(), "model");
    harness.create("p", "{}");
    let stored = harness.element_instances().pop_first().unwrap().1;
    let salt = stored.given.unwrap().trace.unwrap().salt;
    let (job, headers) = activate(&mut harness);
    let mix = |number: u64| {
        let steps = [
            (30, 0xbf58_476d_1ce4_e5b9),
            (27, 0x94d0_49bb_1331_11eb),
            (31, 1),
        ];
        let step = |z: u64, (shift, factor): (u32, u64)| (z ^ (z >> shift)).wrapping_mul(factor);
        steps.into_iter().fold(number, step)
    };
    let expected = mix(mix(salt ^ job.0 as u64) ^ 1);
    assert_eq!(context(&headers["traceparent"]).span_id, expected);
}

#[test]
fn traceparent_of_the_model_is_kept() {
    let mut harness = with_call(rules(), "traceparent");
    harness.create("p", "{}");
    assert_eq!(activate(&mut harness).1["traceparent"], "own");
}

#[test]
fn variable_is_the_parent_unless_the_request_has_one() {
    let parent_with = |header, variable: &str| {
        let mut harness = with_call(rules(), "model");
        let variables = format!(r#"{{"traceparent":{variable}}}"#);
        harness.ask(creation(header, &variables)).unwrap();
        spans(&harness.records)[0].1.parent_id
    };
    let other = format!("\"{OTHER}\"");
    assert_eq!(parent_with(None, &other), context(OTHER).span_id);
    assert_eq!(parent_with(Some(CALLER), &other), context(CALLER).span_id);
    assert_eq!(parent_with(None, "\"00-invalid\""), 0);
    assert_eq!(parent_with(None, "[1]"), 0);
}

#[test]
fn instance_that_is_not_traced_changes_nothing() {
    let run = |rules, traceparent| {
        let mut harness = with_call(rules, "model");
        harness.ask(creation(traceparent, "{}")).unwrap();
        let (job, headers) = activate(&mut harness);
        let state = harness.content(0..=u8::MAX);
        harness.complete(job, "{}").unwrap();
        (harness.records, state, headers)
    };
    let plain = run(Rules::default(), None);
    assert_eq!(run(Rules::default(), Some(CALLER)), plain);
    let unsampled = CALLER.replace("-01", "-00");
    assert_eq!(run(rules(), Some(&unsampled)), plain);

    let (mut with, mut without) = (Harness::new(), Harness::new());
    publish(&mut with, "m", CALLER);
    without.publish("m", "k", "");
    assert_eq!(with.records, without.records);
    assert_eq!(with.content(0..=u8::MAX), without.content(0..=u8::MAX));
}

#[test]
fn ids_depend_on_the_seed() {
    let harness = with_call(rules(), "model");
    let first_span = |traceparent, seed| {
        let mut engine = Engine::new(EngineConfig {
            partition: PartitionId(1),
            partition_count: 1,
            message_partitions: 1,
            time_zone: TimeZone::UTC,
            controls_clock: false,
            rules: rules(),
            has_unique_business_ids: false,
        });
        let context = Context {
            time: START,
            seed,
            first_position: Position(1_000),
            key_floor: 0,
            feature_level: FeatureLevel::LATEST,
            runaway: None,
            is_long_chain: false,
        };
        let input = Input::Client {
            command: creation(traceparent, "{}"),
            request: None,
        };
        let outcome = engine.process(input, &mut Transaction::new(harness.state()), &context);
        let spans = spans(&outcome.unwrap().records);
        spans.first().map(|(_, span)| span.context.clone())
    };
    let in_two_clusters = |parent| [1, 2].map(|seed| first_span(parent, seed).unwrap());
    let [one, other] = in_two_clusters(None);
    assert_ne!(one.trace_id(), other.trace_id());
    let [one, other] = in_two_clusters(Some(CALLER));
    assert_ne!(one.span_id, other.span_id);
}

#[test]
fn message_is_the_parent_of_a_start_and_a_link_of_a_catch() {
    let mut harness = Harness::by_rules(rules());
    let process = ProcessBuilder::new("p").message_start("start", "first");
    harness.deploy(&process.message_catch("wait", "next", "=\"k\"").end().xml());
    publish(&mut harness, "next", OTHER);
    publish(&mut harness, "first", CALLER);

    let received = "PROCESS_MESSAGE_SUBSCRIPTION CORRELATED";
    let chain = ancestry(&harness, received);
    assert_eq!(chain[1].0, "wait ELEMENT_COMPLETED");
    assert_eq!(chain[3].1.parent_id, context(CALLER).span_id);
    let record = harness.records.iter().find(|it| label(it) == received);
    let RecordValue::ProcessMessageSubscription(value) = &record.unwrap().value else {
        panic!("{record:?}");
    };
    assert_eq!(value.trace_parent.as_deref(), Some(&context(OTHER)));
}

#[test]
fn restored_instance_begins_a_new_trace() {
    let mut harness = with_call(rules(), "model");
    harness.ask(creation(Some(CALLER), "{}")).unwrap();
    activate(&mut harness);
    let instance = harness.key_of("p");
    let past = taken(&harness, instance);
    harness.cancel(instance).unwrap();
    harness.advance(10);
    bring_back(&mut harness, &past).unwrap();
    harness.work("work", "{}");

    let chain = ancestry(&harness, "JOB COMPLETED");
    assert_eq!((chain.len(), chain[5].1.parent_id), (6, 0));
    for (_, span) in chain {
        assert_ne!(span.context.trace_id(), context(CALLER).trace_id());
        assert_eq!(span.started_at, START + 10);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(cases()))]

    #[test]
    fn spans_of_random_processes_form_one_tree(
        block in block(),
        steps in prop::collection::vec((step(), -1i64..2), 0..12),
    ) {
        let mut harness = Harness::by_rules(rules());
        let processes = processes(&block);
        for process in &processes {
            harness.deploy(process);
        }
        let process = processes.last().unwrap();
        harness.deploy(&process.replace("targetNamespace", "name=\"other\" targetNamespace"));
        let instance = crate::random::create(&mut harness, None);
        for (step, n) in &steps {
            apply(&mut harness, step, *n);
        }
        if !run_to_the_end(&mut harness) {
            let _ = harness.cancel(instance);
            prop_assert!(run_to_the_end(&mut harness));
        }
        let all = spans(&harness.records);
        let by_id = all.iter().map(|(_, span)| (span.context.span_id, span));
        let by_id: BTreeMap<u64, &RecordSpan> = by_id.collect();
        prop_assert_eq!(by_id.len(), all.len());
        let is_end = |label: &str| label.ends_with("ELEMENT_COMPLETED") || label.ends_with("ELEMENT_TERMINATED");
        let ends = harness.records.iter().filter(|record| is_end(&label(record)));
        prop_assert_eq!(all.iter().filter(|one| is_end(&one.0)).count(), ends.count());
        for (label, span) in &all[1..] {
            let parent = by_id.get(&span.parent_id);
            let parent = parent.filter(|parent| (START..=span.started_at).contains(&parent.started_at));
            prop_assert_eq!(parent.map(|it| it.context.trace_id()), Some(span.context.trace_id()), "{}", label);
        }
    }
}
