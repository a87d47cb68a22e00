//! The work that a restore drops: counted in its preview, and listed at its end.

use skep_admin::{ArchivedWork, Dropped, DroppedInstance, DroppedWork};

use crate::table::{add_tenants, shown, table};
use crate::text::counted;

/// More keys do not make a command that anybody can read.
const COMMAND_KEYS_MAX: usize = 50;

/// What is known if the archive ends at the restore point.
pub const NOTHING_ARCHIVED: &str = "The log archive has no work after the restore point. Work that was not archived cannot be counted.";

const GAP: &str = "The log archive after the restore point has a gap or a damaged segment, whose work is not counted. Its deletions, version numbers and audit entries are lost unless a later backup or a running broker has them: check that erased data has not returned.\n";

/// The table, and what follows from it.
pub fn text(dropped: &Dropped) -> String {
    let work = match (has_gap(dropped), dropped.work.is_empty()) {
        (true, true) => GAP.to_owned(),
        (true, false) => work(dropped) + GAP,
        (false, _) => work(dropped),
    };
    work + &erased(dropped)
}

/// Whether a part of the archive after the restore point cannot be read.
pub fn has_gap(dropped: &Dropped) -> bool {
    dropped.archived.as_ref().is_some_and(|it| it.has_gap)
}

fn erased(dropped: &Dropped) -> String {
    let keys = dropped.erased_instance_keys.iter();
    let count = counted(keys.len() as u64, "erased instance");
    let keys = match keys.len() {
        0 => return String::new(),
        1..=COMMAND_KEYS_MAX => Vec::from_iter(keys.map(|key| key.0.to_string())).join(" "),
        _ => "KEY...   (--json has them as erasedInstanceKeys)".to_owned(),
    };
    format!(
        "The restore brings back the data of {count}. Afterwards, delete those that must stay erased:\n  skep instances delete {keys}\n"
    )
}

fn work(dropped: &Dropped) -> String {
    let text = match (dropped.work.is_empty(), dropped.is_incomplete) {
        (true, _) if dropped.archived.is_some() => return format!("{NOTHING_ARCHIVED}\n"),
        (true, false) => return "Searches find no work after the restore point.\n".to_owned(),
        (_, false) => "This work is dropped:\n".to_owned(),
        (_, true) => "At least this work is dropped:\n".to_owned(),
    };
    let head = [
        "PROCESS",
        "STARTED",
        "ENDED",
        "JOBS",
        "USER TASKS",
        "MESSAGES",
        "DEPLOYMENTS",
    ];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    rows.extend(dropped.work.iter().map(row));
    add_tenants(
        &mut rows,
        dropped.work.iter().map(|it| it.tenant_id.as_str()),
    );
    text + &table(&rows)
}

fn row(work: &DroppedWork) -> Vec<String> {
    let numbers = [
        work.started_instances,
        work.ended_instances,
        work.completed_jobs,
        work.completed_user_tasks,
        work.messages,
        work.deployments,
    ];
    let mut row = vec![shown(work.process_definition_id.as_ref())];
    row.extend(numbers.map(|number| number.to_string()));
    row
}

/// The dropped work that the backup store still has, and the command that brings it back.
pub fn remedy(dropped: &Dropped) -> String {
    let Some(archived) = dropped.archived.as_ref() else {
        return String::new();
    };
    let timeline = archived.timeline;
    let mut text = instances(archived) + &messages(archived);
    if archived.is_cut || text.is_empty() && !dropped.work.is_empty() {
        text += &format!(
            "\nWhen the cluster runs, 'skep standby diverged --timeline {timeline}' lists all dropped work that the backup store has.\n"
        );
    }
    let running = archived.instances.iter();
    let running = running.filter(|one| one.state == DroppedInstance::ACTIVE);
    let keys = String::from_iter(running.map(|one| format!(" {}", one.process_instance_key.0)));
    if !keys.is_empty() || !archived.messages.is_empty() {
        text += &format!(
            "\nWhen the cluster runs, this brings back the running instances and the buffered messages:\n  \
             skep restore instances --timeline {timeline} --with-inputs{keys}\n"
        );
    }
    text
}

fn instances(archived: &ArchivedWork) -> String {
    let rows = archived.instances.iter().map(|one| {
        let cells = [
            one.process_instance_key.into(),
            one.process_definition_id.clone(),
            one.state.clone(),
            shown(one.business_id.as_ref()),
        ];
        (cells.to_vec(), one.tenant_id.as_str())
    });
    let head = ["INSTANCE", "PROCESS", "STATE", "BUSINESS ID"];
    list("instances", &head, rows)
}

fn messages(archived: &ArchivedWork) -> String {
    let rows = archived.messages.iter().map(|one| {
        let cells = [
            one.name.clone(),
            one.correlation_key.clone(),
            shown(one.message_id.as_ref()),
        ];
        (cells.to_vec(), one.tenant_id.as_str())
    });
    list("messages", &["MESSAGE", "CORRELATION KEY", "ID"], rows)
}

/// A table with a title, from rows with their tenants; nothing without rows.
fn list<'a>(
    what: &str,
    head: &[&str],
    rows: impl Iterator<Item = (Vec<String>, &'a str)>,
) -> String {
    let (mut rows, tenants): (Vec<_>, Vec<_>) = rows.unzip();
    if rows.is_empty() {
        return String::new();
    }
    rows.insert(0, Vec::from_iter(head.iter().map(|&it| it.to_owned())));
    add_tenants(&mut rows, tenants.into_iter());
    let rows = table(&rows);
    format!("\nThe backup store still has these dropped {what}:\n{rows}")
}
