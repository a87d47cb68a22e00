//! An evaluation that crashes its process does so twice, and not a third time.
//!
//! Each process is a run of this test binary, so that a real process ends.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus};

use crate::support::Place;
use skep_engine::{Input, Subject, Watch};
use skep_partition::{CrashMarker, CrashMarkerFile};
use skep_protocol::{Intent, JobIntent, RejectionType};

/// Environment variable with the path of the crash marker, for the processes that crash.
const NOTE: &str = "SKEP_TEST_NOTE";
const NOTE_OF_CREATION: &str = "SKEP_TEST_NOTE_OF_CREATION";

/// Variables of the creation that crashes the process.
const FATAL: &str = "{\"x\":2}";

/// A crash marker that ends the process, as a stack overflow would, when a certain creation or the
/// follow-up of a job's completion is evaluated.
struct Fatal(CrashMarkerFile);

impl Watch for Fatal {
    fn begins(&mut self, subject: &Subject) {
        self.0.begins(subject);
        let is_completion = subject.intent == Intent::Job(JobIntent::Complete);
        let fatal = Input::Client {
            command: Place::creation(FATAL),
            request: None,
        };
        let is_fatal = Subject::of_input(&fatal).is_some_and(|fatal| fatal.is_same(subject));
        if is_completion && subject.process_instance.is_some() || is_fatal {
            std::process::abort();
        }
    }
}

impl CrashMarker for Fatal {
    fn completed(&mut self) {
        self.0.completed();
    }

    fn clear(&mut self) {
        self.0.clear();
    }

    fn crash_loops(&self) -> Vec<Subject> {
        self.0.crash_loops()
    }
}

/// Run by a child process: creates two instances with different variables, and crashes at the
/// second.
fn create(note: &Path) {
    let mut place = Place::new(&[]);
    let note = CrashMarkerFile::open(note).unwrap();
    place.replica.set_crash_marker(Box::new(Fatal(note)));
    place.lead();
    place.deploy_task();
    place.try_create("{\"x\":1}").unwrap();
    let rejection = place.try_create(FATAL).unwrap_err();
    assert_eq!(rejection.rejection_type, RejectionType::ProcessingError);
    assert!(rejection.reason.contains("more than once"), "{rejection:?}");
    place.try_create("{\"x\":1}").unwrap();
}

/// Run by a child process: recovers two instances, and completes the job of one of them.
fn live(note: &Path) {
    let mut before = Place::new(&[]);
    before.lead();
    before.deploy_task();
    before.create();
    let job = before.activate()[0];
    before.create();
    let mut place = Place::new(&before.log);
    let note = CrashMarkerFile::open(note).unwrap();
    place.replica.set_crash_marker(Box::new(Fatal(note)));
    place.lead();
    // Evaluating other things does not clear the suspicion.
    assert_eq!(place.activate().len(), 1);
    let rejection = place.complete(job, "").unwrap_err();
    assert_eq!(rejection.rejection_type, RejectionType::InvalidState);
    assert!(rejection.reason.contains("banned"), "{rejection:?}");
}

#[test]
fn a_process_that_may_end() {
    if let Some(note) = std::env::var_os(NOTE) {
        live(&PathBuf::from(note));
    }
    if let Some(note) = std::env::var_os(NOTE_OF_CREATION) {
        create(&PathBuf::from(note));
    }
}

fn run_process(variable: &str, note: &Path) -> ExitStatus {
    let mut process = Command::new(std::env::current_exe().unwrap());
    process
        .args(["--exact", "crash_loop::a_process_that_may_end"])
        .env(variable, note);
    process.output().unwrap().status
}

/// Lets a process crash twice and survive the third time.
fn die_twice(variable: &str) {
    let directory = tempfile::tempdir().unwrap();
    let note = directory.path().join("1.note");
    let died = |status: ExitStatus| status.code().is_none();
    assert!(died(run_process(variable, &note)));
    assert!(died(run_process(variable, &note)));
    assert!(run_process(variable, &note).success());
}

#[test]
fn an_evaluation_that_ends_its_process_twice_bans_its_instance() {
    die_twice(NOTE);
}

#[test]
fn creation_that_crashes_the_process_twice_is_refused() {
    die_twice(NOTE_OF_CREATION);
}
