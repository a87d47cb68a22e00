//! The command line. Each history runs in a child process, because killed nodes leak their threads.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use clap::Parser;
use rustix::process::{Resource, Rlimit, setrlimit};
use rustix::thread::{CpuSet, sched_getaffinity, sched_getcpu, sched_setaffinity};

use crate::checks::costs::REMOTE_LATENCY;
use crate::operations::Operation;
use crate::operations::choice::Kind;
use crate::plants::PLANTS;
use crate::platform::{Platform, simulated};
use crate::scenarios::{self, Scenario};
use crate::violation::Check;
use crate::world::World;

/// Ends a history in which a thread never blocks.
const CPU_SECONDS_MAX: u64 = 600;

/// Runs random operations on whole clusters, and checks that no work is lost in silence.
#[derive(Debug, Parser)]
#[command(name = "histories", args_override_self = true)]
struct Arguments {
    /// Number of histories
    #[arg(long, default_value_t = 1)]
    seeds: u64,
    /// The first seed [default: a random one]
    #[arg(long)]
    seed: Option<u64>,
    /// Operations in each history
    #[arg(long, default_value_t = 6)]
    steps: u32,
    /// Give these kinds of operations ten times their weight
    #[arg(long, value_enum, value_delimiter = ',', conflicts_with = "scenario")]
    focus: Vec<Kind>,
    /// Run a fixed sequence of operations instead
    #[arg(long, value_enum)]
    scenario: Option<Scenario>,
    /// Enable a planted bug
    #[arg(long, value_parser = PLANTS.map(|plant| plant.name), conflicts_with = "program")]
    plant: Option<String>,
    /// Run real processes of this skep program instead of simulated nodes
    #[arg(long)]
    program: Option<PathBuf>,
    /// Number of concurrent histories
    #[arg(long, default_value_t = 1)]
    jobs: usize,
    /// Print the trace of every history
    #[arg(long)]
    verbose: bool,
    /// Add the brokers' logs to the trace, with a filter such as skep=info
    #[arg(long)]
    log: Option<String>,
    /// Run one history in this process and directory
    #[arg(long, hide = true)]
    directory: Option<PathBuf>,
}

/// Runs what the command line asks for.
pub fn run() -> ExitCode {
    let arguments = Arguments::parse();
    let first = arguments
        .seed
        .unwrap_or_else(|| rand::random::<u32>().into());
    if let Some(directory) = &arguments.directory {
        let result = arguments.play(first, directory);
        if let Err(violation) = &result {
            println!(
                "violation of '{}': {}",
                violation.invariant, violation.detail
            );
        }
        return u8::from(result.is_err()).into();
    }
    let (start, next, failures) = (Instant::now(), AtomicU64::new(first), AtomicU64::new(0));
    let first_cpu = sched_getcpu();
    let work = |job| {
        if arguments.program.is_none() {
            pin_to_cpu(first_cpu + job);
        }
        let seeds = std::iter::repeat_with(|| next.fetch_add(1, Ordering::Relaxed));
        for seed in seeds.take_while(|seed| seed - first < arguments.seeds) {
            let has_passed = arguments.spawn(seed).expect("a history can be started");
            failures.fetch_add(u64::from(!has_passed), Ordering::Relaxed);
        }
    };
    std::thread::scope(|scope| {
        (0..arguments.jobs.max(1)).for_each(|job| drop(scope.spawn(move || work(job))))
    });
    let (count, failures) = (arguments.seeds, failures.into_inner());
    eprintln!(
        "{count} histories from seed {first} in {:.1?}: {failures} failed",
        start.elapsed()
    );
    u8::from(failures > 0).into()
}

/// One simulated thread runs at a time, and waking the next on another CPU is expensive. This also
/// gives nodes the same number of threads on every machine.
fn pin_to_cpu(number: usize) {
    let allowed = sched_getaffinity(None).unwrap_or_default();
    let cpus = (0..CpuSet::MAX_CPU).filter(|cpu| allowed.is_set(*cpu));
    if let Some(cpu) = cpus.cycle().nth(number) {
        let mut only = CpuSet::new();
        only.set(cpu);
        // Without it, the campaign only takes longer.
        let _ = sched_setaffinity(None, &only);
    }
}

impl Arguments {
    fn spawn(&self, seed: u64) -> std::io::Result<bool> {
        let directory = match self.program {
            Some(_) => tempfile::tempdir()?,
            None => tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir())?,
        };
        let mut arguments: Vec<OsString> = std::env::args_os().skip(1).collect();
        arguments.extend(["--seeds=1".into(), format!("--seed={seed}").into()]);
        let mut command = Command::new(std::env::current_exe()?);
        command
            .args(&arguments)
            .arg("--directory")
            .arg(directory.path());
        // In pods, a host name and a path do not identify a broker.
        match seed.is_multiple_of(4) {
            true => command.env("KUBERNETES_SERVICE_HOST", "127.0.0.1"),
            false => command.env_remove("KUBERNETES_SERVICE_HOST"),
        };
        // Arenas for hundreds of short-lived threads would cost more than their work.
        let output = command.env("MALLOC_ARENA_MAX", "1").output()?;
        if self.verbose || !output.status.success() {
            let trace = [output.stdout, output.stderr].concat();
            let (trace, arguments) = (
                String::from_utf8_lossy(&trace),
                arguments.join(" ".as_ref()),
            );
            println!(
                "{trace}{}; replay: histories {}\n",
                output.status,
                arguments.display()
            );
        }
        Ok(output.status.success())
    }

    fn play(&self, seed: u64, directory: &Path) -> Check {
        let limit = Some(CPU_SECONDS_MAX);
        setrlimit(
            Resource::Cpu,
            Rlimit {
                current: limit,
                maximum: limit,
            },
        )?;
        skep_broker::raise_open_file_limit();
        skep_governor::disable();
        let platform = match &self.program {
            Some(program) => Platform::real(program, directory, self.log.clone())?,
            None => {
                let plant = PLANTS
                    .iter()
                    .find(|plant| Some(plant.name) == self.plant.as_deref());
                simulated::enter(seed, plant, self.log.as_deref());
                Platform::simulated(seed)
            }
        };
        if self.scenario.is_none() && seed.is_multiple_of(7) {
            platform
                .simulation()
                .inspect(|it| it.bucket.set_latency(REMOTE_LATENCY));
        }
        let mut world = World::new(
            seed,
            platform,
            directory,
            self.scenario.map(|it| scenarios::settings(it, seed)),
        )?;
        if matches!(self.scenario, Some(Scenario::FirstChange)) {
            return world.check_first_change();
        }
        world.step(Operation::Install.into())?;
        match self.scenario {
            Some(scenario) => {
                let steps = scenarios::steps(scenario, seed);
                steps.into_iter().try_for_each(|step| world.step(step))?;
            }
            None => (0..self.steps).try_for_each(|_| {
                let step = world.choose(&self.focus);
                world.step(step)
            })?,
        }
        if self.scenario.is_none() && self.program.is_none() {
            let threat = world.choose_threat();
            world.step(Operation::History(threat).into())?;
        }
        match self.scenario {
            Some(Scenario::Costs) => world.check_costs()?,
            Some(Scenario::Size) => world.check_size()?,
            Some(Scenario::Progress) => world.check_progress(seed, self.steps)?,
            _ => world.finish()?,
        }
        if self.program.is_none() {
            println!("{} context switches", skep_sim_os::context_switches());
        }
        Ok(())
    }
}
