//! Checks [`skep_ownership::step`] in every interleaving of two clusters and a standby.
//!
//! The model assumes conditional writes, that the comparison with an archive is exact, and that a
//! write to an archive arrives within a liveness probe. A cluster is one broker that sees all of it;
//! the others take steps with a stale or partial view. The histories test the code around the decision.

mod bugs;
mod cluster;
mod coverage;
mod view;
mod world;

use skep_explore::{Model, explore};

use crate::bugs::{BUGS, Bug};
use crate::world::{COPY, Content, Event, World};

#[test]
fn invariants_hold_in_every_state() {
    let incidents = 3;
    let states = explore(World::new(incidents, None)).unwrap();
    println!("{states} states with {incidents} incidents");
    assert!(states > 100_000);
}

#[test]
fn every_fact_state_and_action_is_reached() {
    let states = explore(World::wide(2, None)).unwrap();
    println!("{states} states with partial views");
    assert_eq!(coverage::unreached(), [""; 0]);
}

#[test]
#[ignore = "takes minutes"]
fn invariants_hold_with_partial_views_and_three_incidents() {
    println!("{} states", explore(World::wide(3, None)).unwrap());
}

/// One incident deeper than the search of all states can afford.
#[test]
fn clone_that_works_during_a_recovery_opens_a_fork() {
    let start = |bug| {
        let mut world = World::new(4, bug);
        world.apply(Event::Install(COPY, Content::Clone)).unwrap();
        world.apply(Event::Recover).unwrap();
        world
    };
    explore(start(None)).unwrap();
    let found = explore(start(Some(Bug::RecoveryComparedOnce))).unwrap_err();
    assert_eq!(found.violation, "no silent choice");
}

#[test]
fn planted_bugs_are_found() {
    let missed = BUGS.iter().filter(|(bug, incidents, violation)| {
        let found = explore(match bug {
            Bug::MinorityDecides | Bug::PeersIgnored => World::wide(*incidents, Some(*bug)),
            _ => World::new(*incidents, Some(*bug)),
        });
        println!("{bug:?}: {found:?}");
        found.err().is_none_or(|it| it.violation != *violation)
    });
    assert_eq!(Vec::from_iter(missed.map(|it| it.0)), []);
}
