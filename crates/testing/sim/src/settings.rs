//! The settings of a run. They are derived from its seed, so that the seed alone repeats it.

use std::time::Duration;

use crate::random::Random;

/// A planted bug. The simulator is trusted because it finds each of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Plant {
    /// Batches of earlier epochs are applied.
    FenceOff,
    /// Entries count as committed before they are synced.
    SyncOff,
    /// A backup's manifest is stored before its chunks.
    ManifestFirst,
    /// Acknowledgements between partitions carry no checkpoint id.
    UntaggedAcknowledgement,
    /// Answers are sent when a batch is proposed.
    AnswerEarly,
    /// The answers of an empty batch do not wait for the batches before it.
    EmptyBatchEarly,
    /// A job type counts as drained although no waiter took its new job.
    DrainedKept,
    /// A waiter gets the jobs of all tenants.
    TenantLeak,
    /// Some written keys are missing in the list for the next backup.
    UnnotedWrites,
    /// An index leaves out the first batch of each epoch.
    IndexGap,
    /// Envelopes between partitions carry an old cut.
    OutdatedCut,
    /// Partitions take envelopes before the cut that these carry.
    CutAfterEnvelope,
    /// Partitions do not mark where they take what comes from a partition without cuts.
    CutUnmarked,
    /// A new leader begins its journal where it is, and not where the stored one ends.
    JournalSkips,
    /// Entries are stored in the journal before they are committed.
    JournalUncommitted,
    /// What two segments of a journal both have is applied twice.
    JournalRepeats,
    /// Segments of the journal are stored without encryption.
    JournalUnsealed,
    /// With the operator's key, that of the stored objects changes too.
    ObjectsRekeyed,
    /// A broker remembers that it has refused another one, even when they are connected again.
    RefusalRemembered,
    /// A broker that has promised to go back in place forgets it when it starts.
    PromiseForgotten,
    /// The decision to go back in place is written down when the other brokers know it.
    DecisionLate,
    /// Cluster variables get another value on the way to other partitions.
    VariableChanged,
    /// Members vote before their vote is durable. This and the following bugs need the real
    /// consensus.
    VoteUnsynced,
    /// Members acknowledge entries before they are durable.
    AppendUnsynced,
    /// A leader that cannot reach the other members continues.
    LeaseIgnored,
    /// A member that catches up is paced although commits wait for it.
    StandstillIgnored,
    /// An installed snapshot may be lost in a crash.
    InstallUnsynced,
    /// Members that have lost their data vote at once.
    #[value(name = "newcomer-votes")]
    NonVotingVotes,
    /// A failed sync is repeated, and its success is trusted.
    SyncAgain,
    /// After a restart, data that a failed sync did not write is taken as durable, because it can
    /// be read.
    CacheTrusted,
    /// A log that was cut, overwritten or replaced by an older copy is taken as complete.
    EndTrusted,
    /// Members that have lost synced entries vote for candidates that lack them.
    MemoryIgnored,
}

impl Plant {
    /// Whether it concerns clusters that go back in place.
    const fn is_in_place(self) -> bool {
        matches!(
            self,
            Plant::RefusalRemembered | Plant::PromiseForgotten | Plant::DecisionLate
        )
    }

    /// Whether it needs a continuous backup.
    const fn is_of_journal(self) -> bool {
        matches!(
            self,
            Plant::JournalSkips
                | Plant::JournalUncommitted
                | Plant::JournalRepeats
                | Plant::JournalUnsealed
        ) || self.is_in_place()
    }

    /// All planted bugs.
    pub const ALL: [Plant; 32] = [
        Plant::FenceOff,
        Plant::SyncOff,
        Plant::ManifestFirst,
        Plant::UntaggedAcknowledgement,
        Plant::AnswerEarly,
        Plant::EmptyBatchEarly,
        Plant::DrainedKept,
        Plant::TenantLeak,
        Plant::UnnotedWrites,
        Plant::IndexGap,
        Plant::OutdatedCut,
        Plant::CutAfterEnvelope,
        Plant::CutUnmarked,
        Plant::JournalSkips,
        Plant::JournalUncommitted,
        Plant::JournalRepeats,
        Plant::JournalUnsealed,
        Plant::ObjectsRekeyed,
        Plant::RefusalRemembered,
        Plant::PromiseForgotten,
        Plant::DecisionLate,
        Plant::VariableChanged,
        Plant::VoteUnsynced,
        Plant::AppendUnsynced,
        Plant::LeaseIgnored,
        Plant::StandstillIgnored,
        Plant::InstallUnsynced,
        Plant::NonVotingVotes,
        Plant::SyncAgain,
        Plant::CacheTrusted,
        Plant::EndTrusted,
        Plant::MemoryIgnored,
    ];

    /// Name on the command line.
    pub const fn name(self) -> &'static str {
        match self {
            Plant::FenceOff => "fence-off",
            Plant::SyncOff => "sync-off",
            Plant::ManifestFirst => "manifest-first",
            Plant::UntaggedAcknowledgement => "untagged-acknowledgement",
            Plant::AnswerEarly => "answer-early",
            Plant::EmptyBatchEarly => "empty-batch-early",
            Plant::DrainedKept => "drained-kept",
            Plant::TenantLeak => "tenant-leak",
            Plant::UnnotedWrites => "unnoted-writes",
            Plant::IndexGap => "index-gap",
            Plant::OutdatedCut => "outdated-cut",
            Plant::CutAfterEnvelope => "cut-after-envelope",
            Plant::CutUnmarked => "cut-unmarked",
            Plant::JournalSkips => "journal-skips",
            Plant::JournalUncommitted => "journal-uncommitted",
            Plant::JournalRepeats => "journal-repeats",
            Plant::JournalUnsealed => "journal-unsealed",
            Plant::ObjectsRekeyed => "objects-rekeyed",
            Plant::RefusalRemembered => "refusal-remembered",
            Plant::PromiseForgotten => "promise-forgotten",
            Plant::DecisionLate => "decision-late",
            Plant::VariableChanged => "variable-changed",
            Plant::VoteUnsynced => "vote-unsynced",
            Plant::AppendUnsynced => "append-unsynced",
            Plant::LeaseIgnored => "lease-ignored",
            Plant::StandstillIgnored => "standstill-ignored",
            Plant::InstallUnsynced => "install-unsynced",
            Plant::NonVotingVotes => "newcomer-votes",
            Plant::SyncAgain => "sync-again",
            Plant::CacheTrusted => "cache-trusted",
            Plant::EndTrusted => "end-trusted",
            Plant::MemoryIgnored => "memory-ignored",
        }
    }
}

/// Frequency of faults, in thousandths; 0 for never.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Rates {
    /// Envelopes that get lost.
    pub envelope_lost: u64,
    /// Envelopes that arrive twice.
    pub envelope_doubled: u64,
    /// Envelopes that take seconds rather than milliseconds.
    pub envelope_slow: u64,
    /// Proposals that consensus refuses.
    pub proposal_refused: u64,
    /// Proposals appended a second time.
    pub proposal_repeated: u64,
    /// Proposals of a former leader that are still appended, after those of its successor.
    pub proposal_late: u64,
    /// Steps of replication and delivery that take seconds.
    pub slow: u64,
    /// Uploads during which the blob store has a fault.
    pub upload_fault: u64,
    /// Client commands sent to a replica that is not the leader.
    pub misrouted: u64,
    /// Jobs that fail or time out.
    pub job_faults: u64,
    /// Crashes in which a node loses data.
    pub data_lost: u64,
    /// Faults that leave an election to members that lack committed entries, see `stale_quorum.rs`.
    pub stale_quorum: u64,
    /// Runs of a replica after which it writes its state to the store at once.
    pub early_write_back: u64,
    /// Mean time between crashes, elections and jumps of clocks, in milliseconds; 0 for none.
    pub random_faults_ms: i64,
}

impl Rates {
    /// No faults.
    pub const CALM: Rates = Rates {
        envelope_lost: 0,
        envelope_doubled: 0,
        envelope_slow: 0,
        proposal_refused: 0,
        proposal_repeated: 0,
        proposal_late: 0,
        slow: 0,
        upload_fault: 0,
        misrouted: 0,
        job_faults: 0,
        data_lost: 0,
        stale_quorum: 0,
        early_write_back: 0,
        random_faults_ms: 0,
    };

    fn drawn(random: &mut Random) -> Rates {
        // With all faults at once, a run makes no progress; so each fault occurs only in some of
        // the runs.
        let mut rate = |most: u64| {
            if random.chance(400) {
                0
            } else {
                random.below(most) + 1
            }
        };
        Rates {
            envelope_lost: rate(300),
            envelope_doubled: rate(300),
            envelope_slow: rate(100),
            proposal_refused: rate(5),
            proposal_repeated: rate(30),
            proposal_late: rate(900),
            slow: rate(20),
            upload_fault: rate(700),
            misrouted: rate(50),
            job_faults: rate(300),
            data_lost: 0,
            stale_quorum: 0,
            early_write_back: 0,
            random_faults_ms: [8_000, 30_000, 120_000][random.below(3) as usize],
        }
    }
}

/// Frequency of faults between members of the real consensus, in thousandths.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClusterRates {
    /// Requests that get lost.
    pub request_lost: u64,
    /// Answers that get lost.
    pub answer_lost: u64,
    /// Requests and answers that take hundreds of milliseconds.
    pub slow_message: u64,
    /// Syncs that take hundreds of milliseconds.
    pub slow_sync: u64,
    /// Members that crash right after voting.
    pub crash_after_vote: u64,
    /// Snapshots that are so large that each piece takes a second.
    pub large_content: u64,
    /// Members that crash during the installation of a snapshot.
    pub crash_at_install: u64,
    /// Turns for a catch-up by the log that take seconds. With 0, it is not paced.
    pub slow_turn: u64,
}

impl ClusterRates {
    /// No faults.
    pub const CALM: ClusterRates = ClusterRates {
        request_lost: 0,
        answer_lost: 0,
        slow_message: 0,
        slow_sync: 0,
        crash_after_vote: 0,
        large_content: 0,
        crash_at_install: 0,
        slow_turn: 0,
    };
}

/// Settings of the real consensus.
#[derive(Debug, Clone, Copy)]
pub struct ClusterSettings {
    /// Faults between members.
    pub rates: ClusterRates,
    /// Interval of a leader's heartbeats.
    pub heartbeat: Duration,
    /// Time without heartbeats after which the preferred leader starts an election.
    pub election_timeout: Duration,
    /// Number of unneeded entries after which a log is compacted.
    pub compact_entries: u64,
    /// Number of entries to keep for members that are behind; a member that lacks more gets a
    /// snapshot.
    pub kept_entries: u64,
    /// Size of a segment of a node's log.
    pub segment_bytes: u64,
}

/// Settings of the continuous backup.
#[derive(Debug, Clone, Copy)]
pub struct JournalSettings {
    /// Time between two segments, in milliseconds.
    pub interval_ms: i64,
    /// Bytes of the log after which a segment ends.
    pub bytes: u64,
}

/// Settings of a run.
#[derive(Debug, Clone)]
pub struct Settings {
    /// The seed.
    pub seed: u64,
    /// Number of partitions.
    pub partitions: u32,
    /// Replicas of each; node n has replica n of every partition.
    pub replicas: usize,
    /// Frequency of faults.
    pub rates: Rates,
    /// Duration of the time with faults, in milliseconds.
    pub faulty_ms: i64,
    /// Mean time between new process instances, in milliseconds.
    pub arrival_ms: i64,
    /// Mean time between backups, in milliseconds.
    pub backup_ms: i64,
    /// How often partitions make cuts, in milliseconds; `None` for never.
    pub cuts_ms: Option<u64>,
    /// Starts of a node after which it makes no cuts, as older versions do, in thousandths.
    pub without_cuts: u64,
    /// The continuous backup; `None` if there is none.
    pub journal: Option<JournalSettings>,
    /// Whether the backup store is encrypted.
    pub is_encrypted: bool,
    /// Whether the cluster goes back in place now and then.
    pub goes_back: bool,
    /// Whether there are processes with what came since Zeebe 8.7, too.
    pub has_newer: bool,
    /// Whether activations wait at the nodes.
    pub has_waiters: bool,
    /// Whether the clients work in three tenants.
    pub has_tenants: bool,
    /// Bytes of padding in variables, so that a state consists of several chunks.
    pub padding: usize,
    /// The planted bug.
    pub plant: Option<Plant>,
    /// Maximum number of backups to restore into new clusters at the end.
    pub restored_max: usize,
    /// Duration of the time with faults in a restored cluster, in milliseconds.
    pub restored_faulty_ms: i64,
    /// Settings of the real consensus; without them, consensus is simulated.
    pub cluster: Option<ClusterSettings>,
}

/// How often partitions make cuts, and how many starts of nodes are those of older versions. Planted
/// bugs that do not concern cuts are found sooner without them.
fn cuts_of_seed(seed: u64, plant: Option<Plant>) -> (Option<u64>, u64) {
    match plant {
        None | Some(Plant::OutdatedCut | Plant::CutAfterEnvelope) => {}
        Some(Plant::CutUnmarked) => return (Some(1_000), 300),
        Some(plant) if plant.is_of_journal() => return (Some(1_000), 0),
        Some(_) => return (None, 0),
    }
    let random = &mut Random::new(seed ^ 0xc075);
    let cuts_ms = *random.pick(&[None, Some(300), Some(1_000), Some(1_000), Some(5_000)]);
    let without_cuts = *random.pick(&[0, 0, 0, 300]);
    (cuts_ms, without_cuts)
}

/// How often a catch-up by the log waits long for its turn. Other planted bugs are found sooner
/// without that.
fn slow_turns_of_seed(seed: u64, plant: Option<Plant>) -> u64 {
    match plant {
        None => *Random::new(seed ^ 0x7c12).pick(&[0, 1, 100, 1_000]),
        Some(Plant::StandstillIgnored) => 1_000,
        Some(_) => 0,
    }
}

/// Whether there is a continuous backup, and whether the store is encrypted.
fn store_of_seed(
    seed: u64,
    plant: Option<Plant>,
    cuts_ms: Option<u64>,
) -> (Option<JournalSettings>, bool) {
    let random = &mut Random::new(seed ^ 0x5ea1);
    let journal = JournalSettings {
        interval_ms: *random.pick(&[300, 2_000, 10_000]),
        bytes: *random.pick(&[5_000, 50_000, 4 << 20]),
    };
    let (has_journal, is_encrypted) = match plant {
        None => (random.chance(500), random.chance(300)),
        Some(Plant::JournalUnsealed) => (true, true),
        Some(Plant::ObjectsRekeyed) => (false, true),
        Some(plant) => (plant.is_of_journal(), false),
    };
    let journal = (has_journal && cuts_ms.is_some()).then_some(journal);
    (journal, is_encrypted)
}

impl Settings {
    /// The settings for a seed.
    pub fn of_seed(seed: u64, plant: Option<Plant>) -> Settings {
        let random = &mut Random::new(seed);
        let partitions = *random.pick(&[1, 2, 3, 3]);
        let replicas = *random.pick(&[1, 2, 3, 3, 3]);
        let rates = Rates::drawn(random);
        let arrival_ms = *random.pick(&[150, 500, 1_000, 2_000, 4_000]);
        // Busy runs are shorter, so that all runs take about as long to simulate.
        let faulty_ms = (arrival_ms * random.between(300, 900)).min(40 * 60_000);
        let (cuts_ms, without_cuts) = cuts_of_seed(seed, plant);
        let (journal, is_encrypted) = store_of_seed(seed, plant, cuts_ms);
        // Encrypted stores are left out, since each life would change the key of its own accord.
        let goes_back = match plant {
            None => without_cuts == 0 && !is_encrypted && Random::new(seed ^ 0xbac4).chance(300),
            Some(plant) => plant.is_in_place(),
        };
        let settings = Settings {
            seed,
            goes_back: goes_back && journal.is_some(),
            partitions,
            replicas,
            rates,
            faulty_ms,
            arrival_ms,
            backup_ms: faulty_ms / random.between(2, 12),
            cuts_ms,
            without_cuts,
            journal,
            is_encrypted,
            has_newer: false,
            has_waiters: matches!(plant, Some(Plant::DrainedKept | Plant::TenantLeak)),
            has_tenants: plant == Some(Plant::TenantLeak),
            padding: if random.chance(100) { 30_000 } else { 0 },
            plant,
            restored_max: 2,
            restored_faulty_ms: 90_000,
            cluster: None,
        };
        match plant {
            Some(Plant::CutUnmarked) => Settings {
                partitions: 3,
                ..settings
            },
            Some(Plant::VariableChanged) => Settings {
                partitions: 3,
                ..settings.with_newer()
            },
            _ => settings,
        }
    }

    /// The settings for a seed with the real consensus.
    pub fn cluster_of_seed(seed: u64, plant: Option<Plant>) -> Settings {
        let random = &mut Random::new(!seed);
        let arrival_ms = *random.pick(&[100, 300, 1_000, 2_000]);
        let faulty_ms = random.between(10_000, 50_000);
        let rates = Rates {
            random_faults_ms: *random.pick(&[700, 2_000, 6_000]),
            early_write_back: *random.pick(&[0, 20, 100]),
            data_lost: *random.pick(&[0, 200, 600]),
            ..Rates::drawn(random)
        };
        let mut rate = |most: u64| match random.chance(500) {
            true => 0,
            false => random.below(most) + 1,
        };
        let between = ClusterRates {
            request_lost: rate(100),
            answer_lost: rate(100),
            slow_message: rate(100),
            slow_sync: rate(100),
            crash_after_vote: rate(300),
            large_content: 0,
            crash_at_install: 0,
            slow_turn: slow_turns_of_seed(seed, plant),
        };
        let (cuts_ms, without_cuts) = cuts_of_seed(seed, plant);
        let (journal, is_encrypted) = store_of_seed(seed, plant, cuts_ms);
        let padding = if random.chance(50) { 30_000 } else { 0 };
        let quick = random.chance(300);
        let settings = Settings {
            seed,
            goes_back: false,
            partitions: *random.pick(&[1, 2, 3, 3]),
            replicas: *random.pick(&[3, 3, 3, 5]),
            rates,
            faulty_ms,
            arrival_ms,
            backup_ms: faulty_ms / random.between(2, 8),
            cuts_ms,
            without_cuts,
            journal,
            is_encrypted,
            has_newer: false,
            has_waiters: matches!(plant, Some(Plant::DrainedKept | Plant::TenantLeak)),
            has_tenants: plant == Some(Plant::TenantLeak),
            padding,
            plant,
            restored_max: usize::from(random.chance(200)),
            restored_faulty_ms: 20_000,
            cluster: Some(ClusterSettings {
                heartbeat: Duration::from_millis(if quick { 50 } else { 150 }),
                election_timeout: Duration::from_millis(if quick { 400 } else { 1_000 }),
                compact_entries: *random.pick(&[10, 10, 100]),
                segment_bytes: if padding > 0 { 4 << 20 } else { 256 << 10 },
                kept_entries: *random.pick(&[5, 5, 50, u64::MAX]),
                rates: ClusterRates {
                    large_content: *random.pick(&[0, 300]),
                    crash_at_install: *random.pick(&[0, 200]),
                    ..between
                },
            }),
        };
        match plant {
            Some(Plant::EndTrusted | Plant::MemoryIgnored) => settings.with_stale_quorums(),
            _ => settings,
        }
    }

    /// The same with processes that have what came since Zeebe 8.7.
    #[must_use]
    pub fn with_newer(self) -> Settings {
        Settings {
            has_newer: true,
            ..self
        }
    }

    /// The same, with three tenants if `has_tenants`.
    #[must_use]
    pub fn with_tenants_if(mut self, has_tenants: bool) -> Settings {
        self.has_tenants |= has_tenants;
        self
    }

    /// The same, with activations that wait at the nodes if `has_waiters`.
    #[must_use]
    pub fn with_waiters_if(mut self, has_waiters: bool) -> Settings {
        self.has_waiters |= has_waiters;
        self
    }

    /// Short runs with hardly any fault but stale quorums, which are too rare otherwise.
    fn with_stale_quorums(self) -> Settings {
        Settings {
            partitions: 1,
            replicas: 3,
            rates: Rates {
                stale_quorum: 1_000,
                random_faults_ms: 10_000,
                ..Rates::CALM
            },
            faulty_ms: 60_000,
            arrival_ms: 500,
            backup_ms: 600_000,
            padding: 0,
            restored_max: 0,
            ..self
        }
    }
}
