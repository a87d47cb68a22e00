//! Large dictionaries.

use skep_query::{Entity, VariableColumn};

use super::new;
use crate::snapshot::LivePart;
use crate::{IndexError, Settings};

fn part_with(texts: &[String]) -> (tempfile::TempDir, LivePart) {
    let (directory, mut storage) = new(Settings::default());
    storage.change(|rows| {
        for (key, text) in (0..).zip(texts) {
            rows.insert(Entity::Variable, key)
                .set_text(VariableColumn::Value, text);
        }
    });
    storage.flush().unwrap();
    (
        directory,
        storage.shared.snapshot().unwrap().parts.remove(0),
    )
}

fn find(live: &LivePart, text: &str) -> Result<(i64, bool), IndexError> {
    live.part
        .find_text(Entity::Variable, VariableColumn::Value.into(), text)
}

#[test]
fn texts_are_found_if_a_hint_ends_within_a_character() {
    let mut texts = Vec::new();
    for (letter, count) in [('a', 3), ('b', 3), ('é', 100)] {
        texts.extend((0..count).map(|n| format!("order{letter}{n:060}")));
    }
    let (_directory, live) = part_with(&texts);
    for (number, text) in (0..).zip(&texts) {
        assert_eq!(find(&live, text).unwrap(), (number, true), "{text}");
    }
}

#[test]
fn the_list_of_blocks_is_read_on_demand_and_checked() {
    let texts = Vec::from_iter((100..1_000).map(|n| format!("{n:<70}")));
    let (directory, live) = part_with(&texts);
    // A block and its hint would take 86 bytes.
    assert!(live.part.memory_bytes() < 20 * texts.len() as u64);
    let path = directory.path().join("part-0000000000000000");
    let mut bytes = std::fs::read(&path).unwrap();
    let hint = bytes.windows(6).rposition(|it| it == b"990   ").unwrap();
    bytes[hint] = b'1';
    std::fs::write(path, bytes).unwrap();
    assert_eq!(find(&live, &texts[500]).unwrap(), (500, true));
    assert!(matches!(
        find(&live, &texts[890]),
        Err(IndexError::Damaged { .. })
    ));
}
