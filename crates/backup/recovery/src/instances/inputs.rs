//! Sends documents and messages to the cluster, and selects the messages of a side timeline.
//!
//! **Invariants**
//! - A message keeps its deadline and has an id, so it is restored at most once: until the deadline
//!   its partition refuses the id, and afterwards it is not sent.
//! - A message is not published if a restorable instance already contains its effect. Only its id
//!   returns with that instance, so that a client's retry is refused as it would have been.

use std::collections::BTreeMap;

use bytes::Bytes;
use skep_admin::instances::{Input, InputKind, Outcome};
use skep_protocol::routing::DEPLOYMENT_PARTITION;
use skep_protocol::values::{Message, StoredDocument};
use skep_protocol::{Command, DocumentIntent, Key, MessageIntent, Tenant};
use skep_system::clock::{now_ms, process_nonce};

use super::cluster::{BAD_REQUEST, CONFLICT, Cluster, Refusal, Submission, Submitted};
use super::comparison::INCOMPLETE;
use super::limits::INPUT_NAME_BYTES_MAX;
use super::run::{Candidate, Run};
use super::side_work::{SideWork, restored_id};
use crate::past::PastError;

/// The version of content that is a command for an input.
const INPUT_VERSION: u32 = 3;

/// A document or message that the cluster lacks.
pub(super) struct PastInput {
    pub report: Input,
    pub tenant: Tenant,
    content: Option<Content>,
}

pub(super) enum Content {
    /// With at least one range, each of which fills a command.
    Document(StoredDocument, Vec<Bytes>),
    Message(Message),
}

impl PastInput {
    /// An input that is refused until it gets its content.
    pub fn new(kind: InputKind, name: &str, tenant: &Tenant) -> PastInput {
        PastInput {
            report: Input {
                kind,
                name: name[..name.floor_char_boundary(INPUT_NAME_BYTES_MAX)].to_owned(),
                tenant_id: tenant.id().to_owned(),
                outcome: Outcome::Refused,
                detail: None,
            },
            tenant: tenant.clone(),
            content: None,
        }
    }

    pub fn accept(&mut self, content: Content) {
        self.report.outcome = Outcome::Restorable;
        self.content = Some(content);
    }

    pub fn refuse(&mut self, reason: impl Into<String>) {
        self.report.outcome = Outcome::Refused;
        self.report.detail = Some(reason.into());
    }

    /// Sends a command about it. The gateway finds the partition.
    pub async fn submit(
        &self,
        cluster: &dyn Cluster,
        command: Command,
        is_dry_run: bool,
    ) -> Result<Submitted, PastError> {
        let mut content = Vec::new();
        command.encode(&mut content);
        let submission = Submission {
            key: Key::new(DEPLOYMENT_PARTITION, 1),
            tenant: self.tenant.clone(),
            content,
            version: INPUT_VERSION,
            is_dry_run,
        };
        cluster.submit(submission).await
    }

    async fn upload(
        &self,
        cluster: &dyn Cluster,
        mut document: StoredDocument,
        ranges: Vec<Bytes>,
    ) -> Result<Submitted, PastError> {
        // The former upload may still be in removal. An abandoned one expires by itself.
        document.upload_id = format!(
            "{:012x}{:016x}{:016x}",
            now_ms(),
            process_nonce(),
            process_nonce()
        );
        let mut offset = 0;
        for content in ranges {
            let range = StoredDocument {
                offset,
                content,
                tenant_ids: Vec::new(),
                ..document.for_record()
            };
            offset += range.content.len() as u64;
            let append = Command::new(Key::NONE, DocumentIntent::Append, range);
            if let Err(refusal) = self.submit(cluster, append, false).await? {
                return Ok(Err(refusal));
            }
        }
        let create = Command::new(Key::NONE, DocumentIntent::Create, document);
        self.submit(cluster, create, false).await
    }

    async fn publish(
        &self,
        cluster: &dyn Cluster,
        mut message: Message,
    ) -> Result<Submitted, PastError> {
        message.time_to_live = message.deadline.saturating_sub(now_ms().cast_signed());
        if message.time_to_live <= 0 {
            return Ok(Err(Refusal {
                status: BAD_REQUEST,
                detail: "it has expired since the preview".to_owned(),
            }));
        }
        let publish = Command::new(Key::NONE, MessageIntent::Publish, message);
        Ok(match self.submit(cluster, publish, false).await? {
            Err(Refusal {
                status: CONFLICT, ..
            }) => Ok(None),
            answer => answer,
        })
    }
}

/// Restores the inputs of one kind in order. A temporary failure ends the run, so that no instance
/// overtakes its document, and no message an earlier one.
pub(super) async fn restore(
    inputs: &mut [PastInput],
    kind: InputKind,
    cluster: &dyn Cluster,
) -> Result<(), PastError> {
    for input in inputs {
        let answer = match input.content.take_if(|_| input.report.kind == kind) {
            Some(Content::Document(document, ranges)) => {
                input.upload(cluster, document, ranges).await?
            }
            Some(Content::Message(message)) => input.publish(cluster, message).await?,
            None => continue,
        };
        match answer {
            Ok(_) => input.report.outcome = Outcome::Restored,
            Err(
                refusal @ Refusal {
                    status: 429 | 502..=504,
                    ..
                },
            ) => return Err(refusal.into()),
            Err(refusal) => input.refuse(refusal.detail),
        }
    }
    Ok(())
}

/// Messages with an id, without their variables, by the root instance that has consumed them.
#[derive(Default)]
pub(super) struct ConsumedMessages(BTreeMap<Key, Vec<(Tenant, Message)>>);

impl ConsumedMessages {
    pub fn of(side: &SideWork) -> ConsumedMessages {
        let mut all: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for one in side.messages.values() {
            let is_awaited = one.receivers.iter().any(|key| side.has_counterpart(*key));
            if one.message.message_id.is_empty() || one.has_expired || one.is_repeated || is_awaited
            {
                continue;
            }
            let message = Message {
                is_consumed: true,
                variables: String::new(),
                ..one.message.clone()
            };
            let consumers = one.started.iter().chain(&one.receivers);
            for root in consumers.filter_map(|key| side.root_of(*key)) {
                all.entry(root)
                    .or_default()
                    .push((one.tenant.clone(), message.clone()));
            }
        }
        ConsumedMessages(all)
    }

    /// Occupies the ids of those that a restored instance has consumed.
    pub async fn restore_ids(
        &mut self,
        candidate: &mut Candidate,
        cluster: &dyn Cluster,
    ) -> Result<(), PastError> {
        if !matches!(
            candidate.report.outcome,
            Outcome::Restored | Outcome::AlreadyRestored
        ) {
            return Ok(());
        }
        let key = Key(candidate.report.former_process_instance_key.0);
        for (tenant, message) in self.0.remove(&key).unwrap_or_default() {
            let input = PastInput::new(InputKind::Message, &message.name, &tenant);
            if message.deadline > now_ms().cast_signed()
                && let Err(refusal) = input.publish(cluster, message).await?
            {
                candidate.warn(format!(
                    "the id of its message '{}' is not restored, so a repetition would be accepted: {}",
                    input.report.name, refusal.detail
                ));
            }
        }
        Ok(())
    }
}

/// Limits a list to the size of a run. A last entry stands for the rest.
pub(super) fn truncate(run: &Run, inputs: &mut Vec<PastInput>) {
    inputs.sort_by_key(|one| one.content.is_none());
    let most = run.restorer.limits.instances;
    if let Some(next) = inputs.get(most) {
        let name = format!("{} more", inputs.len() - most);
        let mut rest = PastInput::new(next.report.kind, &name, &next.tenant);
        rest.refuse("too many for one run. Repeat the command with --with-inputs");
        inputs.truncate(most);
        inputs.push(rest);
    }
}

/// The messages of a side timeline that the current one lacks.
pub(super) fn missing_messages(run: &Run, mut side: SideWork) -> Result<Vec<PastInput>, PastError> {
    let mut missing = Vec::new();
    for (key, one) in std::mem::take(&mut side.messages) {
        let waiting = one.receivers.iter().find(|key| side.has_counterpart(**key));
        let is_consumed =
            !one.started.is_empty() || one.receivers.iter().any(|key| !side.has_counterpart(*key));
        let is_needed = waiting.is_some() || !(is_consumed || one.has_expired);
        if one.is_repeated || !is_needed || !run.sees_tenant(&one.tenant) {
            continue;
        }
        run.reader.pace()?;
        let mut message = one.message;
        let mut input = PastInput::new(InputKind::Message, &message.name, &one.tenant);
        let advice = waiting.map_or_else(String::new, |key| format!(". Process instance '{key}' had received it: publish it again, or replace that instance by the side timeline's"));
        if one.has_expired || message.deadline <= now_ms().cast_signed() {
            input.refuse(format!("its time to live has ended{advice}"));
        } else if is_consumed {
            input.refuse(format!("another process would receive it twice{advice}"));
        } else if side.is_incomplete {
            input.refuse(format!(
                "it may be delivered twice: {INCOMPLETE}. --allow-duplicates restores it anyway"
            ));
        } else {
            if message.message_id.is_empty() {
                message.message_id = restored_id(key);
            }
            let head = Message {
                variables: String::new(),
                ..message.clone()
            };
            let probe = Command::new(Key::NONE, MessageIntent::Publish, head);
            let answer =
                run.reader
                    .runtime
                    .block_on(input.submit(&*run.restorer.cluster, probe, true))?;
            if answer.is_err_and(|refusal| refusal.status == CONFLICT) {
                continue;
            }
            input.accept(Content::Message(message));
        }
        missing.push(input);
    }
    truncate(run, &mut missing);
    Ok(missing)
}
