//! Sums up the items of a preview.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use skep_admin::instances::InstanceKey;
use skep_admin::rewinds::{Counted, Named, Place, Preview, Reason, Sample, Warning};
use skep_protocol::values::BatchItemResult;
use skep_query::shown_instant;
use skep_recovery::instances::rewind::{Effect, Past, Unchanged};

/// Instances that a preview names.
const SAMPLE_MAX: usize = 20;

#[derive(Default)]
pub(super) struct Tally {
    preview: Preview,
    points: BTreeMap<Place, u64>,
    effects: BTreeMap<Effect, u64>,
    /// By result, and by the reason without its keys and times.
    reasons: BTreeMap<(BatchItemResult, String), Counted<Reason>>,
}

impl Tally {
    pub fn warn(&mut self, text: &str, instances: u64) {
        if instances > 0 {
            *self
                .effects
                .entry(Effect::Warning(text.to_owned()))
                .or_default() += instances;
        }
    }

    pub fn add(&mut self, key: i64, result: Result<&Past, Unchanged>) {
        let process_instance_key = InstanceKey(key);
        let past = match result {
            Ok(past) => past,
            Err((result, detail)) => {
                let kind = detail.replace(|letter: char| letter.is_ascii_digit(), "");
                let what = Reason {
                    detail,
                    process_instance_key,
                };
                self.reasons
                    .entry((result, kind))
                    .or_insert(Counted { what, count: 0 })
                    .count += 1;
                return;
            }
        };
        match past.has_ended {
            true => self.preview.ended_count += 1,
            false => self.preview.running_count += 1,
        }
        for place in BTreeSet::from_iter(&past.places) {
            *self.points.entry(place.clone()).or_default() += 1;
        }
        let mut warned = BTreeSet::new();
        for effect in &past.effects {
            if !matches!(effect, Effect::Warning(_)) || warned.insert(effect) {
                *self.effects.entry(effect.clone()).or_default() += 1;
            }
        }
        if self.preview.sample.len() < SAMPLE_MAX {
            self.preview.sample.push(Sample {
                process_instance_key,
                point_date: shown_instant(past.time),
                element_ids: past.places.iter().map(|it| it.element_id.clone()).collect(),
                has_ended: past.has_ended,
            });
        }
    }

    pub fn finish(self) -> Preview {
        let mut preview = self.preview;
        let points = most_first(self.points, |(_, count)| *count).into_iter();
        preview.points = points
            .map(|(what, count)| Counted { what, count })
            .collect();
        for (effect, count) in most_first(self.effects, |(_, count)| *count) {
            let (list, name) = match effect {
                Effect::Job(name) => (&mut preview.repeated_jobs, name),
                Effect::UserTask(name) => (&mut preview.repeated_user_tasks, name),
                Effect::Message(name) => (&mut preview.consumed_messages, name),
                Effect::Warning(detail) => {
                    let what = Warning { detail };
                    preview.warnings.push(Counted { what, count });
                    continue;
                }
            };
            let what = Named { name };
            list.push(Counted { what, count });
        }
        for ((result, _), reason) in most_first(self.reasons, |(_, reason)| reason.count) {
            let (count, list) = match result {
                BatchItemResult::Skipped => (&mut preview.skipped_count, &mut preview.skipped),
                _ => (&mut preview.refused_count, &mut preview.refused),
            };
            *count += reason.count;
            list.push(reason);
        }
        preview
    }
}

fn most_first<T>(all: impl IntoIterator<Item = T>, count: impl Fn(&T) -> u64) -> Vec<T> {
    let mut all = Vec::from_iter(all);
    all.sort_by_key(|one| Reverse(count(one)));
    all
}
