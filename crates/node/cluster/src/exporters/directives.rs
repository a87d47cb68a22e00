//! Turns an operator's request into a directive: `docs/internals/formats/exporter-directives.md`.

use std::collections::BTreeSet;

use skep_admin::exporters::{
    DesiredState, Directive, Directives, ExporterChange, ExporterReport, ExporterStatus, Replay,
    ReplayState,
};
use skep_admin::{Reply, RequestError};

/// Adds the configured exporters, so that they are still listed after their removal.
pub fn register<'a>(all: &mut Directives, ids: impl Iterator<Item = &'a String>) {
    for id in ids {
        let directive = all.entry(id.clone()).or_default();
        if directive.state == DesiredState::Deleted {
            directive.change_id = directive.change_id.saturating_add(1);
            directive.state = DesiredState::Enabled;
        }
    }
}

/// The id of a change, and the directive that makes it.
pub fn decide(
    all: &Directives,
    report: &ExporterReport,
    change: &ExporterChange,
    now_ms: u64,
) -> Reply<(u64, Directive)> {
    use {ExporterChange as C, ExporterStatus as S};
    let id = &report.exporter_id;
    let latest = all.values().map(Directive::last_change_id).max();
    let change_id = now_ms.max(latest.unwrap_or(0).saturating_add(1));
    let own = all.get(id).cloned().unwrap_or_default();
    let cancelled = own.running_replay().map(|replay| Replay {
        state: ReplayState::Cancelled,
        ..replay
    });
    let set = |state, replay| {
        Ok((
            change_id,
            Directive {
                change_id,
                state,
                replay,
                ..Directive::default()
            },
        ))
    };
    let invalid = |reason: &str| {
        Err(RequestError::Invalid(format!(
            "The exporter '{id}' {reason}"
        )))
    };
    let conflict = |reason: &str| {
        Err(RequestError::Conflict(format!(
            "The exporter '{id}' {reason}"
        )))
    };
    match (change, report.status) {
        (C::AcknowledgeGaps { ids }, _) => Ok((change_id, acknowledge(report, ids)?)),
        (C::Disable, _) => set(DesiredState::Disabled, cancelled),
        (C::Delete, S::ConfigNotFound) => set(DesiredState::Deleted, cancelled),
        (C::Delete, _) => invalid(
            "is still configured. Disable it, or first remove it from the configuration of all brokers",
        ),
        (C::CancelReplay, _) => match cancelled {
            Some(replay) => Ok((
                replay.id,
                Directive {
                    replay: cancelled,
                    ..own
                },
            )),
            None => conflict("has no replay in progress"),
        },
        (_, S::ConfigNotFound) => {
            invalid("is not configured. Add it to the configuration of all brokers")
        }
        (C::Enable { .. }, _) => set(DesiredState::Enabled, None),
        (C::Replay { .. }, S::Disabled) => conflict("is disabled. Enable it first"),
        (C::Replay { .. }, _) if cancelled.is_some() => {
            conflict("has a replay in progress. Wait for it, or cancel it")
        }
        (C::Replay { from_ms }, _) if *from_ms > now_ms => {
            invalid("cannot be replayed from a time in the future")
        }
        (&C::Replay { from_ms }, _) => {
            let replay = Some(Replay {
                id: change_id,
                from_ms,
                state: ReplayState::InProgress,
            });
            Ok((change_id, Directive { replay, ..own }))
        }
    }
}

fn acknowledge(report: &ExporterReport, ids: &[u64]) -> Reply<Directive> {
    let mut directive = Directive::default();
    let found = &mut directive.acknowledged_gaps;
    let mut missing = BTreeSet::from_iter(ids);
    for one in &report.partitions {
        let listed = one.gaps.iter().chain(&one.acknowledged_gaps);
        let chosen = listed.filter(|gap| missing.contains(&gap.id));
        found.extend(chosen.map(|gap| (one.partition_id, gap.id, gap.to)));
    }
    for (_, id, _) in &*found {
        missing.remove(id);
    }
    match missing.first() {
        None => Ok(directive),
        Some(id) => Err(RequestError::Conflict(format!(
            "The exporter '{}' lists no gap with the id {id}; it may have been found again. Nothing was acknowledged: list the gaps again",
            report.exporter_id
        ))),
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use ExporterChange::{CancelReplay, Delete, Disable};

    use super::*;

    const ENABLE: ExporterChange = ExporterChange::Enable {
        initialize_from: None,
    };
    const REPLAY: ExporterChange = ExporterChange::Replay { from_ms: 5 };

    fn after(all: &Directives, change: &ExporterChange, now_ms: u64) -> Reply<Directives> {
        let status = match change {
            Delete => ExporterStatus::ConfigNotFound,
            _ => ExporterStatus::Enabled,
        };
        let report = ExporterReport {
            exporter_id: "a".to_owned(),
            status,
            ..ExporterReport::default()
        };
        let (_, directive) = decide(all, &report, change, now_ms)?;
        Ok(merged(all, &[("a".to_owned(), directive)].into()))
    }

    fn merged(one: &Directives, other: &Directives) -> Directives {
        let [mut all, other] = [one, other].map(|it| skep_record::Switches {
            exporters: it.clone(),
            ..Default::default()
        });
        skep_record::switches::merge(&mut all, &other);
        all.exporters
    }

    #[test]
    fn broker_with_a_new_volume_does_not_replace_the_origin() {
        let [first, later] = [(1, 9), (2, 3)].map(|(since_ms, id)| skep_record::Switches {
            origin: Some(skep_admin::record::ExportOrigin { since_ms, id }),
            ..Default::default()
        });
        let none = skep_record::Switches::default();
        for (own, other) in [(&first, &later), (&later, &first), (&none, &first)] {
            let mut own = own.clone();
            skep_record::switches::merge(&mut own, other);
            assert_eq!(own, first);
        }
    }

    #[test]
    fn later_change_wins_although_its_clock_is_behind() {
        let disabled = after(&Directives::new(), &Disable, 1000).unwrap();
        let enabled = after(&disabled, &ENABLE, 10).unwrap();
        assert_eq!(
            merged(&disabled, &enabled)["a"].state,
            DesiredState::Enabled
        );
    }

    #[test]
    fn concurrent_changes_merge_alike_in_any_order() {
        let all = [Disable, ENABLE, Delete, REPLAY]
            .map(|change| after(&Directives::new(), &change, 10).unwrap());
        for one in &all {
            for other in &all {
                assert_eq!(merged(one, other), merged(other, one));
            }
        }
        assert_eq!(merged(&all[0], &all[3])["a"].state, DesiredState::Disabled);
    }

    #[test]
    fn only_one_replay_runs_and_a_cancelled_one_stays_so() {
        assert!(after(&Directives::new(), &REPLAY, 4).is_err());
        let running = after(&Directives::new(), &REPLAY, 10).unwrap();
        assert!(after(&running, &REPLAY, 11).is_err());
        for change in [CancelReplay, Disable, Delete] {
            let ended = merged(&after(&running, &change, 11).unwrap(), &running);
            assert_eq!(ended["a"].running_replay(), None);
            assert!(after(&ended, &CancelReplay, 12).is_err());
        }
    }

    #[test]
    fn deleted_exporter_is_enabled_when_configured_again() {
        let deleted = after(&Directives::new(), &Delete, 10).unwrap();
        let mut all = deleted.clone();
        register(&mut all, deleted.keys());
        assert_eq!(merged(&deleted, &all)["a"].state, DesiredState::Enabled);
    }
}
