//! A deterministic simulator of a whole cluster, with one thread, one seed and simulated time.
//!
//! Partitions and replicas, engine, state and backup are the real ones. Consensus, disks, network,
//! clocks, blob store and clients are simulated, with faults. With [`Settings::cluster_of_seed`],
//! consensus is real too: `skep-raft` on openraft, with each node's log on a simulated disk and a
//! simulated network between members (`cluster`). A [`reference`] applies the same log, and
//! evaluates every batch again.
//!
//! **Invariants**
//! - A seed repeats a run step by step: all choices come from it, and nothing here reads a clock or
//!   iterates over an unordered collection.
//! - A violation ends the run, and prints the command that repeats it.
//!
//! **Absent on purpose**: the store on disk, gRPC, the broker's wiring. They are tested with real
//! processes.

mod agreement;
mod backups;
mod batches;
mod begin;
mod blobs;
mod clients;
mod cluster;
pub mod consensus;
mod cuts;
mod effects;
mod exporters;
mod faults;
mod in_place;
pub mod invariants;
mod journals;
mod lives;
mod losses;
mod members;
mod moments;
mod panics;
mod processes;
mod random;
mod random_faults;
pub mod reference;
mod replicas;
mod run;
mod settings;
mod stale_quorum;
mod stores;
mod violation;
mod world;

pub use exporters::export;
pub use in_place::restore_in_place;
pub use run::{Found, Report, run};
pub use settings::{ClusterRates, ClusterSettings, JournalSettings, Plant, Rates, Settings};
pub use violation::Violation;

/// A new random seed.
pub fn fresh_seed() -> u64 {
    use std::hash::{BuildHasher, Hasher};
    // The standard library seeds its hash maps from the system's entropy.
    std::hash::RandomState::new().build_hasher().finish()
}

/// The command that repeats a run.
pub fn replay_line(settings: &Settings) -> String {
    let plant = settings
        .plant
        .map_or(String::new(), |plant| format!(" --plant {}", plant.name()));
    let cluster = settings.cluster.map_or("", |_| " --cluster");
    let newer = if settings.has_newer { " --newer" } else { "" };
    let tenants = if settings.has_tenants {
        " --tenants"
    } else {
        ""
    };
    let waiters = if settings.has_waiters {
        " --waiters"
    } else {
        ""
    };
    format!(
        "cargo run --release -p skep-sim --{cluster}{newer}{waiters}{tenants} --seed {}{plant}",
        settings.seed
    )
}

/// A violation, with everything that helps to understand it.
pub fn describe(settings: &Settings, found: &Found) -> String {
    format!(
        "seed {} violates an invariant at step {}\n  {}\n\nlast events:\n  {}\n\nreplay: {}\n",
        settings.seed,
        found.step,
        found.violation,
        found.trace.join("\n  "),
        replay_line(settings)
    )
}
