//! The history as text: a chart, and the events of each timeline with times that `--to` accepts.

use jiff::Timestamp;
use skep_admin::{BackupOverview, Cause, Overview, Relation, TimelineOverview};

use crate::text::line;

/// Columns of the time axis. With its labels, the chart fits into 80.
const WIDTH: usize = 60;
const LEGEND: &str = "o backup   = restorable   ~ gap   X damage   + branch point";

/// An event or a period of a timeline.
struct Event {
    from_ms: u64,
    to_ms: u64,
    mark: Mark,
    text: String,
}

/// The symbols of the chart. In a shared column, the later one wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mark {
    Blank,
    Link,
    Descent,
    Corner,
    Period,
    Range,
    Branch,
    Backup,
    Gap,
    Damage,
}

impl Mark {
    fn symbol(self) -> char {
        match self {
            Mark::Blank => ' ',
            Mark::Link => '.',
            Mark::Descent => '|',
            Mark::Corner => '`',
            Mark::Period => '-',
            Mark::Range => '=',
            Mark::Branch => '+',
            Mark::Backup => 'o',
            Mark::Gap => '~',
            Mark::Damage => 'X',
        }
    }
}

/// A time in UTC.
pub fn time(ms: u64) -> String {
    Timestamp::from_millisecond(ms.cast_signed())
        .map_or_else(|_| ms.to_string(), |time| format!("{time:.3}"))
}

/// Draws a history.
pub fn draw(history: &Overview) -> String {
    if history.timelines.is_empty() {
        return "The backup store has no timelines.\n".to_owned();
    }
    let since_ms = history.examined_since_ms;
    let lanes: Vec<_> = history
        .timelines
        .iter()
        .map(|one| events(history, one))
        .collect();
    let mut text = chart(history, &lanes).unwrap_or_default();
    let mut is_partial = false;
    for (timeline, events) in history.timelines.iter().zip(&lanes) {
        text += &format!(
            "Timeline {} ({})\n",
            timeline.timeline,
            relation(timeline.relation)
        );
        // Before the examined period, only the last intact backup is listed.
        let is_early = |event: &Event| event.mark == Mark::Backup && event.to_ms < since_ms;
        let last_early = events.iter().rposition(is_early);
        for (at, event) in events.iter().enumerate() {
            is_partial |= event.from_ms < since_ms;
            if !is_early(event) || Some(at) == last_early {
                text += &format!("  {}  {}\n", time(event.from_ms), event.text);
            }
        }
    }
    if is_partial {
        text += &format!(
            "\nBackups, ranges and gaps before {} may be omitted; see --since.\n",
            time(since_ms)
        );
    }
    text
}

/// The events of a timeline, by time.
fn events(history: &Overview, timeline: &TimelineOverview) -> Vec<Event> {
    let number = timeline.timeline;
    let mut events = Vec::new();
    let mut add = |from_ms, to_ms, mark, text| {
        events.push(Event {
            from_ms,
            to_ms,
            mark,
            text,
        })
    };
    if let Some(at) = timeline.began_ms {
        add(at, at, Mark::Period, origin(timeline));
    }
    for one in history.backups.iter().filter(|one| one.timeline == number) {
        let mark = if one.damaged {
            Mark::Damage
        } else {
            Mark::Backup
        };
        add(one.time_ms, one.time_ms, mark, backup(history, one));
    }
    // A purge belongs to the timeline of the first backup after it.
    let mut purges = std::collections::BTreeSet::new();
    for one in &history.backups {
        if let Some(at) = one.purged_at_ms
            && purges.insert(at)
            && one.timeline == number
        {
            add(at, at, Mark::Period, "PURGE of all data".to_owned());
        }
    }
    for range in history.ranges.iter().filter(|one| one.timeline == number) {
        let text = format!("restorable until {}", time(range.to_ms));
        add(range.from_ms, range.to_ms, Mark::Range, text);
    }
    for gap in history.gaps.iter().filter(|one| one.timeline == number) {
        let (mark, name) = match gap.damaged {
            true => (Mark::Damage, "DAMAGED log archive"),
            false => (Mark::Gap, "GAP"),
        };
        let end = gap.to_ms.map_or_else(|| "the end".to_owned(), time);
        let text = format!("{name} until {end}: {}", line(&gap.reason));
        add(gap.from_ms, gap.to_ms.unwrap_or(gap.from_ms), mark, text);
    }
    for child in &history.timelines {
        if let Some(at) = child.branch_ms.filter(|_| child.parent == Some(number)) {
            add(
                at,
                at,
                Mark::Branch,
                format!("branch point of timeline {}", child.timeline),
            );
        }
    }
    events.sort_by_key(|event| event.from_ms);
    events
}

/// One row for each timeline; `None` if nothing happened in the examined period.
fn chart(history: &Overview, lanes: &[Vec<Event>]) -> Option<String> {
    let all = || lanes.iter().flatten();
    let from_ms = all()
        .map(|event| event.from_ms)
        .min()?
        .max(history.examined_since_ms);
    let to_ms = all().map(|event| event.to_ms).max()?;
    let length_ms = to_ms.checked_sub(from_ms)?.max(1);
    let column = |ms: u64| {
        let offset = ms.clamp(from_ms, to_ms) - from_ms;
        (offset.saturating_mul(WIDTH as u64 - 1) / length_ms) as usize
    };
    let mut rows = vec![[Mark::Blank; WIDTH]; lanes.len()];
    let mut paint = |row: usize, from: u64, to: u64, mark: Mark| {
        if to >= from_ms {
            // A gap leaves its last column to the backup that ends it.
            let last = column(to).saturating_sub(usize::from(mark >= Mark::Gap));
            for cell in &mut rows[row][column(from)..=last.max(column(from))] {
                *cell = mark.max(*cell);
            }
        }
    };
    for (row, (timeline, events)) in history.timelines.iter().zip(lanes).enumerate() {
        let Some(first) = events.first() else {
            continue;
        };
        for event in events {
            paint(row, first.from_ms, event.to_ms, Mark::Period);
            paint(row, event.from_ms, event.to_ms, event.mark);
        }
        if let Some((parent, at)) = timeline.parent.zip(timeline.branch_ms) {
            paint(row, at, first.from_ms, Mark::Link);
            paint(row, at, at, Mark::Corner);
            for between in parent as usize..row {
                paint(between, at, at, Mark::Descent);
            }
        }
    }
    let half = WIDTH / 2;
    let mut text = format!(
        "{:16}{:half$}{:>half$}\n",
        "TIMELINE",
        time(from_ms),
        time(to_ms)
    );
    for (timeline, row) in history.timelines.iter().zip(rows) {
        let label = format!("{} {}", timeline.timeline, relation(timeline.relation));
        let row: String = row.into_iter().map(Mark::symbol).collect();
        if !row.trim_end().is_empty() {
            text += &format!("{label:16}{}\n", row.trim_end());
        }
    }
    Some(format!("{text}\n{:16}{LEGEND}\n\n", ""))
}

fn origin(timeline: &TimelineOverview) -> String {
    let cause = match timeline.cause {
        Cause::Start => "first start",
        Cause::Restore => "restore",
        Cause::Undo => "undo",
        Cause::TakeOver if timeline.rolled_back => "rollback or copy of the volumes",
        Cause::TakeOver
            if timeline
                .parent
                .is_some_and(|it| it + 1 == timeline.timeline) =>
        {
            "move to other hosts or directories"
        }
        Cause::TakeOver => "take-over of the store",
        Cause::EmptyStart => "start without data",
        Cause::Promotion => "promotion of a standby",
        Cause::Switchover => "switchover",
    };
    match timeline.parent {
        Some(parent) => format!("{cause}, from timeline {parent}"),
        None => cause.to_owned(),
    }
}

fn backup(history: &Overview, backup: &BackupOverview) -> String {
    let id = backup.backup_id;
    let mut text = format!("backup {id}");
    if history.latest_backup_id == Some(id) {
        text += ", latest";
    }
    if backup.relation == Relation::Abandoned {
        text += ", abandoned";
    }
    if backup.damaged {
        text += &format!(", DAMAGED: run 'skep backup verify {id} --repair'");
    }
    text
}

fn relation(relation: Relation) -> &'static str {
    match relation {
        Relation::Current => "current",
        Relation::Ancestor => "ancestor",
        Relation::Abandoned => "abandoned",
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// One column is one second.
    fn history(since_ms: u64) -> Overview {
        serde_json::from_value(json!({
            "timelines": [
                {"timeline": 1, "cause": "START", "relation": "ANCESTOR"},
                {"timeline": 2, "parent": 1, "cause": "RESTORE", "relation": "ABANDONED",
                 "beganMs": 30_000, "branchMs": 5000},
                {"timeline": 3, "parent": 1, "cause": "UNDO", "relation": "CURRENT",
                 "beganMs": 40_000, "branchMs": 25_000},
            ],
            "backups": [
                {"backupId": 1, "timeline": 1, "timeMs": 0, "relation": "ANCESTOR", "damaged": false},
                {"backupId": 2, "timeline": 1, "timeMs": 15_000, "relation": "ANCESTOR", "damaged": false},
                {"backupId": 3, "timeline": 2, "timeMs": 35_000, "relation": "ABANDONED", "damaged": true},
            ],
            "latestBackupId": 2,
            "ranges": [
                {"timeline": 1, "fromMs": 0, "toMs": 10_000},
                {"timeline": 1, "fromMs": 15_000, "toMs": 25_000},
                {"timeline": 3, "fromMs": 40_000, "toMs": 59_000},
            ],
            "gaps": [{"timeline": 1, "fromMs": 10_000, "toMs": 15_000, "reason": "a\nb", "damaged": false}],
            "examinedSinceMs": since_ms,
        }))
        .unwrap()
    }

    #[test]
    fn branches_gaps_and_damage_are_drawn() {
        let text = draw(&history(0));
        for expected in [
            "1 ancestor      o====+====~~~~~o=========+\n",
            "2 abandoned          `...................|....-----X\n",
            "3 current                                `..............====================\n",
            "1970-01-01T00:00:10.000Z  GAP until 1970-01-01T00:00:15.000Z: a\\nb\n",
            "backup 3, abandoned, DAMAGED: run 'skep backup verify 3 --repair'\n",
        ] {
            assert!(text.contains(expected), "{expected}{text}");
        }
        assert!(!text.contains("--since"), "{text}");
    }

    #[test]
    fn a_short_period_still_names_the_last_backup_and_damage() {
        for since_ms in [50_000, 59_000, u64::MAX] {
            let text = draw(&history(since_ms));
            assert!(!text.contains("backup 1"), "{text}");
            for expected in ["backup 2, latest", "DAMAGED", "--since"] {
                assert!(text.contains(expected), "{expected}: {text}");
            }
        }
    }
}
