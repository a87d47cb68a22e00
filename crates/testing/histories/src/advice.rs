//! The commands that health names. The operator runs each one, and an unknown one is a violation.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use skep_admin::conditions::Condition;

use crate::operations::Operation;
use crate::operations::volumes::Volume;
use crate::violation::{Check, ensure, eventually};
use crate::world::World;

/// How the operator follows a command.
#[derive(Clone, Copy)]
pub enum Advice {
    /// A GET request, which has to succeed.
    Inspect(&'static str),
    /// A POST request that may give up work. Only a disaster justifies it.
    Decide(&'static str),
    /// It is named beside a decision: see [`World::restore_as_advised`].
    Restore,
    /// It is an alternative to living with a loss: see [`World::return_before_loss`].
    Return,
    /// It is named beside the advice to take a new backup.
    Repair,
    /// It is left to the end of a history, so that the other operations meet the wrong time.
    SynchronizeClock,
}

const RETURN: &str = "skep restore cluster --to TIME";

pub const COMMANDS: [(&str, Advice); 12] = [
    (RETURN, Advice::Return),
    (
        "skep cluster recover",
        Advice::Decide("/actuator/cluster/recover"),
    ),
    (
        "skep cluster accept-empty",
        Advice::Decide("/actuator/cluster/acceptEmptyStart"),
    ),
    (
        "skep backup choose",
        Advice::Decide("/actuator/backupStore/takeOver"),
    ),
    ("skep restore cluster", Advice::Restore),
    ("skep backup verify", Advice::Repair),
    ("skep cluster sync-clock", Advice::SynchronizeClock),
    (
        "skep backup list",
        Advice::Inspect("/actuator/backupRuntime"),
    ),
    (
        "skep backup show",
        Advice::Inspect("/actuator/backupRuntime"),
    ),
    (
        "skep backup timeline",
        Advice::Inspect("/actuator/backupTimelines"),
    ),
    (
        "skep cluster status",
        Advice::Inspect("/actuator/cluster/status"),
    ),
    ("skep standby status", Advice::Inspect("/actuator/standby")),
];

/// Data that was set aside is only reported.
pub fn commands(text: &str) -> impl Iterator<Item = &str> {
    let starts = text
        .match_indices("'skep ")
        .filter(|_| !text.contains("was set aside"));
    starts.filter_map(|(at, _)| text[at + 1..].split('\'').next())
}

fn commands_of(condition: &Condition) -> impl Iterator<Item = &str> {
    commands(&condition.cause).chain(commands(&condition.remedy))
}

impl World {
    /// Runs what health still names after an operation, and returns the problems that it had.
    pub fn check_advice(&mut self, is_end: bool) -> Check<BTreeSet<String>> {
        let (conditions, mut done) = (self.primary.conditions(), BTreeSet::new());
        for (broker, condition) in &conditions {
            for command in commands_of(condition).filter(|it| done.insert(*it)) {
                println!("    advice: {command}");
                self.run_advice(*broker, command, is_end)?;
            }
        }
        Ok(conditions.into_iter().map(|(_, it)| it.cause).collect())
    }

    fn run_advice(&mut self, broker: usize, command: &str, is_end: bool) -> Check {
        let admin = self.primary.management(broker);
        match COMMANDS
            .iter()
            .find(|(name, _)| command.starts_with(name))
            .map(|it| it.1)
        {
            None => {
                ensure!(false, "advice", "'{command}' is unknown");
            }
            Some(Advice::Inspect(path)) => {
                return eventually(|| admin.get::<Value>(path)).map(drop);
            }
            Some(Advice::Decide(_) | Advice::Restore) => self.follow_all_advice()?,
            Some(Advice::Return) => {
                self.follow_all_advice()?;
                if !self.return_before_loss()? {
                    return Ok(());
                }
            }
            Some(Advice::Repair) => self.back_up()?,
            Some(Advice::SynchronizeClock) if !is_end => return Ok(()),
            Some(Advice::SynchronizeClock) => {
                let admin = self.primary.management(broker);
                eventually(|| admin.post("/actuator/clock/synchronize", &json!({})))?;
            }
        }
        self.await_withdrawal(command)
    }

    /// Restores the last state before the first loss. Returns whether retention has left one.
    fn return_before_loss(&mut self) -> Check<bool> {
        let earlier = self.before_loss.clone().unwrap_or_default();
        ensure!(self.before_loss.is_some(), "reported", "nothing was lost");
        let Some(promise) = self.promised().filter(|it| earlier.contains(it)).last() else {
            return Ok(false);
        };
        let restore = Operation::RestoreInPlace(promise.selection);
        self.step_after(restore.into(), self.primary.problems())?;
        Ok(true)
    }

    fn await_withdrawal(&self, command: &str) -> Check {
        eventually(|| {
            let mut left = self.primary.conditions();
            left.retain(|(_, it)| commands_of(it).any(|named| named.starts_with(command)));
            ensure!(
                left.is_empty(),
                "advice",
                "after '{command}', health says {left:?}"
            );
            Ok(())
        })
    }

    /// All volumes are replaced. The restore that health names brings the stored work back.
    pub fn restore_as_advised(&mut self, volume: Volume) -> Check {
        const COMMAND: &str = "skep restore cluster";
        self.snapshot(false)?;
        self.await_protection()?;
        let stored = self.primary.orders.clone();
        self.replace_volumes([volume; _])?;
        let command = eventually(|| {
            let problems = Vec::from_iter(self.primary.problems()).concat();
            let named = commands(&problems).find(|it| it.starts_with(COMMAND));
            ensure!(named.is_some(), "reported", "health says: {problems}");
            Ok(named.unwrap_or_default().to_owned())
        })?;
        let timeline = command
            .split_once("--timeline=")
            .map(|it| it.1.parse::<u32>())
            .transpose()?;
        eventually(|| {
            self.primary
                .admin()
                .post("/v2/restore", &json!({"to": "now", "timeline": timeline}))
        })?;
        self.primary.orders = eventually(|| {
            let found = self.primary.search(&self.ledger)?;
            ensure!(
                found.is_superset(&stored),
                "advice",
                "'{command}' gives {found:?}"
            );
            Ok(found)
        })?;
        self.incident.may_lose = false;
        self.await_withdrawal(COMMAND)
    }
}
