//! Ad-hoc sub-processes in which a job worker decides (30.11).

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::values::{ActivateElement, IncidentErrorType, JobKind, JobResult};
use skep_protocol::{JobIntent, Key, RejectionType, ResponseResult, values};

use crate::ad_hoc::{INNER, activate, element, tasks};
use crate::harness::Harness;
use crate::helpers::{created, refusal, values_of};

/// An ad-hoc sub-process with three tasks, for whose worker the jobs of type `think` are.
fn led() -> ProcessBuilder {
    let worker = r#"<zeebe:taskDefinition type="think"/><zeebe:taskHeaders><zeebe:header key="model" value="m"/></zeebe:taskHeaders>"#;
    let open = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", "");
    tasks(open).leave().extension(worker)
}

fn decision(elements: &[ActivateElement], is_fulfilled: bool, cancels: bool) -> JobResult {
    JobResult {
        is_ad_hoc: true,
        activate_elements: elements.to_vec(),
        is_completion_condition_fulfilled: is_fulfilled,
        is_cancel_remaining_instances: cancels,
        ..Default::default()
    }
}

fn decide(harness: &mut Harness, job: Key, variables: &str, result: JobResult) -> ResponseResult {
    let value = values::Job {
        variables: variables.to_owned(),
        result: Some(Box::new(result)),
        ..Default::default()
    };
    harness.report(job, JobIntent::Complete, value)
}

/// The worker's next decision.
fn think(harness: &mut Harness, result: JobResult) {
    let job = harness.job("think");
    decide(harness, job, "{}", result).unwrap();
}

#[test]
fn the_worker_is_asked_at_the_beginning_and_after_each_part() {
    let (mut harness, instance) = created(&led(), r#"{"goal":"rain"}"#);
    let (job, value) = harness.activate("think", 1).remove(0);
    assert_eq!((value.kind(), value.retries), (JobKind::AdHocSubProcess, 3));
    assert_eq!(value.element_instance_key, harness.key_of("desk").0);
    assert_eq!(value.custom_headers, r#"{"model":"m"}"#);
    for part in [
        r#""goal":"rain""#,
        r#""adHocSubProcessElements":[{"elementId":"a"}"#,
    ] {
        assert!(value.variables.contains(part), "{}", value.variables);
    }
    let chosen = [element("b", r#"{"town":"Graz"}"#)];
    decide(
        &mut harness,
        job,
        r#"{"memory":1}"#,
        decision(&chosen, false, false),
    )
    .unwrap();
    assert!(harness.activate("think", 1).is_empty());
    let (tool, value) = harness.activate("b", 1).remove(0);
    assert!(value.variables.contains(r#""town":"Graz""#));
    harness.complete(tool, "{}").unwrap();
    let (job, value) = harness.activate("think", 1).remove(0);
    assert!(!value.variables.contains("town") && value.variables.contains(r#""memory":1"#));
    decide(&mut harness, job, "{}", decision(&[], true, false)).unwrap();
    assert!(harness.happened("p COMPLETED"));
    assert_eq!(harness.count(&format!("{INNER} COMPLETED")), 1);
    // What the worker has remembered reaches the instance, but not what it gave to an element.
    let variables: Vec<values::Variable> =
        values_of(&harness, skep_protocol::VariableIntent::Created);
    let names = variables.iter().filter(|it| it.scope_key == instance.0);
    assert_eq!(
        names.map(|it| it.name.as_str()).collect::<Vec<_>>(),
        ["goal", "memory"]
    );
    harness.assert_clean();
}

#[test]
fn a_worker_gives_a_business_id_with_its_decision() {
    let (mut harness, _) = created(&led(), "{}");
    let value = values::Job {
        business_id: "order-7".to_owned(),
        result: Some(Box::new(decision(&[element("a", "")], false, false))),
        ..Default::default()
    };
    let job = harness.job("think");
    harness.report(job, JobIntent::Complete, value).unwrap();
    assert_eq!(harness.activate("a", 1)[0].1.business_id, "order-7");
}

#[test]
fn there_is_one_job_at_a_time() {
    let (mut harness, _) = created(&led(), "{}");
    let both = [element("a", ""), element("a", ""), element("b", "")];
    think(&mut harness, decision(&both, false, false));
    for (job, _) in harness.activate("a", 2) {
        harness.complete(job, "{}").unwrap();
    }
    assert_eq!(harness.events(JobIntent::Canceled).len(), 1);
    let late = harness.job("think");
    harness.work("b", "{}");
    let answer = decide(&mut harness, late, "{}", decision(&[], true, false));
    assert_eq!(refusal(answer).0, RejectionType::NotFound);
    think(&mut harness, decision(&[], true, false));
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_worker_that_is_done_cancels_the_rest_or_waits() {
    for cancels in [true, false] {
        let (mut harness, _) = created(&led(), "{}");
        let both = [element("a", ""), element("b", "")];
        think(&mut harness, decision(&both, false, false));
        harness.work("a", "{}");
        think(&mut harness, decision(&[], true, cancels));
        assert_eq!(harness.happened("b TERMINATED"), cancels);
        if !cancels {
            assert!(!harness.happened("desk COMPLETING"));
            harness.work("b", "{}");
            assert!(harness.activate("think", 1).is_empty());
        }
        assert!(harness.happened("p COMPLETED"));
        harness.assert_clean();
    }
}

#[test]
fn a_worker_can_replace_what_runs() {
    let (mut harness, _) = created(&led(), "{}");
    think(&mut harness, decision(&[element("a", "")], false, false));
    let desk = harness.key_of("desk");
    activate(&mut harness, desk, &[element("c", "")], false).unwrap();
    harness.work("c", "{}");
    think(&mut harness, decision(&[element("b", "")], false, true));
    assert!(harness.happened("a TERMINATED") && harness.happened("b ACTIVATED"));
    harness.work("b", "{}");
    think(&mut harness, decision(&[], true, false));
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_worker_that_decides_nothing_leaves_the_sub_process_waiting() {
    let (mut harness, instance) = created(&led(), "{}");
    let job = harness.job("think");
    harness.complete(job, "{}").unwrap();
    assert_eq!(harness.active(), ["p", "desk"]);
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}

#[test]
fn decisions_that_are_impossible_are_refused_and_the_job_stays() {
    let (mut harness, _) = created(&led(), "{}");
    let (job, desk) = (harness.job("think"), harness.key_of("desk"));
    let unknown = format!(
        "Expected to activate activities for ad-hoc sub-process with key '{desk}', but the given elements [wether] do not exist."
    );
    let both = format!(
        "No elements can be activated for ad-hoc sub-process with key '{desk}' because the completion condition is fulfilled."
    );
    for (result, expected) in [
        (
            decision(&[element("wether", "")], false, false),
            (RejectionType::NotFound, unknown),
        ),
        (
            decision(&[element("a", "")], true, false),
            (RejectionType::InvalidArgument, both),
        ),
    ] {
        assert_eq!(refusal(decide(&mut harness, job, "{}", result)), expected);
    }
    let wrong = decision(&[element("a", "1")], false, false);
    let answer = decide(&mut harness, job, "{}", wrong);
    assert_eq!(refusal(answer).0, RejectionType::InvalidArgument);
    decide(&mut harness, job, "{}", decision(&[], true, false)).unwrap();
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_job_without_retries_is_an_incident_of_its_own_type() {
    let (mut harness, _) = created(&led(), "{}");
    let job = harness.job("think");
    let failed = values::Job {
        error_message: "no answer".to_owned(),
        ..Default::default()
    };
    harness.report(job, JobIntent::Fail, failed).unwrap();
    let (incident, value) = harness.incidents().remove(0);
    assert_eq!(
        value.error_type(),
        IncidentErrorType::AdHocSubProcessNoRetries
    );
    assert_eq!(
        (value.element_id.as_str(), value.error_message.as_str()),
        ("desk", "no answer")
    );
    assert!(harness.resolve(incident).is_err());
    let retries = values::Job {
        retries: 1,
        ..Default::default()
    };
    harness
        .report(job, JobIntent::UpdateRetries, retries)
        .unwrap();
    harness.resolve(incident).unwrap();
    think(&mut harness, decision(&[], true, false));
    harness.assert_clean();
}

#[test]
fn an_error_of_the_worker_is_caught_at_the_border() {
    let process = led().error_boundary("failed", "desk", "E").end_at("told");
    let (mut harness, _) = created(&process, "{}");
    think(
        &mut harness,
        decision(&[element("a", ""), element("b", "")], false, false),
    );
    harness.work("a", "{}");
    let job = harness.job("think");
    let error = values::Job {
        error_code: "E".to_owned(),
        ..Default::default()
    };
    harness.report(job, JobIntent::ThrowError, error).unwrap();
    assert!(harness.happened("b TERMINATED") && harness.happened("told COMPLETED"));
    harness.assert_clean();
}
