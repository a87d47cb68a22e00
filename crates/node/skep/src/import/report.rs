//! The report of an import, for people. Names and reasons come from the source, and are escaped.

use skep_protocol::Tenant;
use skep_zeebe_import::{Orphans, Proof, Refusal, Report, Subject, Totals};

use crate::table;
use crate::text::{counted, line};

/// Keys that are shown for one reason.
const KEYS_SHOWN: usize = 5;

pub fn describe(report: &Report) -> String {
    let partitions = counted(report.partitions.len(), "partition");
    let mut text = format!("Zeebe {} with {partitions}:\n", report.zeebe_version);
    for partition in &report.partitions {
        let proof = match partition.proof {
            Proof::Logs => "the logs have nothing later",
            Proof::Status => "as its paused leader reports",
        };
        let (id, position, state) = (partition.id, partition.position, line(&partition.state));
        text += &format!("  {id}: position {position}, {proof}; {state}\n");
    }
    let mut rows = vec![
        ["PROCESS", "VERSIONS", "IMPORTED", "REFUSED"]
            .map(str::to_owned)
            .to_vec(),
    ];
    rows.extend(report.processes.iter().map(|it| {
        let counts = [it.versions, it.imported, it.refused].map(|count| count.to_string());
        [it.process_id.clone()].into_iter().chain(counts).collect()
    }));
    table::add_tenants(&mut rows, report.processes.iter().map(|it| &*it.tenant_id));
    text += &format!("\n{}\n{}\n", table::table(&rows), totals(&report.totals));
    text += &section(
        "Refused (--json lists all keys)",
        report.refusals.iter().map(refusal),
    );
    text += &section(
        "Orphaned rows, which belong to nothing",
        report.orphans.iter().map(orphans),
    );
    text += &section(
        "Never imported",
        report.omitted.iter().map(|it| (*it).to_owned()),
    );
    let title = format!("Differences from Zeebe {}", report.zeebe_version);
    text += &section(&title, report.differences.iter().map(|it| (*it).to_owned()));
    text + &format!("\n{}\n", report.preview)
}

fn section(title: &str, items: impl Iterator<Item = String>) -> String {
    let items: String = items.map(|item| format!("  - {}\n", line(&item))).collect();
    match items.is_empty() {
        true => items,
        false => format!("\n{title}:\n{items}"),
    }
}

fn totals(totals: &Totals) -> String {
    let counts = [
        (totals.processes, "process version"),
        (totals.decisions, "decision"),
        (totals.forms, "form"),
        (totals.resources, "other resource"),
        (totals.process_instances, "instance"),
        (totals.variables, "variable"),
        (totals.jobs, "job"),
        (totals.user_tasks, "user task"),
        (totals.incidents, "incident"),
        (totals.timers, "timer"),
        (totals.subscriptions, "subscription"),
        (totals.messages, "buffered message"),
    ];
    let counts = counts.map(|(count, noun)| counted(count, noun));
    format!("Converted: {}.", counts.join(", "))
}

fn listed(keys: impl Iterator<Item = String>, count: u64) -> String {
    let keys: Vec<String> = keys.take(KEYS_SHOWN).collect();
    match count - keys.len() as u64 {
        0 => keys.join(", "),
        more => format!("{} and {more} more", keys.join(", ")),
    }
}

fn refusal(refusal: &Refusal) -> String {
    let noun = match refusal.subject {
        Subject::Definition => "definition",
        Subject::Instance => "instance",
        Subject::Message => "message",
    };
    let tenant = match &*refusal.tenant_id {
        Tenant::DEFAULT_ID => String::new(),
        tenant => format!(" in tenant '{tenant}'"),
    };
    let count = refusal.keys.len() as u64;
    let keys = listed(refusal.keys.iter().map(i64::to_string), count);
    let (subjects, name) = (counted(count, noun), &refusal.name);
    format!(
        "{subjects} of '{name}'{tenant} ({keys}): {}.",
        refusal.reason
    )
}

fn orphans(orphans: &Orphans) -> String {
    let keys = listed(orphans.examples.iter().cloned(), orphans.rows);
    let (rows, table) = (counted(orphans.rows, "row"), orphans.table);
    format!(
        "{rows} of {table} on partition {}: {keys}",
        orphans.partition
    )
}
