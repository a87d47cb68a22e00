//! Requests on one connection that wait for their answers. Each channel has its own limit, so that
//! slow requests on one channel do not block new ones on another.

use std::collections::HashMap;

use antidote::{Mutex, MutexGuard};
use bytes::Bytes;
use tokio::sync::oneshot;

use crate::frame::Channel;
use crate::limits::REQUESTS_WAITING_MAX;

/// The answer to a request, or the reason for its refusal.
pub(crate) type Answer = Result<Bytes, String>;

#[derive(Default)]
struct Table {
    waiting: HashMap<u64, (Channel, oneshot::Sender<Answer>)>,
    /// Number of waiting requests, by channel.
    counts: [usize; Channel::COUNT],
    next: u64,
    closed: bool,
}

impl Table {
    fn take(&mut self, id: u64) -> Option<oneshot::Sender<Answer>> {
        let (channel, sender) = self.waiting.remove(&id)?;
        self.counts[usize::from(channel.number())] -= 1;
        Some(sender)
    }
}

#[derive(Default)]
pub(crate) struct Pending(Mutex<Table>);

/// A waiting request.
pub(crate) struct Waiting {
    pub id: u64,
    pub answer: oneshot::Receiver<Answer>,
}

impl Pending {
    fn table(&self) -> MutexGuard<'_, Table> {
        self.0.lock()
    }

    /// Registers a request, unless too many of the channel are waiting.
    pub fn begin(&self, channel: Channel) -> Option<Waiting> {
        let mut table = self.table();
        let of_channel = usize::from(channel.number());
        if table.closed || table.counts[of_channel] >= REQUESTS_WAITING_MAX {
            return None;
        }
        table.counts[of_channel] += 1;
        let (sender, answer) = oneshot::channel();
        let id = table.next;
        table.next += 1;
        table.waiting.insert(id, (channel, sender));
        drop(table);
        Some(Waiting { id, answer })
    }

    /// Delivers an answer. The caller may have gone.
    pub fn answer(&self, id: u64, answer: Answer) {
        let waiting = self.table().take(id);
        if let Some(sender) = waiting {
            let _ = sender.send(answer);
        }
    }

    /// Removes a request. Returns whether it was still waiting.
    pub fn forget(&self, id: u64) -> bool {
        self.table().take(id).is_some()
    }

    /// Fails all waiting requests.
    pub fn close(&self) {
        let mut table = self.table();
        table.closed = true;
        let forgotten = std::mem::take(&mut table.waiting);
        drop(table);
        drop(forgotten);
    }
}
