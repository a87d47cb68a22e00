//! `docs/reference/bpmn.md` says what the engine executes, and since which version Zeebe does.
//!
//! **Invariant**: every [`Feature`] of the engine has one entry in [`EXECUTED`], with a test of the
//! engine that executes it. Whoever adds a feature adds its entry, and then runs the test here: it
//! says what else is missing.

use super::*;

use EventType::{
    Compensation, Conditional, Error, Escalation, Link, Message, Signal, Terminate, Timer,
};

/// What the engine executes: since which version of Zeebe (8.1 stands for earlier ones too), and a
/// test, as `module::name` in `crates/engine/engine/tests/conformance`.
const EXECUTED: &[(Feature, &str, &str)] = &[
    (
        Feature::NoneStartEvent,
        "8.1",
        "create::a_creation_begins_at_the_none_start_event_only",
    ),
    (
        Feature::StartEvent(Message),
        "8.1",
        "timers::a_message_starts_an_instance_with_its_variables",
    ),
    (
        Feature::StartEvent(Timer),
        "8.1",
        "timer_starts::instance_starts_at_the_timer_event_that_is_due",
    ),
    (
        Feature::StartEvent(Signal),
        "8.2",
        "signals::signal_starts_the_latest_version_of_each_process",
    ),
    (
        Feature::StartEvent(Conditional),
        "8.9",
        "conditions::each_start_event_with_a_true_condition_starts_an_instance",
    ),
    (
        Feature::EventSubProcess(Message),
        "8.1",
        "event_sub_processes::each_interrupting_event_type_lets_its_scope_complete",
    ),
    (
        Feature::EventSubProcess(Timer),
        "8.1",
        "event_sub_processes::each_interrupting_event_type_lets_its_scope_complete",
    ),
    (
        Feature::EventSubProcess(Error),
        "8.1",
        "event_sub_processes::each_interrupting_event_type_lets_its_scope_complete",
    ),
    (
        Feature::EventSubProcess(Escalation),
        "8.2",
        "escalations::event_sub_process_catches_an_escalation_of_its_scope",
    ),
    (
        Feature::EventSubProcess(Signal),
        "8.3",
        "signals::signal_event_sub_process_repeats_only_if_non_interrupting",
    ),
    (
        Feature::EventSubProcess(Conditional),
        "8.9",
        "conditions::catch_events_gateways_and_event_sub_processes_wait",
    ),
    (
        Feature::CatchEvent(Message),
        "8.1",
        "timers::message_with_the_right_key_completes_its_catch_event",
    ),
    (
        Feature::CatchEvent(Timer),
        "8.1",
        "timers::a_timer_is_due_when_its_duration_has_passed",
    ),
    (
        Feature::CatchEvent(Signal),
        "8.3",
        "signals::a_catch_event_takes_the_next_broadcast_and_no_former_one",
    ),
    (
        Feature::CatchEvent(Link),
        "8.2",
        "links::a_throw_event_goes_on_at_the_catch_event_of_its_name",
    ),
    (
        Feature::CatchEvent(Conditional),
        "8.9",
        "conditions::catch_events_gateways_and_event_sub_processes_wait",
    ),
    (
        Feature::ThrowEvent(EventType::None),
        "8.1",
        "tasks::tasks_and_events_without_work_complete_at_once",
    ),
    (
        Feature::ThrowEvent(Message),
        "8.1",
        "tasks::every_job_based_element_has_the_lifecycle_of_a_service_task",
    ),
    (
        Feature::ThrowEvent(Signal),
        "8.3",
        "signals::throw_and_end_events_broadcast_their_mapped_variables",
    ),
    (
        Feature::ThrowEvent(Escalation),
        "8.2",
        "escalations::non_interrupting_escalation_lets_its_thrower_continue",
    ),
    (
        Feature::ThrowEvent(Link),
        "8.2",
        "links::a_throw_event_goes_on_at_the_catch_event_of_its_name",
    ),
    (
        Feature::ThrowEvent(Compensation),
        "8.5",
        "compensation::throw_event_waits_for_handlers_of_completed_activities",
    ),
    (
        Feature::BoundaryEvent(Message),
        "8.1",
        "boundary_events::a_message_ends_its_activity_with_its_variables",
    ),
    (
        Feature::BoundaryEvent(Timer),
        "8.1",
        "boundary_events::a_timer_ends_its_activity_and_goes_on_from_the_event",
    ),
    (
        Feature::BoundaryEvent(Error),
        "8.1",
        "errors::an_error_is_caught_on_the_task_that_threw_it",
    ),
    (
        Feature::BoundaryEvent(Signal),
        "8.3",
        "signals::signal_boundary_event_repeats_only_if_non_interrupting",
    ),
    (
        Feature::BoundaryEvent(Escalation),
        "8.2",
        "escalations::interrupting_escalation_ends_the_scope",
    ),
    (
        Feature::BoundaryEvent(Compensation),
        "8.5",
        "compensation::throw_event_waits_for_handlers_of_completed_activities",
    ),
    (
        Feature::BoundaryEvent(Conditional),
        "8.9",
        "conditions::a_change_of_a_variable_that_a_condition_reads_triggers",
    ),
    (
        Feature::NonInterruptingBoundaryEvent(Message),
        "8.1",
        "boundary_events::non_interrupting_event_leaves_its_activity_and_can_repeat",
    ),
    (
        Feature::NonInterruptingBoundaryEvent(Timer),
        "8.1",
        "boundary_events::boundary_cycle_repeats_as_often_as_given_without_drift",
    ),
    (
        Feature::NonInterruptingBoundaryEvent(Signal),
        "8.3",
        "signals::signal_boundary_event_repeats_only_if_non_interrupting",
    ),
    (
        Feature::NonInterruptingBoundaryEvent(Escalation),
        "8.2",
        "escalations::non_interrupting_escalation_lets_its_thrower_continue",
    ),
    (
        Feature::NonInterruptingBoundaryEvent(Conditional),
        "8.9",
        "conditions::event_without_interruption_triggers_on_each_change",
    ),
    (
        Feature::EndEvent(EventType::None),
        "8.1",
        "tokens::an_instance_with_a_service_task_runs_from_start_to_end",
    ),
    (
        Feature::EndEvent(Message),
        "8.1",
        "tasks::every_job_based_element_has_the_lifecycle_of_a_service_task",
    ),
    (
        Feature::EndEvent(Signal),
        "8.3",
        "signals::throw_and_end_events_broadcast_their_mapped_variables",
    ),
    (
        Feature::EndEvent(Error),
        "8.1",
        "errors::error_end_event_is_caught_by_outer_scopes_and_callers",
    ),
    (
        Feature::EndEvent(Escalation),
        "8.2",
        "escalations::escalation_reaches_the_caller",
    ),
    (
        Feature::EndEvent(Compensation),
        "8.5",
        "compensation::an_end_event_completes_after_its_handlers",
    ),
    (
        Feature::EndEvent(Terminate),
        "8.1",
        "terminate::terminate_end_event_ends_the_rest_and_completes_the_process",
    ),
    (
        Feature::SubProcess,
        "8.1",
        "scopes::a_sub_process_completes_when_nothing_is_left_in_it",
    ),
    (
        Feature::ServiceTask,
        "8.1",
        "tokens::an_instance_with_a_service_task_runs_from_start_to_end",
    ),
    (
        Feature::SendTask,
        "8.1",
        "tasks::every_job_based_element_has_the_lifecycle_of_a_service_task",
    ),
    (
        Feature::JobScriptTask,
        "8.1",
        "tasks::every_job_based_element_has_the_lifecycle_of_a_service_task",
    ),
    (
        Feature::FeelScriptTask,
        "8.2",
        "scripts::the_result_is_a_variable_of_the_process_instance",
    ),
    (
        Feature::JobBusinessRuleTask,
        "8.1",
        "tasks::every_job_based_element_has_the_lifecycle_of_a_service_task",
    ),
    (
        Feature::DecisionTask,
        "8.1",
        "decisions::a_decision_gives_a_variable_and_a_record_of_how_it_was_made",
    ),
    (
        Feature::JobUserTask,
        "8.1",
        "user_tasks::a_job_of_a_user_task_is_completed_like_any_other",
    ),
    (
        Feature::NativeUserTask,
        "8.5",
        "user_tasks::a_native_task_is_completed_with_variables",
    ),
    (
        Feature::ReceiveTask,
        "8.1",
        "tasks::a_receive_task_waits_for_its_message",
    ),
    (
        Feature::ManualTask,
        "8.1",
        "tasks::tasks_and_events_without_work_complete_at_once",
    ),
    (
        Feature::UndefinedTask,
        "8.2",
        "tasks::tasks_and_events_without_work_complete_at_once",
    ),
    (
        Feature::CallActivity,
        "8.1",
        "call_activity::called_instance_has_the_latest_version_and_its_parent_keys",
    ),
    (
        Feature::ExclusiveGateway,
        "8.1",
        "gateways::first_flow_with_a_true_condition_is_taken_or_the_default",
    ),
    (
        Feature::ParallelGateway,
        "8.1",
        "gateways::a_join_waits_for_all_of_its_flows",
    ),
    (
        Feature::InclusiveFork,
        "8.1",
        "gateways::inclusive_gateway_takes_every_flow_with_a_true_condition",
    ),
    (
        Feature::InclusiveJoin,
        "8.6",
        "inclusive_joins::inclusive_join_waits_for_the_branches_taken",
    ),
    (
        Feature::EventBasedGateway,
        "8.1",
        "event_based_gateway::the_gateway_waits_in_place_of_its_events",
    ),
    (
        Feature::MultiInstance,
        "8.1",
        "multi_instance::a_body_holds_a_repetition_per_item",
    ),
    (
        Feature::ExecutionListeners,
        "8.6",
        "execution_listeners::listeners_come_before_and_after_the_work_one_after_the_other",
    ),
    (
        Feature::AdHocSubProcess,
        "8.7",
        "ad_hoc::listed_elements_are_activated_in_their_order",
    ),
    (
        Feature::JobAdHocSubProcess,
        "8.8",
        "ad_hoc_workers::the_worker_is_asked_at_the_beginning_and_after_each_part",
    ),
    (
        Feature::TaskListeners,
        "8.8",
        "task_listeners::a_new_task_waits_for_its_listeners_in_order",
    ),
    (
        Feature::CompensationHandler,
        "8.5",
        "compensation::throw_event_waits_for_handlers_of_completed_activities",
    ),
];

const KINDS: [(&str, EventType); 10] = [
    ("none", EventType::None),
    ("message", Message),
    ("timer", Timer),
    ("signal", Signal),
    ("error", Error),
    ("escalation", Escalation),
    ("link", Link),
    ("compensation", Compensation),
    ("terminate", Terminate),
    ("conditional", Conditional),
];

/// Where an event can be, and the feature for each of its types.
type Place = (&'static str, fn(EventType) -> Feature);

const PLACES: [Place; 7] = [
    ("start event of a process", |kind| match kind {
        EventType::None => Feature::NoneStartEvent,
        kind => Feature::StartEvent(kind),
    }),
    (
        "start event of an event sub-process",
        Feature::EventSubProcess,
    ),
    ("intermediate catch event", Feature::CatchEvent),
    ("intermediate throw event", Feature::ThrowEvent),
    ("interrupting boundary event", Feature::BoundaryEvent),
    (
        "non-interrupting boundary event",
        Feature::NonInterruptingBoundaryEvent,
    ),
    ("end event", Feature::EndEvent),
];

#[test]
fn everything_that_is_executed_has_a_test_of_the_engine() {
    let listed: BTreeSet<Feature> = EXECUTED.iter().map(|(feature, ..)| *feature).collect();
    assert_eq!(listed, Supported::by_the_engine().features);
    assert_eq!(listed.len(), EXECUTED.len(), "a feature is there twice");
    for (feature, _, test) in EXECUTED {
        let (module, name) = test.split_once("::").unwrap_or_default();
        let tests = format!("crates/engine/engine/tests/conformance/{module}.rs");
        let tests = skep_reference::source(&tests);
        let is_there = tests.contains(&format!("#[test]\nfn {name}("));
        assert!(is_there, "{feature:?}: there is no test {test}");
    }
}

#[test]
fn the_manual_names_what_is_executed() {
    let mut others = EXECUTED.to_vec();
    let mut table = String::from("| |");
    KINDS
        .iter()
        .for_each(|(name, _)| table.push_str(&format!(" {name} |")));
    table.push_str(&format!("\n|---|{}\n", ":-:|".repeat(KINDS.len())));
    for (place, feature) in PLACES {
        table.push_str(&format!("| {place} |"));
        for (_, kind) in KINDS {
            let found = others.iter().position(|(one, ..)| *one == feature(kind));
            let since = found.map(|index| others.remove(index).1);
            let cell = since.map_or_else(|| " |".to_owned(), |since| format!(" {since} |"));
            table.push_str(&cell);
        }
        table.push('\n');
    }
    skep_reference::check("bpmn.md", "-p skep-bpmn the_manual_names", &table);
    // All others have a row, with the version in its second cell.
    let page = skep_reference::read("bpmn.md");
    for (feature, since, _) in others {
        let name = feature.name();
        let (_, name) = name.split_once(' ').unwrap_or_default();
        let is_row = |line: &str| {
            let mut cells = line.split('|').map(str::trim).skip(1);
            let mut names = cells.next().unwrap_or_default().split(", ");
            names.any(|one| one == name) && cells.next() == Some(since)
        };
        assert!(
            page.lines().any(is_row),
            "docs/reference/bpmn.md has no row for: {name}, since {since}"
        );
    }
}

#[test]
fn the_manual_names_the_test_of_each_element() {
    let mut table = String::from("| element and place | since | test |\n|---|:-:|---|\n");
    for (feature, since, test) in EXECUTED {
        let name = feature.name();
        let (_, name) = name.split_once(' ').unwrap_or_default();
        let (module, test) = test.split_once("::").unwrap_or_default();
        let file = format!("../../crates/engine/engine/tests/conformance/{module}.rs");
        table.push_str(&format!("| {name} | {since} | [`{test}`]({file}) |\n"));
    }
    skep_reference::check("bpmn-tests.md", "-p skep-bpmn the_manual_names", &table);
}
