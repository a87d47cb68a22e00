//! `skep standby diverged`: the work of a side timeline.

use std::time::Duration;

use skep_admin::diverged::{Change, Divergence, Instance};
use skep_protocol::Tenant;
use tokio::time::sleep;

use super::Site;
use crate::backup::timeline::time;
use crate::failure::Failure;
use crate::restore::instances::inputs_table;
use crate::table::{add_tenants, shown, table};
use crate::text::{counted, line};

/// The broker itself waits for a while before it answers that it is still reading.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// More keys do not make a command that anybody can read.
const COMMAND_KEYS_MAX: usize = 50;

/// Prints all pages as one result.
pub async fn run(site: &Site, timeline: Option<u32>) -> Result<(), Failure> {
    let query = timeline.map(|it| format!("?timeline={it}"));
    let mut all = page(site, &query.unwrap_or_default()).await?;
    while let Some((timeline, after)) = all.timeline.zip(all.next) {
        let next = page(site, &format!("?timeline={timeline}&after={}", after.0)).await?;
        all.instances.extend(next.instances);
        all.is_complete &= next.is_complete;
        all.next = next.next;
        for note in next.notes {
            if !all.notes.contains(&note) {
                all.notes.push(note);
            }
        }
    }
    if site.json && (!all.is_complete || all.changes_omitted > 0) {
        eprintln!(
            "warning: the output is incomplete: see its isComplete, changesOmitted and notes"
        );
    }
    site.print(&all, &text(&all))
}

async fn page(site: &Site, query: &str) -> Result<Divergence, Failure> {
    let path = format!("/diverged{query}");
    let mut page: Divergence = site.call(&path, None).await?;
    if page.is_reading {
        eprintln!("Reading the log archive.");
    }
    while page.is_reading {
        sleep(POLL_INTERVAL).await;
        page = site.call(&path, None).await?;
    }
    Ok(page)
}

fn text(all: &Divergence) -> String {
    let notes: String = all.notes.iter().map(|note| line(note) + "\n").collect();
    let Some(timeline) = all.timeline else {
        return format!("No promotion has left a side timeline.\n{notes}");
    };
    let mut text = format!(
        "Timeline {timeline}, from {} to {}: {} and {} diverged. The list {}.\n{notes}",
        time(all.from_ms),
        time(all.to_ms),
        counted(all.instances.len(), "instance"),
        counted(
            all.changes.len() as u64 + all.changes_omitted,
            "other change"
        ),
        if all.is_complete {
            "is complete"
        } else {
            "may be INCOMPLETE"
        },
    );
    if !all.instances.is_empty() {
        text += &format!("\n{}", instances(&all.instances));
    }
    if !all.changes.is_empty() {
        text += &format!("\n{}", changes(&all.changes));
    }
    if all.changes_omitted > 0 {
        text += &format!("and {} more\n", all.changes_omitted);
    }
    if !all.inputs.is_empty() {
        text += &format!("\n{}", inputs_table(&all.inputs));
    }
    text += &duplicates(&all.instances);
    let restorable = all.instances.iter().filter(|it| it.is_restorable).count();
    if let Some(mut command) = all.restore_command() {
        if restorable > COMMAND_KEYS_MAX {
            command = format!(
                "skep restore instances {} KEY...   (--json marks them with isRestorable)",
                all.restore_options().unwrap_or_default()
            );
        }
        text += &format!(
            "\nTo restore the {}{} that only timeline {timeline} has:\n  {command}\n",
            counted(restorable, "running instance"),
            if all.has_restorable_inputs() {
                " and the inputs"
            } else {
                ""
            }
        );
    }
    text
}

fn duplicates(instances: &[Instance]) -> String {
    let lines: String = instances
        .iter()
        .filter_map(|one| {
            Some(format!(
                "  {}: {}\n",
                one.process_instance_key.0,
                line(one.duplicate_reason.as_ref()?)
            ))
        })
        .collect();
    match lines.is_empty() {
        true => lines,
        false => format!(
            "\nThese would run twice, and are restored only with --allow-duplicates:\n{lines}"
        ),
    }
}

fn instances(instances: &[Instance]) -> String {
    let head = [
        "KEY",
        "PROCESS",
        "SIDE TIMELINE",
        "CURRENT TIMELINE",
        "COMPLETED ELEMENTS",
        "EVENTS",
    ];
    let mut rows = vec![head.map(str::to_owned).to_vec()];
    for one in instances {
        let events: Vec<_> = one
            .events
            .iter()
            .map(|(name, count)| format!("{count} {name}"))
            .collect();
        let absent = if one.is_created { "absent" } else { "unknown" };
        rows.push(vec![
            one.process_instance_key.into(),
            one.process_definition_id.clone(),
            one.state.clone(),
            match (&one.current, one.restored_as) {
                (_, Some(key)) => format!("restored as {}", key.0),
                _ if one.duplicate_reason.is_some() => "started again".to_owned(),
                (Some(current), None) => current.state.clone(),
                (None, None) => absent.to_owned(),
            },
            shown(Some(one.completed_elements.join(", ")).filter(|it| !it.is_empty())),
            events.join(", "),
        ]);
    }
    add_tenants(&mut rows, instances.iter().map(|it| it.tenant_id.as_str()));
    table(&rows)
}

fn changes(changes: &[Change]) -> String {
    let mut rows = vec![["TIME", "EVENT", "NAME"].map(str::to_owned).to_vec()];
    rows.extend(
        changes
            .iter()
            .map(|it| vec![time(it.time_ms), it.event.clone(), it.name.clone()]),
    );
    let tenants = changes
        .iter()
        .map(|it| it.tenant_id.as_deref().unwrap_or(Tenant::DEFAULT_ID));
    add_tenants(&mut rows, tenants);
    table(&rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_list_says_if_it_may_be_incomplete() {
        let mut all = Divergence {
            timeline: Some(1),
            ..Divergence::default()
        };
        assert!(
            text(&all)
                .contains("0 instances and 0 other changes diverged. The list may be INCOMPLETE")
        );
        all.is_complete = true;
        assert!(text(&all).contains("The list is complete"));
    }
}
