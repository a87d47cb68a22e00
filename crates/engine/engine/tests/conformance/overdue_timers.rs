//! Repeating timers that were due while the partition was down, and the clocks on which they are
//! based.

use skep_bpmn::builder::ProcessBuilder;
use skep_protocol::{TimerIntent, values};

use crate::harness::{Harness, START};
use crate::helpers::values_of;

/// A process for each type of repeating timer, and the event that shows a repetition.
fn places(cycle: &str) -> [(String, &'static str); 3] {
    let task = || {
        ProcessBuilder::new("p")
            .start()
            .service_task("task", "work")
            .end()
    };
    let start = ProcessBuilder::new("p")
        .timer_start("event", "timeCycle", cycle)
        .service_task("task", "work")
        .end();
    let boundary = task()
        .timer_boundary("event", "task", "timeCycle", cycle)
        .non_interrupting()
        .end();
    let definition = format!(
        "<bpmn:timerEventDefinition><bpmn:timeCycle>{cycle}</bpmn:timeCycle></bpmn:timerEventDefinition>"
    );
    let event_sub_process = task()
        .event_sub_process("on", "event", &definition, false)
        .end();
    [start, boundary, event_sub_process].map(|builder| (builder.xml(), "event COMPLETED"))
}

fn waiting(cycle: &str) -> impl Iterator<Item = (Harness, &'static str)> {
    places(cycle).into_iter().map(|(xml, event)| {
        let mut harness = Harness::with(&xml);
        if harness.due().next.is_none() {
            harness.create("p", "{}");
        }
        (harness, event)
    })
}

#[test]
fn an_overdue_timer_fires_once_and_an_interval_later() {
    for (mut harness, event) in waiting("R/PT10S") {
        harness.time = START + 125_000;
        harness.settle();
        assert_eq!(harness.count(event), 1);
        assert_eq!(harness.due().next, Some(START + 135_000));
        harness.time = START + 137_000;
        harness.settle();
        assert_eq!(harness.count(event), 2);
        assert_eq!(
            harness.due().next,
            Some(START + 145_000),
            "it does not drift"
        );
    }
}

#[test]
fn repetitions_that_were_missed_still_come() {
    for (mut harness, event) in waiting("R3/PT10S") {
        for expected in [1, 2, 3, 3] {
            harness.advance(100_000);
            assert_eq!(harness.count(event), expected);
        }
        assert_eq!(harness.due().next, None);
    }
}

#[test]
fn timers_go_by_the_clocks_of_the_time_zone() {
    // It is 22:13:20 in UTC, and 07:13:20 of the next day in Tokyo.
    for (zone, cycle, hours) in [
        ("Asia/Tokyo", "0 13 9 * * *", 2),
        ("UTC", "0 13 9 * * *", 11),
        (
            "Asia/Tokyo",
            "=if now().hour = 7 then \"R/PT1H\" else \"R/PT5H\"",
            1,
        ),
    ] {
        let mut harness = Harness::in_zone(zone);
        harness.deploy(&places(cycle)[0].0);
        let timers = values_of::<values::Timer>(&harness, TimerIntent::Created);
        let expected = START + hours * 3_600_000;
        assert!(
            (expected - 20_000..=expected).contains(&timers[0].due_date),
            "{zone} {cycle}"
        );
    }
}
