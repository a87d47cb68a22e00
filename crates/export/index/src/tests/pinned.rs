//! A pinned index stays as it was.

use skep_exporter::Mark;
use skep_query::{Condition, Entity, JobColumn};

use super::{ask, keys, new, search};
use crate::{Settings, Storage, pin, pinned_files, pinned_mark};

fn add(storage: &mut Storage, from: i64) -> Mark {
    storage.change(|rows| {
        for key in from..from + 10 {
            rows.insert(Entity::Job, key)
                .set(JobColumn::Retries, key % 3);
        }
    });
    let mark = storage.flush().unwrap();
    storage.acknowledged(mark).unwrap();
    mark
}

fn all(storage: &Storage) -> Vec<i64> {
    let mut found = keys(&ask(storage, search(Entity::Job, Condition::everything())).unwrap());
    found.sort_unstable();
    found
}

#[test]
fn pinned_index_survives_merges_and_can_be_opened() {
    let (directory, mut storage) = new(Settings::default());
    add(&mut storage, 0);
    let mark = add(&mut storage, 10);
    let pinned = directory.path().with_extension("pinned");
    pin(directory.path(), mark, &pinned).unwrap();
    let before = pinned_files(&pinned).unwrap();
    for key in 0..10 {
        storage
            .change(|rows| rows.delete(Entity::Job, key))
            .unwrap();
    }
    for from in [20, 30, 40] {
        add(&mut storage, from);
    }
    while storage.merge().unwrap() {}
    add(&mut storage, 50);
    assert!(!directory.path().join("part-0000000000000000").exists());

    let after = pinned_files(&pinned).unwrap();
    let summaries = |files: &[crate::PinnedFile]| -> Vec<_> {
        files.iter().map(|file| file.summary.clone()).collect()
    };
    assert_eq!(summaries(&after), summaries(&before));
    assert_eq!(pinned_mark(&pinned).unwrap(), mark);
    let mut earlier = Storage::new(&pinned, Settings::default()).unwrap();
    earlier.open(Some(mark)).unwrap();
    assert_eq!(all(&earlier), (0..20).collect::<Vec<i64>>());
    std::fs::remove_dir_all(pinned).unwrap();
}
