//! A standby's data on a real disk, moved by the real follower and compared with a restore.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod archive;
mod growth;

use std::fs;
use std::sync::Arc;
use std::time::Duration;

use prost::Message as _;
use skep_backup::history::{Origin, Recorded, Timeline};
use skep_backup::journal::Cursor;
use skep_backup::{BackupId, Cancel, RestoreError, RetryPolicy, find_restorable};
use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
use skep_blob::{BlobErrorKind, BlobRef, MemoryBlobStore, list_sorted};
use skep_config::{BrokerConfig, Source};
use skep_data_dir::{DataDirState, inspect_data_dir, partition_directory};
use skep_engine::TimeZone;
use skep_engine::tables::checkpoint::Checkpoint;
use skep_partition::Bookkeeping;
use skep_protocol::{CheckpointId, FEATURE_LEVEL_KEY, FENCE_KEY, Fence, Position};
use skep_state::{KeyRange, Layer, Read, Store as _, Visit};
use skep_store::{PartitionStore, StoreOptions};
use skep_system::clock::{SystemClock, now_ms};

use super::commit::Commit;
use super::*;
use crate::in_place::places;
use crate::restore::journal::{put, write};
use crate::restore::tests::{Pairs, at};
use crate::restore::{LayoutSource, RestoreRequest, Restored, WantedPoint, restore};
use crate::standby::follow::{Data, Follower, Settings, Verdict};
use archive::{CHECKPOINT, TOO_NEW, back_up_checkpoint, cut, origin, promotion};

struct Site {
    faults: Arc<FaultyBlobStore>,
    store: BlobRef,
    frozen: [Pairs; 2],
    directory: tempfile::TempDir,
}

impl Site {
    async fn new() -> Site {
        let site = Site::empty();
        let frozen = archive::fill(&site.store).await;
        Site { frozen, ..site }
    }

    fn empty() -> Site {
        let faults = Arc::new(FaultyBlobStore::new(
            Arc::new(MemoryBlobStore::new()),
            Plan::None,
        ));
        Site {
            store: Arc::<FaultyBlobStore>::clone(&faults),
            frozen: Default::default(),
            faults,
            directory: tempfile::tempdir().unwrap(),
        }
    }

    fn config(&self, name: &str, partitions: u32) -> BrokerConfig {
        let variables = [
            (
                "ZEEBE_BROKER_DATA_DIRECTORY",
                self.directory.path().join(name).display().to_string(),
            ),
            (
                "ZEEBE_BROKER_CLUSTER_PARTITIONSCOUNT",
                partitions.to_string(),
            ),
        ];
        let source = Source::new(
            "",
            "",
            variables.map(|(name, value)| (name.to_owned(), value)),
        );
        let mut config = BrokerConfig::from_source(&source.unwrap()).unwrap();
        // The values of the archive mean nothing to an index.
        (config.index, config.data.free_space_bytes) = (None, 0);
        config
    }

    fn open(&self, config: &BrokerConfig) -> Arc<StandbyData> {
        assert_eq!(settle(config, true).unwrap(), Role::Standby);
        StandbyData::open(config, Arc::clone(&self.store), TimeZone::UTC).unwrap()
    }

    async fn loaded(&self, config: &BrokerConfig, batch: u64) -> Arc<StandbyData> {
        let data = self.open(config);
        assert!(
            go(&data, &origin(7, batch, config.partitions_count()))
                .await
                .unwrap()
        );
        data
    }

    async fn restore(
        &self,
        config: &BrokerConfig,
        origin: &Origin,
    ) -> Result<Restored, RestoreError> {
        let point = match origin.cut {
            0 => WantedPoint::Backup(origin.backup_id),
            cut => at(cut),
        };
        let request = RestoreRequest {
            keeps_identity: false,
            erased: crate::restore::Erased::Ignored,
            patience: Duration::ZERO,
            defers_history: false,
            layout: LayoutSource::InEffect,
            point,
            timeline: None,
            nonce: String::new(),
            dry_run: false,
        };
        let progress = Arc::new(crate::in_place::Read::default());
        restore(config, &self.store, &request, progress, Cancel::new()).await
    }

    async fn assert_seals_like_a_restore(&self, data: Arc<StandbyData>, origin: &Origin) {
        let sealed = seal(data, &promotion(origin)).await;
        let config = self.config("restored", origin.partition_count);
        let restored = self.restore(&config, origin).await.unwrap();
        assert_eq!(restored.point.backup, origin.backup_id);
        assert_eq!(
            without_base(sealed),
            without_base(stored(&config)),
            "{origin:?}"
        );
        fs::remove_dir_all(config.data.directory).unwrap();
    }
}

/// Omits what a restore takes from its base backup, and a seal does not.
fn without_base(mut all: Vec<Pairs>) -> Vec<Pairs> {
    let (progress, _) = Bookkeeping::default().to_pair();
    let checkpoint = Checkpoint {
        id: CheckpointId::NONE,
        position: Position::NONE,
        generation: 0,
    };
    for pairs in &mut all {
        let applied = Bookkeeping::decode(&pairs[&progress][..]).unwrap();
        pairs.extend([Bookkeeping {
            sequence: 0,
            ..applied
        }
        .to_pair()]);
        pairs.remove(&FEATURE_LEVEL_KEY[..]);
        // Its id is the first field, and takes two bytes here.
        pairs.get_mut(&checkpoint.to_pair().0).unwrap().truncate(2);
    }
    all
}

async fn go(data: &Arc<StandbyData>, origin: &Origin) -> Result<bool, RestoreError> {
    let settings = Settings {
        partition_count: data.config.partitions_count(),
        state_version_max: Bookkeeping::VERSION,
        delay: Duration::ZERO,
        token: data.token(),
    };
    let follower = Follower::new(
        Arc::clone(&data.store),
        data.shared(),
        Arc::new(SystemClock),
        settings,
    );
    Box::pin(follower.go_to(origin)).await
}

async fn seal(data: Arc<StandbyData>, timeline: &Timeline) -> Vec<Pairs> {
    assert!(go(&data, timeline.origin.as_ref().unwrap()).await.unwrap());
    data.seal(timeline, 0).await.unwrap();
    let config = data.config.clone();
    drop(data);
    assert_eq!(settle(&config, true).unwrap(), Role::Primary);
    stored(&config)
}

fn pairs(state: &dyn Read) -> Pairs {
    let mut pairs = Pairs::new();
    let scanned = state.scan(KeyRange::ALL, &mut |key, value| {
        pairs.insert(key.to_vec(), value.to_vec());
        Visit::Next
    });
    scanned.map(|()| pairs).unwrap()
}

fn store_of(config: &BrokerConfig, id: u32) -> PartitionStore {
    let directory = partition_directory(&config.data.directory, id);
    PartitionStore::open(&directory, &StoreOptions::default()).unwrap()
}

/// All pairs of a primary's stores, and their metadata under the empty key.
fn stored(config: &BrokerConfig) -> Vec<Pairs> {
    let all = (1..=config.partitions_count()).map(|id| {
        let store = store_of(config, id);
        let mut pairs = pairs(&store);
        pairs.insert(Vec::new(), store.meta().unwrap().unwrap().to_vec());
        pairs
    });
    all.collect()
}

fn served(data: &StandbyData) -> (Option<Cursor>, [Option<Pairs>; 2]) {
    (
        data.cursor(),
        [1, 2].map(|id| data.inspect(id, |_, one| pairs(&one.overlay))),
    )
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn sealed_state_equals_a_restore_whatever_was_loaded() {
    let site = Site::new().await;
    let mut brokers = Vec::new();
    for (loaded, base, batch) in [
        (0, 7, 0),
        (0, 7, 1),
        (2, 7, 15),
        (0, 8, CHECKPOINT + 1),
        (15, 8, 30),
    ] {
        let data = site
            .loaded(&site.config(&batch.to_string(), 3), loaded)
            .await;
        brokers.push((data, origin(base, batch, 3)));
    }
    back_up_checkpoint(&site.store, site.frozen.clone()).await;
    for (data, origin) in brokers {
        assert!(go(&data, &origin).await.unwrap());
        assert_eq!(data.record.lock().generation, 1, "it has followed");
        site.assert_seals_like_a_restore(data, &origin).await;
    }
    let overshot = site.open(&site.config("overshot", 3));
    assert!(go(&overshot, &origin(8, 30, 3)).await.unwrap());
    site.assert_seals_like_a_restore(overshot, &origin(7, 12, 3))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn brokers_seal_alike_without_the_store() {
    let site = Site::new().await;
    let early = site.loaded(&site.config("early", 2), 0).await;
    back_up_checkpoint(&site.store, site.frozen.clone()).await;
    let (late, origin) = (
        site.open(&site.config("late", 2)),
        origin(8, CHECKPOINT + 1, 2),
    );
    for data in [&early, &late] {
        assert!(go(data, &origin).await.unwrap());
    }
    assert_ne!(served(&early).1, served(&late).1);
    site.faults
        .set_plan(Plan::From(0, Fault::Refuse(BlobErrorKind::Unreachable)));
    let timeline = promotion(&origin);
    let unrecorded = Timeline {
        number: 0,
        ..timeline.clone()
    };
    assert_eq!(seal(early, &timeline).await, seal(late, &unrecorded).await);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_failed_step_changes_nothing() {
    let site = Site::new().await;
    let data = site.loaded(&site.config("data", 2), 2).await;
    let (before, goal) = (served(&data), origin(7, TOO_NEW, 2));
    for call in 0.. {
        site.faults
            .set_plan(Plan::From(call, Fault::Refuse(BlobErrorKind::Unreachable)));
        if go(&data, &goal).await.is_ok_and(|is_there| is_there) {
            assert!(call > 10, "each of the ten segments has failed");
            break;
        }
        assert_eq!(served(&data), before, "call {call}");
    }
    site.faults.set_plan(Plan::None);
    let refused = go(&data, &origin(7, 40, 2)).await.unwrap_err();
    assert!(
        matches!(refused, RestoreError::StateTooNew { .. }),
        "{refused}"
    );
    assert!(data.cursor().unwrap().is_at(&goal));
    site.assert_seals_like_a_restore(data, &goal).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_crash_leaves_all_partitions_at_the_last_commit() {
    let site = Site::new().await;
    let (config, behind) = (site.config("data", 2), site.config("behind", 2));
    drop(site.loaded(&behind, 2).await);
    let data = site.loaded(&config, 2).await;
    go(&data, &origin(7, 15, 2)).await.unwrap();
    let (committed, token) = (served(&data), data.token());
    data.close();
    drop(data);
    // Only the store of partition 1 has taken the commit.
    let [to, from] =
        [&config, &behind].map(|one| partition_directory(&places(one).generation(1), 2));
    fs::remove_dir_all(&to).unwrap();
    fs::rename(from, to).unwrap();
    for _ in 0..2 {
        let data = site.open(&config);
        assert_eq!(
            (served(&data), data.token()),
            (committed.clone(), token.clone())
        );
        go(&data, &origin(7, 18, 2)).await.unwrap();
    }
    site.assert_seals_like_a_restore(site.open(&config), &origin(7, 30, 2))
        .await;
    assert_eq!(site.open(&behind).cursor(), None, "it has lost a store");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_disk_that_refuses_writes_only_delays() {
    let site = Site::new().await;
    let (mut config, goal) = (site.config("data", 3), origin(7, 30, 3));
    drop(site.loaded(&config, 2).await);
    config.data.free_space_bytes = u64::MAX;
    let data = site.loaded(&config, 15).await;
    let before = served(&data);
    let full = go(&data, &origin(7, 1, 3)).await.unwrap_err();
    assert!(full.to_string().contains("Free disk space"), "{full}");
    let obstacle = data.places.generation(1).join("commit.tmp");
    fs::create_dir(&obstacle).unwrap();
    for _ in 0..2 {
        let refused = go(&data, &goal).await.unwrap_err();
        assert!(matches!(refused, RestoreError::Disk { .. }), "{refused}");
        assert_eq!(served(&data), before);
    }
    let next = data.places.data.join("control.json.tmp");
    fs::rename(obstacle, &next).unwrap();
    assert!(go(&data, &goal).await.unwrap());
    // The same as a crash after the stores are sealed, and before that is recorded.
    data.seal(&promotion(&goal), 0).await.unwrap_err();
    drop(data);
    fs::remove_dir(next).unwrap();
    site.assert_seals_like_a_restore(site.open(&config), &goal)
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_mismatch_is_remembered_until_a_rebase() {
    for differs in [false, true] {
        let mut site = Site::new().await;
        let config = site.config("data", 3);
        let data = site.loaded(&config, 2).await;
        for batch in [15, 30] {
            go(&data, &origin(7, batch, 3)).await.unwrap();
        }
        assert_eq!(data.checkpoints(), [BackupId::new(8)]);
        if differs {
            site.frozen[1].pop_last();
        }
        back_up_checkpoint(&site.store, site.frozen.clone()).await;
        let backup = find_restorable(
            &*site.store,
            BackupId::new(8),
            2,
            3,
            0,
            &RetryPolicy::never(),
        )
        .await
        .unwrap();
        assert_eq!(data.verify(&backup).await == Verdict::Match, !differs);
        data.release(BackupId::new(8));
        assert!(matches!(data.verify(&backup).await, Verdict::Skipped(_)));
        drop(data);
        let data = site.open(&config);
        assert_eq!(data.mismatch().is_some(), differs);
        go(&data, &origin(7, 1, 3)).await.unwrap();
        assert_eq!(data.mismatch(), None);
        assert!(!data.places.generation(1).exists());
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn it_restarts_with_more_partitions_but_not_with_fewer() {
    let site = Site::new().await;
    let config = site.config("data", 2);
    drop(site.open(&config));
    assert_eq!(
        inspect_data_dir(&config.data.directory).unwrap(),
        DataDirState::Empty
    );
    let token = site.loaded(&config, 2).await.token();
    assert_eq!(settle(&config, false).unwrap(), Role::Standby);
    let refused = site.restore(&config, &origin(7, 2, 2)).await.unwrap_err();
    assert!(matches!(refused, RestoreError::StandbyData { .. }));
    let fewer = StandbyData::open(
        &site.config("data", 1),
        Arc::clone(&site.store),
        TimeZone::UTC,
    );
    assert!(matches!(fewer, Err(RestoreError::PartitionCount { .. })));
    assert_ne!(site.loaded(&site.config("data", 3), 2).await.token(), token);
    // The store of partition 3 stays behind meanwhile.
    site.loaded(&config, 15).await.close();
    let more = site.open(&site.config("data", 3));
    assert_eq!(more.cursor(), None);
    site.assert_seals_like_a_restore(more, &origin(7, 15, 3))
        .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn adopted_data_has_a_cursor_only_behind_the_handover_fence() {
    let site = Site::new().await;
    let (config, branch) = (site.config("data", 2), origin(7, 15, 2));
    site.restore(&config, &branch).await.unwrap();
    let mut tokens = Vec::new();
    for fence in [
        Fence::default(),
        Fence::at(4),
        Fence::lifted(5),
        Fence::at(5),
    ] {
        for (id, fence) in [(1, Fence::at(5)), (2, fence)] {
            let mut writes = Layer::default();
            put(&mut writes, (FENCE_KEY.to_vec(), fence.encode_to_vec()));
            write(&store_of(&config, id), &writes).unwrap();
        }
        let handover = Some((branch.clone(), 5));
        adopt(
            &config,
            Adoption {
                handover,
                keeps_previous: false,
            },
        )
        .unwrap();
        let data = site.open(&config);
        assert_eq!(data.cursor().is_some(), fence == Fence::at(5));
        assert_eq!(data.position(1).is_some(), fence == Fence::at(5));
        assert_eq!(data.is_adopted(), fence == Fence::at(5));
        assert!(!tokens.contains(&data.token()));
        tokens.push(data.token());
        data.seal(&promotion(&branch), 0).await.unwrap_err();
        site.assert_seals_like_a_restore(data, &branch).await;
    }
}

#[tokio::test]
async fn a_look_at_a_fresh_state_hides_no_gap_from_a_promotion() {
    let site = Site::new().await;
    let data = site.loaded(&site.config("standby", 2), 5).await;
    let segments = list_sorted(&*site.store, "journal", 20).await.unwrap();
    let damaged = site.store.put(&segments[1].path, "damaged".into());
    damaged.await.unwrap();
    data.refresh_identity().await.unwrap();
    assert!(data.has_other_identity());

    let retry = RetryPolicy::never();
    let recorded = Recorded::read(&*site.store, now_ms(), &retry).await;
    data.read_identity(&recorded.unwrap(), true).await.unwrap();
    assert!(data.has_other_identity() && data.identity_problem().is_some());
}

#[test]
fn a_commit_of_version_1_is_read_unless_damaged() {
    let golden = include_bytes!("../../../../../testdata/golden/standby-commit-v1.bin");
    let directory = tempfile::tempdir().unwrap();
    let read = |bytes: &[u8]| {
        fs::write(directory.path().join("commit"), bytes).unwrap();
        Commit::read(directory.path())
    };
    let commit = read(golden).unwrap().unwrap();
    assert_eq!(commit.head.cursor.cut, cut(15));
    let writes =
        skep_partition::replay::decode_frozen(commit.writes.slice(..commit.parts[0].bytes));
    assert_eq!(writes.unwrap().iter().next().unwrap().0, [1]);
    for place in [200, golden.len() - 1] {
        let mut damaged = golden.to_vec();
        damaged[place] ^= 1;
        assert!(read(&damaged).is_err() && read(&golden[..place]).is_err());
    }
}
