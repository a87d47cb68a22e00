//! Checks instances against the running cluster, and restores them.
//!
//! An instance's partition refuses the duplicates that it knows. This file adds those that it cannot
//! know: on other partitions, and within the plan.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use prost::Message;
use serde_json::Value;
use skep_admin::instances::{InputKind, InstanceKey, Outcome, Report, RestorePoint};
use skep_engine::limits::PAST_INSTANCE_BYTES_MAX;
use skep_engine::past::{self, Claim, PastInstance};
use skep_protocol::{Key, Tenant, routing, values};
use skep_query::Entity;

use super::Restorer;
use super::cluster::{
    BAD_REQUEST, Cluster, FORBIDDEN, NOT_FOUND, Refusal, Submission, Submitted, current_in, key_in,
    millis, rows_with, text_in,
};
use super::inputs::{self, ConsumedMessages, PastInput};
use super::run::Candidate;
use crate::past::PastError;

/// The selected instances with their content.
pub struct Plan {
    pub(super) candidates: Vec<Candidate>,
    pub(super) definitions: BTreeMap<i64, values::Process>,
    pub(super) inputs: Vec<PastInput>,
    pub(super) consumed: ConsumedMessages,
    pub(super) not_found: Vec<InstanceKey>,
    /// The point at which the search began.
    pub(super) point: RestorePoint,
    pub(super) message_partitions: u32,
    pub(super) has_index: bool,
}

impl Plan {
    /// The instances and their outcomes so far.
    pub fn report(&self) -> Report {
        let instances: Vec<_> = self
            .candidates
            .iter()
            .map(|one| one.report.clone())
            .collect();
        let points = instances.iter().map(|one| one.restore_point);
        Report {
            restore_point: points
                .min_by_key(|point| point.time_ms)
                .unwrap_or(self.point),
            instances,
            not_found: self.not_found.clone(),
            has_index: self.has_index,
            inputs: self.inputs.iter().map(|one| one.report.clone()).collect(),
        }
    }

    /// The instances whose work the current timeline starts too, each with the reason.
    pub(crate) fn duplicates(&self) -> impl Iterator<Item = (InstanceKey, &String)> {
        let refused = self
            .candidates
            .iter()
            .filter(|one| one.report.outcome == Outcome::Refused);
        refused.filter_map(|one| {
            Some((
                one.report.former_process_instance_key,
                one.duplicate_reason.as_ref()?,
            ))
        })
    }

    /// Restores the instances that passed the preview.
    pub async fn execute(mut self, restorer: &Restorer) -> Result<Report, PastError> {
        let restored = async {
            // A worker may need a document at once. A start message must find its key occupied.
            inputs::restore(&mut self.inputs, InputKind::Document, &*restorer.cluster).await?;
            self.send_all(restorer, false).await?;
            for candidate in &mut self.candidates {
                self.consumed
                    .restore_ids(candidate, &*restorer.cluster)
                    .await?;
            }
            inputs::restore(&mut self.inputs, InputKind::Message, &*restorer.cluster).await
        };
        restored.await.map_err(|error| {
            PastError::Unreachable(format!(
                "{error}. Some instances may be restored; repeat the command for the others"
            ))
        })?;
        Ok(self.report())
    }

    pub(super) async fn check(&mut self, restorer: &Restorer) -> Result<(), PastError> {
        self.send_all(restorer, true).await?;
        if self.has_index {
            self.check_successors(restorer).await?;
        }
        self.check_rivals(restorer.config.settings.has_unique_business_ids == Some(true));
        Ok(())
    }

    async fn send_all(&mut self, restorer: &Restorer, is_dry_run: bool) -> Result<(), PastError> {
        let sender = Sender {
            cluster: &*restorer.cluster,
            definitions: &self.definitions,
            message_partitions: self.message_partitions,
        };
        let mut in_flight = FuturesUnordered::new();
        for candidate in &mut self.candidates {
            in_flight.push(sender.send(candidate, is_dry_run));
            if in_flight.len() >= restorer.limits.in_flight {
                in_flight.next().await.transpose()?;
            }
        }
        while in_flight.next().await.transpose()?.is_some() {}
        Ok(())
    }

    fn restorable(&mut self) -> Vec<(Claim, &mut Candidate)> {
        let all = self
            .candidates
            .iter_mut()
            .filter(|one| one.report.outcome == Outcome::Restorable);
        all.filter_map(|one| {
            Some((
                one.content
                    .as_ref()?
                    .claim(&one.report.process_definition_id),
                one,
            ))
        })
        .collect()
    }

    /// Searches all partitions for instances with the same business id, completed ones included.
    async fn check_successors(&mut self, restorer: &Restorer) -> Result<(), PastError> {
        let mut by_id: BTreeMap<String, Vec<&mut Candidate>> = BTreeMap::new();
        for (claim, candidate) in self.restorable() {
            by_id.entry(claim.business_id).or_default().push(candidate);
        }
        by_id.remove("");
        let ids: Vec<String> = by_id.keys().cloned().collect();
        let mut check = |row: &Value| {
            let (key, other) = current_in(row);
            if other.state == "TERMINATED" || key_in(row, "parentProcessInstanceKey").is_some() {
                return;
            }
            for candidate in by_id
                .get_mut(text_in(row, "businessId"))
                .into_iter()
                .flatten()
            {
                let own = &candidate.report;
                if own.former_process_instance_key.0 == key.0
                    || own.process_definition_id != text_in(row, "processDefinitionId")
                    || own.tenant_id != text_in(row, "tenantId")
                {
                    continue;
                }
                if other.is_running()
                    && restorer.config.settings.has_unique_business_ids == Some(true)
                {
                    candidate.refuse(format!("active process instance '{key}' has its business id. Cancel that instance first"));
                } else if millis(&other.start_date) >= i64::try_from(own.restore_point.time_ms).ok()
                {
                    let state = other.state.to_lowercase();
                    candidate.warn(format!("process instance '{key}' was started later with the same business id, and is {state}"));
                }
            }
        };
        rows_with(
            &*restorer.cluster,
            Entity::ProcessInstance,
            "businessId",
            &ids,
            &mut check,
        )
        .await
    }

    /// Of selected instances that exclude each other, the most recent one is restored.
    fn check_rivals(&mut self, has_unique_ids: bool) {
        let mut all = self.restorable();
        all.sort_by_key(|(_, one)| {
            Reverse((
                one.report.restore_point.time_ms,
                one.report.former_process_instance_key,
            ))
        });
        let mut taken = BTreeMap::new();
        for (claim, candidate) in &mut all {
            let mut ids = vec![(
                "start correlation key",
                &claim.process_id,
                &claim.correlation_key,
            )];
            ids.extend(has_unique_ids.then_some((
                "business id",
                &claim.process_id,
                &claim.business_id,
            )));
            ids.retain(|(.., id)| !id.is_empty());
            let key = candidate.report.former_process_instance_key.0;
            let tenant = candidate.tenant.clone();
            match ids
                .iter()
                .find_map(|id| Some((id.0, *taken.get(&(tenant.clone(), *id))?)))
            {
                Some((what, rival)) => candidate.refuse(format!(
                    "process instance '{rival}' has the same {what}, and is restored instead"
                )),
                None => taken.extend(ids.into_iter().map(|id| ((tenant.clone(), id), key))),
            }
        }
    }
}

struct Sender<'a> {
    cluster: &'a dyn Cluster,
    definitions: &'a BTreeMap<i64, values::Process>,
    message_partitions: u32,
}

impl Sender<'_> {
    async fn send(&self, candidate: &mut Candidate, is_dry_run: bool) -> Result<(), PastError> {
        if !is_dry_run {
            self.probe(candidate).await?;
        }
        let outcome = candidate.report.outcome;
        let content = candidate.content.as_ref();
        // The dry run of a refused instance shows whether it is running or already restored.
        let Some(content) = content.filter(|_| is_dry_run || outcome == Outcome::Restorable) else {
            return Ok(());
        };
        match self.submit(content, &candidate.tenant, is_dry_run).await? {
            Err(refusal) => note(candidate, &refusal),
            Ok(_) if outcome == Outcome::Refused => {}
            Ok(_) if is_dry_run => {
                candidate.report.outcome = Outcome::Restorable;
                self.probe(candidate).await?;
            }
            Ok(key) => {
                candidate.report.outcome = Outcome::Restored;
                candidate.report.process_instance_key = key.map(|key| InstanceKey(key.0));
            }
        }
        Ok(())
    }

    async fn submit(
        &self,
        content: &PastInstance,
        tenant: &Tenant,
        is_dry_run: bool,
    ) -> Result<Submitted, PastError> {
        let answer = self.submit_once(content, tenant, is_dry_run).await?;
        if !matches!(&answer, Err(refusal) if refusal.status == NOT_FOUND) {
            return Ok(answer);
        }
        // Its definition was deleted, and is restored with it.
        let mut whole = content.clone();
        for key in content.definition_keys() {
            whole
                .definitions
                .extend(self.definitions.get(&key).cloned());
        }
        self.submit_once(&whole, tenant, is_dry_run).await
    }

    async fn submit_once(
        &self,
        content: &PastInstance,
        tenant: &Tenant,
        is_dry_run: bool,
    ) -> Result<Submitted, PastError> {
        if content.encoded_len() > PAST_INSTANCE_BYTES_MAX {
            return Ok(Err(Refusal {
                status: BAD_REQUEST,
                detail: past::PastError::TooLarge.to_string(),
            }));
        }
        let submission = Submission {
            key: content.key(),
            tenant: tenant.clone(),
            content: content.encode_to_vec(),
            // The probe after a dry run finds out whether the cluster has inboxes.
            version: if is_dry_run || content.inbox.is_empty() {
                1
            } else {
                2
            },
            is_dry_run,
        };
        self.cluster.submit(submission).await
    }

    /// Asks the partition of the start message's correlation key whether that key is free. The answer
    /// also shows whether the cluster supports version 2 of the content.
    async fn probe(&self, candidate: &mut Candidate) -> Result<(), PastError> {
        let (Outcome::Restorable, Some(content)) =
            (candidate.report.outcome, &mut candidate.content)
        else {
            return Ok(());
        };
        let claim = content.claim(&candidate.report.process_definition_id);
        let has_key = !claim.correlation_key.is_empty();
        let key = match has_key {
            true => Key::new(
                routing::message_partition(&claim.correlation_key, self.message_partitions),
                1,
            ),
            false if content.inbox.is_empty() => return Ok(()),
            false => content.key(),
        };
        let probe = Submission {
            key,
            tenant: candidate.tenant.clone(),
            content: claim.into_probe().encode_to_vec(),
            version: 2,
            is_dry_run: true,
        };
        match self.cluster.submit(probe).await? {
            Ok(_)
            | Err(Refusal {
                status: NOT_FOUND, ..
            }) => {}
            Err(Refusal {
                status: BAD_REQUEST,
                ..
            }) => {
                for message in std::mem::take(&mut content.inbox) {
                    let name = message.message_name;
                    candidate.warn(format!("buffered message '{name}' is not restored, because not all brokers are upgraded"));
                }
                if has_key {
                    candidate.warn("its start correlation key is not checked for a successor, because not all brokers are upgraded".to_owned());
                }
            }
            Err(refusal) => note(candidate, &refusal),
        }
        Ok(())
    }
}

/// Records a rejection. Released brokers distinguish the cases only by their texts.
fn note(candidate: &mut Candidate, refusal: &Refusal) {
    let detail = &*refusal.detail;
    let reason = detail
        .split_once(", but ")
        .filter(|_| refusal.status != FORBIDDEN)
        .map_or(detail, |(_, reason)| reason);
    candidate.refuse(reason.to_owned());
    let report = &mut candidate.report;
    if let Some(key) = reason.strip_prefix("it is back already, as process instance ") {
        report.outcome = Outcome::AlreadyRestored;
        report.process_instance_key = key.trim_matches('\'').parse().ok().map(InstanceKey);
    } else if reason == "it still runs" {
        report.outcome = Outcome::StillRunning;
    }
}
