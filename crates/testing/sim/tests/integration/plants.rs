//! Planted bugs: the simulator is trusted because it finds each of them, through the invariant that
//! it violates.

use skep_sim::{Plant, Settings, run};

/// Number of seeds among which one must find a planted bug.
const SEEDS_MAX: u64 = 60;

/// The same with the real consensus, in which fencing is rarely needed.
const CLUSTER_SEEDS_MAX: u64 = 300;

/// Number of seeds that must find nothing when the log is cut and no bug is planted.
const STALE_QUORUM_SEEDS: u64 = 12;

/// The invariant that first detects a planted bug.
fn found_by(plant: Plant) -> &'static str {
    search(plant, "simple", SEEDS_MAX, Settings::of_seed)
}

/// The same with the real consensus.
fn found_in_a_cluster_by(plant: Plant) -> &'static str {
    search(
        plant,
        "cluster",
        CLUSTER_SEEDS_MAX,
        Settings::cluster_of_seed,
    )
}

/// Tries the seeds up to `seeds_max`, beginning with the one that `seeds/plants.txt` suggests.
fn search(
    plant: Plant,
    mode: &str,
    seeds_max: u64,
    settings: fn(u64, Option<Plant>) -> Settings,
) -> &'static str {
    let label = format!("{mode} {} ", plant.name());
    let mut hints = include_str!("../../seeds/plants.txt").lines();
    let first = hints.find_map(|line| line.strip_prefix(&label)?.parse().ok());
    let first = first.unwrap_or(1).min(seeds_max);
    for seed in (first..=seeds_max).chain(1..first) {
        if let Some(found) = run(&settings(seed, Some(plant))).found {
            println!("{label}{seed}\n{}", found.violation);
            return found.violation.invariant;
        }
    }
    panic!("{} was not found by {seeds_max} seeds", plant.name());
}

#[test]
fn indexes_that_miss_a_batch_are_noticed() {
    assert_eq!(found_by(Plant::IndexGap), "indexed");
}

#[test]
fn envelopes_with_an_old_cut_are_noticed() {
    assert_eq!(found_by(Plant::OutdatedCut), "cut");
}

#[test]
fn envelopes_taken_before_their_cut_are_noticed() {
    assert_eq!(found_by(Plant::CutAfterEnvelope), "cut");
}

#[test]
fn unmarked_messages_without_a_cut_are_noticed() {
    assert_eq!(found_by(Plant::CutUnmarked), "cut");
}

#[test]
fn votes_before_they_are_durable_are_noticed() {
    assert_eq!(found_in_a_cluster_by(Plant::VoteUnsynced), "votes");
}

#[test]
fn entries_acknowledged_before_they_are_durable_are_noticed() {
    assert_eq!(found_in_a_cluster_by(Plant::AppendUnsynced), "log matching");
}

#[test]
fn syncs_retried_after_a_failure_are_noticed() {
    assert_eq!(found_in_a_cluster_by(Plant::SyncAgain), "disk");
}

#[test]
fn entries_only_in_the_cache_are_noticed() {
    assert_eq!(found_in_a_cluster_by(Plant::CacheTrusted), "disk");
}

#[test]
fn logs_that_were_cut_and_are_taken_for_whole_are_noticed() {
    let found = found_in_a_cluster_by(Plant::EndTrusted);
    // With its last entries, a member may have lost its vote.
    assert!(["log matching", "one leader"].contains(&found), "{found}");
}

#[test]
fn votes_for_members_with_less_log_are_noticed() {
    assert_eq!(found_in_a_cluster_by(Plant::MemoryIgnored), "log matching");
}

#[test]
fn the_runs_that_find_these_two_find_nothing_without_them() {
    let mut losses = 0;
    for seed in 1..=STALE_QUORUM_SEEDS {
        let mut settings = Settings::cluster_of_seed(seed, Some(Plant::EndTrusted));
        settings.plant = None;
        let report = run(&settings);
        assert!(report.found.is_none(), "seed {seed}: {:?}", report.found);
        losses += report.counts.losses;
    }
    assert!(losses > STALE_QUORUM_SEEDS, "only {losses} logs were cut");
}

#[test]
fn leaders_that_ignore_their_lease_are_noticed() {
    assert_eq!(found_in_a_cluster_by(Plant::LeaseIgnored), "lease");
}

#[test]
fn commits_that_wait_for_a_paced_member_are_noticed() {
    assert_eq!(found_in_a_cluster_by(Plant::StandstillIgnored), "catch-up");
}

#[test]
fn missing_epoch_fence_is_noticed_with_the_real_consensus() {
    assert_eq!(found_in_a_cluster_by(Plant::FenceOff), "equal states");
}

#[test]
fn missing_epoch_fence_is_noticed() {
    assert_eq!(found_by(Plant::FenceOff), "equal states");
}

#[test]
fn entries_committed_without_a_sync_are_noticed() {
    assert_eq!(found_by(Plant::SyncOff), "answered");
}

#[test]
fn a_manifest_before_its_chunks_is_noticed() {
    assert_eq!(found_by(Plant::ManifestFirst), "restored");
}

#[test]
fn acknowledgements_without_a_checkpoint_are_noticed() {
    assert_eq!(found_by(Plant::UntaggedAcknowledgement), "cut");
}

#[test]
fn answers_before_the_batch_is_applied_are_noticed() {
    assert_eq!(found_by(Plant::AnswerEarly), "answered");
}

#[test]
fn answers_that_have_seen_a_batch_in_flight_are_noticed() {
    assert_eq!(found_by(Plant::EmptyBatchEarly), "answered");
}

#[test]
fn jobs_of_another_tenant_are_noticed() {
    assert_eq!(found_by(Plant::TenantLeak), "tenants");
}

#[test]
fn jobs_that_waiters_would_miss_are_noticed() {
    assert_eq!(found_by(Plant::DrainedKept), "waiters");
}

#[test]
fn untracked_writes_are_noticed() {
    assert_eq!(found_by(Plant::UnnotedWrites), "restored");
}

#[test]
fn votes_by_members_without_voting_rights_are_noticed() {
    let found = found_in_a_cluster_by(Plant::NonVotingVotes);
    // Two leaders of one term may also be detected by the entries that they append.
    assert!(["one leader", "log matching"].contains(&found), "{found}");
}

#[test]
fn content_that_may_be_gone_after_a_crash_is_noticed() {
    assert_eq!(
        found_in_a_cluster_by(Plant::InstallUnsynced),
        "store behind log"
    );
}

#[test]
fn journals_that_skip_entries_are_noticed() {
    assert_eq!(found_by(Plant::JournalSkips), "moment");
}

#[test]
fn uncommitted_entries_in_a_journal_are_noticed() {
    let found = found_by(Plant::JournalUncommitted);
    // The next leader may notice it, or who restores.
    assert!(["journal", "moment"].contains(&found), "{found}");
}

#[test]
fn entries_of_a_journal_applied_twice_are_noticed() {
    assert_eq!(found_by(Plant::JournalRepeats), "moment");
}

#[test]
fn journals_without_encryption_are_noticed() {
    assert_eq!(found_by(Plant::JournalUnsealed), "sealed");
}

#[test]
fn objects_that_a_new_key_does_not_open_are_noticed() {
    assert_eq!(found_by(Plant::ObjectsRekeyed), "sealed");
}

#[test]
fn undos_by_a_refusal_of_long_ago_are_noticed() {
    assert_eq!(found_by(Plant::RefusalRemembered), "in place");
}

#[test]
fn cluster_variables_that_change_on_their_way_are_noticed() {
    assert_eq!(found_by(Plant::VariableChanged), "same everywhere");
}

#[test]
fn promises_forgotten_at_a_start_are_noticed() {
    assert_eq!(found_by(Plant::PromiseForgotten), "in place");
}

#[test]
fn decisions_told_before_they_are_durable_are_noticed() {
    assert_eq!(found_by(Plant::DecisionLate), "in place");
}
