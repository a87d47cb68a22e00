//! Runs openraft's test suites on our runtime and log store.
//!
//! **Absent on purpose**: the cases for state machines. Ours applies only entries that are durable
//! in its log, and the suite applies others.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::io;
use std::path::Path;
use std::sync::Arc;

use futures::{Stream, StreamExt};
use openraft::storage::{EntryResponder, RaftSnapshotBuilder, RaftStateMachine};
use openraft::testing::log::StoreBuilder;
use openraft::{EntryPayload, OptionalSend, StorageError};
use skep_log::testkit::MemFiles;
use skep_log::{GroupId, LogOptions};

use crate::content::Fetched;
use crate::log_store::LogStore;
use crate::types::{LogId, Snapshot, SnapshotMeta, StoredMembership, TypeConfig};

#[test]
fn runtime_passes_the_suite_of_openraft() {
    openraft::testing::runtime::Suite::<crate::runtime::Runtime>::test_all();
}

/// A state machine that only remembers its position.
#[derive(Clone, Default)]
struct Position(SnapshotMeta);

impl RaftStateMachine<TypeConfig> for Position {
    type SnapshotData = Fetched;
    type SnapshotBuilder = Position;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.0.last_log_id, self.0.last_membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<TypeConfig>>> + Unpin + OptionalSend,
    {
        while let Some((entry, _)) = entries.next().await.transpose()? {
            self.0.last_log_id = Some(entry.log_id);
            if let EntryPayload::Membership(membership) = entry.payload {
                self.0.last_membership = StoredMembership::new(Some(entry.log_id), membership);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Position {
        self.clone()
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, _: Fetched) -> io::Result<()> {
        self.0.clone_from(meta);
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(None)
    }
}

impl RaftSnapshotBuilder<TypeConfig> for Position {
    type SnapshotData = Fetched;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        Ok(Snapshot {
            meta: self.0.clone(),
            snapshot: None,
        })
    }
}

/// Builds an empty log that expects this index first.
struct EmptyLog(u64);

impl StoreBuilder<TypeConfig, LogStore, Position, skep_log::LogStore> for EmptyLog {
    async fn build(
        &self,
    ) -> Result<(skep_log::LogStore, LogStore, Position), StorageError<TypeConfig>> {
        let files = Arc::new(MemFiles::new());
        let options = LogOptions {
            segment_bytes: 1 << 20,
            ..LogOptions::default()
        };
        let (log, _) = skep_log::LogStore::open(files, Path::new("/log"), options).unwrap();
        let group = log.group(GroupId(1));
        group.purge_before(self.0);
        Ok((log, LogStore::open(group).unwrap(), Position::default()))
    }
}

type Suite =
    openraft::testing::log::Suite<TypeConfig, LogStore, Position, EmptyLog, skep_log::LogStore>;

macro_rules! cases {
    (from $first:literal: $($case:ident)+) => {$(
        #[tokio::test(start_paused = true)]
        async fn $case() {
            let (_log, store, position) = EmptyLog($first).build().await.unwrap();
            Suite::$case(store, position).await.unwrap();
        }
    )+};
}

cases! { from 0:
    append_to_log
    delete_logs_after_0
    delete_logs_after_11
    delete_logs_after_5
    delete_logs_after_none
    entries_stream
    get_initial_state_last_log_gt_sm
    get_initial_state_log_ids
    get_initial_state_membership_from_empty_log_and_sm
    get_initial_state_membership_from_log_insm_is_smaller
    get_initial_state_with_state
    get_initial_state_without_init
    get_log_entries
    get_log_id
    get_log_state
    get_membership_from_empty_log_and_sm
    get_membership_initial
    initial_logs
    last_id_in_log
    last_membership_in_log_initial
    leader_bounded_stream
    limited_get_log_entries
    log_reader_reads_new_entries
    purge_logs_upto_0
    purge_logs_upto_20
    purge_logs_upto_5
    save_vote
    try_get_log_entry
}

// These cases begin a log at a later index, which ours allows only after a purge.
cases! { from 1:
    get_initial_state_membership_from_sm_inlog_is_smaller
    get_membership_from_log_and_empty_sm
    get_membership_from_log_gt_sm_last_applied_1
    get_membership_from_log_gt_sm_last_applied_2
    get_membership_from_log_le_sm_last_applied
    last_membership_in_log
    last_membership_in_log_multi_step
}

cases! { from 2:
    get_initial_state_conflict_at_same_index
    get_initial_state_inverted_log_order
    get_initial_state_last_log_lt_sm
    get_initial_state_re_apply_committed
}
