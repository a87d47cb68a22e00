//! The client's end of a poll. The client's own task runs the poll, so that jobs and the end of the
//! answer reach it without waking another task.

use std::future::poll_fn;
use std::task::{Context, Poll};

use futures::FutureExt;
use futures::future::BoxFuture;
use skep_system::memory::Reservation;
use tokio::sync::{mpsc, oneshot};

use crate::failure::Failure;
use crate::pollers::OpenRequest;

/// Jobs for a client that fit into one message.
#[derive(Debug)]
pub struct Delivery<J> {
    pub jobs: Vec<J>,
    /// To be told when the client has taken the jobs. They are returned if this is dropped.
    pub taken: oneshot::Sender<()>,
    /// To be kept until the message is written.
    pub memory: Option<Reservation>,
}

pub(super) type Message<J> = Result<Delivery<J>, Failure>;

/// The jobs for a client, and why there will be no more. Dropping it ends the request.
pub struct Deliveries<J> {
    pub(super) messages: mpsc::Receiver<Message<J>>,
    /// The only sender of the messages; `None` once it has ended.
    pub(super) poll: Option<BoxFuture<'static, ()>>,
    /// Completes when the caller's scope changes, with a failure if its request is refused now.
    pub(super) outdated: Option<BoxFuture<'static, Option<Failure>>>,
    pub(super) _request: Option<OpenRequest>,
}

impl<J> Deliveries<J> {
    /// Runs the poll until it has a message or ends.
    pub fn poll_recv(&mut self, context: &mut Context<'_>) -> Poll<Option<Message<J>>> {
        if let Some(outdated) = &mut self.outdated
            && let Poll::Ready(failure) = outdated.poll_unpin(context)
        {
            // The client's next request has the new scope.
            self.close();
            return Poll::Ready(failure.map(Err));
        }
        self.poll
            .take_if(|poll| poll.poll_unpin(context).is_ready());
        match self.messages.try_recv() {
            Err(_) if self.poll.is_some() => Poll::Pending,
            received => Poll::Ready(received.ok()),
        }
    }

    /// The next message; `None` after the last one.
    pub async fn recv(&mut self) -> Option<Message<J>> {
        poll_fn(|context| self.poll_recv(context)).await
    }

    /// Lets an unfinished poll return its jobs on a task of its own.
    fn close(&mut self) {
        self.outdated = None;
        self.messages.close();
        while self.messages.try_recv().is_ok() {}
        if let Some(poll) = self.poll.take()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            runtime.spawn(poll);
        }
    }
}

impl<J> Drop for Deliveries<J> {
    fn drop(&mut self) {
        self.close();
    }
}

/// Sends jobs to the [`Deliveries`] that run this future. Returns whether the client took them.
pub(super) async fn send<J>(
    out: &mpsc::Sender<Message<J>>,
    jobs: Vec<J>,
    memory: Option<Reservation>,
) -> bool {
    let (taken, was_taken) = oneshot::channel();
    if out
        .send(Ok(Delivery {
            jobs,
            taken,
            memory,
        }))
        .await
        .is_err()
    {
        return false;
    }
    // Yields without a waker: whoever gets a message asks for the next one, or drops the receiver.
    let mut first = Some(Poll::Pending);
    poll_fn(|_| first.take().unwrap_or(Poll::Ready(()))).await;
    was_taken.await.is_ok()
}
