//! What a role change needs of this broker's follower.

use futures::future::BoxFuture;
use skep_admin::standby_steps::{Point, Report};
use skep_backup::RestoreError;
use skep_backup::history::{Head, Origin, Timeline, Wanted};

use crate::standby::follow::Follower;
use crate::standby::sites::limits::HOLD;

/// A restore point to which the follower can move.
#[derive(Clone, Debug)]
pub struct Planned {
    /// The restore point.
    pub point: Point,
    /// Up to when the store has work, in epoch milliseconds.
    pub newest_ms: u64,
    /// What it leaves out.
    pub notes: Vec<String>,
}

/// The follower of a standby broker. Tests of the protocol replace it.
pub trait Local: Send + Sync + 'static {
    /// Its state, without the token.
    fn report(&self) -> Report;
    /// The history that it has read last.
    fn head(&self) -> Option<Head>;
    /// Pauses following for some seconds.
    fn hold(&self) -> BoxFuture<'_, ()>;
    /// Ends the pause, and has it read the store at once.
    fn release(&self);

    /// Whether the heartbeats of a primary have ended after a long idle time.
    fn misses_heartbeats(&self) -> bool {
        false
    }
    /// Whether the archive has a newer identity than the state.
    fn lacks_newest_identity(&self) -> bool {
        false
    }
    /// Whether the log of a timeline has already run, so that sealing would begin it again.
    fn has_run<'a>(&'a self, _timeline: &'a Timeline) -> BoxFuture<'a, Result<bool, RestoreError>> {
        Box::pin(async { Ok(false) })
    }
    /// Finds a restore point, regardless of a delay.
    fn plan(&self, wanted: Wanted) -> BoxFuture<'_, Result<Planned, RestoreError>>;
    /// Reads the way to a restore point without applying it.
    fn check<'a>(&'a self, origin: &'a Origin) -> BoxFuture<'a, Result<(), RestoreError>>;
    /// Moves to a restore point; false if objects are still missing.
    fn go_to<'a>(&'a self, origin: &'a Origin) -> BoxFuture<'a, Result<bool, RestoreError>>;
    /// Moves to the origin of a timeline and seals the data; false if objects are still missing.
    fn seal<'a>(&'a self, timeline: &'a Timeline) -> BoxFuture<'a, Result<bool, RestoreError>>;
}

fn point(origin: Origin, time_ms: u64, partition_count: u32) -> Point {
    Point {
        log: origin.from.unwrap_or_default(),
        backup_id: origin.backup_id,
        cut: origin.cut,
        time_ms,
        partition_count,
    }
}

impl Local for Follower {
    fn report(&self) -> Report {
        let status = self.status();
        let mismatch = status
            .verifications
            .mismatch
            .map(|(backup, detail)| format!("the state differs from backup {backup}: {detail}"));
        let identity =
            "the state lacks the users and rights that a restore of the primary has kept";
        Report {
            token: String::new(),
            point: status.cursor.map(|at| {
                // It keeps the partitions of a growth that the primary has gone back before.
                let count = at.partition_count.max(self.grown_count().unwrap_or(0));
                point(at.origin(0), at.time_ms, count)
            }),
            mismatch: mismatch.or(status.awaits_identity.then(|| identity.to_owned())),
            needs_store: self.is_adopted(),
            missing_history: self.missing_history(),
            problem: status.problem,
        }
    }

    fn head(&self) -> Option<Head> {
        self.recorded().map(|recorded| recorded.head())
    }

    fn misses_heartbeats(&self) -> bool {
        self.status().misses_heartbeats
    }

    fn hold(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            Follower::hold(self, HOLD).await;
        })
    }

    fn lacks_newest_identity(&self) -> bool {
        Follower::lacks_newest_identity(self)
    }

    fn has_run<'a>(&'a self, timeline: &'a Timeline) -> BoxFuture<'a, Result<bool, RestoreError>> {
        Box::pin(Follower::has_run(self, timeline))
    }

    fn release(&self) {
        Follower::release(self);
        self.wake();
    }

    fn plan(&self, wanted: Wanted) -> BoxFuture<'_, Result<Planned, RestoreError>> {
        Box::pin(async move {
            let found = Follower::plan(self, wanted).await?;
            Ok(Planned {
                point: point(found.origin, found.time_ms, found.partition_count),
                newest_ms: found.newest_ms,
                notes: found.notes,
            })
        })
    }

    fn check<'a>(&'a self, origin: &'a Origin) -> BoxFuture<'a, Result<(), RestoreError>> {
        Box::pin(Follower::check(self, origin))
    }

    fn go_to<'a>(&'a self, origin: &'a Origin) -> BoxFuture<'a, Result<bool, RestoreError>> {
        Box::pin(Follower::go_to(self, origin))
    }

    fn seal<'a>(&'a self, timeline: &'a Timeline) -> BoxFuture<'a, Result<bool, RestoreError>> {
        Box::pin(Follower::seal(self, timeline))
    }
}
