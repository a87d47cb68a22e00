//! Changes of timers by operators.

use super::Timer;

/// Fires or reschedules the timer that has the key of the record.
#[derive(Clone, PartialEq, prost::Message)]
pub struct TimerUpdate {
    /// The waiting element instance, or the process definition of a start event.
    #[prost(int64, tag = "1")]
    pub owner_key: i64,
    /// What is done.
    #[prost(enumeration = "TimerAction", tag = "2")]
    pub action: i32,
    /// The operand of the action, in milliseconds.
    #[prost(sint64, tag = "3")]
    pub millis: i64,
    /// In an event: the timer before the change.
    #[prost(message, optional, tag = "4")]
    pub timer: Option<Timer>,
}

/// What an update does to a timer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, prost::Enumeration)]
#[repr(i32)]
pub enum TimerAction {
    /// Adds the operand to its due date.
    Shift = 0,
    /// Makes the operand its due date.
    SetDueDate = 1,
    /// Fires it now.
    Trigger = 2,
}

impl TimerAction {
    /// Name in the record stream.
    pub const fn name(self) -> &'static str {
        match self {
            TimerAction::Shift => "SHIFT",
            TimerAction::SetDueDate => "SET_DUE_DATE",
            TimerAction::Trigger => "TRIGGER",
        }
    }
}

impl TimerUpdate {
    /// The new due date of a timer; `None` if it is fired.
    pub fn due_date_of(&self, timer: &Timer) -> Option<i64> {
        match self.action() {
            TimerAction::Shift => Some(timer.due_date.saturating_add(self.millis)),
            TimerAction::SetDueDate => Some(self.millis),
            TimerAction::Trigger => None,
        }
    }
}
