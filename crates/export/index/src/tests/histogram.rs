//! Histograms count each live row once, in memory and in parts.

use std::num::NonZeroU64;
use std::time::{Duration, Instant};

use skep_query::{
    Answer, Condition, ElementInstanceColumn as Column, Entity, HistogramQuery, Histograms,
    Measure, Question, Value,
};

use super::new;
use crate::limits::HISTOGRAM_BUCKETS;
use crate::{IndexError, Settings, Storage};

const ELEMENTS: Entity = Entity::ElementInstance;

fn histograms(storage: &Storage, by: &[&str], measure: Measure) -> Result<Histograms, IndexError> {
    let question = Question::Histogram(HistogramQuery {
        entity: ELEMENTS.schema().name.to_owned(),
        condition: !Condition::is("elementId", "excluded"),
        by: by.iter().map(|name| (*name).to_owned()).collect(),
        measure,
    });
    let until = Instant::now() + Duration::from_secs(60);
    let Answer::Histograms(mut all) = storage.index().answer(&question, until)? else {
        panic!("expected histograms");
    };
    all.sort_by(|a, b| a.0.cmp(&b.0));
    Ok(all)
}

fn time(field: &str, from: i64, step: u64) -> Measure {
    let (field, step) = (field.to_owned(), NonZeroU64::new(step).unwrap());
    Measure::Time { field, from, step }
}

/// Row `n` starts at `n` and lasts `n` milliseconds.
fn add(storage: &mut Storage, element: &str, keys: std::ops::Range<i64>) {
    storage.change(|rows| {
        for key in keys {
            rows.insert(ELEMENTS, key)
                .set_text(Column::ElementId, element)
                .set(Column::StartDate, key)
                .set(Column::EndDate, 2 * key);
        }
    });
}

#[test]
fn histograms_cover_rows_in_memory_and_in_parts() {
    let (_directory, mut storage) = new(Settings::default());
    add(&mut storage, "b", 0..40);
    storage.flush().unwrap();
    // "b" has another dictionary code in this part.
    add(&mut storage, "b", 40..80);
    add(&mut storage, "a", 200..202);
    add(&mut storage, "excluded", 300..310);
    storage.flush().unwrap();
    add(&mut storage, "b", 80..101);
    storage.change(|rows| {
        rows.delete(ELEMENTS, 0).unwrap();
        let mut active = rows.get(ELEMENTS, 200).unwrap().unwrap();
        active.clear(Column::EndDate);
        let mut clock_set_back = rows.get(ELEMENTS, 201).unwrap().unwrap();
        clock_set_back.set(Column::EndDate, 5);
    });
    let duration = Measure::Duration {
        start: "startDate".to_owned(),
        end: "endDate".to_owned(),
        now: 1_000,
    };
    let found = histograms(&storage, &["elementId"], duration).unwrap();
    let [(name, a), (_, b)] = &found[..] else {
        panic!("{found:?}");
    };
    assert_eq!(name, &[Value::from("a")]);
    assert_eq!((a.count(), a.min, a.max), (2, 0, 800));
    assert_eq!((b.count(), b.min, b.max, b.sum), (100, 1, 100, 5_050));
    assert_eq!((b.percentile(50), b.percentile(95)), (Some(50), Some(95)));

    let found = histograms(&storage, &[], time("endDate", 20, 100)).unwrap();
    assert_eq!(found[0].1.buckets, [(0, 50), (1, 41)].into());
}

#[test]
fn oversized_and_invalid_histograms_are_refused() {
    let (_directory, mut storage) = new(Settings::default());
    let limit = HISTOGRAM_BUCKETS as i64;
    add(&mut storage, "a", 0..limit);
    storage.flush().unwrap();
    assert!(histograms(&storage, &[], time("startDate", 0, 1)).is_ok());
    add(&mut storage, "a", limit..limit + 1);
    for (by, measure) in [
        (&[][..], time("startDate", 0, 1)),
        (&[], time("elementId", 0, 100)),
        (&["state"; 5], time("startDate", 0, 100)),
    ] {
        let found = histograms(&storage, by, measure);
        assert!(matches!(found, Err(IndexError::Refused(_))), "{found:?}");
    }
}
