//! Which work enters the idle class. There is one governor in a process, so this test has one of its
//! own.
#![cfg(target_os = "linux")]
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::thread;

use skep_governor::{Commands, Kind, Work, govern, has_commands, step_aside, work, work_due};

/// What the system says about this thread.
fn is_in_idle_class() -> bool {
    const POLICY_AFTER_NAME: usize = 38;
    let stat = std::fs::read_to_string("/proc/thread-self/stat").unwrap();
    let (_, fields) = stat.rsplit_once(") ").unwrap();
    fields.split(' ').nth(POLICY_AFTER_NAME) == Some("5")
}

fn steps_aside(_within: Option<Work>) -> bool {
    step_aside(is_in_idle_class)
}

#[test]
fn only_steps_of_a_backup_beside_commands_enter_it() {
    assert!(!steps_aside(Some(work(Kind::Backup))));
    let _governed = govern(|| Commands::WAITING).unwrap();
    while !has_commands() {
        thread::yield_now();
    }
    assert!(steps_aside(Some(work(Kind::Backup))));
    assert!(!is_in_idle_class(), "the caller could never leave it");
    assert!(!steps_aside(Some(work_due(Kind::Backup))));
    assert!(!steps_aside(Some(work(Kind::CatchUp))));
    assert!(!steps_aside(None));
}
