//! The metrics of the process, and of what the monitor observes.

use std::collections::BTreeMap;
use std::fmt::{Display, Write as _};

use skep_cluster::local_partitions::LocalPartitions;
use skep_cluster::vitals::Waiting;
use skep_system::process;

/// The text of each family, by name.
#[derive(Default)]
struct Families(BTreeMap<&'static str, String>);

type Label<'a> = (&'a str, &'a dyn Display);

impl Families {
    fn add(&mut self, name: &'static str, help: &str, labels: &[Label<'_>], value: impl Display) {
        let kind = if name.ends_with("_total") {
            "counter"
        } else {
            "gauge"
        };
        let head = || format!("# HELP {name} {help}.\n# TYPE {name} {kind}\n");
        let text = self.0.entry(name).or_insert_with(head);
        let labels = Vec::from_iter(
            labels
                .iter()
                .map(|(label, value)| format!("{label}={}", quoted(&value.to_string()))),
        );
        // A String takes any text.
        let _ = match labels.is_empty() {
            true => writeln!(text, "{name} {value}"),
            false => writeln!(text, "{name}{{{}}} {value}", labels.join(",")),
        };
    }
}

/// All of them, in Prometheus' text format.
pub fn render(local: &LocalPartitions) -> String {
    let mut all = Families::default();
    of_process(&mut all);
    all.add(
        "skep_memory_budget_bytes",
        "Memory budget",
        &[],
        local.node.budget.0,
    );
    for (name, pool) in [
        ("requests", &local.capacity.memory),
        ("commands", &local.node.commands),
    ] {
        all.add(
            "skep_memory_reserved_bytes",
            "Memory of open requests",
            &[("pool", &name)],
            pool.used(),
        );
        all.add(
            "skep_memory_refusals_total",
            "Requests refused for lack of memory",
            &[("pool", &name)],
            pool.refusals(),
        );
    }
    for one in local.partitions.iter() {
        let (labels, admission): (&[Label<'_>], _) =
            (&[("partition", &one.id)], &one.inbox.admission);
        all.add(
            "skep_admission_delay_seconds",
            "Age of the oldest waiting command",
            labels,
            admission.delay().as_secs_f64(),
        );
        all.add(
            "skep_admission_expired_total",
            "Commands dropped because their callers had left",
            labels,
            admission.stats().expired,
        );
        if let Some(store) = one.store() {
            all.add(
                "skep_state_bytes",
                "Size of the state on disk",
                labels,
                store.stats().disk_bytes,
            );
        }
    }
    of_observations(&mut all, local);
    all.0.into_values().collect()
}

fn of_observations(all: &mut Families, local: &LocalPartitions) {
    let observed = local.observations.lock();
    if let Some(space) = observed.space {
        all.add(
            "skep_disk_free_bytes",
            "Free space for the data directory",
            &[],
            space.free,
        );
        all.add(
            "skep_disk_size_bytes",
            "Size of its file system",
            &[],
            space.total,
        );
        all.add(
            "skep_disk_sync_seconds",
            "Duration of recent syncs, with the running one",
            &[],
            seconds(observed.own.sync_ms as i64),
        );
        all.add(
            "skep_clock_offset_seconds",
            "System clock minus the time of the cluster",
            &[],
            seconds(local.node.clock.offset_ms()),
        );
    }
    for (node, heard) in observed.fresh() {
        all.add(
            "skep_peer_round_trip_seconds",
            "Round trip to a broker",
            &[("broker", &node)],
            heard.round_trip().as_secs_f64(),
        );
    }
    for (part, time) in &observed.busy {
        all.add(
            "skep_busy_seconds_total",
            "Busy time of a part that can use only one CPU",
            &[("part", part)],
            time.as_secs_f64(),
        );
    }
    for (id, waiting) in &observed.waiting {
        of_leader(all, ("partition", id), waiting);
    }
}

fn of_process(all: &mut Families) {
    all.add(
        "process_max_fds",
        "Limit of open files",
        &[],
        process::open_files_max(),
    );
    if let Some(files) = process::open_files() {
        all.add("process_open_fds", "Open files", &[], files);
    }
    if let Some(bytes) = process::resident_bytes() {
        all.add(
            "process_resident_memory_bytes",
            "Resident memory",
            &[],
            bytes,
        );
    }
    if let Some(time) = process::cpu_time() {
        all.add(
            "process_cpu_seconds_total",
            "CPU time",
            &[],
            time.as_secs_f64(),
        );
    }
}

fn of_leader(all: &mut Families, partition: Label<'_>, waiting: &Waiting) {
    let (backlog, labels) = (&waiting.backlog, &[partition]);
    all.add(
        "skep_partition_time_ahead_seconds",
        "Time of the partition minus that of the cluster",
        labels,
        seconds(waiting.ahead_ms),
    );
    all.add(
        "skep_timers_overdue",
        "Timers whose due date has passed",
        labels,
        backlog.overdue_timers,
    );
    all.add(
        "skep_timers_overdue_seconds",
        "How late the oldest of them is",
        labels,
        seconds(backlog.overdue_ms),
    );
    if let Some(rate) = waiting.rate_limit {
        all.add(
            "skep_admission_rate_limit",
            "Starts and messages admitted a second while a consumer lags",
            labels,
            rate,
        );
    }
    for ((name, jobs), (created, _)) in backlog.jobs.iter().zip(waiting.jobs_since.values()) {
        let labels = &[partition, ("type", name)];
        all.add(
            "skep_jobs_waiting",
            "Jobs that wait for a worker",
            labels,
            jobs.count,
        );
        all.add(
            "skep_jobs_waiting_seconds",
            "Age of the oldest of them",
            labels,
            created.elapsed().as_secs_f64(),
        );
    }
    for (process, count) in &backlog.incidents {
        all.add(
            "skep_open_incidents",
            "Open incidents by process",
            &[partition, ("process", process)],
            count,
        );
    }
    for outbox in &waiting.outboxes {
        let labels = &[partition, ("target", &outbox.target)];
        all.add(
            "skep_outbox_commands",
            "Commands that another partition has not acknowledged",
            labels,
            outbox.length,
        );
        all.add(
            "skep_outbox_age_seconds",
            "Age of the oldest of them",
            labels,
            seconds(outbox.age_ms),
        );
    }
}

fn seconds(millis: i64) -> f64 {
    millis as f64 / 1_000.0
}

fn quoted(text: &str) -> String {
    format!(
        "\"{}\"",
        text.replace('\\', "\\\\")
            .replace('"', "\\\"")
            .replace('\n', "\\n")
    )
}
