//! Ad-hoc sub-processes that decide by themselves (30.1 to 30.10), and the command that activates
//! their elements (30.12).

use skep_bpmn::builder::{ProcessBuilder, conditional};
use skep_protocol::values::{
    ActivateElement, AdHocSubProcessInstruction, BpmnElementType, IncidentErrorType,
};
use skep_protocol::{
    AdHocSubProcessInstructionIntent, Command, Key, RejectionType, ResponseResult, VariableIntent,
    values,
};

use crate::harness::Harness;
use crate::helpers::{created, refusal, values_of};

pub const LISTED: &str = r#"activeElementsCollection="=elements""#;
const COLLECTED: &str =
    r#"activeElementsCollection="=elements" outputCollection="results" outputElement="=result""#;
pub const INNER: &str = "desk#innerInstance";

/// An ad-hoc sub-process with three tasks, which ends the process.
fn desk(attributes: &str) -> ProcessBuilder {
    tasks(
        ProcessBuilder::new("p")
            .start()
            .ad_hoc_sub_process("desk", attributes),
    )
    .leave()
}

/// Adds three tasks that nothing leads to.
pub fn tasks(builder: ProcessBuilder) -> ProcessBuilder {
    builder
        .service_task("a", "a")
        .without_source()
        .service_task("b", "b")
        .without_source()
        .service_task("c", "c")
}

pub fn element(id: &str, variables: &str) -> ActivateElement {
    ActivateElement {
        element_id: id.to_owned(),
        variables: variables.to_owned(),
    }
}

/// Activates elements as a client does.
pub fn activate(
    harness: &mut Harness,
    sub_process: Key,
    elements: &[ActivateElement],
    cancel: bool,
) -> ResponseResult {
    let instruction = AdHocSubProcessInstruction {
        ad_hoc_sub_process_instance_key: sub_process.0,
        activate_elements: elements.to_vec(),
        cancel_remaining_instances: cancel,
        completion_condition_fulfilled: false,
    };
    let intent = AdHocSubProcessInstructionIntent::Activate;
    harness.ask(Command::new(sub_process, intent, instruction))
}

fn incident(harness: &Harness) -> (Key, values::Incident) {
    harness.incidents().last().expect("an incident").clone()
}

#[test]
fn listed_elements_are_activated_in_their_order() {
    let (mut harness, _) = created(&desk(LISTED), r#"{"elements":["c","a"]}"#);
    let trace = harness.trace();
    let begin = trace.iter().position(|it| it == "desk ACTIVATING").unwrap();
    let inner = |event: &str| format!("{INNER} {event}");
    let expected = [
        "desk ACTIVATING".to_owned(),
        "desk ACTIVATED".to_owned(),
        inner("ACTIVATING"),
        inner("ACTIVATED"),
        inner("ACTIVATING"),
        inner("ACTIVATED"),
        "c ACTIVATING".to_owned(),
        "c ACTIVATED".to_owned(),
        "a ACTIVATING".to_owned(),
        "a ACTIVATED".to_owned(),
    ];
    assert_eq!(trace[begin..], expected);
    harness.work("a", "{}");
    assert!(!harness.happened("desk COMPLETING"));
    harness.work("c", "{}");
    assert!(harness.happened("p COMPLETED") && !harness.happened("b ACTIVATING"));
    harness.assert_clean();
}

#[test]
fn without_elements_the_sub_process_waits() {
    let empty = r#"activeElementsCollection="""#;
    for (attributes, variables) in [(LISTED, r#"{"elements":[]}"#), (empty, "{}"), ("", "{}")] {
        let (mut harness, instance) = created(&desk(attributes), variables);
        assert!(harness.happened("desk ACTIVATED") && !harness.happened("desk COMPLETING"));
        let desk = harness.key_of("desk");
        activate(&mut harness, desk, &[element("b", "")], false).unwrap();
        harness.work("b", "{}");
        assert!(harness.happened("p COMPLETED"));
        harness.assert_clean();
        assert!(harness.cancel(instance).is_err());
    }
}

#[test]
fn lists_that_cannot_be_followed_are_incidents() {
    let long = format!("[{}]", vec![r#""a""#; 1_001].join(","));
    let cases = [
        (
            "null",
            "Failed to activate ad-hoc elements. Expected result of the expression 'elements' to be 'ARRAY', but was 'NULL'.",
        ),
        (
            "[1]",
            "Failed to activate ad-hoc elements. Expected result of the expression 'elements' to be 'ARRAY' containing 'STRING' items",
        ),
        (
            r#"["a","gone","later"]"#,
            "but the given elements [gone, later] do not exist.",
        ),
        (
            &long,
            "but 1001 elements were given, and at most 1000 can be activated at once.",
        ),
    ];
    for (elements, expected) in cases {
        let process = ProcessBuilder::new("p")
            .start()
            .ad_hoc_sub_process("desk", LISTED)
            .service_task("a", "a")
            .service_task("later", "later")
            .leave();
        let (mut harness, instance) = created(&process, &format!(r#"{{"elements":{elements}}}"#));
        let (key, value) = incident(&harness);
        assert_eq!(value.error_type(), IncidentErrorType::ExtractValueError);
        assert_eq!(value.element_id, "desk");
        assert!(
            value.error_message.contains(expected),
            "{}",
            value.error_message
        );
        harness
            .set_variables(instance, r#"{"elements":["a"]}"#, false)
            .unwrap();
        harness.resolve(key).unwrap();
        harness.work("a", "{}");
        harness.work("later", "{}");
        harness.assert_clean();
    }
}

#[test]
fn a_true_condition_cancels_the_others_or_waits_for_them() {
    for cancels in [true, false] {
        let process = desk(LISTED)
            .attribute("cancelRemainingInstances", &cancels.to_string())
            .completes_if("=found");
        let (mut harness, _) = created(&process, r#"{"elements":["a","b","c"],"found":false}"#);
        harness.work("a", "{}");
        assert!(!harness.happened("desk COMPLETING") && !harness.happened("b TERMINATED"));
        harness.work("b", r#"{"found":true}"#);
        assert_eq!(harness.happened("c TERMINATED"), cancels);
        assert_eq!(harness.happened("p COMPLETED"), cancels);
        if !cancels {
            harness.work("c", "{}");
        }
        assert!(harness.happened("p COMPLETED"));
        harness.assert_clean();
    }
}

#[test]
fn a_false_condition_keeps_an_empty_sub_process() {
    let process = desk(LISTED).completes_if("=found");
    let (mut harness, _) = created(&process, r#"{"elements":["a"],"found":false}"#);
    harness.work("a", "{}");
    assert_eq!(harness.active(), ["p", "desk"]);
    let desk = harness.key_of("desk");
    activate(&mut harness, desk, &[element("b", "")], false).unwrap();
    harness.work("b", r#"{"found":true}"#);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_condition_that_is_none_is_an_incident_of_the_part() {
    let process = desk(COLLECTED).completes_if("=found");
    let variables = r#"{"elements":["a"],"found":"maybe"}"#;
    let (mut harness, instance) = created(&process, variables);
    harness.work("a", r#"{"result":1}"#);
    let (key, value) = incident(&harness);
    assert_eq!(value.element_id, INNER);
    let expected = "Failed to evaluate completion condition. Expected result of the expression 'found' to be 'BOOLEAN', but was 'STRING'.";
    assert_eq!(value.error_message, expected);
    harness
        .set_variables(instance, r#"{"found":true}"#, false)
        .unwrap();
    harness.resolve(key).unwrap();
    assert!(harness.happened("p COMPLETED"));
    // The result is collected once.
    let results: Vec<values::Variable> = values_of(&harness, VariableIntent::Created);
    let returned = results
        .iter()
        .find(|it| it.name == "results" && it.scope_key == instance.0);
    assert_eq!(returned.unwrap().value, "[1]");
    harness.assert_clean();
}

#[test]
fn what_follows_from_an_element_belongs_to_it() {
    let process = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", LISTED)
        .service_task("first", "first")
        .parallel_gateway("fork")
        .service_task("left", "left")
        .parallel_gateway("join")
        .service_task("last", "last")
        .move_to("fork")
        .service_task("right", "right")
        .connect_to("join")
        .leave();
    let (mut harness, _) = created(&process, r#"{"elements":["first"]}"#);
    for job_type in ["first", "left", "right", "last"] {
        assert!(!harness.happened(&format!("{INNER} COMPLETING")));
        harness.work(job_type, "{}");
    }
    assert_eq!(harness.count(&format!("{INNER} COMPLETED")), 1);
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn mappings_and_listeners_surround_the_choice() {
    const LISTENERS: &str = r#"<zeebe:executionListeners>
        <zeebe:executionListener eventType="start" type="choose"/>
        <zeebe:executionListener eventType="end" type="check"/>
        </zeebe:executionListeners>"#;
    let process = desk(r#"activeElementsCollection="=append(chosen, more)""#)
        .extension(LISTENERS)
        .input("=\"a\"", "more")
        .output("=sum", "total");
    let (mut harness, instance) = created(&process, "{}");
    harness.work("choose", r#"{"chosen":["b"],"sum":0}"#);
    harness.work("a", r#"{"sum":1}"#);
    harness.work("b", r#"{"sum":3}"#);
    assert_eq!(harness.variables(instance), ["total=3"]);
    assert!(!harness.happened("desk COMPLETED"));
    harness.work("check", "{}");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn results_are_collected_in_the_order_in_which_they_come() {
    let process = desk(COLLECTED).service_task("after", "after").end();
    let (mut harness, instance) = created(&process, r#"{"elements":["a","b","c"]}"#);
    assert_eq!(harness.variables(harness.key_of(INNER)), ["result=null"]);
    harness.work("c", r#"{"result":"late"}"#);
    harness.work("a", r#"{"result":"soon"}"#);
    harness.work("b", "{}");
    let expected = [
        r#"elements=["a","b","c"]"#,
        r#"results=["late","soon",null]"#,
    ];
    assert_eq!(harness.variables(instance), expected);
    harness.work("after", "{}");
    harness.assert_clean();
}

#[test]
fn very_many_results_are_all_collected_and_readable() {
    let process = desk(COLLECTED)
        .completes_if("=count(results) = 70")
        .service_task("after", "after")
        .end();
    let (mut harness, instance) = created(&process, r#"{"elements":[]}"#);
    let desk = harness.key_of("desk");
    for number in 0..70 {
        activate(&mut harness, desk, &[element("b", "")], false).unwrap();
        harness.work("b", &format!(r#"{{"result":{number}}}"#));
    }
    let numbers: Vec<String> = (0..70).map(|number| number.to_string()).collect();
    let expected = format!("results=[{}]", numbers.join(","));
    assert_eq!(
        harness.variables(instance),
        ["elements=[]".to_owned(), expected]
    );
    harness.work("after", "{}");
    harness.assert_clean();
}

#[test]
fn a_condition_sees_each_of_very_many_results() {
    let process = desk(COLLECTED)
        .completes_if("=false")
        .boundary("enough", "desk", &conditional("=count(results) = 40", ""))
        .end_at("closed");
    let (mut harness, _) = created(&process, r#"{"elements":[]}"#);
    let desk = harness.key_of("desk");
    for _ in 0..40 {
        assert!(!harness.happened("enough ACTIVATING"));
        activate(&mut harness, desk, &[element("b", "")], false).unwrap();
        harness.work("b", "{}");
    }
    assert!(harness.happened("closed COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_collection_that_somebody_has_replaced_is_an_incident() {
    let (mut harness, _) = created(&desk(COLLECTED), r#"{"elements":["a"]}"#);
    let desk = harness.key_of("desk");
    harness
        .set_variables(desk, r#"{"results":null}"#, true)
        .unwrap();
    harness.work("a", "{}");
    let (key, value) = incident(&harness);
    assert_eq!(
        (value.element_id.as_str(), value.error_type()),
        (INNER, IncidentErrorType::ExtractValueError)
    );
    assert!(
        value
            .error_message
            .starts_with("Unable to add to the output collection 'results'")
    );
    harness
        .set_variables(desk, r#"{"results":[0]}"#, true)
        .unwrap();
    harness.resolve(key).unwrap();
    harness.assert_clean();
}

#[test]
fn the_elements_are_described_for_whoever_chooses() {
    const ABOUT: &str = "<bpmn:documentation>Sends a letter</bpmn:documentation>";
    const PROPERTIES: &str = r#"<zeebe:properties><zeebe:property name="cost" value="2"/><zeebe:property name="slow"/></zeebe:properties>"#;
    let process = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", "")
        .service_task("letter", "letter")
        .attribute("name", "Letter")
        .content(ABOUT)
        .extension(PROPERTIES)
        .input(
            r#"=fromAi(toolCall.to, "Who gets it", "string", {minLength: 1})"#,
            "to",
        )
        .input(r#"={text: fromAi(toolCall.text), at: now()}"#, "content")
        .service_task("next", "next")
        .without_source()
        .element("intermediateThrowEvent", "done", "")
        .without_source()
        .sub_process("inside")
        .start()
        .end()
        .leave()
        .leave();
    let (harness, _) = created(&process, "{}");
    let letter = r#"{"elementId":"letter","elementName":"Letter","documentation":"Sends a letter","properties":{"cost":"2","slow":null},"parameters":[{"name":"toolCall.to","description":"Who gets it","type":"string","schema":{"minLength":1}},{"name":"toolCall.text"}]}"#;
    let expected = format!(
        r#"adHocSubProcessElements=[{letter},{{"elementId":"done"}},{{"elementId":"inside"}}]"#
    );
    assert_eq!(harness.variables(harness.key_of("desk")), [expected]);
}

#[test]
fn a_boundary_event_ends_all_activations() {
    let process = desk(LISTED)
        .timer_boundary("late", "desk", "timeDuration", "PT1S")
        .end_at("closed");
    let (mut harness, _) = created(&process, r#"{"elements":["a","b"]}"#);
    harness.advance(1_000);
    assert_eq!(harness.count(&format!("{INNER} TERMINATED")), 2);
    let trace = harness.trace();
    let at = |event: &str| trace.iter().position(|it| it == event).unwrap();
    assert!(
        at("b TERMINATED") < at("desk TERMINATED") && at("desk TERMINATED") < at("late ACTIVATING")
    );
    assert!(harness.happened("closed COMPLETED") && harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn a_cancelled_instance_leaves_nothing_of_its_sub_process() {
    let (mut harness, instance) = created(&desk(COLLECTED), r#"{"elements":["a","b"]}"#);
    harness.work("a", "{}");
    harness.cancel(instance).unwrap();
    assert!(harness.happened("desk TERMINATED") && harness.happened("p TERMINATED"));
    harness.assert_clean();
}

#[test]
fn multi_instance_works_on_it_and_in_it() {
    const ROUNDS: &str = r#"inputCollection="=rounds" inputElement="elements" outputCollection="all" outputElement="=results""#;
    let process = desk(COLLECTED).multi_instance(false, ROUNDS);
    let (mut harness, instance) = created(&process, r#"{"rounds":[["a","b"],["c"]]}"#);
    for (job_type, result) in [("c", 3), ("b", 2), ("a", 1)] {
        harness.work(job_type, &format!(r#"{{"result":{result}}}"#));
    }
    let returned: Vec<values::Variable> = values_of(&harness, VariableIntent::Created);
    let all = returned
        .iter()
        .find(|it| it.name == "all" && it.scope_key == instance.0);
    assert_eq!(all.unwrap().value, "[[2,1],[3]]");
    assert!(
        returned
            .iter()
            .all(|it| it.name != "results" || it.scope_key != instance.0)
    );
    harness.assert_clean();

    let inside = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", LISTED)
        .service_task("each", "work")
        .multi_instance(true, r#"inputCollection="=[1,2]""#)
        .leave();
    let (mut harness, _) = created(&inside, r#"{"elements":["each"]}"#);
    harness.work("work", "{}");
    harness.work("work", "{}");
    assert_eq!(harness.count(&format!("{INNER} COMPLETED")), 1);
    harness.assert_clean();
}

#[test]
fn completed_elements_are_compensated_after_the_sub_process() {
    let process = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", LISTED)
        .service_task("book", "book")
        .compensated_by("book", "unbook", "unbook")
        .leave()
        .element("endEvent", "undo", "<bpmn:compensateEventDefinition/>");
    let (mut harness, _) = created(&process, r#"{"elements":["book"]}"#);
    // The handler is nothing that can be activated.
    let elements = harness.variables(harness.key_of("desk"));
    assert_eq!(
        elements,
        [r#"adHocSubProcessElements=[{"elementId":"book"}]"#]
    );
    harness.work("book", "{}");
    harness.work("unbook", "{}");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn an_event_sub_process_in_it_counts_like_an_activation() {
    const DEFINITIONS: &str = r#"<bpmn:message id="message" name="go"><bpmn:extensionElements>
        <zeebe:subscription correlationKey="=key"/></bpmn:extensionElements></bpmn:message>"#;
    const MESSAGE: &str = r#"<bpmn:messageEventDefinition messageRef="message"/>"#;
    let process = tasks(
        ProcessBuilder::new("p")
            .definitions(DEFINITIONS)
            .start()
            .ad_hoc_sub_process("desk", COLLECTED),
    )
    .event_sub_process("on", "on-start", MESSAGE, false)
    .end()
    .leave()
    .leave()
    .completes_if("=count(results) = 3");
    let (mut harness, _) = created(&process, r#"{"elements":["a"],"key":"k"}"#);
    harness.publish("go", "k", r#"{"result":"first"}"#);
    harness.publish("go", "k", r#"{"result":"second"}"#);
    assert_eq!(harness.count("on COMPLETED"), 2);
    let collected = harness.variables(harness.key_of("desk"));
    assert!(
        collected.contains(&r#"results=["first","second"]"#.to_owned()),
        "{collected:?}"
    );
    harness.work("a", "{}");
    assert!(harness.happened("p COMPLETED"));
    harness.advance(1_001);
    harness.assert_clean();
}

#[test]
fn clients_activate_several_elements_with_variables() {
    let (mut harness, instance) = created(&desk(""), "{}");
    let desk = harness.key_of("desk");
    let elements = [element("a", r#"{"price":3}"#), element("b", "")];
    activate(&mut harness, desk, &elements, false).unwrap();
    let told: Vec<AdHocSubProcessInstruction> =
        values_of(&harness, AdHocSubProcessInstructionIntent::Activated);
    assert_eq!(told[0].activate_elements, elements);
    let jobs = harness.activate("a", 1);
    assert!(jobs[0].1.variables.contains(r#""price":3"#));
    assert!(!harness.activate("b", 1)[0].1.variables.contains("price"));
    // Even if a worker returns what it was given.
    harness.complete(jobs[0].0, r#"{"price":3}"#).unwrap();
    assert_eq!(harness.variables(instance), Vec::<String>::new());
}

#[test]
fn clients_can_cancel_what_runs_and_begin_something_else() {
    let (mut harness, _) = created(&desk(LISTED), r#"{"elements":["a","b"]}"#);
    let desk = harness.key_of("desk");
    activate(&mut harness, desk, &[element("c", "")], true).unwrap();
    let trace = harness.trace();
    let at = |event: &str| trace.iter().position(|it| it == event).unwrap();
    assert!(at("c ACTIVATED") < at("a TERMINATED"));
    assert_eq!(harness.count(&format!("{INNER} TERMINATED")), 2);
    harness.work("c", "{}");
    assert!(harness.happened("p COMPLETED"));
    harness.assert_clean();
}

#[test]
fn very_many_activations_are_cancelled_but_not_what_begins_then() {
    let many = vec![r#""a""#; 100].join(",");
    let (mut harness, _) = created(&desk(LISTED), &format!(r#"{{"elements":[{many}]}}"#));
    let desk = harness.key_of("desk");
    activate(&mut harness, desk, &[element("a", "")], true).unwrap();
    assert_eq!(harness.count("a TERMINATED"), 100);
    harness.work("a", "{}");
    harness.assert_clean();
}

#[test]
fn activations_that_are_impossible_are_refused() {
    let process = desk(LISTED).output("=assert(x, x != null)", "y");
    let (mut harness, instance) = created(&process, r#"{"elements":["a"]}"#);
    let desk = harness.key_of("desk");
    let lead = "Expected to activate activities for ad-hoc sub-process";
    let refused = |harness: &mut Harness, key: Key, ids: &[&str]| {
        let elements: Vec<ActivateElement> = ids.iter().map(|id| element(id, "")).collect();
        refusal(activate(harness, key, &elements, false))
    };
    let unknown =
        format!("{lead} with key '{desk}', but the given elements [x, {INNER}] do not exist.");
    let missing = format!("{lead} but no ad-hoc sub-process instance found with key '{instance}'.");

    for (key, ids, expected) in [
        (
            desk,
            &["b", "x", INNER][..],
            (RejectionType::NotFound, unknown),
        ),
        (instance, &["b"][..], (RejectionType::NotFound, missing)),
    ] {
        assert_eq!(refused(&mut harness, key, ids), expected);
    }
    let wrong = activate(&mut harness, desk, &[element("b", "[]")], false);
    assert_eq!(refusal(wrong).0, RejectionType::InvalidArgument);
    harness.work("a", "{}");
    let inactive = format!("{lead} with key '{desk}', but it is not active.");
    assert_eq!(
        refused(&mut harness, desk, &["b"]),
        (RejectionType::InvalidState, inactive)
    );
}

#[test]
fn a_called_process_returns_nothing_that_belongs_to_others() {
    let called = ProcessBuilder::new("called")
        .start()
        .service_task("t", "work")
        .end();
    let process = ProcessBuilder::new("p")
        .start()
        .ad_hoc_sub_process("desk", COLLECTED)
        .element("callActivity", "call", "")
        .extension(r#"<zeebe:calledElement processId="called"/>"#)
        .leave()
        .service_task("after", "after")
        .end();
    let mut harness = Harness::with(&called.xml());
    harness.deploy(&process.xml());
    let instance = harness.create("p", r#"{"elements":["call"]}"#);
    let desk = harness.key_of("desk");
    activate(
        &mut harness,
        desk,
        &[element("call", r#"{"own":1}"#)],
        false,
    )
    .unwrap();
    for (number, (job, _)) in harness.activate("work", 2).into_iter().enumerate() {
        harness
            .complete(job, &format!(r#"{{"result":{number}}}"#))
            .unwrap();
    }
    let expected = [r#"elements=["call"]"#, "results=[0,1]"];
    assert_eq!(harness.variables(instance), expected);
}

#[test]
fn inner_instances_have_a_type_of_their_own() {
    let (harness, _) = created(&desk(LISTED), r#"{"elements":["a"]}"#);
    let instances = harness.element_instances();
    let of = |id: &str| {
        let mut found = instances.iter().filter(|(_, it)| it.element_id == id);
        found
            .next()
            .map(|(&key, it)| (key, it.element_type(), it.flow_scope_key))
            .unwrap()
    };
    let (desk, inner, task) = (of("desk"), of(INNER), of("a"));
    assert_eq!(desk.1, BpmnElementType::AdHocSubProcess);
    assert_eq!(
        (inner.1, inner.2),
        (BpmnElementType::AdHocSubProcessInnerInstance, desk.0)
    );
    assert_eq!(task.2, inner.0);
}
