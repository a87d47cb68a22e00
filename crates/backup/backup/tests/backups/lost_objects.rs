//! Objects that are deleted, truncated or corrupted between backups: a later complete backup can be
//! restored, and damage is repaired if the store has another copy of the content.
#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

use std::sync::Arc;
use std::time::Duration;

use crate::support::partition::Partition;
use crate::support::*;
use futures::FutureExt;
use skep_backup::*;
use skep_blob::testkit::{Fault, FaultyBlobStore, Plan};
use skep_blob::{BlobErrorKind, BlobRef, MemoryBlobStore};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Harm {
    Vanishes,
    IsCut,
    HasAFlippedBit,
}

/// The base of the next backup.
#[derive(Clone, Copy, Debug)]
enum Base {
    Notes,
    AfterRestart,
    Nothing,
}

fn store() -> BlobRef {
    Arc::new(MemoryBlobStore::new())
}

fn path(object: &StoredObject) -> String {
    let hash = object.hash.to_string();
    match object.stored.generation {
        0 => format!("chunks/{}/{hash}", &hash[..2]),
        generation => format!("chunks/{}/{hash}.{generation}", &hash[..2]),
    }
}

async fn harm(store: &BlobRef, path: &str, harm: Harm) {
    let sound = store.get(path).await.unwrap();
    let bytes = match harm {
        Harm::Vanishes => return store.delete(&[path.to_owned()]).await.unwrap(),
        Harm::IsCut => sound.slice(..sound.len() / 2),
        Harm::HasAFlippedBit => {
            let mut flipped = sound.to_vec();
            let middle = flipped.len() / 2;
            flipped[middle] ^= 1;
            flipped.into()
        }
    };
    store.put(path, bytes).await.unwrap();
}

/// Adds the other partition and the cluster manifest.
async fn complete(store: &BlobRef, backup: u64) {
    let nothing = content(Pairs::new());
    back_up_one(store, &request(backup, 2, &nothing))
        .await
        .unwrap();
    complete_backup(store.as_ref(), BackupId::new(backup), &RetryPolicy::never())
        .await
        .unwrap();
}

/// What an operator does to verify a backup.
async fn verify_and_condemn(store: &BlobRef, backup: u64) -> Vec<Damage> {
    let damages = verify(store, backup).await.unwrap().damages;
    condemn_damaged(store.as_ref(), &damages, &RetryPolicy::never())
        .await
        .unwrap();
    damages
}

async fn repair(store: &BlobRef, backup: u64, damages: &[Damage]) -> RepairReport {
    repair_backup(
        store,
        BackupId::new(backup),
        damages,
        "a",
        &RetryPolicy::never(),
    )
    .await
    .unwrap()
}

/// Two backups; the second one has chunks that are stored whole, and one patch.
async fn two_backups(store: &BlobRef) -> (Partition, Vec<StoredObject>) {
    let mut partition = Partition::new(store, pairs(1, 110));
    partition.back_up().await;
    partition.change(50);
    let taken = partition.back_up().await;
    complete(store, 2).await;
    assert_eq!(taken.patched().len(), 1);
    let objects: Vec<_> = taken
        .manifest
        .chunks
        .iter()
        .flat_map(StoredChunk::objects)
        .collect();
    assert!(objects.len() > 2);
    (partition, objects)
}

#[tokio::test]
async fn next_backup_is_restorable_after_loss_of_any_object() {
    let objects = two_backups(&store()).await.1.len();
    for kind in [Harm::Vanishes, Harm::IsCut, Harm::HasAFlippedBit] {
        for base in [Base::Notes, Base::AfterRestart, Base::Nothing] {
            for (number, changed) in (0..objects).flat_map(|n| [(n, None), (n, Some(51))]) {
                let store = store();
                let (mut partition, objects) = two_backups(&store).await;
                harm(&store, &path(&objects[number]), kind).await;
                if kind == Harm::HasAFlippedBit {
                    assert_eq!(verify_and_condemn(&store, 2).await.len(), 1);
                }
                match base {
                    Base::Notes => {}
                    Base::AfterRestart => partition.restart().await,
                    Base::Nothing => partition.base = None,
                }
                if let Some(key) = changed {
                    partition.change(key);
                }
                let third = partition.back_up().await.manifest;
                complete(&store, 3).await;
                let case = format!("{kind:?}, {base:?}, object {number}, changed {changed:?}");
                let restored = restore(&store, &third).await;
                assert!(restored.unwrap() == partition.pairs, "{case}");
                assert!(verify(&store, 3).await.unwrap().is_sound(), "{case}");
            }
        }
    }
}

#[tokio::test]
async fn archived_object_is_damage_and_is_stored_anew() {
    is_damage_and_is_stored_anew(BlobErrorKind::Archived, DamageKind::Archived).await;
}

#[tokio::test]
async fn object_that_cannot_be_decrypted_is_damage() {
    is_damage_and_is_stored_anew(BlobErrorKind::Damaged, DamageKind::Sealed).await;
}

async fn is_damage_and_is_stored_anew(refused: BlobErrorKind, kind: DamageKind) {
    let faulty = Arc::new(FaultyBlobStore::new(store(), Plan::None));
    let store: BlobRef = faulty.clone();
    let (mut partition, objects) = two_backups(&store).await;
    let damaged = path(&objects[0]);
    faulty.set_plan(Plan::ReadsOf(damaged.clone(), Fault::Refuse(refused)));
    let damages = verify_and_condemn(&store, 2).await;
    assert!(!damages.is_empty());
    for damage in damages {
        assert_eq!((damage.path, damage.kind), (damaged.clone(), kind.clone()));
    }
    partition.restart().await;
    let third = partition.back_up().await.manifest;
    complete(&store, 3).await;
    assert!(restore(&store, &third).await.unwrap() == partition.pairs);
}

/// Content that deletes or condemns an object while it is being read.
struct Hurting {
    pairs: Pairs,
    store: BlobRef,
    lost: Option<String>,
    condemned: Option<Damage>,
}

impl Content for Hurting {
    fn scan(
        &self,
        from: &[u8],
        visit: &mut dyn FnMut(&[u8], &[u8]) -> Visit,
    ) -> Result<(), ContentError> {
        let hurt = async {
            if let Some(lost) = &self.lost {
                self.store.delete(std::slice::from_ref(lost)).await.unwrap();
            }
            let condemned = self.condemned.as_slice();
            condemn_damaged(self.store.as_ref(), condemned, &RetryPolicy::never())
                .await
                .unwrap();
        };
        // A store in memory never waits.
        hurt.now_or_never().unwrap();
        MapContent(self.pairs.clone()).scan(from, visit)
    }
}

#[tokio::test]
async fn chunks_lost_or_condemned_during_an_upload_are_stored_again() {
    for condemned in [true, false] {
        let store = store();
        let (mut partition, objects) = two_backups(&store).await;
        let path = path(&objects[0]);
        let damage = Damage {
            partition: PartitionId(1),
            chunk: 0,
            of_index: false,
            path: path.clone(),
            kind: DamageKind::Differs("made up"),
        };
        // A change, so that something is read.
        partition.change(51);
        let mut request = request(3, 1, &content(Pairs::new()));
        request.content = Arc::new(Hurting {
            pairs: partition.pairs.clone(),
            store: Arc::clone(&store),
            lost: (!condemned).then(|| path.clone()),
            condemned: condemned.then_some(damage),
        });
        let (backup_id, dirty) = partition.base.take().unwrap();
        request.base = skep_backup::Base::Given(BaseBackup {
            backup_id,
            dirty: Arc::new(dirty),
        });
        let manifest = back_up_one(&store, &request).await.unwrap();
        let objects = manifest.chunks.iter().flat_map(StoredChunk::objects);
        let refers = objects
            .map(|object| self::path(&object))
            .any(|one| one == path);
        assert_eq!(refers, !condemned);
        assert!(restore(&store, &manifest).await.unwrap() == partition.pairs);
    }
}

/// The number of calls for a backup without any changes.
async fn calls_of_an_unchanged_backup(count: u64) -> (u64, usize) {
    let counting = Arc::new(FaultyBlobStore::new(store(), Plan::None));
    let mut partition = Partition::new(&(counting.clone() as BlobRef), pairs(1, count));
    partition.back_up().await;
    counting.set_plan(Plan::None);
    let taken = partition.back_up().await;
    assert_eq!(taken.stats.chunks_uploaded, 0);
    (counting.calls(), taken.manifest.chunks.len())
}

#[tokio::test]
async fn making_sure_of_ten_times_the_chunks_takes_no_more_calls() {
    let (few, chunks) = calls_of_an_unchanged_backup(150).await;
    let (many, ten_times) = calls_of_an_unchanged_backup(1_800).await;
    assert!(ten_times >= 10 * chunks, "{chunks} and {ten_times} chunks");
    assert_eq!(few, many);
}

#[tokio::test]
async fn lost_chunks_are_counted_and_stored_again_only_once() {
    let store = store();
    let (mut partition, objects) = two_backups(&store).await;
    for object in &objects {
        harm(&store, &path(object), Harm::Vanishes).await;
    }
    let third = partition.back_up().await;
    assert_eq!(third.stats.chunks_lost, third.manifest.chunks.len() as u64);
    let fourth = partition.back_up().await;
    assert_eq!(
        (fourth.stats.chunks_lost, fourth.stats.chunks_uploaded),
        (0, 0)
    );
}

#[tokio::test]
async fn a_damaged_manifest_of_the_base_does_not_fail_later_backups() {
    let store = store();
    let (mut partition, _) = two_backups(&store).await;
    let manifest = format!("backups/{:020}/partition-00001.json", 2);
    store.put(&manifest, "garbage".into()).await.unwrap();
    partition.change(51);
    let third = partition.back_up().await.manifest;
    assert!(restore(&store, &third).await.unwrap() == partition.pairs);
}

#[tokio::test]
async fn repair_uses_chunks_stored_again_by_a_later_backup() {
    for number in 0..two_backups(&store()).await.1.len() {
        let store = store();
        let (mut partition, objects) = two_backups(&store).await;
        let content = partition.pairs.clone();
        harm(&store, &path(&objects[number]), Harm::HasAFlippedBit).await;
        let damages = verify_and_condemn(&store, 2).await;
        let alone = repair(&store, 2, &damages).await;
        assert_eq!(
            (alone.mended.len(), alone.left.len()),
            (0, 1),
            "object {number}"
        );
        partition.back_up().await;
        let after = repair(&store, 2, &damages).await;
        assert_eq!(
            (after.mended.len(), after.left.len()),
            (1, 0),
            "object {number}"
        );
        assert!(verify(&store, 2).await.unwrap().is_sound());
        let found = find(&store, 2).await.unwrap();
        let manifest = found.partition(PartitionId(1)).unwrap();
        assert!(restore(&store, manifest).await.unwrap() == content);
    }
}

/// A backup with the same content as the second one, stored entirely in whole chunks.
async fn whole_copy(store: &BlobRef, partition: &Partition) -> PartitionManifest {
    let request = request(3, 1, &content(partition.pairs.clone()));
    let manifest = back_up_one(store, &request).await.unwrap();
    complete(store, 3).await;
    manifest
}

#[tokio::test]
async fn patch_is_repaired_from_the_whole_chunk_and_vice_versa() {
    for patch_is_damaged in [true, false] {
        let store = store();
        let (partition, _) = two_backups(&store).await;
        let copy = whole_copy(&store, &partition).await;
        let found = find(&store, 2).await.unwrap();
        let manifest = found.partition(PartitionId(1)).unwrap();
        let patched = manifest.chunks.iter().find(|chunk| chunk.patch.is_some());
        let patched = patched.unwrap();
        let same = copy.chunks.iter().find(|one| one.info == patched.info);
        let (backup, object) = match patch_is_damaged {
            true => (2, patched.object()),
            false => (3, same.unwrap().object()),
        };
        harm(&store, &path(&object), Harm::HasAFlippedBit).await;
        let damages = verify_and_condemn(&store, backup).await;
        let report = repair(&store, backup, &damages).await;
        assert_eq!((report.mended.len(), report.left.len()), (1, 0));
        for backup in [2, 3] {
            assert!(verify(&store, backup).await.unwrap().is_sound());
        }
    }
}

#[tokio::test]
async fn repair_leaves_only_chunks_without_another_copy() {
    let store = store();
    let (partition, _) = two_backups(&store).await;
    let copy = whole_copy(&store, &partition).await;
    let found = find(&store, 2).await.unwrap();
    let before = found.partition(PartitionId(1)).unwrap();
    for chunk in &before.chunks {
        harm(&store, &path(&chunk.object()), Harm::Vanishes).await;
    }
    let damages = verify_and_condemn(&store, 2).await;
    assert_eq!(damages.len(), before.chunks.len());
    let report = repair(&store, 2, &damages).await;
    // The copy has stored only the patched chunk itself.
    assert_eq!(report.mended.len(), 1);
    assert_eq!(report.left.len(), before.chunks.len() - 1);
    assert_eq!(verify(&store, 2).await.unwrap().damages, report.left);
    assert_eq!(copy.chunks.len(), before.chunks.len());
}

#[tokio::test]
async fn repair_failing_at_any_call_is_finished_by_the_next_one() {
    for fault in [Fault::LoseAnswer, Fault::Refuse(BlobErrorKind::Unreachable)] {
        for call in 0.. {
            let memory = Arc::new(MemoryBlobStore::new());
            let inner: BlobRef = memory.clone();
            let (partition, _) = two_backups(&inner).await;
            whole_copy(&inner, &partition).await;
            let found = find(&inner, 2).await.unwrap();
            let manifest = found.partition(PartitionId(1)).unwrap();
            let patched = manifest.chunks.iter().find(|chunk| chunk.patch.is_some());
            harm(&inner, &path(&patched.unwrap().object()), Harm::Vanishes).await;
            let damages = verify_and_condemn(&inner, 2).await;
            let plan = Plan::Nth(call, fault.clone());
            let faulty: BlobRef = Arc::new(FaultyBlobStore::new(inner.clone(), plan));
            let retry = RetryPolicy::never();
            let first = repair_backup(&faulty, BackupId::new(2), &damages, "b", &retry).await;
            let state = status(&inner, 2, 2_000).await.state;
            assert_eq!(state, BackupState::Completed, "call {call}");
            let left = verify(&inner, 2).await.unwrap().damages;
            assert!(left.is_empty() || first.is_err(), "call {call}");
            // Waits until a lease that may be left has expired.
            memory.advance(Duration::from_secs(3 * 3600));
            repair(&inner, 2, &left).await;
            assert!(verify(&inner, 2).await.unwrap().is_sound(), "call {call}");
            if first.is_ok() && call > 8 {
                break;
            }
        }
    }
}

#[tokio::test]
async fn damaged_cluster_manifest_is_rebuilt_from_partition_manifests() {
    let store = store();
    two_backups(&store).await;
    let retry = RetryPolicy::never();
    let repair = || repair_cluster_manifest(store.as_ref(), BackupId::new(2), &retry);
    assert!(!repair().await.unwrap());
    let path = format!("backups/{:020}/manifest.json", 2);
    let sound = store.get(&path).await.unwrap();
    store.put(&path, "garbage".into()).await.unwrap();
    assert!(verify(&store, 2).await.is_err());
    assert!(repair().await.unwrap());
    assert_eq!(store.get(&path).await.unwrap(), sound);
}
