//! Throttles all background work of a node: backups, catch-up of replicas, verification,
//! compaction, merges of the index.
//!
//! While there are commands, this work has a fixed share of the CPUs; otherwise it has all. It is
//! paced at three seams: the start of a task ([`work`]), loops over rows or objects ([`give_way`]),
//! and file I/O ([`read_in_pieces`], [`write_in_pieces`]).
//!
//! **Invariants**
//! - Background work always makes progress: threads take turns, and work that others wait for has a
//!   share of its own.
//! - Nobody waits long for work that pauses: see [`Awaited`].
//! - Without [`govern`], nothing ever waits: in tests, in the simulator, and in commands that run
//!   without a broker.
//!
//! **Absent on purpose**: priorities among kinds of work, limits of bandwidth, any knowledge of what
//! the work is. There is one governor in a process, since its threads share the processors.

mod activity;
mod awaited;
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
pub use pieces::{PIECE_BYTES, read_in_pieces, write_in_pieces};
pub use priority::{BACKGROUND_NICENESS, lower_thread_priority};
pub use turns::{Kind, Status, has_commands, status, used};
pub use unsynced::Unsynced;
pub use watch::{Governed, disable, govern, is_governed};
pub use work::{Work, give_way, is_at_work, take_turn, work, work_due, work_for};
