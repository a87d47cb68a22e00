//! Damaged files are noticed, and named.

use skep_query::{Condition, Entity, VariableColumn};

use super::{ask, new, search};
use crate::{IndexError, Settings, Storage};

#[test]
fn a_changed_byte_is_noticed_wherever_it_is() {
    let (directory, mut storage) = new(Settings::default());
    storage.change(|rows| {
        for key in 0..140 {
            let mut row = rows.insert(Entity::Variable, key * key);
            row.set(VariableColumn::SetAt, 1_000 + key % 7)
                .set_text(VariableColumn::Value, &format!("value {key}"));
        }
    });
    let mark = storage.flush().unwrap();
    storage.acknowledged(mark).unwrap();
    drop(storage);
    let files = std::fs::read_dir(directory.path()).unwrap();
    let files: Vec<_> = files.map(|file| file.unwrap().path()).collect();
    assert_eq!(files.len(), 2, "{files:?}");
    for path in &files {
        let whole = std::fs::read(path).unwrap();
        let mut ways: Vec<Vec<u8>> = (0..whole.len())
            .map(|byte| {
                let mut changed = whole.clone();
                changed[byte] ^= 0x10;
                changed
            })
            .collect();
        ways.extend((0..whole.len()).step_by(5).map(|end| whole[..end].to_vec()));
        ways.push([&whole[..], &[0]].concat());
        for (way, bytes) in ways.iter().enumerate() {
            std::fs::write(path, bytes).unwrap();
            let mut storage = Storage::new(directory.path(), Settings::default()).unwrap();
            let mut everything = search(Entity::Variable, Condition::everything());
            everything.also = vec!["setAt".to_owned()];
            let asked = storage
                .open(Some(mark))
                .and_then(|()| ask(&storage, everything));
            match asked {
                Err(IndexError::Damaged { path: named, .. }) => assert_eq!(named, *path),
                other => panic!("{} {way}: {other:?}", path.display()),
            }
        }
        std::fs::write(path, whole).unwrap();
    }
}
