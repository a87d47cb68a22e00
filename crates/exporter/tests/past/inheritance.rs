//! A file exporter continues at the position that it had before a restore.

use std::fs;

use super::*;

struct Store {
    position: Mutex<Option<Position>>,
    is_admitted: bool,
}

impl StoredPositions for Store {
    fn inherited(
        &self,
        last: Option<SinkPosition>,
        _: Progress,
    ) -> Result<Option<Position>, String> {
        let last = last
            .filter(|last| last.timeline == TIMELINE.id)
            .map(|last| last.position);
        Ok(last.max(*self.position.lock().unwrap()))
    }
    fn is_admitted(&self) -> Result<bool, String> {
        Ok(self.is_admitted)
    }
    fn is_restored(&self) -> bool {
        true
    }
    fn has_timeline(&self) -> bool {
        true
    }
    fn store(&self, position: Position, _: i64) -> Result<(), String> {
        *self.position.lock().unwrap() = Some(position);
        Ok(())
    }
}

fn store(position: Option<i64>, is_admitted: bool) -> Arc<Store> {
    let position = Mutex::new(position.map(Position));
    Arc::new(Store {
        position,
        is_admitted,
    })
}

/// A worker whose empty log continues after position 10.
fn restored(place: &Place, store: &Arc<Store>) -> Worker {
    let (_, _, mut archive) = written();
    // The indexes are those of the parent's log.
    for batch in &mut archive.0 {
        batch.after.next = Index(0);
    }
    let position = Position(10);
    let mut worker = place.worker(
        &Log::default(),
        Progress {
            position,
            ..NOTHING
        },
    );
    worker.set_lineage(Arc::new(archive)).unwrap();
    worker.set_positions(store.clone()).unwrap();
    worker
}

#[test]
fn inherited_records_are_exported_or_reported() {
    for (stored, is_admitted, first, lost) in [
        (None, true, 11, 0),
        (Some(12), true, 11, 0),
        (Some(4), true, 5, 0),
        (Some(4), false, 11, 6),
    ] {
        let place = Place::new();
        let mut worker = restored(&place, &store(stored, is_admitted));
        worker.open().unwrap();
        drain(&mut worker, &Log::default()).unwrap();
        assert_eq!(place.positions(), Vec::from_iter(first..=10));
        assert_eq!(worker.status().lost(), lost);
    }
}

#[test]
fn interrupted_catch_up_continues_after_the_last_intact_line() {
    let (place, store) = (Place::new(), store(Some(2), true));
    let mut worker = restored(&place, &store);
    worker.open().unwrap();
    worker.open().unwrap();
    for phase in [Phase::Exporting, Phase::SoftPaused] {
        worker.export_piece(Index(0)).unwrap();
        worker.flush(phase).unwrap();
    }
    let text = fs::read(&place.files()[0]).unwrap();
    fs::write(&place.files()[0], &text[..text.len() - 9]).unwrap();
    let mut worker = restored(&place, &store);
    worker.open().unwrap();
    drain(&mut worker, &Log::default()).unwrap();
    assert_eq!(place.positions(), Vec::from_iter(3..=10));
    assert_eq!(place.files().len(), 1);
}

#[test]
fn published_position_never_passes_unexported_records() {
    let (place, store) = (Place::new(), store(Some(2), true));
    let mut worker = restored(&place, &store);
    let feed = Arc::new(Feed::new(Index(0)));
    let mut publisher = Publisher::new(store.clone(), feed, &worker);
    let mut published = || {
        publisher.publish(true).unwrap();
        store.position.lock().unwrap().unwrap().0
    };
    assert_eq!((published(), worker.status().lag().records), (2, 8));
    worker.open().unwrap();
    worker.export_piece(Index(0)).unwrap();
    assert_eq!((published(), worker.status().lag().records), (2, 8));
    worker.flush(Phase::Exporting).unwrap();
    assert_eq!(published(), 4);
}
