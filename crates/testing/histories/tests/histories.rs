//! Operator histories violate no invariant, and find every planted bug.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::process::{Command, Output};

fn run(arguments: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_histories"));
    command
        .args(arguments.split(' '))
        .output()
        .expect("the program is built")
}

#[track_caller]
fn assert_passes(arguments: &str) -> String {
    let output = run(arguments);
    let trace = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.success(),
        "{trace}{}",
        String::from_utf8_lossy(&output.stderr)
    );
    trace.into_owned()
}

/// The scenario passes without a bug, and violates the given invariant with each.
#[track_caller]
fn assert_finds(scenario: &str, bugs: &[(&str, &str)]) {
    assert_passes(&format!("--seed=1 --scenario={scenario}"));
    for (bug, invariant) in bugs {
        let mut traces = (1..=12).map(|seed| {
            run(&format!(
                "--seed={seed} --scenario={scenario} --plant={bug}"
            ))
            .stdout
        });
        let expected = format!("violation of '{invariant}'");
        let is_found = traces.any(|trace| String::from_utf8_lossy(&trace).contains(&expected));
        assert!(is_found, "'{invariant}' does not find {bug}");
    }
}

#[test]
fn whole_nodes_lose_nothing() {
    let setting = |name, default: &str| std::env::var(name).unwrap_or_else(|_| default.to_owned());
    let (seed, seeds) = (
        setting("SKEP_HISTORY_SEED", "1"),
        setting("SKEP_NODE_HISTORIES", "24"),
    );
    assert_passes(&format!("--seed={seed} --seeds={seeds} --jobs=2"));
}

#[test]
fn clusters_make_progress_despite_slow_and_wrong_parts() {
    let seed = std::env::var("SKEP_HISTORY_SEED");
    let size = seed.map_or("--seed=0 --seeds=11 --steps=1".to_owned(), |seed| {
        format!("--seed={seed} --seeds=110 --steps=3 --jobs=2")
    });
    assert_passes(&format!("--scenario=progress {size}"));
}

#[test]
fn rewinds_outlast_kills_and_restores() {
    assert_passes("--scenario=rewind --seed=0 --seeds=6 --jobs=2");
    if let Ok(seed) = std::env::var("SKEP_HISTORY_SEED") {
        assert_passes(&format!(
            "--focus=rewinds --seed={seed} --seeds=200 --jobs=2"
        ));
    }
}

#[test]
fn a_slow_leader_that_stays_is_found() {
    assert_finds("progress --steps=1", &[("leader-stays", "serves")]);
}

#[test]
fn former_failures_stay_fixed() {
    let count = skep_histories::regression_count();
    let trace = assert_passes(&format!(
        "--scenario=regression --seed=0 --seeds={count} --verbose --log=skep_broker::scaling=info"
    ));
    assert!(trace.contains("restarts with the routing of its cluster"));
}

/// The only broker is killed during a scale-out, and returns beside two spare ones that are standbys.
#[test]
fn sole_voter_keeps_its_data_while_it_waits_to_start() {
    assert_passes("--seed=808241772");
    let trace = assert_passes("--scenario=spare-standbys --seed=0 --verbose");
    assert!(trace.contains(r#"KillFirst before {"operation":"BROKER_ADD""#));
}

/// Broker 0 is removed, and returns as the only broker before it has read the backup store.
#[test]
fn returning_broker_does_not_take_its_cluster_for_a_clone() {
    // Whether the kill comes that early depends on the schedule.
    assert!((11..50).step_by(2).any(|seed| {
        assert_passes(&format!(
            "--scenario=killed-replacement --seed={seed} --verbose"
        ))
        .contains(r#"KillAllFirst before {"operation":"BROKER_ADD","brokerId":0}"#)
    }));
}

/// The only replica moves to another broker, and the former one is deleted while a backup runs.
#[test]
fn backup_does_not_wait_for_a_removed_replica() {
    let trace = assert_passes("--seed=972151367 --verbose");
    assert!(trace.contains(r#"Backup before {"operation":"PARTITION_JOIN""#));
}

/// Without the handover, they report an empty start, lack the store's key, or count as a copy.
#[test]
fn brokers_that_replace_all_others_lack_nothing() {
    for seed in [
        "--seed=1034791156",
        "--seed=881602470",
        "--seed=13 --scenario=replacement",
    ] {
        assert!(assert_passes(&format!("{seed} --verbose")).contains("Scale(Excursion"));
    }
}

/// A broker is killed while new ones replace the only earlier one.
#[test]
fn new_voters_report_no_empty_start() {
    // These seeds kill one broker, at a step that depends on the timing.
    let mut traces = (37..400)
        .step_by(18)
        .map(|seed| assert_passes(&format!("--scenario=replacement --seed={seed} --verbose")));
    assert!(traces.any(|it| it.contains(r#"KillOne before {"operation":"PARTITION_JOIN""#)));
}

/// The only remaining broker restarts while a removed one still has the writer session.
#[test]
fn a_removed_broker_does_not_isolate_its_cluster() {
    for seed in [2032, 2082] {
        assert!(assert_passes(&format!("--seed={seed} --verbose")).contains("BROKER_REMOVE"));
    }
}

/// All brokers are killed when the first step of their first change has removed a voter.
#[test]
fn a_membership_ahead_of_the_layout_stops_no_replica() {
    let trace = assert_passes("--seed=330486111 --verbose");
    assert!(trace.contains(r#"KillAll before {"operation":"PARTITION_LEAVE","brokerId":1"#));
}

/// Broker 3 is removed and keeps its volume. It is added again after a promotion and a failback.
#[test]
fn a_removed_broker_joins_after_its_former_cluster_was_superseded() {
    let trace = assert_passes("--seed=799487685 --verbose --log=skep_cluster::fence=warn");
    assert!(trace.contains("1.3  WARN skep_cluster::fence: this site is fenced"));
}

#[test]
fn an_empty_broker_waits_for_its_late_peers() {
    assert_passes("--scenario=late-peers --seed=0 --seeds=3");
}

#[test]
fn volumes_of_a_former_cluster_do_not_stop_its_successor() {
    let trace =
        assert_passes("--scenario=former-volumes --seed=0 --seeds=4 --verbose --log=skep=warn");
    assert!(trace.contains("data directory of another cluster"));
}

#[test]
fn a_stop_that_cannot_confirm_its_archive_reports_no_failure() {
    let trace = assert_passes("--scenario=slow-stop --seed=1 --verbose --log=skep=warn");
    assert!(trace.contains("too slow to confirm"), "{trace}");
    assert!(!trace.contains("final archiving failed"), "{trace}");
}

#[test]
fn a_change_waits_for_the_first_record() {
    assert_passes("--scenario=first-change --seed=0 --seeds=4");
}

#[test]
fn idle_sites_are_cheap_and_a_switchover_is_short() {
    assert_passes("--scenario=costs --seed=1");
}

#[test]
fn a_seed_repeats_its_history() {
    // Messages may name the temporary directory.
    let digest = || {
        let trace = assert_passes("--seed=1 --scenario=last-replica --verbose");
        let kept = trace
            .lines()
            .filter(|line| line.contains("newest") || line.contains("switches"));
        kept.collect::<String>()
    };
    assert_eq!(digest(), digest());
}

#[test]
fn a_disk_that_may_have_forgotten_does_not_vote() {
    assert_finds("repeated-restore", &[("restored-votes", "acknowledged")]);
}

#[test]
fn a_new_leader_compares_its_log_with_the_archive() {
    assert_finds("rollback", &[("archive-not-compared", "status")]);
}

#[test]
fn a_copy_does_not_displace_a_live_owner() {
    assert_finds("copies", &[("owner-not-probed", "one owner")]);
}

#[test]
fn planted_bugs_of_timelines_are_found() {
    assert_finds(
        "wrong-clock",
        &[
            ("timeline-reused", "fork"),
            ("clock-decides", "latest"),
            ("notes-omitted", "newer work"),
            ("keys-reused", "keys"),
        ],
    );
    assert_finds(
        "abandoned-work",
        &[
            ("latest-by-id", "latest"),
            ("ancestry-ignored", "retention"),
        ],
    );
}

#[test]
fn planted_bugs_of_backups_are_found() {
    assert_finds(
        "lost-base",
        &[
            ("base-not-taken", "protected"),
            ("archive-listed", "requests"),
        ],
    );
    assert_finds(
        "archive-gap",
        &[
            ("uploaded-counts", "protected"),
            ("final-cut-lost", "protected"),
        ],
    );
    assert_finds("encryption", &[("hidden-ignored", "newer work")]);
    assert_finds("damaged-index", &[("index-damage-blocks", "dry run")]);
}

#[test]
fn planted_losses_of_history_are_found() {
    for (scenario, bug) in [
        ("index-during-outage", "outage-costs-history"),
        ("flipped-bit", "damage-costs-history"),
        ("absent-index", "absent-not-awaited"),
        ("deferred-restore", "deferred-forgotten"),
    ] {
        assert_finds(scenario, &[(bug, "history")]);
    }
    for scenario in ["abandoned-work", "unarchived-rollback"] {
        assert_finds(scenario, &[("abandoned-forgotten", "audit")]);
    }
}

#[test]
fn planted_bugs_of_standbys_are_found() {
    assert_finds("delayed-standby", &[("delay-overshot", "delay")]);
    assert_finds(
        "standby-after-loss",
        &[
            ("overshoot-kept", "follows"),
            ("empty-start-followed", "kept data"),
        ],
    );
    assert_finds(
        "switchover-commit",
        &[
            ("drained-before-fence", "switchover"),
            ("unanswered-commit-lifts", "one active"),
        ],
    );
    assert_finds(
        "two-promotions",
        &[("lost-promotion-repeated", "one winner")],
    );
}

#[test]
fn clusters_grow_shrink_and_are_repaired() {
    let seed = std::env::var("SKEP_HISTORY_SEED");
    let size = seed.map_or("--seed=0 --seeds=9".to_owned(), |seed| {
        format!("--seed={seed} --seeds=160")
    });
    for scenario in ["scaling", "replacement", "repair"] {
        assert_passes(&format!("--scenario={scenario} {size} --jobs=2"));
    }
}

#[test]
fn planted_bugs_of_changes_are_found() {
    assert_finds(
        "scaling",
        &[("early-vote", "serves"), ("stale-routing", "liveness")],
    );
}

#[test]
fn large_clusters_work() {
    // The fourth has 30 brokers and 128 partitions.
    let seeds = std::env::var("SKEP_HISTORY_SEED").map_or(2, |_| 4);
    assert_passes(&format!("--scenario=size --seed=0 --seeds={seeds}"));
}

#[test]
fn role_changes_survive_a_fault_at_each_write() {
    for (scenario, seeds) in [("switchover", 90), ("promotion", 48)] {
        let trace = assert_passes(&format!(
            "--scenario={scenario} --seed=0 --seeds={seeds} --verbose"
        ));
        assert!(
            trace.contains("injected DelayWrite at history/"),
            "the sweep ends too early"
        );
    }
}
