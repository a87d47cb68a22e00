#![allow(clippy::unwrap_used, reason = "a test may panic")]

use proptest::collection::vec;
use proptest::prelude::*;

use super::*;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// Thursday, 2026-01-01T00:00:00Z.
const NEW_YEAR_MS: u64 = 1_767_225_600_000;

fn scheduled(id: u64, taken_at_ms: u64) -> Kept {
    Kept {
        id: BackupId::new(id),
        taken_at_ms,
        worth: Worth::Good,
        scheduled: true,
    }
}

/// One backup in each hour of this number of days.
fn hourly(days: u64) -> Vec<Kept> {
    let hours = 0..days * 24;
    hours
        .map(|hour| scheduled(hour + 1, NEW_YEAR_MS + hour * HOUR_MS))
        .collect()
}

fn left(all: &[Kept], rules: RetentionRules, zone: &TimeZone) -> Vec<u64> {
    let now_ms = all.last().unwrap().taken_at_ms + 1;
    let gone = rules.superfluous(all, now_ms, zone);
    let left = all.iter().filter(|one| !gone.contains(&one.id));
    left.map(|one| one.id.number).collect()
}

#[test]
fn without_rules_every_backup_stays() {
    let all = hourly(30);
    let rules = RetentionRules::default();
    assert_eq!(left(&all, rules, &TimeZone::UTC).len(), all.len());
}

#[test]
fn the_latest_ones_stay_by_their_number() {
    let rules = RetentionRules {
        count: 3,
        ..RetentionRules::default()
    };
    assert_eq!(left(&hourly(1), rules, &TimeZone::UTC), [22, 23, 24]);
}

#[test]
fn a_window_has_a_backup_before_its_beginning() {
    let rules = RetentionRules {
        window: Some(Duration::from_secs(2 * 3600)),
        ..RetentionRules::default()
    };
    // Two hours before now are 1 ms after backup 22.
    assert_eq!(left(&hourly(1), rules, &TimeZone::UTC), [22, 23, 24]);
}

#[test]
fn grandfathers_fathers_and_sons_are_the_last_of_their_time() {
    let rules = RetentionRules {
        hourly: 2,
        daily: 3,
        weekly: 2,
        monthly: 2,
        ..RetentionRules::default()
    };
    // 40 days from January 1st to February 9th, a Monday.
    let of_day = |day: u64| day * 24;
    let expected = [
        of_day(31),     // January
        of_day(38),     // Saturday
        of_day(39),     // Sunday, and the week before
        of_day(40) - 1, // an hour ago
        of_day(40),
    ];
    assert_eq!(left(&hourly(40), rules, &TimeZone::UTC), expected);
}

#[test]
fn days_are_those_of_the_time_zone() {
    let rules = RetentionRules {
        daily: 2,
        ..RetentionRules::default()
    };
    let berlin = TimeZone::get("Europe/Berlin").unwrap();
    // Midnight in Berlin is 23 o'clock in UTC.
    assert_eq!(left(&hourly(2), rules, &berlin), [47, 48]);
    assert_eq!(left(&hourly(2), rules, &TimeZone::UTC), [24, 48]);
}

#[test]
fn backups_by_hand_stay_and_take_no_place() {
    let mut all = hourly(1);
    for by_hand in [5, 23] {
        all[by_hand].scheduled = false;
    }
    let rules = RetentionRules {
        count: 2,
        ..RetentionRules::default()
    };
    assert_eq!(left(&all, rules, &TimeZone::UTC), [6, 22, 23, 24]);
    let rules = RetentionRules {
        scope: RetentionScope::All,
        ..rules
    };
    assert_eq!(left(&all, rules, &TimeZone::UTC), [23, 24]);
}

/// Backups of consecutive days; `s` marks a scheduled one. Returns those that the rules delete.
fn deleted(ids: &[&str], rules: RetentionRules) -> Vec<String> {
    let all = (0..).zip(ids).map(|(day, id)| Kept {
        id: id.trim_start_matches('s').parse().unwrap(),
        scheduled: id.starts_with('s'),
        ..scheduled(0, NEW_YEAR_MS + day * DAY_MS)
    });
    let now_ms = NEW_YEAR_MS + ids.len() as u64 * DAY_MS;
    let gone = rules.superfluous(&all.collect::<Vec<_>>(), now_ms, &TimeZone::UTC);
    gone.iter().map(ToString::to_string).collect()
}

#[test]
fn the_default_rule_deletes_only_base_backups() {
    let rules = RetentionRules {
        window: Some(Duration::from_millis(DAY_MS)),
        scope: RetentionScope::Bases,
        ..RetentionRules::default()
    };
    let ids = [
        "s1", "1-base1", "s1-base2", "2", "s2-base1", "s3", "4", "s4-base1",
    ];
    assert_eq!(deleted(&ids, rules), ["1-base2"]);
}

#[test]
fn base_backups_take_no_scheduled_ones_place() {
    let mut rules = RetentionRules {
        count: 2,
        has_schedule: true,
        ..RetentionRules::default()
    };
    let ids = ["s1", "s2", "s3", "3-base1", "3-base2", "3-base3"];
    assert_eq!(deleted(&ids, rules), ["1", "3-base1"]);
    // Release 0.3.0 has recorded its base backups as scheduled ones.
    rules.has_schedule = false;
    assert_eq!(deleted(&ids, rules), ["1", "2", "3", "3-base1"]);
}

#[test]
fn a_base_backup_from_before_a_reset_expires() {
    let rules = RetentionRules {
        count: 1,
        ..RetentionRules::default()
    };
    assert_eq!(
        deleted(&["999-base1", "1", "1-base1"], rules),
        ["999-base1"]
    );
}

#[test]
fn a_damaged_backup_takes_no_good_ones_place() {
    let mut all = hourly(1);
    all[23].worth = Worth::Damaged;
    all[22].worth = Worth::Failed;
    let rules = RetentionRules {
        count: 1,
        ..RetentionRules::default()
    };
    // 22 is the latest good one; what came after it stays anyway.
    assert_eq!(left(&all, rules, &TimeZone::UTC), [22, 23, 24]);
}

#[test]
fn a_failed_backup_is_shown_for_some_days() {
    let mut all = hourly(9);
    all[3].worth = Worth::Failed;
    all[200].worth = Worth::Failed;
    let rules = RetentionRules {
        count: 1,
        ..RetentionRules::default()
    };
    assert_eq!(left(&all, rules, &TimeZone::UTC), [201, 216]);
}

fn backups() -> impl Strategy<Value = Vec<Kept>> {
    let worth = prop_oneof![
        1 => Just(Worth::Unknown),
        1 => Just(Worth::Failed),
        1 => Just(Worth::Damaged),
        5 => Just(Worth::Good),
    ];
    // Clocks may go back between two backups.
    let one = (0..90 * DAY_MS, worth, any::<bool>());
    vec(one, 0..60).prop_map(|mut all| {
        all.sort_by_key(|(at, ..)| at / (7 * DAY_MS));
        let numbered = (1..).zip(all);
        numbered
            .map(|(id, (at, worth, scheduled))| Kept {
                id: BackupId::new(id),
                taken_at_ms: NEW_YEAR_MS + at,
                worth,
                scheduled,
            })
            .collect()
    })
}

fn rules() -> impl Strategy<Value = RetentionRules> {
    let window = proptest::option::of((1..60 * DAY_MS).prop_map(Duration::from_millis));
    let counts = (0..5usize, 0..5usize, 0..5usize, 0..5usize, 0..5usize);
    (window, counts, any::<bool>()).prop_map(|(window, counts, manual)| RetentionRules {
        window,
        count: counts.0,
        hourly: counts.1,
        daily: counts.2,
        weekly: counts.3,
        monthly: counts.4,
        scope: if manual {
            RetentionScope::All
        } else {
            RetentionScope::Automatic
        },
        has_schedule: true,
    })
}

proptest! {
    #[test]
    fn what_must_stay_stays(all in backups(), rules in rules(), now in 0..120 * DAY_MS) {
        let now_ms = NEW_YEAR_MS + now;
        let gone = rules.superfluous(&all, now_ms, &TimeZone::UTC);
        let good = all.iter().filter(|one| one.worth == Worth::Good);
        if let Some(latest) = good.map(|one| one.id).max() {
            prop_assert!(!gone.contains(&latest));
        }
        for one in all.iter().filter(|one| gone.contains(&one.id)) {
            prop_assert!(one.worth != Worth::Unknown);
            prop_assert!(one.scheduled || rules.scope == RetentionScope::All);
        }
    }

    #[test]
    fn deciding_again_deletes_nothing_more(all in backups(), rules in rules(), now in 0..120 * DAY_MS) {
        let now_ms = NEW_YEAR_MS + now;
        let gone = rules.superfluous(&all, now_ms, &TimeZone::UTC);
        let mut left = all;
        left.retain(|one| !gone.contains(&one.id));
        prop_assert_eq!(rules.superfluous(&left, now_ms, &TimeZone::UTC), vec![]);
    }

    #[test]
    fn one_more_rule_never_deletes_more(all in backups(), rules in rules(), now in 0..120 * DAY_MS) {
        let now_ms = NEW_YEAR_MS + now;
        prop_assume!(rules.are_given());
        let more = RetentionRules { count: rules.count + 1, daily: rules.daily + 1, ..rules };
        let fewer = more.superfluous(&all, now_ms, &TimeZone::UTC);
        let gone = rules.superfluous(&all, now_ms, &TimeZone::UTC);
        prop_assert!(fewer.iter().all(|id| gone.contains(id)));
    }
}
