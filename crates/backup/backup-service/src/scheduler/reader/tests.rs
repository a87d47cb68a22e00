//! Damage in a real store, and a scripted cluster that uploads its live content with each backup.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Mutex;

use futures::future::BoxFuture;
use skep_admin::RequestError;
use skep_backup::{
    Base, Cancel, Content, ContentError, IndexFile, IndexFiles, PartitionId, PartitionIdentity,
    UploadOptions, UploadRequest, Visit, complete_backup, list_backups, publish, upload_chunks,
};
use skep_blob::MemoryBlobStore;
use skep_bpmn::timer::TimeZone;

use super::*;
use crate::scheduler::plan::Latest;

const HOUR_MS: u64 = 3_600_000;

/// One pair, whose value is all that the partition has.
struct Live(&'static str);

impl Content for Live {
    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
    ) -> Result<(), ContentError> {
        if from <= b"key".as_slice() {
            visit(b"key", self.0.as_bytes());
        }
        Ok(())
    }
}

struct Scripted {
    memory: Arc<MemoryBlobStore>,
    store: BlobRef,
    live: Mutex<&'static str>,
    taken: Mutex<BackupId>,
}

impl Scripted {
    async fn upload(&self, id: BackupId) {
        self.upload_with(id, None).await;
    }

    async fn upload_with(&self, id: BackupId, index: Option<Arc<IndexFiles>>) {
        let live = *self.live.lock().unwrap();
        let request = UploadRequest {
            identity: PartitionIdentity {
                cluster_id: "test".to_owned(),
                backup_id: id,
                partition: PartitionId(1),
                partition_count: 1,
                message_partitions: None,
                state_version: 1,
                broker_version: "test".to_owned(),
                node_id: 0,
                checkpoint_position: id.number + u64::from(id.base),
                epoch: 1,
                snapshot_id: None,
            },
            content: Arc::new(Live(live)),
            base: Base::None,
            checkpoint_time_ms: 1,
            now_ms: Arc::new(|| 1),
            index,
            log: None,
            cancel: Cancel::new(),
        };
        let options = UploadOptions::default();
        let draft = upload_chunks(&self.store, &request, &options)
            .await
            .unwrap();
        let cancel = Cancel::new();
        publish(&self.store, draft, &options, &cancel)
            .await
            .unwrap();
        let retry = RetryPolicy::never();
        complete_backup(&*self.store, id, &retry).await.unwrap();
        *self.taken.lock().unwrap() = id;
    }
}

impl Cluster for Scripted {
    fn is_keeper(&self) -> bool {
        true
    }

    fn latest(&self) -> BoxFuture<'_, Result<Latest, RequestError>> {
        let id = *self.taken.lock().unwrap();
        let latest = Latest {
            lowest: Some(id),
            highest: Some(id),
        };
        Box::pin(async move { Ok(latest) })
    }

    fn backups(&self) -> BoxFuture<'_, Result<Vec<BackupStatus>, RequestError>> {
        Box::pin(async move {
            let retry = RetryPolicy::never();
            Ok(list_backups(&*self.store, 1, 2, &retry).await.unwrap())
        })
    }

    fn recovery(&self) -> BoxFuture<'_, skep_admin::RecoveryStatus> {
        Box::pin(async { Default::default() })
    }

    fn keepers_recovery(&self) -> BoxFuture<'_, Option<skep_admin::RecoveryStatus>> {
        Box::pin(async { None })
    }

    fn archives(&self) -> BoxFuture<'_, Option<Vec<Option<skep_admin::ArchiveProgress>>>> {
        Box::pin(async { None })
    }

    fn take(&self, id: BackupId) -> BoxFuture<'_, Result<bool, RequestError>> {
        Box::pin(async move {
            self.upload(id).await;
            Ok(true)
        })
    }

    fn delete<'a>(&'a self, _: &'a [BackupId]) -> BoxFuture<'a, Result<(), RequestError>> {
        Box::pin(async { Ok(()) })
    }
}

/// A backup whose only chunk has lost its content.
async fn damaged() -> Reader<Scripted> {
    let memory = Arc::new(MemoryBlobStore::new());
    let store: BlobRef = memory.clone();
    let cluster = Arc::new(Scripted {
        memory,
        store: store.clone(),
        live: Mutex::new("honey"),
        taken: Mutex::default(),
    });
    cluster.upload(BackupId::new(1)).await;
    let paths = cluster.memory.paths();
    let chunk = paths.iter().find(|path| path.starts_with("chunks/"));
    store.put(chunk.unwrap(), "wax".into()).await.unwrap();
    let settings = KeeperSettings {
        schedule: None,
        cleanup: None,
        rules: skep_backup::RetentionRules::default(),
        continuous: false,
        bases_take_api_ids: false,
        verify_within: Some(Duration::from_secs(3600)),
        rehearsals: None,
        zone: TimeZone::UTC,
    };
    Reader {
        cluster,
        store,
        settings: Arc::new(settings),
        shown: Arc::default(),
    }
}

/// Whether each backup was found sound.
async fn sound(reader: &Reader<Scripted>) -> Vec<Option<bool>> {
    let all = reader.cluster.backups().await.unwrap();
    let verified = all.iter().map(|one| one.verified);
    verified.map(|one| one.map(|one| one.sound)).collect()
}

#[tokio::test]
async fn damage_is_mended_from_the_live_content() {
    let reader = damaged().await;
    assert_eq!(reader.visit(10 * HOUR_MS).await.unwrap(), PARTS);
    // A base backup was taken for it, and both are whole.
    assert_eq!(sound(&reader).await, [Some(true), None]);
    let all = (0..PARTS).collect();
    let ids = [BackupId::new(1), BackupId::new(1).next_base()];
    let retry = RetryPolicy::never();
    let read = read_parts(&reader.store, &ids, &all, u64::MAX, &retry).await;
    assert!(read.unwrap().damages.is_empty());
    // Everything has just been read.
    assert_eq!(reader.visit(10 * HOUR_MS + 1).await.unwrap(), 0);
}

#[tokio::test]
async fn a_damaged_segment_is_marked_for_the_planner() {
    let mut reader = damaged().await;
    reader.settings = Arc::new(KeeperSettings {
        continuous: true,
        ..KeeperSettings::clone(&reader.settings)
    });
    // Nothing else is damaged.
    reader.cluster.upload(BackupId::new(2)).await;
    reader.visit(10 * HOUR_MS).await.unwrap();
    let segment = format!(
        "journal/t/partition-00001/{:020}-{:020}-{:013}.log",
        2, 5, 0
    );
    reader.store.put(&segment, "rotten".into()).await.unwrap();
    reader.visit(20 * HOUR_MS).await.unwrap();
    // The planner then sees the gap, and the scheduler takes the backup.
    assert!(
        reader
            .store
            .head(&format!("{segment}.damaged"))
            .await
            .is_ok()
    );
    assert!(futures::FutureExt::now_or_never(reader.shown.store_changed()).is_some());
}

#[tokio::test]
async fn damage_that_nobody_can_mend_is_shown_and_tried_once() {
    let reader = damaged().await;
    *reader.cluster.live.lock().unwrap() = "mead";
    for visit in 1..=2 {
        reader.visit(10 * HOUR_MS * visit).await.unwrap();
        assert_eq!(sound(&reader).await[0], Some(false));
        assert_eq!(
            *reader.cluster.taken.lock().unwrap(),
            BackupId::new(1).next_base()
        );
    }
}

#[tokio::test]
async fn damage_to_the_index_leaves_the_state_sound() {
    for was_recorded_as_damaged in [false, true] {
        let reader = damaged().await;
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, "rows").unwrap();
        let files = vec![IndexFile::new(file.path().to_owned(), 4, b"rows")];
        let index = Arc::new(IndexFiles::new(files));
        reader
            .cluster
            .upload_with(BackupId::new(2), Some(index))
            .await;
        let mut paths = reader.cluster.memory.paths();
        paths.retain(|path| path.ends_with(".index"));
        reader.store.delete(&paths).await.unwrap();
        if was_recorded_as_damaged {
            let (store, retry) = (&*reader.store, RetryPolicy::never());
            let recorded = record_finding(store, BackupId::new(2), Finding::Unreadable, 1, &retry);
            recorded.await.unwrap();
        }
        for visit in 1..=2 {
            reader.visit(10 * HOUR_MS * visit).await.unwrap();
            let record = reader.cluster.backups().await.unwrap()[1].verified.unwrap();
            assert!(record.sound && record.index_damaged, "{record:?}");
        }
        assert!(
            *reader.cluster.taken.lock().unwrap() <= BackupId::new(2).next_base(),
            "tried once"
        );
    }
}
