//! Random processes with migration, modification, suspension and batch operations: after each step,
//! searches and statistics agree with the engine's state.

use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::sample::{Index, select};
use serde_json::{Value as Json, json};
use skep_bpmn::model::Process;

use crate::blocks;
use crate::oracle::Oracle;
use crate::steps::{Step, apply, step};
use crate::world::{World, assert_rows, key};

#[derive(Debug, Clone)]
enum Action {
    Command(Step, i64),
    /// A batch operation on the instances that a bit mask selects, with choices for its plan.
    Batch(&'static str, u8, [Index; 2]),
    UpdateJobs,
    Flush,
}

fn action() -> impl Strategy<Value = Action> {
    let kinds = vec![
        "cancellation",
        "suspension",
        "resumption",
        "incident-resolution",
        "migration",
        "modification",
    ];
    prop_oneof![
        12 => (step(), -1i64..2).prop_map(|(step, n)| Action::Command(step, n)),
        6 => (select(kinds), any::<u8>(), any::<[Index; 2]>())
            .prop_map(|(kind, mask, choices)| Action::Batch(kind, mask, choices)),
        1 => Just(Action::UpdateJobs),
        1 => Just(Action::Flush),
    ]
}

/// The items that an operation on these instances must have.
fn expected_items(state: &Oracle<'_>, kind: &str, selected: &[i64]) -> BTreeSet<i64> {
    let all = selected.iter().copied();
    let ends_with_root = |key: i64| {
        state
            .path(key)
            .skip(1)
            .last()
            .is_some_and(|root| selected.contains(&root))
    };
    match kind {
        "incident-resolution" => all.flat_map(|key| state.incidents_below(key)).collect(),
        "cancellation" => all.filter(|key| !ends_with_root(*key)).collect(),
        "suspension" => all.filter(|key| !state.suspended.contains(key)).collect(),
        "resumption" => all.filter(|key| state.suspended.contains(key)).collect(),
        _ => all.collect(),
    }
}

fn batch(world: &World, process: &Process, kind: &str, mask: u8, choices: [Index; 2]) {
    let before = Oracle::new(world);
    let selected = before
        .instances()
        .enumerate()
        .filter(|(place, _)| mask >> (place % 8) & 1 == 1);
    let selected: Vec<i64> = selected.map(|(_, key)| key).collect();
    if selected.is_empty() {
        return;
    }
    let pair =
        |source: &str, target: &str| json!({"sourceElementId": source, "targetElementId": target});
    let versions = world.list(
        "/process-definitions/search",
        &json!({"processDefinitionId": "p"}),
    );
    let target = key(&choices[0].get(&versions)["processDefinitionKey"]);
    let mut body = json!({"filter": {"processInstanceKey": {"$in": selected}}});
    if kind == "migration" {
        let mapping: Json = process.elements[1..]
            .iter()
            .map(|one| pair(&one.id, &one.id))
            .chain(process.flows.iter().map(|one| pair(&one.id, &one.id)))
            .collect();
        body["migrationPlan"] =
            json!({"targetProcessDefinitionKey": target, "mappingInstructions": mapping});
    } else if kind == "modification" {
        let active: Vec<i64> = before.elements.keys().copied().collect();
        let source = before.id(*choices[0].get(&active));
        body["moveInstructions"] = json!([pair(source, &choices[1].get(&process.elements).id)]);
    }
    let path = format!("/process-instances/{kind}");
    let expected = expected_items(&before, kind, &selected);
    assert_eq!(
        world.post(&format!("{path}?dryRun=true"), &body)["itemsTotalCount"],
        expected.len()
    );
    let (operation, mut items) = world.batch(&path, &body);
    assert_rows(&items, "itemKey", expected.iter().map(|key| json!([key])));
    items.retain(|item| item["state"] == "COMPLETED");
    let counts = json!(["COMPLETED", items.len(), expected.len() - items.len()]);
    assert_rows(
        &[operation],
        "state operationsCompletedCount operationsFailedCount",
        [counts],
    );
    let after = Oracle::new(world);
    for item in items.iter().map(|item| key(&item["itemKey"])) {
        let instance = after.elements.get(&item);
        let has_effect = match kind {
            "incident-resolution" => !after.incidents.contains_key(&item),
            "suspension" => after.suspended.contains(&item),
            "resumption" => !after.suspended.contains(&item),
            "migration" => instance.is_none_or(|one| one.process_definition_key == target),
            _ => after.elements != before.elements,
        };
        assert!(has_effect, "{kind} of {item} is completed without effect");
    }
}

/// Number of cases: low by default.
fn cases() -> u32 {
    match std::env::var_os("PROPTEST_CASES") {
        Some(_) => ProptestConfig::default().cases,
        None => 24,
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: cases(), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn searches_and_statistics_agree_with_the_state(
        block in blocks::block(),
        actions in prop::collection::vec(action(), 1..16),
    ) {
        let mut processes = blocks::processes(&block);
        let other = processes.last().unwrap().replace("targetNamespace", "name=\"other\" targetNamespace");
        let process = skep_bpmn::parse("p.bpmn", other.as_bytes()).unwrap().remove(0);
        processes.push(other);
        let world = World::new(&processes);
        for n in 0..2 {
            world.engine().create("p", &format!(r#"{{"n":{n},"key":"k"}}"#));
        }
        for action in actions {
            match action {
                Action::Command(step, n) => apply(&mut world.engine(), &step, n),
                Action::Batch(kind, mask, choices) => batch(&world, &process, kind, mask, choices),
                Action::UpdateJobs => {
                    let body = json!({"filter": {"priority": 0}, "changeset": {"priority": 5}});
                    world.batch("/jobs/batch-update", &body);
                }
                Action::Flush => world.flush(),
            }
            Oracle::new(&world).check();
        }
    }
}
