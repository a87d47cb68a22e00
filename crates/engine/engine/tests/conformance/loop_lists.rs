//! Input and output collections of multi-instance activities, short and long, and changes of them
//! during the loop (10.4, 10.9).

use skep_engine::tables::prefix;
use skep_engine::{Input, limits};
use skep_protocol::values::{self, IncidentErrorType};
use skep_protocol::{Command, Key, ProcessInstanceCreationIntent, RecordValue, VariableIntent};

use crate::harness::Harness;
use crate::multi_instance::{
    ITEMS, WITH_OUTPUT, complete_in, repeated, repeated_until, with_after,
};

/// Changes running loops to the state that an earlier build left: it did not store the items.
fn of_an_earlier_build(harness: &mut Harness) {
    let items = harness.content(prefix::LISTS..=prefix::LISTS);
    assert!(!items.is_empty());
    let keys: Vec<&[u8]> = items.iter().map(|(key, _)| &**key).collect();
    harness.damage(&keys);
}

#[test]
fn changing_the_input_list_does_not_affect_a_running_loop() {
    for sequential in [false, true] {
        for items in ["[]", "[9,9,9,9]", "7"] {
            let mut harness = with_after(repeated(sequential, WITH_OUTPUT));
            let instance = harness.create("p", r#"{"items":[1,2,3]}"#);
            let changed = format!(r#"{{"items":{items}}}"#);
            harness.set_variables(instance, &changed, false).unwrap();
            for count in if sequential { vec![1, 1, 1] } else { vec![3] } {
                let order: Vec<usize> = (0..count).collect();
                complete_in(&mut harness, &order);
            }
            assert_eq!(
                harness.variables(instance),
                [
                    format!("items={items}"),
                    r#"results=["of 1","of 2","of 3"]"#.to_owned()
                ]
            );
            harness.work("after", "{}");
            harness.assert_clean();
        }
    }
}

#[test]
fn repetitions_that_begin_late_have_the_items_of_the_begin() {
    let count = 20 * limits::FOLLOW_UPS_MAX;
    let items: Vec<usize> = (0..count).collect();
    let mut harness = with_after(repeated(false, ITEMS));
    harness.checks = false;
    begin(&mut harness, &format!("{{\"items\":{items:?}}}"));
    let begun = harness.count("task ACTIVATED") - 1;
    assert!((1..count).contains(&begun));
    let instance = harness.key_of("p");
    harness
        .set_variables(instance, r#"{"items":[]}"#, false)
        .unwrap();
    let last = Key(harness.key_of("task").0);
    assert_eq!(
        harness.variables(last),
        [
            format!("item={}", count - 1),
            format!("loopCounter={count}")
        ]
    );
    assert!(harness.incidents().is_empty());
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}

/// Creates an instance, and does not evaluate the follow-up commands that did not fit into the
/// first evaluation.
fn begin(harness: &mut Harness, variables: &str) {
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: variables.to_owned(),
        ..Default::default()
    };
    let intent = ProcessInstanceCreationIntent::Create;
    harness.process(Input::Client {
        command: Command::new(Key::NONE, intent, creation),
        request: None,
    });
}

#[test]
fn outputs_of_many_repetitions_are_collected_in_list_order() {
    const COUNT: usize = 100;
    let condition = "=count(results[item != null]) = 90 and results[100] = \"of 99\"";
    let mut harness = with_after(repeated_until(false, WITH_OUTPUT, condition));
    harness.checks = false;
    let items: Vec<usize> = (0..COUNT).collect();
    let instance = harness.create("p", &format!("{{\"items\":{items:?}}}"));
    let jobs = harness.activate("work", COUNT as i32);
    let order = (0..COUNT).map(|step| (COUNT - 1 + step * 37) % COUNT);
    let mut expected = vec!["null".to_owned(); COUNT];
    for index in order.take(90) {
        assert!(!harness.happened("after ACTIVATING"));
        let result = match index % 3 {
            0 => format!("\"{}\"", "long ".repeat(100)),
            _ => format!("\"of {index}\""),
        };
        let result = if index == 99 { "\"of 99\"" } else { &result };
        let document = format!("{{\"result\":{result}}}");
        harness.complete(jobs[index].0, &document).unwrap();
        result.clone_into(&mut expected[index]);
    }
    let expected = format!("[{}]", expected.join(","));
    assert_eq!(
        harness.variables(instance)[1],
        format!("results={expected}")
    );
    let recorded = recorded_results(&harness);
    assert_eq!(
        recorded.len(),
        10,
        "after each of nine tenths, and at the end"
    );
    assert_eq!(recorded[0].matches("null").count(), 90);
    assert_eq!(recorded[9], expected);
    harness.work("after", "{}");
    harness.assert_clean();
}

fn recorded_results(harness: &Harness) -> Vec<String> {
    let updates = harness.events(VariableIntent::Updated).into_iter();
    let lists = updates.filter_map(|record| match &record.value {
        RecordValue::Variable(variable) if variable.name == "results" => {
            Some(variable.value.clone())
        }
        _ => None,
    });
    lists.collect()
}

#[test]
fn cancelled_loop_records_the_results_so_far() {
    let mut harness = with_after(repeated(true, WITH_OUTPUT));
    let instance = harness.create("p", &format!("{{\"items\":{:?}}}", [0; 40]));
    harness.work("work", r#"{"result":7}"#);
    harness.cancel(instance).unwrap();
    assert_eq!(
        recorded_results(&harness),
        [format!("[7{}]", ",null".repeat(39))]
    );
    harness.assert_clean();
}

#[test]
fn output_list_replaced_in_a_loop_must_keep_its_length() {
    const COUNT: usize = 40;
    let mut harness = with_after(repeated(false, WITH_OUTPUT));
    harness.checks = false;
    let items = vec!["0"; COUNT].join(",");
    let instance = harness.create("p", &format!("{{\"items\":[{items}]}}"));
    let jobs = harness.activate("work", COUNT as i32);
    let body = harness.key_of_body("task");
    harness.complete(jobs[0].0, r#"{"result":1}"#).unwrap();
    for (set, incidents) in [("[]", 1), ("{}", 2)] {
        let document = format!("{{\"results\":{set}}}");
        harness.set_variables(body, &document, true).unwrap();
        let job = jobs[incidents].0;
        harness.complete(job, r#"{"result":2}"#).unwrap();
        assert_eq!(harness.incidents().len(), incidents);
    }
    let document = format!("{{\"results\":[{}]}}", vec!["7"; COUNT].join(","));
    harness.set_variables(body, &document, true).unwrap();
    for (incident, _) in harness.incidents() {
        harness.resolve(incident).unwrap();
    }
    for (job, _) in &jobs[3..] {
        harness.complete(*job, r#"{"result":3}"#).unwrap();
    }
    let expected = format!("results=[7,2,2,{}]", vec!["3"; COUNT - 3].join(","));
    assert_eq!(harness.variables(instance)[1], expected);
    harness.work("after", "{}");
    harness.assert_clean();
}

#[test]
fn shrunken_list_is_an_incident_for_loops_of_earlier_builds() {
    let count = 20 * limits::FOLLOW_UPS_MAX;
    let items: Vec<usize> = (0..count).collect();
    let mut harness = with_after(repeated(false, ITEMS));
    harness.checks = false;
    // Some repetitions still have to start when the list changes.
    begin(&mut harness, &format!("{{\"items\":{items:?}}}"));
    of_an_earlier_build(&mut harness);
    let begun = harness.count("task ACTIVATED") - 1;
    assert!((1..count).contains(&begun));
    let instance = harness.key_of("p");
    harness
        .set_variables(
            instance,
            &format!("{{\"items\":[{}]}}", "0,".repeat(count - 2) + "0"),
            false,
        )
        .unwrap();
    let incidents = harness.incidents();
    assert_eq!(incidents.len(), 1);
    let (incident, value) = &incidents[0];
    assert_eq!(value.error_type(), IncidentErrorType::ExtractValueError);
    assert_eq!(value.element_instance_key, harness.key_of("task").0);
    harness
        .set_variables(instance, &format!("{{\"items\":{items:?}}}"), false)
        .unwrap();
    harness.resolve(*incident).unwrap();
    assert_eq!(harness.count("task ACTIVATED"), count + 1);
    harness.cancel(instance).unwrap();
    harness.assert_clean();
}

#[test]
fn sequence_of_an_earlier_build_follows_its_changed_list() {
    for (items, more) in [("[1]", 0), ("[1,2]", 1), ("[1,2,3,4]", 3)] {
        let mut harness = with_after(repeated(true, ITEMS));
        let instance = harness.create("p", r#"{"items":[1,2]}"#);
        of_an_earlier_build(&mut harness);
        let changed = format!(r#"{{"items":{items}}}"#);
        harness.set_variables(instance, &changed, false).unwrap();
        for _ in 0..=more {
            harness.work("work", "{}");
        }
        harness.work("after", "{}");
        assert!(harness.happened("p COMPLETED"), "{items}");
        harness.assert_clean();
    }
}

#[test]
fn invalid_list_stops_a_sequence_of_an_earlier_build() {
    let mut harness = with_after(repeated(true, ITEMS));
    let instance = harness.create("p", r#"{"items":[1,2]}"#);
    of_an_earlier_build(&mut harness);
    harness
        .set_variables(instance, r#"{"items":"none"}"#, false)
        .unwrap();
    let first = harness.key_of("task");
    harness.work("work", "{}");
    let (incident, value) = harness.incidents()[0].clone();
    assert_eq!(value.error_type(), IncidentErrorType::ExtractValueError);
    assert_eq!(value.element_instance_key, first.0);
    harness
        .set_variables(instance, r#"{"items":[1,2]}"#, false)
        .unwrap();
    harness.resolve(incident).unwrap();
    harness.work("work", "{}");
    harness.work("after", "{}");
    harness.assert_clean();
}

#[test]
fn thousands_of_items_are_begun_in_evaluations_of_bounded_size() {
    let mut harness = Harness::new();
    harness.checks = false;
    harness.deploy(&repeated(false, ITEMS).end().xml());
    let items = vec!["1"; 4_000].join(",");
    let creation = values::ProcessInstanceCreation {
        bpmn_process_id: "p".to_owned(),
        version: -1,
        variables: format!(r#"{{"items":[{items}]}}"#),
        ..Default::default()
    };
    let intent = skep_protocol::ProcessInstanceCreationIntent::Create;
    harness.process(Input::Client {
        command: Command::new(Key::NONE, intent, creation),
        request: None,
    });
    let mut largest = 0;
    while let Some(input) = harness.next() {
        let outcome = harness.process(input);
        largest = largest.max(outcome.records.len());
    }
    assert_eq!(harness.count("task ACTIVATED"), 4_001);
    let most = limits::FOLLOW_UP_RECORDS_MAX + 10 * limits::REPETITIONS_BEGUN_MAX;
    assert!(largest < most, "{largest} records at once");
    harness.cancel(harness.key_of("p")).unwrap();
    assert_eq!(harness.count("task TERMINATED"), 4_001);
    harness.assert_clean();
}
