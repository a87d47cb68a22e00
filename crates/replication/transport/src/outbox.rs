//! The messages that wait to be sent to one node: a bounded queue for each channel; the channels
//! take turns.
//!
//! The connection's task writes them. While it is idle, a sender may borrow the writer instead.
//! Whoever returns the writer with work left wakes the task. Nobody writes under the lock.

use std::collections::VecDeque;
use std::io;
use std::task::{Context, Poll, Waker};

use antidote::{Mutex, MutexGuard};
use futures::task::AtomicWaker;

use crate::frame::{Channel, Frame, Kind};
use crate::limits::{OUTBOX_BYTES_MAX, OUTBOX_FRAMES_MAX, WRITE_STEP};
use crate::writer::Writer;

#[derive(Default)]
struct Queue {
    frames: VecDeque<Frame>,
    bytes: usize,
}

#[derive(Default)]
struct Queues {
    channels: [Queue; Channel::COUNT],
    /// The channel whose turn is next.
    next: usize,
    closed: bool,
    /// `None` while it is in use, and while the connection does not run.
    writer: Option<Writer>,
    /// Whether a frame was sent since [`Outbox::was_silent`].
    has_sent: bool,
}

impl Queues {
    fn is_empty(&self) -> bool {
        self.channels.iter().all(|queue| queue.frames.is_empty())
    }
}

#[derive(Default)]
pub(crate) struct Outbox {
    queues: Mutex<Queues>,
    task: AtomicWaker,
}

/// Why a frame was not queued.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Refused {
    Full,
    Closed,
}

impl Outbox {
    fn queues(&self) -> MutexGuard<'_, Queues> {
        self.queues.lock()
    }

    /// Queues a frame, unless too much waits on its channel.
    pub fn push(&self, frame: Frame) -> Result<(), Refused> {
        let mut queues = self.queues();
        if queues.closed {
            return Err(Refused::Closed);
        }
        let queue = &mut queues.channels[usize::from(frame.channel.number())];
        let size = frame.size();
        let is_answer = matches!(frame.kind, Kind::Answer | Kind::Refusal);
        if !is_answer && queue.bytes + size > OUTBOX_BYTES_MAX
            || queue.frames.len() >= OUTBOX_FRAMES_MAX
        {
            return Err(Refused::Full);
        }
        queue.bytes += size;
        queue.frames.push_back(frame);
        drop(queues);
        self.task.wake();
        Ok(())
    }

    /// The size of the frames that wait on a channel.
    pub fn bytes(&self, channel: Channel) -> usize {
        self.queues().channels[usize::from(channel.number())].bytes
    }

    /// The next frame, if there is one.
    fn try_next(&self) -> Option<Frame> {
        let mut queues = self.queues();
        let begin = queues.next;
        let turns = (0..Channel::COUNT).map(|step| (begin + step) % Channel::COUNT);
        let (turn, frame) = turns.into_iter().find_map(|turn| {
            let queue = &mut queues.channels[turn];
            let frame = queue.frames.pop_front()?;
            queue.bytes -= frame.size();
            Some((turn, frame))
        })?;
        queues.next = (turn + 1) % Channel::COUNT;
        queues.has_sent |= frame.kind != Kind::Ping;
        Some(frame)
    }

    /// Writes a small frame on this thread if the connection is idle, and queues it otherwise.
    pub fn write_or_push(&self, frame: Frame) -> Result<(), Refused> {
        let mut queues = self.queues();
        let may_write = frame.size() <= WRITE_STEP && queues.is_empty();
        let Some(mut writer) = queues
            .writer
            .take_if(|writer| may_write && writer.is_flushed())
        else {
            drop(queues);
            return self.push(frame);
        };
        queues.has_sent = true;
        drop(queues);
        let mut frame = Some(frame);
        // If the socket is full or broken, the writer stays unflushed, and the task tries again.
        let _ = writer.poll_write(&mut Context::from_waker(Waker::noop()), || frame.take());
        let is_flushed = writer.is_flushed();
        self.set_writer(writer);
        if !is_flushed || !self.queues().is_empty() {
            self.task.wake();
        }
        Ok(())
    }

    pub fn set_writer(&self, writer: Writer) {
        let mut queues = self.queues();
        if !queues.closed {
            queues.writer = Some(writer);
        }
    }

    /// Writes the queued frames. Is ready when the outbox is closed or the stream has failed.
    pub fn poll_write(&self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.task.register(context.waker());
        let mut queues = self.queues();
        if queues.closed {
            return Poll::Ready(Ok(()));
        }
        let has_frames = !queues.is_empty();
        if let Some(mut writer) = queues
            .writer
            .take_if(|writer| has_frames || !writer.is_flushed())
        {
            drop(queues);
            let _ = writer.poll_write(context, || self.try_next())?;
            self.set_writer(writer);
        }
        Poll::Pending
    }

    /// Whether no frame waits, and none but keep-alives was sent since the last call.
    pub fn was_silent(&self) -> bool {
        let mut queues = self.queues();
        !std::mem::take(&mut queues.has_sent) && queues.is_empty()
    }

    pub fn is_closed(&self) -> bool {
        self.queues().closed
    }

    /// Closes the outbox and drops the waiting frames.
    pub fn close(&self) {
        let mut queues = self.queues();
        queues.closed = true;
        queues.writer = None;
        queues.channels = Default::default();
        drop(queues);
        self.task.wake();
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use bytes::Bytes;
    use futures::FutureExt;
    use tokio::io::AsyncReadExt;

    use super::*;

    fn frame(channel: u8, id: u64, bytes: usize) -> Frame {
        Frame {
            kind: Kind::Message,
            channel: Channel::new(channel),
            id,
            payload: Bytes::from(vec![0; bytes]),
        }
    }

    #[test]
    fn channels_take_turns_and_each_keeps_its_order() {
        let outbox = Outbox::default();
        for (channel, id) in [(0, 1), (0, 2), (0, 3), (2, 4), (3, 5), (2, 6)] {
            outbox.push(frame(channel, id, 0)).unwrap();
        }
        let order: Vec<u64> = std::iter::from_fn(|| outbox.try_next())
            .map(|frame| frame.id)
            .collect();
        assert_eq!(order, [1, 4, 5, 2, 6, 3]);
    }

    #[test]
    fn a_full_channel_takes_nothing_and_the_others_go_on() {
        let outbox = Outbox::default();
        let large = OUTBOX_BYTES_MAX - frame(0, 0, 0).size();
        assert_eq!(outbox.push(frame(0, 0, large + 1)), Err(Refused::Full));
        outbox.push(frame(0, 1, large)).unwrap();
        assert_eq!(outbox.push(frame(0, 2, 0)), Err(Refused::Full));
        outbox.push(frame(1, 3, 0)).unwrap();
        assert_eq!(outbox.try_next().unwrap().id, 1);
        outbox.push(frame(0, 4, 0)).unwrap();
        for id in 0..OUTBOX_FRAMES_MAX as u64 {
            outbox.push(frame(2, id, 0)).unwrap();
        }
        assert_eq!(outbox.push(frame(2, 5, 0)), Err(Refused::Full));
    }

    fn encoded(frame: &Frame) -> Vec<u8> {
        let (head, checksum) = frame.head(false);
        [&head[..], &frame.payload, &checksum].concat()
    }

    #[test]
    fn sender_writes_only_if_no_frame_waits() {
        let (near, mut far) = tokio::io::duplex(1_000);
        let outbox = Outbox::default();
        outbox.set_writer(Writer::new(near, Default::default()));
        outbox.write_or_push(frame(0, 1, 9)).unwrap();
        outbox.push(frame(0, 2, 9)).unwrap();
        outbox.write_or_push(frame(0, 3, 9)).unwrap();
        outbox.close();
        let mut written = Vec::new();
        far.read_to_end(&mut written)
            .now_or_never()
            .unwrap()
            .unwrap();
        assert_eq!(written, encoded(&frame(0, 1, 9)));
    }

    #[tokio::test]
    async fn task_finishes_partial_writes_of_senders_in_order() {
        let (near, mut far) = tokio::io::duplex(100);
        let outbox = std::sync::Arc::new(Outbox::default());
        outbox.set_writer(Writer::new(near, Default::default()));
        let own = outbox.clone();
        tokio::spawn(std::future::poll_fn(move |context| own.poll_write(context)));
        for sizes in [
            &[500][..],
            &[500],
            &[9, 500, 9, WRITE_STEP, 9],
            &[WRITE_STEP],
        ] {
            let mut expected = Vec::new();
            for (id, size) in (0..).zip(sizes) {
                expected.extend(encoded(&frame(0, id, *size)));
                outbox.write_or_push(frame(0, id, *size)).unwrap();
            }
            let mut written = vec![0; expected.len()];
            far.read_exact(&mut written).await.unwrap();
            assert_eq!(written, expected);
        }
    }

    #[test]
    fn closed_outbox_drops_waiting_frames() {
        let outbox = Outbox::default();
        outbox.push(frame(0, 1, 0)).unwrap();
        outbox.close();
        assert_eq!(outbox.try_next(), None);
        assert_eq!(outbox.push(frame(0, 1, 0)), Err(Refused::Closed));
    }
}
