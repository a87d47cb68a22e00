//! Decisions of broker 0 of three.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use skep_config::{BrokerConfig, Source};

use super::quorum::{groups, link_obstacles, stop_obstacles};
use super::rejoin::Situation;
use super::report::{Replica, Report, Reports};

fn config() -> BrokerConfig {
    let variables = [
        ("CLUSTERSIZE", "3"),
        ("REPLICATIONFACTOR", "3"),
        ("INITIALCONTACTPOINTS", "127.0.0.1:1"),
    ];
    let variables =
        variables.map(|(name, value)| (format!("ZEEBE_BROKER_CLUSTER_{name}"), value.to_owned()));
    BrokerConfig::from_source(&Source::new("", "", variables).unwrap()).unwrap()
}

/// One letter for each broker: empty, restored, voter, with a leader, changing, standby, connected
/// to a twin of broker 0, without an index, or absent.
fn reports(letters: &str) -> Reports {
    let all = (0..)
        .zip(letters.chars())
        .filter(|(_, letter)| *letter != '-');
    all.map(|(broker, letter)| {
        let replica = match letter {
            'e' => Replica::default(),
            'r' => Replica {
                last: (0, 1),
                ..Replica::default()
            },
            _ => Replica {
                lacks_index: letter == 'i',
                votes: true,
                last: (2, 9),
                requires: Some((0, 0)),
            },
        };
        let report = Report {
            content: replica.content(),
            replicas: [(1, replica)].into(),
            has_leader: "lct".contains(letter),
            is_changing: letter == 'c',
            is_standby: letter == 's',
            connected: [if letter == 't' { 0 } else { broker }].into(),
            ..Report::default()
        };
        (broker, report)
    })
    .collect()
}

#[test]
fn stop_is_safe_only_if_others_have_a_quorum_and_the_history() {
    let quorums = [("vvv", true), ("evv", true), ("vve", false), ("vv-", false)];
    for (letters, is_safe) in quorums.into_iter().chain([("viv", true), ("vii", false)]) {
        assert_eq!(
            stop_obstacles(&config(), &reports(letters), 0).is_empty(),
            is_safe,
            "{letters}"
        );
    }
}

#[test]
fn stop_is_safe_only_if_the_others_reach_each_other() {
    let mut reports = reports("vvv");
    let mut is_safe = |broker, connected: &[u32]| {
        reports.get_mut(&broker).unwrap().connected = connected.iter().copied().collect();
        link_obstacles(&config(), &reports, 0).is_empty()
    };
    assert!(!is_safe(1, &[0, 1]) && !is_safe(2, &[0, 2]));
    assert!(is_safe(2, &[0, 1, 2]));
}

#[test]
fn quorum_is_lost_only_if_lost_data_prevents_the_election() {
    let config = config();
    let loss = |letters| groups(&config).next().unwrap().loss(&reports(letters));
    for letters in ["eee", "rrr", "rre", "r--", "vve", "v--"] {
        assert_eq!(loss(letters), None, "{letters}");
    }
    for letters in ["eve", "rvr", "ere", "-vr"] {
        assert_eq!(loss(letters).unwrap().survivor, 1, "{letters}");
    }
    assert_eq!(loss("-vr").unwrap().absent, [0]);
}

#[test]
fn data_is_given_up_only_for_a_working_quorum() {
    let rejoins = |letters| {
        let mut others = reports(letters);
        let situation = Situation {
            config: &config(),
            own: others.remove(&0).unwrap(),
            peers: Reports::new(),
            strangers: [([7; 16], others)].into(),
        };
        situation.model().is_some()
    };
    for letters in ["ev-", "es-", "rll", "rss", "vll", "sl-"] {
        assert!(rejoins(letters), "{letters}");
    }
    for letters in [
        "er-", "ett", "rl-", "rs-", "rcc", "cll", "vle", "vvv", "vss", "vtt", "scc",
    ] {
        assert!(!rejoins(letters), "{letters}");
    }
}

#[test]
fn diverged_broker_yields_to_a_recovery_that_refuses_it() {
    for is_recovering in [false, true] {
        let mut others = reports("vve");
        let own = Report {
            has_diverged: true,
            ..others.remove(&0).unwrap()
        };
        others.get_mut(&1).unwrap().is_recovering = is_recovering;
        let situation = Situation {
            config: &config(),
            own,
            peers: Reports::new(),
            strangers: [([7; 16], others)].into(),
        };
        assert_eq!(situation.model().is_some(), is_recovering);
    }
}
