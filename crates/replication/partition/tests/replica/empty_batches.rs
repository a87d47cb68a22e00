//! A request for jobs that finds none is answered without an entry in the log.

use skep_partition::{ConsensusEvent, Event, Refusal};
use skep_protocol::{RecordValue, RequestId};

use crate::support::Place;

fn leader() -> Place {
    let mut place = Place::new(&[]);
    place.lead();
    place.deploy_task();
    place
}

/// The number of jobs in the answer, if there is one.
fn jobs(place: &Place, request: RequestId) -> Option<usize> {
    match place.answer(request)?.unwrap().value {
        RecordValue::JobBatch(batch) => Some(batch.jobs.len()),
        other => panic!("unexpected answer {other:?}"),
    }
}

#[test]
fn request_that_finds_no_jobs_proposes_nothing() {
    let mut place = leader();
    let request = place.submit(Place::activation());
    assert!(place.run().is_empty());
    assert_eq!(jobs(&place, request), Some(0));
    place.create();
    assert_eq!(place.activate().len(), 1);
}

#[test]
fn answer_waits_until_what_the_request_has_seen_is_applied() {
    let mut place = leader();
    place.create();
    let first = place.submit(Place::activation());
    let within = place.submit(Place::activation());
    let proposed = place.run();
    let after = place.submit(Place::activation());
    assert!(place.run().is_empty());
    let found = |place: &Place| [first, within, after].map(|request| jobs(place, request));
    assert_eq!(found(&place), [None; 3]);
    place.commit_all(proposed);
    assert_eq!(found(&place), [Some(1), Some(0), Some(0)]);
}

#[test]
fn waiting_request_is_refused_when_its_leader_is_lost() {
    let mut place = leader();
    place.create();
    place.submit(Place::activation());
    assert_eq!(place.run().len(), 1);
    let after = place.submit(Place::activation());
    assert!(place.run().is_empty());
    let lost = ConsensusEvent::LostLeadership { term: 1 };
    place.handle(Event::Consensus(lost));
    assert_eq!(place.refusal(after), Some(Refusal::LeaderLost));
}

#[test]
fn requests_stay_in_the_inbox_while_a_batch_is_not_committed() {
    const REQUESTS: usize = 2_000;
    let mut place = leader();
    place.create();
    place.submit(Place::activation());
    let proposed = place.run();
    let requests = [(); REQUESTS].map(|()| place.submit(Place::activation()));
    for _ in 0..REQUESTS {
        assert!(place.run().is_empty());
    }
    assert!(place.replica.inspect().waiting > 0, "nothing limits them");
    place.commit_all(proposed);
    for _ in 0..REQUESTS {
        assert!(place.run().is_empty());
    }
    assert!(requests.iter().all(|one| jobs(&place, *one) == Some(0)));
}
