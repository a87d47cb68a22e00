//! What the operator does when a cluster does not recover by itself: only what the product advises.

use std::time::{Duration, Instant};

use serde_json::{Value, json};
use skep_system::clock::now_ms;

use crate::advice::{Advice, COMMANDS, commands};
use crate::checks::restorer::NEWEST;
use crate::operations::volumes::erase;
use crate::violation::{Check, ensure, eventually};
use crate::world::World;

/// How long the operator lets a cluster try by itself.
const PATIENCE: Duration = Duration::from_secs(8);

/// The commands that decide about a loss, with their routes.
fn decisions() -> impl Iterator<Item = (&'static str, &'static str)> {
    COMMANDS
        .into_iter()
        .filter_map(|(command, advice)| match advice {
            Advice::Decide(path) => Some((command, path)),
            _ => None,
        })
}

fn advises(text: &str, command: &str) -> bool {
    commands(text).any(|it| it.starts_with(command))
}

impl World {
    /// Waits for a condition, restarting brokers that exit. After a disaster, it also follows the
    /// advice in their health.
    pub fn attend<T>(&mut self, mut condition: impl FnMut(&mut World) -> Check<T>) -> Check<T> {
        let (mut waiting_since, had_discarded) = (Instant::now(), self.faults.has_discarded);
        let result = eventually(|| {
            self.incident.reports.extend(self.primary.supervise()?);
            // Each part of a store, encrypted or not, has its own owner.
            let has_changed_part = self.faults.mixed && self.incident.timelines.is_none();
            if (self.incident.may_lose || has_changed_part)
                && waiting_since.elapsed() > PATIENCE
                && (self.follow_advice() || self.repair_volumes()?)
            {
                waiting_since = Instant::now();
            }
            if self.may_lack_history()
                && waiting_since.elapsed() > PATIENCE
                && self.discard_history()?
            {
                waiting_since = Instant::now();
            }
            condition(self)
        });
        if result.is_err() && self.faults.has_discarded != had_discarded {
            // Replicas may have copied the damage from each other, and a backup finds it on each.
            return self.attend(condition);
        }
        result.inspect_err(|_| println!("    health: {:#?}", self.primary.problems()))
    }

    /// Runs the commands that health names, until it names none: each has to help.
    pub fn follow_all_advice(&mut self) -> Check {
        eventually(|| {
            self.primary.supervise()?;
            self.follow_advice();
            let mut left = self.primary.problems();
            left.retain(|text| decisions().any(|(advice, _)| advises(text, advice)));
            ensure!(left.is_empty(), "advice", "health still says {left:?}");
            Ok(())
        })
    }

    /// Sends the first remedy that succeeds to a broker that advises it.
    fn follow_advice(&mut self) -> bool {
        let site = &self.primary;
        let problems = Vec::from_iter(site.running().map(|at| (at, site.problems_of(at))));
        self.incident
            .reports
            .extend(problems.iter().flat_map(|(_, all)| all.clone()));
        let follow = |advice: &str, path: &str, body: Value| {
            let mut advisers = problems
                .iter()
                .filter(|(_, all)| all.iter().any(|it| advises(it, advice)));
            advisers.any(|(broker, _)| {
                let response = site.management(*broker).post(path, &body);
                println!(
                    "    {} POST {path} {body} at {broker}: {response:?}",
                    now_ms()
                );
                response.is_ok()
            })
        };
        decisions().any(|(advice, path)| {
            follow(advice, path, json!({}))
                || path.ends_with("recover") && follow(advice, path, json!({"force": true}))
        })
    }

    /// Gives up history, if health names that way out. Returns whether it does.
    fn discard_history(&mut self) -> Check<bool> {
        let is_named = |it: &String| it.contains("discardMissingHistory");
        let site = &mut self.primary;
        if site.settings.discards_history || !site.problems().iter().any(is_named) {
            return Ok(false);
        }
        println!("    {} the operator gives up history", now_ms());
        (site.settings.discards_history, self.faults.has_discarded) = (true, true);
        let running = Vec::from_iter(site.running());
        site.kill(running.clone());
        site.start(running)?;
        Ok(true)
    }

    /// Follows advice that needs a restart. Returns whether there was any.
    fn repair_volumes(&mut self) -> Check<bool> {
        let is_ready = |broker: &usize| {
            let admin = self.primary.management(*broker);
            admin.get::<Value>("/actuator/health/readiness").is_ok()
        };
        let (ready, waiting): (Vec<_>, Vec<_>) = self.primary.running().partition(is_ready);
        let is_advised = |text| self.incident.reports.iter().any(|it| it.contains(text));
        let empties = ready.len() > waiting.len() && is_advised("move the data directories aside");
        let restores = ready.is_empty() && is_advised("has no data and was not restored");
        if waiting.is_empty() || !(empties || restores) {
            return Ok(false);
        }
        println!(
            "    {} brokers {waiting:?} get new volumes; restored: {restores}",
            now_ms()
        );
        self.primary.kill(waiting.clone());
        for &broker in &waiting {
            erase(&self.primary.volume(broker))?;
            if restores {
                let newest = self.promised().last().map_or(NEWEST, |it| it.selection);
                self.restore_offline(self.primary.variables(broker), &self.store(), newest)??;
            }
        }
        self.incident.is_deliberate |= restores;
        self.primary.start(waiting)?;
        Ok(true)
    }
}
