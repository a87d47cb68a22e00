//! The part of a restore's preview that shows the work it would drop.

use skep_admin::{Dropped, DroppedWork};

use crate::table::{add_tenants, shown, table};
use crate::text::counted;

/// More keys do not make a command that anybody can read.
const COMMAND_KEYS_MAX: usize = 50;

/// The table, and what follows from it.
pub fn text(dropped: &Dropped) -> String {
    let mut text = match (dropped.work.is_empty(), dropped.is_incomplete) {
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
        "ERASURES",
    ];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    rows.extend(dropped.work.iter().map(row));
    add_tenants(
        &mut rows,
        dropped.work.iter().map(|it| it.tenant_id.as_str()),
    );
    text += &table(&rows);
    let erased: u64 = dropped.work.iter().map(|it| it.erasures).sum();
    let keys = dropped.erased_instance_keys.iter();
    let keys = match keys.len() {
        0 => return text,
        1..=COMMAND_KEYS_MAX => Vec::from_iter(keys.map(|key| key.0.to_string())).join(" "),
        _ => "KEY...   (--json has them as erasedInstanceKeys)".to_owned(),
    };
    text + &format!(
        "The restore can bring back the data of {}. Delete it again afterwards:\n  skep instances delete {keys}\n",
        counted(erased, "erased instance")
    )
}

fn row(work: &DroppedWork) -> Vec<String> {
    let numbers = [
        work.started_instances,
        work.ended_instances,
        work.completed_jobs,
        work.completed_user_tasks,
        work.messages,
        work.deployments,
        work.erasures,
    ];
    let mut row = vec![shown(work.process_definition_id.as_ref())];
    row.extend(numbers.map(|number| number.to_string()));
    row
}
