//! Messages between nodes (docs/internals/formats/node-message.md).

mod checked;
mod job_wait;
mod tagged_status;
mod untagged_status;

use prost::Message as _;

pub use self::checked::CheckedRequest;
pub use self::job_wait::{JobWait, JobsFound};
pub use self::tagged_status::ExporterCheckpoint;
use crate::command::{generation, put_generation};
use crate::preview::Preview;
use crate::wire::{Reader, put_bytes, put_i64, put_text, put_varint};
use crate::{
    CheckpointId, Command, DecodeError, Envelope, Epoch, FeatureStatus, Index, PartitionId,
    Position, Rejection, RejectionType, Sequence, Tenant,
};

/// A message that needs no answer.
#[derive(Debug, Clone, PartialEq)]
pub enum NodeMessage {
    /// A message from a partition, for the leader of another.
    Envelope {
        /// The receiving partition.
        target: PartitionId,
        /// The message.
        envelope: Envelope,
    },
    /// The node's status, sent regularly and after every change.
    Status(NodeStatus),
    /// A partition that had no activatable jobs of a type now has some.
    JobsAvailable {
        /// The partition.
        partition: PartitionId,
        /// The job type.
        job_type: String,
        /// The tenant of the jobs.
        tenant: Tenant,
    },
    /// The sender withdraws its [`NodeRequest::AwaitJobs`] or [`NodeRequest::Submit`] with this id,
    /// which is still answered.
    WithdrawWait(u64),
}

/// Status of a node.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NodeStatus {
    /// Host that the topology shows to clients.
    pub host: String,
    /// Port that the topology shows to clients.
    pub port: u16,
    /// Version that it reports to clients.
    pub version: String,
    /// Status of its replicas.
    pub replicas: Vec<ReplicaStatus>,
    /// Known addresses of brokers.
    pub addresses: Vec<String>,
    /// Progress of its log archives. Release 0.3.0 adds its exporters until it has a cluster record.
    pub exporters: Vec<ExporterStatus>,
    /// Checkpoints of its exporters.
    pub checkpoints: Vec<ExporterCheckpoint>,
    /// Number of partitions that messages are spread over, if the cluster has more; else 0.
    pub message_partitions: u32,
    /// Its feature levels; `None` from a release that is too old to be a peer.
    pub features: Option<FeatureStatus>,
    /// The role of its site.
    pub site: SiteRole,
}

/// Whether a cluster takes commands, ordered from most to least active.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum SiteRole {
    /// It takes commands.
    #[default]
    Primary = 0,
    /// It was the primary, and another site may be active now.
    Fenced = 1,
    /// It follows the log archive of another site.
    Standby = 2,
}

/// Durable progress of an exporter on a partition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ExporterStatus {
    /// The partition.
    pub partition: PartitionId,
    /// Id of the exporter.
    pub exporter: String,
    /// Index of the next log entry.
    pub next: Index,
    /// Epoch at this point of the log.
    pub epoch: Epoch,
    /// Sequence of the last batch in that epoch.
    pub sequence: Sequence,
    /// Position of the last record.
    pub position: Position,
}

/// Status of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReplicaStatus {
    /// Its partition.
    pub partition: PartitionId,
    /// Its role.
    pub role: ReplicaRole,
    /// The latest epoch that it knows. If two replicas claim to lead, the one with the higher epoch
    /// does.
    pub epoch: Epoch,
}

/// Role of a replica.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum ReplicaRole {
    /// Applies the leader's log.
    Follower = 0,
    /// Processes commands.
    Leader = 1,
    /// Has stopped.
    Inactive = 2,
}

/// A request to another node.
#[derive(Debug, Clone, PartialEq)]
pub enum NodeRequest {
    /// Execute a command on a partition that it leads.
    Execute {
        /// The partition.
        partition: PartitionId,
        /// The command.
        command: Command,
    },
    /// Return the latest checkpoint of a partition that the node leads.
    LatestCheckpoint(PartitionId),
    /// Return the running and failed backups of a partition that the node leads.
    KnownBackups(PartitionId),
    /// Transfer the leadership of a partition to its preferred broker.
    Rebalance(PartitionId),
    /// Execute a step of a backup for a replica, unless it is running or done, and return its
    /// progress.
    Backup {
        /// The replica's partition.
        partition: PartitionId,
        /// The backup's checkpoint.
        checkpoint: CheckpointId,
        /// The generation of its id.
        generation: u64,
        /// The step.
        step: BackupStep,
    },
    /// Answer a management API request that was sent to a node without partitions.
    Manage(ManagementRequest),
    /// Ask the index of a partition. The question is JSON, which the sender's version has written.
    Search(PartitionId, Vec<u8>),
    /// Say what a command would do on a partition that the node leads, without executing it. This
    /// is a request of its own, so that a version that does not know it refuses it.
    DryRun {
        /// The partition.
        partition: PartitionId,
        /// The command.
        command: Command,
    },
    /// Activate jobs on any partition that the node leads, as soon as there are some. The sender
    /// chooses the id.
    AwaitJobs(u64, JobWait),
    /// Like [`NodeRequest::Execute`], but the sender can withdraw it until it is evaluated.
    Submit {
        /// Chosen by the sender.
        id: u64,
        /// The partition.
        partition: PartitionId,
        /// The command.
        command: Command,
    },
    /// Set the time of a partition that the node leads to the node's time.
    SynchronizeClock(PartitionId),
}

/// A replica's steps for a backup.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum BackupStep {
    /// Read the frozen state and compute its root hash.
    Compare = 0,
    /// Upload the frozen state, which also computes the root hash.
    Store = 1,
    /// Write the manifest of the uploaded state.
    Publish = 2,
}

/// A request of the management API.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ManagementRequest {
    /// HTTP method.
    pub method: String,
    /// Path and query.
    pub target: String,
    /// The body.
    pub body: Vec<u8>,
}

/// The answer to a [`NodeRequest`].
#[derive(Debug, Clone, PartialEq)]
pub enum NodeAnswer {
    /// The event that resulted from the command.
    Event(Command),
    /// The partition rejected the command.
    Rejection(Rejection),
    /// The latest checkpoint, and the generation of backup ids.
    LatestCheckpoint(CheckpointId, u64),
    /// The running and failed backups.
    KnownBackups(Vec<UnfinishedBackup>),
    /// The request was executed.
    Done,
    /// The requested work is still running.
    Working,
    /// The root hash of a replica's frozen state.
    RootHash([u8; 32]),
    /// Answer of the management API: HTTP status and JSON body.
    Managed(u16, Vec<u8>),
    /// The answer of an index, as JSON.
    Searched(Vec<u8>),
    /// What a command would do.
    Previewed(Preview),
    /// The end of a wait for jobs.
    Jobs(JobsFound),
    /// The request was refused, for this reason.
    Refusal(NodeRefusal, String),
}

/// Why a node refuses a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum NodeRefusal {
    /// The node is not the partition's leader. Nothing was executed.
    NotLeader = 0,
    /// The partition accepts no commands at present. Nothing was executed.
    Exhausted = 1,
    /// The node lost the leadership meanwhile. The command may have been executed.
    Lost = 2,
    /// The request failed.
    Failed = 3,
    /// The node keeps no index.
    NoIndex = 4,
    /// The index cannot answer such a question.
    Question = 5,
    /// The rights of a [`CheckedRequest`] are not cached. Nothing was executed.
    UnknownRights = 6,
    /// The site is a standby, is fenced, or has no lease. Nothing was executed.
    NotActive = 7,
}

/// A running or failed backup.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnfinishedBackup {
    /// Its id.
    pub id: CheckpointId,
    /// When its checkpoint was created, in epoch milliseconds.
    pub created_at: i64,
    /// Position of the checkpoint.
    pub position: Position,
    /// Why it failed; `None` while it is running.
    pub failure: Option<String>,
}

const VERSION: u8 = 1;

fn begin(kind: u8) -> Vec<u8> {
    vec![VERSION, kind]
}

/// Reads the version and the kind.
fn head(reader: &mut Reader<'_>) -> Result<u8, DecodeError> {
    match reader.u8("node message version")? {
        VERSION => reader.u8("node message kind"),
        code => Err(unknown("node message version", code)),
    }
}

fn unknown(what: &'static str, code: u8) -> DecodeError {
    let code = u64::from(code);
    DecodeError::Unknown { what, code }
}

fn all_read<T>(reader: &Reader<'_>, read: T) -> Result<T, DecodeError> {
    match reader.is_empty() {
        true => Ok(read),
        false => Err(DecodeError::invalid("node message", "bytes follow its end")),
    }
}

fn partition(reader: &mut Reader<'_>) -> Result<PartitionId, DecodeError> {
    u32::try_from(reader.varint("partition")?)
        .map(PartitionId)
        .map_err(|_| DecodeError::invalid("partition", "it exceeds 32 bits"))
}

fn text(reader: &mut Reader<'_>, what: &'static str) -> Result<String, DecodeError> {
    reader.text(what).map(str::to_owned)
}

fn put_command(out: &mut Vec<u8>, command: &Command) {
    let mut bytes = Vec::with_capacity(command.value.encoded_len() + 32);
    command.encode(&mut bytes);
    put_bytes(out, &bytes);
}

fn command(reader: &mut Reader<'_>) -> Result<Command, DecodeError> {
    let reader = &mut Reader::new(reader.bytes("command")?);
    let command = Command::decode(reader)?;
    all_read(reader, command)
}

/// Encodes a Raft message for a partition's replica.
pub fn encode_raft(partition: PartitionId, payload: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(payload.len() + 8);
    out.extend_from_slice(&begin(3));
    put_varint(&mut out, u64::from(partition.0));
    out.extend_from_slice(payload);
    out
}

/// Decodes the partition and the Raft message.
pub fn decode_raft(bytes: &[u8]) -> Result<(PartitionId, &[u8]), DecodeError> {
    let reader = &mut Reader::new(bytes);
    match head(reader)? {
        3 => Ok((partition(reader)?, reader.rest())),
        kind => Err(unknown("raft message kind", kind)),
    }
}

impl NodeMessage {
    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            NodeMessage::Envelope { target, envelope } => {
                let mut out = begin(0);
                put_varint(&mut out, u64::from(target.0));
                put_bytes(&mut out, &envelope.encode());
                out
            }
            NodeMessage::Status(status) => [begin(16), tagged_status::encode(status)].concat(),
            NodeMessage::JobsAvailable {
                partition,
                job_type,
                tenant,
            } => {
                let mut out = begin(if tenant.is_default() { 2 } else { 5 });
                put_varint(&mut out, u64::from(partition.0));
                put_text(&mut out, job_type);
                if !tenant.is_default() {
                    put_text(&mut out, tenant.stored());
                }
                out
            }
            NodeMessage::WithdrawWait(id) => {
                let mut out = begin(4);
                put_varint(&mut out, *id);
                out
            }
        }
    }

    /// Decodes a message.
    pub fn decode(bytes: &[u8]) -> Result<NodeMessage, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let message = match head(reader)? {
            0 => NodeMessage::Envelope {
                target: partition(reader)?,
                envelope: Envelope::decode(reader.bytes("envelope")?)?,
            },
            1 => NodeMessage::Status(untagged_status::decode(reader)?),
            kind @ (2 | 5) => NodeMessage::JobsAvailable {
                partition: partition(reader)?,
                job_type: text(reader, "job type")?,
                tenant: match kind {
                    2 => Tenant::default(),
                    _ => Tenant::from_stored(reader.text("tenant")?),
                },
            },
            4 => NodeMessage::WithdrawWait(reader.varint("wait id")?),
            16 => return tagged_status::decode(reader.rest()).map(NodeMessage::Status),
            kind => return Err(unknown("node message kind", kind)),
        };
        all_read(reader, message)
    }
}

/// Encodes [`NodeRequest::Execute`] from a borrowed command.
pub fn encode_execute(partition: PartitionId, command: &Command) -> Vec<u8> {
    encode_about(0, partition, command)
}

/// Encodes [`NodeRequest::DryRun`] from a borrowed command.
pub fn encode_dry_run(partition: PartitionId, command: &Command) -> Vec<u8> {
    encode_about(7, partition, command)
}

/// Encodes [`NodeRequest::Submit`] from a borrowed command.
pub fn encode_submit(id: u64, partition: PartitionId, command: &Command) -> Vec<u8> {
    let mut out = encode_about(11, partition, command);
    put_varint(&mut out, id);
    out
}

fn encode_about(kind: u8, partition: PartitionId, command: &Command) -> Vec<u8> {
    let mut out = begin(kind);
    put_varint(&mut out, u64::from(partition.0));
    put_command(&mut out, command);
    out
}

impl NodeRequest {
    /// Encodes the request.
    pub fn encode(&self) -> Vec<u8> {
        let (kind, partition) = match self {
            NodeRequest::Execute { partition, command } => {
                return encode_execute(*partition, command);
            }
            NodeRequest::DryRun { partition, command } => {
                return encode_dry_run(*partition, command);
            }
            NodeRequest::AwaitJobs(id, wait) => {
                let mut out = begin(8);
                put_varint(&mut out, *id);
                wait.encode(&mut out);
                return out;
            }
            NodeRequest::Submit {
                id,
                partition,
                command,
            } => return encode_submit(*id, *partition, command),
            NodeRequest::SynchronizeClock(partition) => (12, partition),
            NodeRequest::LatestCheckpoint(partition) => (1, partition),
            NodeRequest::KnownBackups(partition) => (2, partition),
            NodeRequest::Rebalance(partition) => (3, partition),
            NodeRequest::Backup { partition, .. } => (4, partition),
            NodeRequest::Manage(request) => {
                let mut out = begin(5);
                put_text(&mut out, &request.method);
                put_text(&mut out, &request.target);
                put_bytes(&mut out, &request.body);
                return out;
            }
            NodeRequest::Search(partition, question) => {
                let mut out = begin(6);
                put_varint(&mut out, u64::from(partition.0));
                put_bytes(&mut out, question);
                return out;
            }
        };
        let mut out = begin(kind);
        put_varint(&mut out, u64::from(partition.0));
        if let NodeRequest::Backup {
            checkpoint,
            generation,
            step,
            ..
        } = self
        {
            checkpoint.encode(&mut out);
            out.push(*step as u8);
            put_generation(&mut out, *generation);
        }
        out
    }

    /// Decodes a request.
    pub fn decode(bytes: &[u8]) -> Result<NodeRequest, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let request = match head(reader)? {
            0 => NodeRequest::Execute {
                partition: partition(reader)?,
                command: command(reader)?,
            },
            1 => NodeRequest::LatestCheckpoint(partition(reader)?),
            2 => NodeRequest::KnownBackups(partition(reader)?),
            3 => NodeRequest::Rebalance(partition(reader)?),
            4 => NodeRequest::Backup {
                partition: partition(reader)?,
                checkpoint: CheckpointId::decode(reader)?,
                step: BackupStep::decode(reader.u8("backup step")?)?,
                generation: generation(reader)?,
            },
            5 => NodeRequest::Manage(ManagementRequest {
                method: text(reader, "method")?,
                target: text(reader, "target")?,
                body: reader.bytes("body")?.to_vec(),
            }),
            6 => NodeRequest::Search(partition(reader)?, reader.bytes("question")?.to_vec()),
            7 => NodeRequest::DryRun {
                partition: partition(reader)?,
                command: command(reader)?,
            },
            8 => NodeRequest::AwaitJobs(reader.varint("wait id")?, JobWait::decode(reader)?),
            11 => NodeRequest::Submit {
                partition: partition(reader)?,
                command: command(reader)?,
                id: reader.varint("command id")?,
            },
            12 => NodeRequest::SynchronizeClock(partition(reader)?),
            kind => return Err(unknown("node request kind", kind)),
        };
        all_read(reader, request)
    }
}

impl NodeAnswer {
    /// Encodes the answer.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            NodeAnswer::Event(event) => {
                let mut out = begin(0);
                put_command(&mut out, event);
                out
            }
            NodeAnswer::Rejection(rejection) => {
                let mut out = begin(1);
                out.push(rejection.rejection_type.code());
                put_text(&mut out, &rejection.reason);
                out
            }
            NodeAnswer::LatestCheckpoint(id, generation) => {
                let mut out = begin(2);
                id.encode(&mut out);
                put_generation(&mut out, *generation);
                out
            }
            NodeAnswer::KnownBackups(backups) => {
                let mut out = begin(3);
                put_varint(&mut out, backups.len() as u64);
                for backup in backups {
                    backup.id.encode(&mut out);
                    put_i64(&mut out, backup.created_at);
                    put_i64(&mut out, backup.position.0);
                    out.push(u8::from(backup.failure.is_some()));
                    put_text(&mut out, backup.failure.as_deref().unwrap_or_default());
                }
                out
            }
            NodeAnswer::Refusal(refusal, reason) => {
                let mut out = begin(4);
                out.push(*refusal as u8);
                put_text(&mut out, reason);
                out
            }
            NodeAnswer::Jobs(found) => {
                let mut out = begin(11);
                found.encode(&mut out);
                out
            }
            NodeAnswer::Done => begin(5),
            NodeAnswer::Working => begin(6),
            NodeAnswer::RootHash(root) => {
                let mut out = begin(7);
                put_bytes(&mut out, root);
                out
            }
            NodeAnswer::Managed(status, body) => {
                let mut out = begin(8);
                put_varint(&mut out, u64::from(*status));
                put_bytes(&mut out, body);
                out
            }
            NodeAnswer::Searched(answer) => {
                let mut out = begin(9);
                put_bytes(&mut out, answer);
                out
            }
            NodeAnswer::Previewed(preview) => {
                let mut out = begin(10);
                put_bytes(&mut out, &preview.encode_to_vec());
                out
            }
        }
    }

    /// Decodes an answer.
    pub fn decode(bytes: &[u8]) -> Result<NodeAnswer, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let answer = match head(reader)? {
            0 => NodeAnswer::Event(command(reader)?),
            1 => NodeAnswer::Rejection(rejection(reader)?),
            2 => NodeAnswer::LatestCheckpoint(CheckpointId::decode(reader)?, generation(reader)?),
            3 => {
                let backups = (0..reader.varint("backups")?)
                    .map(|_| UnfinishedBackup::decode(reader))
                    .collect::<Result<_, _>>()?;
                NodeAnswer::KnownBackups(backups)
            }
            4 => NodeAnswer::Refusal(
                NodeRefusal::decode(reader.u8("refusal")?)?,
                text(reader, "reason")?,
            ),
            5 => NodeAnswer::Done,
            6 => NodeAnswer::Working,
            7 => NodeAnswer::RootHash(
                reader
                    .bytes("root hash")?
                    .try_into()
                    .map_err(|_| DecodeError::invalid("root hash", "it has not 32 bytes"))?,
            ),
            8 => {
                let status = u16::try_from(reader.varint("status")?)
                    .map_err(|_| DecodeError::invalid("status", "it exceeds 16 bits"))?;
                NodeAnswer::Managed(status, reader.bytes("body")?.to_vec())
            }
            9 => NodeAnswer::Searched(reader.bytes("answer")?.to_vec()),
            10 => {
                let preview = Preview::decode(reader.bytes("preview")?);
                let preview = preview.map_err(|error| DecodeError::invalid("preview", error))?;
                NodeAnswer::Previewed(preview)
            }
            11 => NodeAnswer::Jobs(JobsFound::decode(reader)?),
            kind => return Err(unknown("node answer kind", kind)),
        };
        all_read(reader, answer)
    }
}

fn rejection(reader: &mut Reader<'_>) -> Result<Rejection, DecodeError> {
    let code = reader.u8("rejection type")?;
    let rejection_type =
        RejectionType::from_code(code).ok_or_else(|| unknown("rejection type", code))?;
    Ok(Rejection::new(rejection_type, reader.text("reason")?))
}

impl BackupStep {
    fn decode(code: u8) -> Result<BackupStep, DecodeError> {
        Ok(match code {
            0 => BackupStep::Compare,
            1 => BackupStep::Store,
            2 => BackupStep::Publish,
            code => return Err(unknown("backup step", code)),
        })
    }
}

impl NodeRefusal {
    fn decode(code: u8) -> Result<NodeRefusal, DecodeError> {
        Ok(match code {
            0 => NodeRefusal::NotLeader,
            1 => NodeRefusal::Exhausted,
            2 => NodeRefusal::Lost,
            3 => NodeRefusal::Failed,
            4 => NodeRefusal::NoIndex,
            5 => NodeRefusal::Question,
            6 => NodeRefusal::UnknownRights,
            7 => NodeRefusal::NotActive,
            code => return Err(unknown("refusal", code)),
        })
    }
}

impl UnfinishedBackup {
    fn decode(reader: &mut Reader<'_>) -> Result<UnfinishedBackup, DecodeError> {
        let id = CheckpointId::decode(reader)?;
        let created_at = reader.i64("backup time")?;
        let position = Position(reader.i64("backup position")?);
        let failed = reader.u8("backup failure")? != 0;
        let reason = text(reader, "backup failure")?;
        Ok(UnfinishedBackup {
            id,
            created_at,
            position,
            failure: failed.then_some(reason),
        })
    }
}

#[cfg(test)]
mod tests;
