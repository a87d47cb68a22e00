//! Threads that wait for their turns.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::sync::Arc;

use super::*;

/// Uses the share of ordinary work for hours to come.
fn use_up(turns: &Turns) {
    turns.limit(Some(0.5));
    turns.wait(&|| Need::None);
    turns.pay(Kind::Backup, Need::None, Duration::from_secs(3_600));
}

#[test]
fn processor_time_is_counted_by_kind() {
    let turns = Turns::new();
    turns.pay(Kind::Backup, Need::None, Duration::from_millis(3));
    assert_eq!(turns.used_ns[0].load(Ordering::Relaxed), 3_000_000);
}

#[test]
fn urgent_work_does_not_wait() {
    let turns = Turns::new();
    use_up(&turns);
    turns.wait(&|| Need::Urgent);
    assert!(turns.lock().usual.waiting().next().is_none());
}

#[test]
fn all_threads_get_their_turns() {
    let turns = Arc::new(Turns::new());
    turns.limit(Some(0.5));
    let threads = (0..8).map(|_| {
        let turns = Arc::clone(&turns);
        thread::spawn(move || (0..20).for_each(|_| _ = turns.wait(&|| Need::None)))
    });
    for thread in Vec::from_iter(threads) {
        thread.join().unwrap();
    }
    assert!(turns.lock().usual.waiting().next().is_none());
}

#[test]
fn all_go_on_when_nothing_is_limited_any_more() {
    let turns = Arc::new(Turns::new());
    use_up(&turns);
    let theirs = Arc::clone(&turns);
    let waiting = thread::spawn(move || theirs.wait(&|| Need::None));
    while turns.lock().usual.waiting().next().is_none() {
        thread::yield_now();
    }
    turns.limit(None);
    waiting.join().unwrap();
}

/// Whether work with a need would have to wait longer than a minute.
fn is_in_debt(turns: &Turns, need: Need) -> bool {
    let later = Instant::now() + Duration::from_secs(60);
    let own = Waiter(thread::current());
    let mut state = turns.lock();
    state.line(need).unwrap().pause(&own, later).is_some()
}

#[test]
fn work_waits_only_for_what_its_own_line_has_used() {
    for need in [Need::None, Need::Awaited, Need::Urgent] {
        let turns = Turns::new();
        turns.limit(Some(0.5));
        for line in [Need::None, Need::Awaited] {
            turns.wait(&|| line);
        }
        turns.pay(Kind::Compaction, need, Duration::from_secs(3_600));
        for line in [Need::None, Need::Awaited] {
            assert_eq!(is_in_debt(&turns, line), line == need, "{need:?} {line:?}");
        }
    }
}

#[test]
fn work_changes_its_line_when_somebody_begins_to_wait_for_it() {
    let (turns, need) = (Turns::new(), Mutex::new(Need::None));
    use_up(&turns);
    thread::scope(|scope| {
        let waiting = scope.spawn(|| turns.wait(&|| *need.lock()));
        while turns.lock().usual.waiting().next().is_none() {
            thread::yield_now();
        }
        *need.lock() = Need::Awaited;
        assert_eq!(waiting.join().unwrap(), Need::Awaited);
    });
    assert!(turns.lock().usual.waiting().next().is_none());
}
