//! Runs seeds and prints the results.

use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use skep_sim::{Plant, Report, Settings, describe, fresh_seed, run};

/// Number of seeds after which a long run prints its progress.
const PROGRESS_SEEDS: u64 = 200;

/// Simulates clusters with faults of every kind, and checks that nothing is lost.
#[derive(Debug, Parser)]
#[command(name = "sim")]
struct Arguments {
    /// How many seeds to run: random ones, or those from --seed on
    #[arg(long, default_value_t = 1)]
    seeds: u64,

    /// The first seed
    #[arg(long)]
    seed: Option<u64>,

    /// Run more seeds until this many hours are simulated
    #[arg(long)]
    hours: Option<f64>,

    /// Use the real consensus, on simulated disks and a simulated network
    #[arg(long)]
    cluster: bool,

    /// Use processes with what came since Zeebe 8.7, too
    #[arg(long)]
    newer: bool,

    /// Let activations wait at the nodes
    #[arg(long)]
    waiters: bool,

    /// Let the clients work in three tenants
    #[arg(long)]
    tenants: bool,

    /// Switch on a planted bug, which the simulation must find
    #[arg(long, value_enum)]
    plant: Option<Plant>,

    /// Print one line for each seed, with the coverage marks that it reaches
    #[arg(long)]
    verbose: bool,
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let first = arguments.seed.unwrap_or_else(fresh_seed);
    println!("seeds from {first} on");
    let begin = Instant::now();
    let mut total = Report::default();
    let mut seeds = 0;
    let goal_ms = arguments.hours.map(|hours| (hours * 3_600_000.0) as i64);
    while goal_ms.map_or(seeds < arguments.seeds, |goal| total.simulated_ms < goal) {
        let seed = first.wrapping_add(seeds);
        let settings = match arguments.cluster {
            true => Settings::cluster_of_seed(seed, arguments.plant),
            false => Settings::of_seed(seed, arguments.plant),
        };
        let settings = match arguments.newer {
            true => settings.with_newer(),
            false => settings,
        };
        let settings = settings
            .with_waiters_if(arguments.waiters)
            .with_tenants_if(arguments.tenants);
        let report = run(&settings);
        seeds += 1;
        if arguments.verbose {
            println!(
                "seed {}: {} x {}, {} simulated s, {} commands, {} backups, {:016x}, marks {:?}",
                settings.seed,
                settings.partitions,
                settings.replicas,
                report.simulated_ms / 1000,
                report.commands,
                report.counts.backups,
                report.digest,
                report.marks
            );
        }
        add(&mut total, &report);
        // Show that a long run makes progress.
        if seeds.is_multiple_of(PROGRESS_SEEDS) {
            summary(&total, seeds, begin);
        }
        if let Some(found) = &report.found {
            println!("{}", describe(&settings, found));
            summary(&total, seeds, begin);
            return ExitCode::FAILURE;
        }
    }
    summary(&total, seeds, begin);
    ExitCode::SUCCESS
}

fn add(total: &mut Report, report: &Report) {
    total.simulated_ms += report.simulated_ms;
    total.faulty_ms += report.faulty_ms;
    total.commands += report.commands;
    total.batches += report.batches;
    total.answered += report.answered;
    total.restored += report.restored;
    total.counts += report.counts;
}

fn summary(total: &Report, seeds: u64, begin: Instant) {
    let elapsed = begin.elapsed().as_secs_f64();
    let hours = |ms: i64| ms as f64 / 3_600_000.0;
    println!(
        "{seeds} seeds, {:.2} simulated hours ({:.2} with faults) in {elapsed:.1} s: {:.0} steps/s, {:.1} simulated hours/min",
        hours(total.simulated_ms),
        hours(total.faulty_ms),
        total.counts.steps as f64 / elapsed,
        hours(total.simulated_ms) * 60.0 / elapsed,
    );
    println!(
        "{} commands in {} batches, {} answered successes, {} crashes, {} losses of data, {} failed syncs, {} elections, {} late or repeated proposals, {} replicas given content",
        total.commands,
        total.batches,
        total.answered,
        total.counts.crashes,
        total.counts.losses,
        total.counts.syncs_failed,
        total.counts.elections,
        total.counts.fenced,
        total.counts.installed
    );
    println!(
        "{} cuts compared, {} others without a base; {} segments of journals stored and {} deleted, {} moments restored and compared, {} changes to another life in place; {} backups read back, {} uploads failed, {} restored into new clusters; {} chunks uploaded, {} of them as patches, {} not read because nothing was written",
        total.counts.cuts,
        total.counts.cuts_unfit,
        total.counts.segments,
        total.counts.trimmed,
        total.counts.moments,
        total.counts.in_place,
        total.counts.backups,
        total.counts.uploads_failed,
        total.restored,
        total.counts.chunks_uploaded,
        total.counts.patches_uploaded,
        total.counts.chunks_unchanged
    );
}
