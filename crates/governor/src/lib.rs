//! Paces all background work of a node by what commands feel: backups, catch-up of replicas,
//! verification, compaction, merges of the index.
//!
//! A thread that works in the background says so with [`work`], and calls [`give_way`] wherever it
//! could stop for a moment, about every tenth of a millisecond. There it sleeps as long as its share
//! of the processors demands. While nobody sends commands, the share is all of them. Otherwise it
//! follows a measurement: how long the node's other threads wait for a processor, compared with how
//! long they wait while background work rests.
//!
//! Commands feel threads of the system's idle class less, so the same share gives those more
//! processor time. Backups use them: see [`stand_back`] and [`step_aside`]. Where commands leave
//! them no time, the governor asks partitions for larger batches: see [`commit_delay_ends`].
//!
//! **Invariants**
//! - Background work always gets on: the share has a lower bound, and threads take turns. Work that
//!   others wait for has a share of its own.
//! - Nobody waits long for work that pauses: see [`Awaited`].
//! - Without [`govern`], nothing ever waits: in tests, in the simulator, and in commands that run
//!   without a broker.
//!
//! **Absent on purpose**: priorities among kinds of work, limits of bandwidth, any knowledge of what
//! the work is. There is one governor in a process, since its threads share the processors.

mod activity;
mod awaited;
mod class;
mod commit_delay;
mod controller;
mod felt;
mod limits;
mod line;
mod pieces;
mod priority;
#[cfg(feature = "testkit")]
pub mod testkit;
mod turns;
mod unsynced;
mod watch;
mod work;

pub use activity::Commands;
pub use awaited::{Awaited, Hurry, Waiting};
pub use class::stand_back;
pub use commit_delay::{command_took, commit_delay_ends};
pub use pieces::{PIECE_BYTES, pieces, read_in_pieces, write_in_pieces};
pub use priority::lower_thread_priority;
pub use turns::{Kind, Status, has_commands, status, used};
pub use unsynced::Unsynced;
pub use watch::{Governed, govern, is_governed};
pub use work::{Work, give_way, is_at_work, step_aside, take_turn, work, work_due, work_for};
