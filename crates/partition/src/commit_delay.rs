//! Holds back clients' commands while the governor asks for a commit delay, so that they make one
//! batch. They do not wake the replica's thread meanwhile.
//!
//! **Invariant**: the inbox holds commands only while the thread knows when to release them.

use std::time::{Duration, Instant};

use crate::Receiver;

/// The commit delay of one replica.
#[derive(Debug, Default)]
pub(crate) struct CommitDelay {
    ends: Option<Instant>,
}

impl CommitDelay {
    /// How long the thread may wait for other events.
    pub fn left(&self, now: Instant) -> Duration {
        let left = self.ends.map(|ends| ends.saturating_duration_since(now));
        left.unwrap_or(Duration::MAX)
    }

    /// After a command: holds the next ones until `ends`, unless a delay is running.
    pub fn begin(&mut self, receiver: &Receiver, ends: Option<Instant>) {
        if self.ends.is_none() && ends.is_some() {
            self.ends = ends;
            receiver.hold();
        }
    }

    /// If the delay is over, releases the commands, and holds the following ones until `next`. After
    /// a delay without commands there is no further one: single commands have nothing to wait for.
    pub fn end_if_over(&mut self, receiver: &Receiver, now: Instant, next: Option<Instant>) {
        if self.ends.is_some_and(|ends| ends <= now) {
            let had_commands = receiver.release();
            self.ends = next.filter(|_| had_commands);
            if self.ends.is_none() {
                receiver.stop_holding();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::iter::from_fn;

    use skep_protocol::values::Job;
    use skep_protocol::{Command, JobIntent, Key};

    use super::*;
    use crate::{Event, FlowControl, Inbox, inbox};

    const DELAY: Duration = Duration::from_millis(2);

    fn submit(inbox: &Inbox, key: i64) {
        let command = Command::new(Key(key), JobIntent::Complete, Job::default());
        assert_eq!(inbox.submit(command, None), Ok(()));
    }

    /// The keys of the commands that have arrived, and 0 for each other event.
    fn arrived(receiver: &Receiver) -> Vec<i64> {
        let keys = from_fn(|| receiver.try_next()).map(|event| match event {
            Event::Command { command, .. } => command.key.0,
            _ => 0,
        });
        keys.collect()
    }

    fn delayed() -> (Inbox, Receiver, CommitDelay, Instant) {
        let (inbox, receiver) = inbox(FlowControl::default());
        let (mut delay, ends) = (CommitDelay::default(), Instant::now() + DELAY);
        delay.begin(&receiver, Some(ends));
        (inbox, receiver, delay, ends)
    }

    #[test]
    fn commands_wait_for_the_end_and_other_events_do_not() {
        let (inbox, receiver, mut delay, ends) = delayed();
        submit(&inbox, 1);
        inbox.push(Event::Stop);
        submit(&inbox, 2);
        delay.begin(&receiver, Some(ends + DELAY));
        delay.end_if_over(&receiver, ends - DELAY / 2, None);
        assert_eq!(arrived(&receiver), [0]);
        assert_eq!((inbox.waiting(), delay.left(ends - DELAY)), (2, DELAY));
        delay.end_if_over(&receiver, ends, Some(ends + DELAY));
        submit(&inbox, 3);
        assert_eq!(arrived(&receiver), [1, 2]);
        assert_eq!(delay.left(ends), DELAY);
    }

    #[test]
    fn commands_keep_their_order_when_delays_stop() {
        let (inbox, receiver, mut delay, ends) = delayed();
        submit(&inbox, 1);
        delay.end_if_over(&receiver, ends, None);
        submit(&inbox, 2);
        assert_eq!(arrived(&receiver), [1, 2]);
        assert_eq!(delay.left(ends), Duration::MAX);
    }

    #[test]
    fn a_single_command_does_not_wait() {
        let (inbox, receiver, mut delay, ends) = delayed();
        delay.end_if_over(&receiver, ends, Some(ends + DELAY));
        submit(&inbox, 1);
        assert_eq!(arrived(&receiver), [1]);
    }

    #[test]
    fn a_delay_does_not_fill_the_inbox() {
        let (inbox, receiver) = inbox(FlowControl {
            waiting_max: 6,
            ..FlowControl::default()
        });
        CommitDelay::default().begin(&receiver, Some(Instant::now() + DELAY));
        submit(&inbox, 1);
        submit(&inbox, 2);
        assert_eq!(arrived(&receiver), [0; 0]);
        submit(&inbox, 3);
        assert_eq!(arrived(&receiver), [1, 2, 3]);
    }

    #[test]
    fn a_closed_inbox_holds_nothing() {
        let (inbox, receiver, ..) = delayed();
        submit(&inbox, 1);
        receiver.close();
        assert_eq!(arrived(&receiver), [1]);
    }
}
