//! Further connections between two nodes, so that their traffic can use more than one CPU.
//!
//! Each side offers a number of lanes in its keep-alives. The side that has dialled the first
//! connection then dials as many as both have offered.
//!
//! **Invariants**
//! - A lane ends with the first connection, and ends that. So the handler sees one connection.
//! - The requests of a lane that is not open take the first connection. Only at its opening can one
//!   overtake another.

use std::sync::{Arc, OnceLock};

use tokio::sync::SetOnce;
use tokio::task::JoinSet;
use tracing::debug;

use crate::connection::Connection;
use crate::dial::{connect, within};
use crate::handshake::{self, Refusal};
use crate::limits::{HANDSHAKE_TIMEOUT, LANES_MAX};
use crate::node::{Shared, Stream};

/// The place of the offered number in the id of a keep-alive.
const OFFER_SHIFT: u32 = 8;

/// The lanes of a first connection, numbered from 1.
#[derive(Default)]
pub(crate) struct Lanes {
    agreed: SetOnce<u8>,
    open: [OnceLock<Arc<Connection>>; LANES_MAX as usize],
}

/// The bits of a keep-alive's id that offer so many lanes.
pub(crate) fn offer(count: u8) -> u64 {
    u64::from(count.min(LANES_MAX)) << OFFER_SHIFT
}

impl Lanes {
    /// Notes the ids of both sides' keep-alives. Only the first call counts.
    pub fn agree(&self, own: u64, theirs: u64) {
        let count = |id: u64| (id >> OFFER_SHIFT) as u8;
        let _ = self.agreed.set(count(own).min(count(theirs)));
    }

    /// The lane for a key, if it is open.
    pub fn of(&self, key: u32) -> Option<&Arc<Connection>> {
        let index = key.checked_rem(u32::from(*self.agreed.get()?))?;
        self.open[index as usize].get()
    }

    fn slot(&self, number: u8) -> Option<&OnceLock<Arc<Connection>>> {
        self.open.get(usize::from(number.checked_sub(1)?))
    }

    pub fn is_free(&self, number: u8) -> bool {
        self.slot(number).is_some_and(|it| it.get().is_none())
    }

    pub fn all(&self) -> impl Iterator<Item = &Arc<Connection>> {
        self.open.iter().filter_map(OnceLock::get)
    }
}

/// Dials and runs the lanes of a connection that this node has dialled; never ends.
pub(crate) async fn keep(shared: &Arc<Shared>, address: &str, first: &Arc<Connection>) {
    let mut running = JoinSet::new();
    for number in 1..=*first.lanes.agreed.wait().await {
        match within(HANDSHAKE_TIMEOUT, dial(shared, address, first, number)).await {
            Ok(stream) => {
                let lane = Connection::lane(first.peer.clone(), shared.own.node, number);
                let (shared, first) = (Arc::clone(shared), Arc::clone(first));
                running.spawn(async move { run(&shared, &first, stream, lane).await });
            }
            Err(reason) => debug!(address, number, %reason, "a lane could not be opened"),
        }
    }
    std::future::pending().await
}

async fn dial(
    shared: &Shared,
    address: &str,
    first: &Connection,
    number: u8,
) -> Result<Stream, Refusal> {
    let mut stream = connect(shared, address).await?;
    let own = shared.identity();
    let (peer, _) = handshake::dial(&mut stream, (&own, number), shared.secret()).await?;
    match (peer.node, peer.life) == (first.peer.node, first.peer.life) {
        true => Ok(stream),
        false => Err(Refusal::Connected(peer)),
    }
}

/// Runs a lane until it or the first connection ends.
pub(crate) async fn run(shared: &Shared, first: &Connection, stream: Stream, lane: Connection) {
    let lane = Arc::new(lane);
    let slot = first.lanes.slot(lane.number);
    // The check follows the registration, so that no closing of the first connection is missed.
    if slot.is_some_and(|it| it.set(Arc::clone(&lane)).is_ok()) && !first.is_closed() {
        let reason = lane.run_on(stream, &shared.handler).await;
        debug!(node = lane.peer.node.0, number = lane.number, %reason, "a lane has ended");
    }
    first.close();
}
