//! What is refused, and why.

use skep_protocol::values::{Checkpoint, Identity, Job, ProcessInstanceCreation};
use skep_protocol::{
    CheckpointIntent, IdentityIntent, JobBatchIntent, JobIntent, Key, ProcessInstanceCreationIntent,
};

use super::*;

fn start(bytes: usize) -> Command {
    let value = ProcessInstanceCreation {
        variables: "x".repeat(bytes),
        ..Default::default()
    };
    Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, value)
}

fn submit(admission: &Admission, command: Command) -> Result<Ticket, Refusal> {
    admission
        .submit(Work::Command(command, None))
        .map(|(ticket, _)| ticket)
}

/// Starts are refused, but not completions, revocations and the reads that spread them.
#[track_caller]
fn assert_only_finishes(admission: &Admission, bytes: usize, refusal: Refusal) {
    assert_eq!(submit(admission, start(bytes)), Err(refusal));
    submit(
        admission,
        Command::new(Key(1), JobIntent::Complete, Job::default()),
    )
    .unwrap();
    submit(
        admission,
        Command::new(Key::NONE, IdentityIntent::Delete, Identity::default()),
    )
    .unwrap();
    let (command, answer) = (Identity::default().into_query(), Box::new(drop));
    admission
        .submit(Work::DryRun(DryRun { command, answer }))
        .unwrap();
}

#[test]
fn fixed_limit_counts_waiting_commands() {
    let admission = Admission::new(FlowControl {
        waiting_max: 2,
        is_adaptive: false,
        ..FlowControl::default()
    });
    while submit(&admission, start(0)).is_ok() {}
    assert_eq!(admission.waiting(), 2);
    assert_only_finishes(&admission, 0, Refusal::Busy);
    while admission.take().is_some() {}
    submit(&admission, start(0)).unwrap();
}

#[test]
fn write_rate_admits_commands_that_finish_work() {
    let admission = Admission::new(FlowControl {
        records_per_second: Some(1),
        ..FlowControl::default()
    });
    admission.wrote(1_000_000);
    assert_only_finishes(&admission, 0, Refusal::WriteRate);
    assert_eq!(admission.stats().shed, 1, "it raises OVERLOADED");
    let backup = Command::new(Key::NONE, CheckpointIntent::Create, Checkpoint::default());
    submit(&admission, backup).unwrap();
}

#[test]
fn workers_get_jobs_while_limits_refuse_new_work() {
    let by_rate = Admission::new(FlowControl {
        records_per_second: Some(1),
        ..FlowControl::default()
    });
    by_rate.wrote(5);
    let by_count = Admission::new(FlowControl {
        waiting_max: 2,
        ..FlowControl::default()
    });
    let poll = || Command::new(Key::NONE, JobBatchIntent::Activate, JobBatch::default());
    for admission in [&by_rate, &by_count] {
        while submit(admission, start(0)).is_ok() {}
        assert!(admission.may_activate());
        submit(admission, poll()).unwrap();
        submit(admission, poll()).unwrap();
    }
    // By themselves, they still keep to the limits.
    by_rate.wrote(100);
    assert_eq!(submit(&by_rate, poll()), Err(Refusal::WriteRate));
    assert_eq!(submit(&by_count, poll()), Err(Refusal::Busy));
}

#[test]
fn nearly_full_disk_admits_commands_that_finish_work() {
    let admission = Admission::new(FlowControl::default());
    admission.set_disk(DiskSpace::Critical);
    assert_only_finishes(&admission, 0, Refusal::DiskFull);
}

#[test]
fn partitions_share_the_memory_for_commands() {
    let limits = FlowControl {
        node: NodeResources::new(Budget(512 << 20)),
        ..FlowControl::default()
    };
    let (one, other) = (Admission::new(limits.clone()), Admission::new(limits));
    while submit(&one, start(1 << 20)).is_ok() {}
    assert_only_finishes(&other, 1 << 20, Refusal::Memory);
    one.close();
    assert_eq!(submit(&one, start(0)), Err(Refusal::NotLeader));
    submit(&other, start(1 << 20)).unwrap();
}

#[test]
fn withdrawn_command_frees_its_place_and_memory() {
    let admission = Admission::new(FlowControl::default());
    let tickets = [(); 2].map(|()| submit(&admission, start(10)).unwrap());
    assert!(admission.take().is_some());
    for ticket in tickets {
        admission.withdraw(ticket);
    }
    assert!(admission.take().is_none());
    assert_eq!(
        (
            admission.stats().expired,
            admission.limits.node.commands.used()
        ),
        (1, 0)
    );
}

fn start_of(process: &str) -> Command {
    let value = ProcessInstanceCreation {
        bpmn_process_id: process.into(),
        ..Default::default()
    };
    Command::new(Key::NONE, ProcessInstanceCreationIntent::Create, value)
}

#[test]
fn write_rate_refuses_a_busy_process_before_a_quiet_one() {
    let admission = Admission::new(FlowControl {
        records_per_second: Some(1),
        ..FlowControl::default()
    });
    (0..1_000).for_each(|_| drop(submit(&admission, start_of("busy"))));
    admission.wrote(1);
    assert_eq!(
        submit(&admission, start_of("busy")),
        Err(Refusal::WriteRate)
    );
    submit(&admission, start_of("quiet")).unwrap();
}

#[test]
fn busy_process_leaves_a_place_of_a_fixed_limit_to_a_quiet_one() {
    let admission = Admission::new(FlowControl {
        waiting_max: 4,
        is_adaptive: false,
        ..FlowControl::default()
    });
    let offer =
        |process, count| (0..count).for_each(|_| drop(submit(&admission, start_of(process))));
    offer("busy", 1_000);
    offer("quiet", 100);
    admission.take_all();
    offer("busy", 1_000);
    assert_eq!(admission.waiting(), 3);
    submit(&admission, start_of("quiet")).unwrap();
    assert_eq!(submit(&admission, start_of("quiet")), Err(Refusal::Busy));
}

#[test]
fn many_busy_processes_leave_a_place_to_a_quiet_one() {
    let admission = Admission::new(FlowControl {
        waiting_max: 8,
        is_adaptive: false,
        ..FlowControl::default()
    });
    let offer = || {
        for number in 0..4_000 {
            let _ = submit(&admission, start_of(&format!("busy{}", number % 40)));
        }
    };
    offer();
    admission.take_all();
    offer();
    submit(&admission, start_of("quiet")).unwrap();
}
