//! The idle class of Linux's scheduler. A thread in it loses its processor to any other thread that
//! wakes up, so commands feel it far less than one with the lowest usual priority.
//!
//! Without privileges a thread cannot leave the class, and where others keep all processors busy it
//! hardly runs. So only threads that end soon enter it, and none does while work is behind.

use std::cell::Cell;
use std::time::Duration;

use crate::limits::IDLE_CLASS_TIMES;
use crate::turns::TURNS;

thread_local! {
    static CLASS: Cell<Class> = const { Cell::new(Class::Usual) };
}

/// How the system treats a thread.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Class {
    /// As all others, with whatever priority.
    #[default]
    Usual,
    /// It runs when no other one wants to.
    Idle,
}

impl Class {
    /// That of this thread.
    pub(crate) fn own() -> Class {
        CLASS.get()
    }

    /// How much of the share so much processor time takes.
    pub fn cost(self, used: Duration) -> Duration {
        match self {
            Class::Usual => used,
            Class::Idle => used / IDLE_CLASS_TIMES,
        }
    }
}

/// Puts this thread into the idle class if there are commands and background work is not behind.
/// The thread has to end after some milliseconds of work, and must start no other: that would
/// inherit the class.
pub fn stand_back() {
    if TURNS.may_stand_back() && enter_idle_class() {
        CLASS.set(Class::Idle);
    }
}

#[cfg(target_os = "linux")]
fn enter_idle_class() -> bool {
    use thread_priority::{
        NormalThreadSchedulePolicy, ThreadPriority, ThreadSchedulePolicy,
        set_thread_priority_and_policy, thread_native_id, thread_schedule_policy_param,
    };

    let idle = ThreadSchedulePolicy::Normal(NormalThreadSchedulePolicy::Idle);
    // This also resets the niceness, which only root may do and the class ignores. So the error says
    // nothing about the class.
    let _ = set_thread_priority_and_policy(thread_native_id(), ThreadPriority::Min, idle);
    thread_schedule_policy_param(thread_native_id()).is_ok_and(|(policy, _)| policy == idle)
}

#[cfg(not(target_os = "linux"))]
fn enter_idle_class() -> bool {
    false
}
