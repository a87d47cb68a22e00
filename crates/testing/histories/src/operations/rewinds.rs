//! A faulty worker corrupts quotes, and the operator rewinds them while something else goes wrong.

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::Duration;

use rand::RngExt;
use serde_json::{Value, json};

use crate::checks::restorer::NEWEST;
use crate::client::Client;
use crate::violation::{Check, ensure};
use crate::world::World;

const QUOTES: usize = 6;
/// The faulty worker prices these; one more is priced rightly, and must not change.
const CORRUPTED: usize = QUOTES - 1;
/// A rewind of so few instances takes less than this.
const DURATION_MS: u64 = 3_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accident {
    None,
    /// The path to be abandoned leads through a base backup.
    Backup,
    /// It leads through a restore.
    RestoreBefore,
    KillOne,
    KillAll,
    RestoreDuring,
}

impl Accident {
    pub const ALL: [Accident; 6] = [
        Accident::None,
        Accident::Backup,
        Accident::RestoreBefore,
        Accident::KillOne,
        Accident::KillAll,
        Accident::RestoreDuring,
    ];
}

/// The quotes of one step have job types of their own, since a restore can revive earlier ones.
struct Round(String);

impl Round {
    /// Activates jobs until there are so many, and returns them by the number of their quote.
    fn jobs(
        &self,
        world: &mut World,
        (task, worker): (&str, &str),
        count: usize,
    ) -> Check<BTreeMap<u64, Value>> {
        let mut found = BTreeMap::new();
        world.attend(|world| {
            let request = json!({
                "type": format!("{task}-{}", self.0), "worker": worker, "timeout": 3_600_000,
                "maxJobsToActivate": (count - found.len()).max(1), "requestTimeout": -1,
            });
            let answer = world.primary.rest().post("/v2/jobs/activation", &request)?;
            for job in answer["jobs"].as_array().into_iter().flatten() {
                found.insert(
                    job["variables"]["rank"].as_u64().unwrap_or_default(),
                    job.clone(),
                );
            }
            ensure!(
                found.len() >= count,
                "rewind",
                "{count} jobs of {task} are due, but there are {found:?}"
            );
            Ok(())
        })?;
        Ok(found)
    }
}

fn complete(rest: &Client, job: &Value, variables: &Value) -> Check<u16> {
    let path = format!(
        "/v2/jobs/{}/completion",
        job["jobKey"].as_str().unwrap_or_default()
    );
    Ok(rest
        .request("POST", &path, &json!({"variables": variables}))?
        .status)
}

impl World {
    /// Whether the log archive and the history have everything that a rewind needs.
    pub fn can_rewind(&self) -> bool {
        let (settings, faults) = (&self.primary.settings, &self.faults);
        let is_harmed = faults.skew || faults.mixed || faults.damage || faults.history_damage;
        settings.continuous
            && !settings.holds_level
            && !is_harmed
            && !self.may_lack_history()
            && self.standby.is_none()
            && !settings.standby
    }

    pub fn rewind(&mut self, accident: Accident) -> Check {
        let round = Round(self.ledger.sent.to_string());
        let rest = self.primary.rest();
        self.attend(|_| rest.deploy_model(include_str!("../quote.bpmn")))?;
        for rank in 0..QUOTES {
            let variables =
                json!({"round": round.0, "rank": rank, "quote": format!("{}-{rank}", round.0)});
            let request = json!({"processDefinitionId": "quote", "variables": variables});
            self.attend(|_| rest.post("/v2/process-instances", &request))?;
        }
        for (worker, count, variables) in [
            ("faulty", CORRUPTED, json!({"wrong": true})),
            ("sound", 1, json!({})),
        ] {
            for job in round.jobs(self, ("price", worker), count)?.values() {
                complete(&rest, job, &variables)?;
            }
        }
        match accident {
            Accident::Backup => self.back_up()?,
            Accident::RestoreBefore => self.restore_everything()?,
            _ => {}
        }
        for rank in 0..QUOTES {
            let message = json!({"name": "accepted", "correlationKey": format!("{}-{rank}", round.0), "timeToLive": 10_000});
            self.attend(|world| {
                world
                    .primary
                    .rest()
                    .post("/v2/messages/publication", &message)
            })?;
        }
        let mut bills = round.jobs(self, ("bill", "biller"), QUOTES)?;
        let right =
            Vec::from_iter(bills.extract_if(.., |_, job| job["variables"]["wrong"].is_null()));
        // Some have ended, and the others still run.
        for job in bills.values().step_by(2) {
            complete(&self.primary.rest(), job, &json!({}))?;
        }
        let request = json!({"filter": {"processDefinitionId": "quote"}, "beforeJob": format!("price-{}", round.0), "worker": "faulty"});
        self.rewind_with(&request, accident, CORRUPTED)?;
        self.rewind_with(&request, Accident::None, 0)?;
        self.check_rewound(&round, &bills)?;
        let status = complete(&self.primary.rest(), &right[0].1, &json!({}))?;
        ensure!(
            status == 204,
            "rewind",
            "the job of another instance gives {status}"
        );
        Ok(())
    }

    fn restore_everything(&mut self) -> Check {
        self.await_protection()?;
        self.restore(NEWEST, self.primary.settings)?;
        self.primary.start(self.primary.brokers())?;
        self.await_ready()
    }

    fn rewind_with(&mut self, request: &Value, accident: Accident, expected: usize) -> Check {
        let created = self.attend(|world| {
            world
                .primary
                .rest()
                .post("/v2/process-instances/rewind", request)
        })?;
        let key = created["batchOperationKey"].as_str().unwrap_or_default();
        sleep(Duration::from_millis(
            self.random.random_range(0..DURATION_MS),
        ));
        match accident {
            Accident::KillOne => self
                .primary
                .kill([self.random.random_range(self.primary.brokers())]),
            Accident::KillAll => self.primary.kill(self.primary.brokers()),
            Accident::RestoreDuring => self.restore_everything()?,
            _ => {}
        }
        self.primary.start(self.primary.brokers())?;
        self.attend(|World { primary, .. }| {
            let operation: Value = primary.rest().get(&format!("/v2/batch-operations/{key}"))?;
            let items =
                primary.items("batch-operation-items", &json!({"batchOperationKey": key}))?;
            let is_done =
                items.len() == expected && items.iter().all(|it| it["state"] == "COMPLETED");
            ensure!(
                operation["state"] == "COMPLETED" && is_done,
                "rewind",
                "{operation} has {items:?}"
            );
            Ok(())
        })
    }

    /// Each quote is priced again, gets its message again, and is billed once and rightly.
    fn check_rewound(&mut self, round: &Round, abandoned: &BTreeMap<u64, Value>) -> Check {
        let rest = self.primary.rest();
        for job in abandoned.values() {
            let status = complete(&rest, job, &json!({}))?;
            ensure!(status == 404, "rewind", "an abandoned job gives {status}");
        }
        for task in ["price", "bill"] {
            for (rank, job) in round.jobs(self, (task, "sound"), CORRUPTED)? {
                let original = &job["customHeaders"]["io.skep:originalInstanceKey"];
                let identity = if original.is_null() {
                    &job["processInstanceKey"]
                } else {
                    original
                };
                let is_same = abandoned
                    .get(&rank)
                    .is_some_and(|it| it["processInstanceKey"] == *identity);
                ensure!(
                    is_same && job["variables"]["wrong"].is_null(),
                    "rewind",
                    "{job} continues none of {abandoned:?}"
                );
                complete(&rest, &job, &json!({}))?;
            }
            let more = round.jobs(self, (task, "sound"), 0)?;
            ensure!(more.is_empty(), "rewind", "{more:?} are repeated twice");
        }
        Ok(())
    }
}
