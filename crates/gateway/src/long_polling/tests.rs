use std::time::Duration;

use tokio::time::advance;

use super::*;

fn line() -> LineKey {
    LineKey::first("pay")
}

fn polling() -> LongPolling {
    LongPolling::new(LongPollingConfig::default())
}

/// Parks a request whose first pass found nothing.
fn park(polls: &LongPolling) -> Parked {
    let pass = polls.arrive(&line());
    match polls.wait(&line(), pass) {
        Next::Park(parked) => parked,
        Next::Repeat(pass) => panic!("no news, but {pass:?}"),
    }
}

/// The woken requests: those that are no longer parked.
fn woken(polls: &LongPolling, all: &[Parked]) -> Vec<usize> {
    let inner = polls.lock();
    let parked = &inner.types[&line()].parked;
    let is_woken = |at: &usize| !parked.contains_key(&all[*at].id);
    (0..all.len()).filter(is_woken).collect()
}

fn take_turn(polls: &LongPolling, all: &mut Vec<Parked>, at: usize) -> Pass {
    polls.unpark(&line(), all.remove(at)).expect("it was woken")
}

#[tokio::test(start_paused = true)]
async fn an_announcement_wakes_the_request_that_waits_longest() {
    let polls = polling();
    let parked: Vec<Parked> = (0..5).map(|_| park(&polls)).collect();
    polls.announce("other", &Tenant::default());
    polls.announce("pay", &Tenant::from_stored("north"));
    assert!(woken(&polls, &parked).is_empty());
    polls.announce("pay", &Tenant::default());
    assert_eq!(woken(&polls, &parked), [0]);
    polls.announce_all();
    assert_eq!(woken(&polls, &parked), [0, 1]);
}

#[tokio::test(start_paused = true)]
async fn a_request_that_got_all_it_wanted_wakes_as_many_as_may_repeat() {
    let polls = polling();
    let parked: Vec<Parked> = (0..5).map(|_| park(&polls)).collect();
    let pass = polls.arrive(&line());
    polls.end(&line(), pass, Found::AllWanted);
    assert_eq!(woken(&polls, &parked), [0, 1, 2]);
}

#[tokio::test(start_paused = true)]
async fn a_request_that_took_the_last_jobs_wakes_nobody() {
    let polls = polling();
    let parked = vec![park(&polls)];
    let pass = polls.arrive(&line());
    polls.end(&line(), pass, Found::Some);
    assert!(woken(&polls, &parked).is_empty());
}

#[tokio::test(start_paused = true)]
async fn one_announcement_costs_at_most_three_empty_repeats() {
    let polls = polling();
    let mut parked: Vec<Parked> = (0..10).map(|_| park(&polls)).collect();
    polls.announce("pay", &Tenant::default());
    let mut repeats = 0;
    while let Some(at) = woken(&polls, &parked).first().copied() {
        let pass = take_turn(&polls, &mut parked, at);
        repeats += 1;
        match polls.wait(&line(), pass) {
            Next::Park(again) => parked.push(again),
            Next::Repeat(_) => panic!("there was no news meanwhile"),
        }
    }
    assert_eq!(repeats, 3);
    assert_eq!(parked.len(), 10);
    polls.announce("pay", &Tenant::default());
    assert_eq!(woken(&polls, &parked).len(), 1, "news allows repeats again");
}

#[tokio::test(start_paused = true)]
async fn pass_that_missed_an_announcement_is_repeated() {
    let polls = polling();
    let pass = polls.arrive(&line());
    polls.announce("pay", &Tenant::default());
    let Next::Repeat(pass) = polls.wait(&line(), pass) else {
        panic!("the news would be lost");
    };
    assert!(
        matches!(polls.wait(&line(), pass), Next::Park(_)),
        "it has seen the news now"
    );
}

#[tokio::test(start_paused = true)]
async fn passes_missing_an_announcement_repeat_at_most_three_times() {
    let polls = polling();
    let passes: Vec<Pass> = (0..10).map(|_| polls.arrive(&line())).collect();
    polls.announce("pay", &Tenant::default());
    let repeats = passes
        .into_iter()
        .map(|pass| polls.wait(&line(), pass))
        .filter(|next| matches!(next, Next::Repeat(_)))
        .count();
    assert_eq!(repeats, 3);
}

#[tokio::test(start_paused = true)]
async fn a_woken_request_that_goes_away_gives_its_turn_to_the_next() {
    let polls = polling();
    let mut parked: Vec<Parked> = (0..2).map(|_| park(&polls)).collect();
    polls.announce("pay", &Tenant::default());
    let pass = take_turn(&polls, &mut parked, 0);
    polls.end(&line(), pass, Found::Abandoned);
    assert_eq!(woken(&polls, &parked), [0]);
}

#[tokio::test(start_paused = true)]
async fn a_request_that_leaves_unwoken_has_no_turn() {
    let polls = polling();
    let parked = park(&polls);
    assert!(polls.unpark(&line(), parked).is_none());
    polls.announce("pay", &Tenant::default());
    let next = vec![park(&polls)];
    assert!(woken(&polls, &next).is_empty(), "the news was before it");
}

#[tokio::test(start_paused = true)]
async fn silent_job_type_is_probed_by_only_one_request() {
    let polls = polling();
    let parked: Vec<Parked> = (0..4).map(|_| park(&polls)).collect();
    advance(Duration::from_millis(9_999)).await;
    polls.probe();
    assert!(woken(&polls, &parked).is_empty());
    advance(Duration::from_millis(1)).await;
    polls.probe();
    polls.probe();
    assert_eq!(woken(&polls, &parked), [0]);
}

#[tokio::test(start_paused = true)]
async fn zero_empty_responses_still_allow_one_repeat() {
    let polls = LongPolling::new(LongPollingConfig {
        min_empty_responses: 0,
        ..LongPollingConfig::default()
    });
    let parked = vec![park(&polls)];
    polls.announce("pay", &Tenant::default());
    assert_eq!(woken(&polls, &parked), [0]);
}

#[tokio::test(start_paused = true)]
async fn passes_of_a_type_begin_at_partitions_in_turn() {
    let polls = polling();
    let starts: Vec<u32> = (0..3).map(|_| polls.arrive(&line()).start).collect();
    assert_eq!(starts, [starts[0], starts[0] + 1, starts[0] + 2]);
}

#[tokio::test(start_paused = true)]
async fn a_type_without_requests_is_forgotten() {
    let polls = polling();
    let pass = polls.arrive(&line());
    polls.end(&line(), pass, Found::Nothing);
    polls.leave(&line());
    assert!(polls.lock().types.is_empty());
    polls.announce("pay", &Tenant::default());
    polls.probe();
}
