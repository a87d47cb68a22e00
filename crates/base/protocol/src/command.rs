//! Commands, messages between partitions, and answers to clients.

use std::sync::Arc;

use crate::access::Rights;
use crate::actor::{self, Actor};
use crate::wire::{Reader, put_bytes, put_i64, put_varint};
use crate::{
    CheckpointId, CutId, DecodeError, Intent, Key, OperationReference, PartitionId, RecordValue,
    Rejection, Tenant,
};

/// A request to change the state.
#[derive(Debug, Clone, PartialEq)]
pub struct Command {
    /// The entity to change; [`Key::NONE`] if the command creates one.
    pub key: Key,
    /// The requested action.
    pub intent: Intent,
    /// The client's reference for the operation, which all resulting records carry.
    pub operation_reference: OperationReference,
    /// Who has given it; `None` if nobody knows, or if it is the engine's own.
    pub actor: Option<Arc<Actor>>,
    /// The tenant that it acts in. A command by key acts in the tenant of its object instead.
    pub tenant: Tenant,
    /// The rights that the engine checks; `None` if nothing is checked. They are never stored, and
    /// are not part of [`Command::encode`].
    pub rights: Option<Arc<Rights>>,
    /// The parameters.
    pub value: RecordValue,
}

impl Command {
    /// Creates a command without an operation reference.
    pub fn new(key: Key, intent: impl Into<Intent>, value: impl Into<RecordValue>) -> Command {
        Command {
            key,
            intent: intent.into(),
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: Tenant::default(),
            rights: None,
            value: value.into(),
        }
    }

    /// Sets the client's operation reference.
    #[must_use]
    pub fn referred_to_as(mut self, operation_reference: OperationReference) -> Command {
        self.operation_reference = operation_reference;
        self
    }

    /// Says who has given the command.
    #[must_use]
    pub fn given_by(mut self, actor: Option<Arc<Actor>>) -> Command {
        self.actor = actor;
        self
    }

    /// Sets the tenant.
    #[must_use]
    pub fn in_tenant(mut self, tenant: Tenant) -> Command {
        self.tenant = tenant;
        self
    }

    /// Sets the rights that the engine checks.
    #[must_use]
    pub fn limited_to(mut self, rights: Option<Arc<Rights>>) -> Command {
        self.rights = rights;
        self
    }

    /// Appends the encoded command.
    pub fn encode(&self, out: &mut Vec<u8>) {
        assert_eq!(
            self.intent.value_type(),
            self.value.value_type(),
            "intent and value of a command must agree"
        );
        let (value_type, intent) = self.intent.codes();
        out.extend_from_slice(&[value_type, intent]);
        put_i64(out, self.key.0);
        put_i64(out, self.operation_reference.0);
        let signature = actor::signature(self.actor.as_ref());
        let head_bytes = signature.len() + self.tenant.field_bytes();
        put_varint(out, (head_bytes + self.value.encoded_len()) as u64);
        out.extend(signature);
        self.tenant.put_field(out);
        self.value.encode(out);
    }

    /// Decodes a command.
    pub fn decode(reader: &mut Reader<'_>) -> Result<Command, DecodeError> {
        let intent = Intent::from_codes(reader.u8("value type")?, reader.u8("intent")?)?;
        let key = Key(reader.i64("key")?);
        let operation_reference = OperationReference(reader.i64("operation reference")?);
        let value = reader.bytes("command value")?;
        let actor = actor::signed_by(value);
        let tenant = Tenant::of_value(value)?;
        let value = RecordValue::decode(intent.value_type(), value)?;
        Ok(Command {
            key,
            intent,
            operation_reference,
            actor,
            tenant,
            rights: None,
            value,
        })
    }
}

/// Identifies a waiting request: the gateway, and the gateway's number for the request.
///
/// `gateway` is a random number that the gateway draws at its start, so that answers to requests
/// from before a restart are dropped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct RequestId {
    /// The gateway's random number.
    pub gateway: u64,
    /// Number of the request.
    pub request: u64,
}

/// The answer to a request.
#[derive(Debug, Clone, PartialEq)]
pub struct Response {
    /// The request to answer.
    pub request: RequestId,
    /// The resulting event, or the rejection.
    pub result: ResponseResult,
}

/// The event that answers a command (its key, intent and value), or the rejection.
pub type ResponseResult = Result<Command, Rejection>;

/// A message from one partition to another. Every envelope carries the sender's checkpoint id and
/// cut: a receiver with a lower one takes that checkpoint or cut before it processes the envelope.
#[derive(Debug, Clone, PartialEq)]
pub struct Envelope {
    /// The sending partition.
    pub source: PartitionId,
    /// The sender's latest checkpoint.
    pub checkpoint_id: CheckpointId,
    /// The sender's generation of backup ids. Ids of different generations are not comparable.
    pub generation: u64,
    /// The content.
    pub body: EnvelopeBody,
    /// The sender's latest cut; [`CutId::NONE`] if it makes none.
    pub cut: CutId,
    /// The sender's end of the channel; `None` in an envelope of version 1.
    pub channel: Option<ChannelState>,
}

/// One end of a channel, which the other end compares with its own to detect lost state.
///
/// A stamp is the time at which a command was first sent, or 0 if that is unknown. It tells the
/// command from another one that got the same number after a loss.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct ChannelState {
    /// Own commands up to this number have left the outbox.
    #[prost(uint64, tag = "1")]
    pub acknowledged: u64,
    /// The stamp of the last of them.
    #[prost(int64, tag = "2")]
    pub acknowledged_stamp: i64,
    /// Number of the last command that was taken from the other end.
    #[prost(uint64, tag = "3")]
    pub taken: u64,
    /// The stamp of that command.
    #[prost(int64, tag = "4")]
    pub taken_stamp: i64,
    /// The stamp of the envelope's command.
    #[prost(int64, tag = "5")]
    pub stamp: i64,
    /// The stamp of the command before it.
    #[prost(int64, tag = "6")]
    pub previous_stamp: i64,
    /// Whether the other end is asked for its state.
    #[prost(bool, tag = "7")]
    pub is_probe: bool,
}

/// Content of an [`Envelope`].
#[derive(Debug, Clone, PartialEq)]
pub enum EnvelopeBody {
    /// A command. Commands are numbered from 1 for each pair of partitions, and processed exactly
    /// once and in order.
    Command {
        /// Its number.
        number: u64,
        /// The command.
        command: Command,
    },
    /// Acknowledges all commands up to and including this number.
    Acknowledgement {
        /// The highest acknowledged number.
        number: u64,
    },
}

const ENVELOPE_VERSION: u8 = 1;
/// Has the state of the channel after the version.
const ENVELOPE_VERSION_2: u8 = 2;

impl Envelope {
    /// Encodes the envelope (docs/internals/formats/envelope.md).
    pub fn encode(&self) -> Vec<u8> {
        let mut out = vec![ENVELOPE_VERSION];
        if let Some(channel) = &self.channel {
            out[0] = ENVELOPE_VERSION_2;
            put_bytes(&mut out, &prost::Message::encode_to_vec(channel));
        }
        put_varint(&mut out, u64::from(self.source.0));
        self.checkpoint_id.encode(&mut out);
        match &self.body {
            EnvelopeBody::Command { number, command } => {
                out.push(0);
                put_varint(&mut out, *number);
                let mut bytes = Vec::with_capacity(command.value.encoded_len() + 16);
                command.encode(&mut bytes);
                put_bytes(&mut out, &bytes);
            }
            EnvelopeBody::Acknowledgement { number } => {
                out.push(1);
                put_varint(&mut out, *number);
            }
        }
        if self.cut != CutId::NONE || self.generation > 0 {
            put_i64(&mut out, self.cut.0);
        }
        put_generation(&mut out, self.generation);
        out
    }

    /// Decodes an envelope. One without a cut and a generation ends after the body.
    pub fn decode(bytes: &[u8]) -> Result<Envelope, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let channel = match reader.u8("envelope version")? {
            ENVELOPE_VERSION => None,
            ENVELOPE_VERSION_2 => {
                let state = <ChannelState as prost::Message>::decode(reader.bytes("channel")?);
                Some(state.map_err(|_| DecodeError::invalid("channel", "it is malformed"))?)
            }
            code => {
                return Err(DecodeError::Unknown {
                    what: "envelope version",
                    code: u64::from(code),
                });
            }
        };
        let source = u32::try_from(reader.varint("source partition")?)
            .map_err(|_| DecodeError::invalid("source partition", "it exceeds 32 bits"))?;
        let checkpoint_id = CheckpointId::decode(reader)?;
        let kind = reader.u8("envelope kind")?;
        let number = reader.varint("envelope number")?;
        let body = match kind {
            0 => EnvelopeBody::Command {
                number,
                command: Command::decode(&mut Reader::new(reader.bytes("envelope command")?))?,
            },
            1 => EnvelopeBody::Acknowledgement { number },
            code => {
                return Err(DecodeError::Unknown {
                    what: "envelope kind",
                    code: u64::from(code),
                });
            }
        };
        let cut = match reader.is_empty() {
            true => CutId::NONE,
            false => CutId(reader.i64("cut")?),
        };
        Ok(Envelope {
            source: PartitionId(source),
            checkpoint_id,
            generation: generation(reader)?,
            body,
            cut,
            channel,
        })
    }
}

/// Appends a generation of backup ids. The first is omitted.
pub(crate) fn put_generation(out: &mut Vec<u8>, generation: u64) {
    if generation > 0 {
        put_varint(out, generation);
    }
}

/// Reads what [`put_generation`] has appended.
pub(crate) fn generation(reader: &mut Reader<'_>) -> Result<u64, DecodeError> {
    if reader.is_empty() {
        return Ok(0);
    }
    match reader.varint("generation")? {
        0 => Err(DecodeError::invalid("generation", "0 is never written")),
        generation => Ok(generation),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MessageIntent, values};

    fn envelopes() -> [Envelope; 2] {
        let message = values::Message {
            name: "paid".to_owned(),
            correlation_key: "order-1".to_owned(),
            ..Default::default()
        };
        let command = Command::new(Key(7), MessageIntent::Publish, message)
            .referred_to_as(OperationReference(70));
        [
            EnvelopeBody::Command {
                number: 300,
                command,
            },
            EnvelopeBody::Acknowledgement { number: 4 },
        ]
        .map(|body| Envelope {
            source: PartitionId(2),
            checkpoint_id: CheckpointId::new(-1),
            generation: 0,
            body,
            cut: CutId::NONE,
            channel: None,
        })
    }

    /// The same envelopes from a partition that makes cuts.
    fn with_cuts() -> [Envelope; 2] {
        let cut = CutId(1_700_000_000_123);
        envelopes().map(|envelope| Envelope { cut, ..envelope })
    }

    /// The same envelopes after resets of the backup state.
    fn after_resets(envelopes: [Envelope; 2]) -> [Envelope; 2] {
        envelopes.map(|envelope| Envelope {
            generation: 3,
            ..envelope
        })
    }

    #[test]
    fn the_generation_is_read_with_and_without_a_cut() {
        for envelope in [envelopes(), with_cuts()].map(after_resets).concat() {
            assert_eq!(Envelope::decode(&envelope.encode()).unwrap(), envelope);
        }
    }

    #[test]
    fn envelopes_come_back_as_they_were_and_a_cut_one_is_an_error() {
        for envelope in envelopes() {
            let bytes = envelope.encode();
            assert_eq!(Envelope::decode(&bytes).unwrap(), envelope);
            for end in 0..bytes.len() {
                assert!(Envelope::decode(&bytes[..end]).is_err(), "cut at {end}");
            }
        }
    }

    #[test]
    fn the_cut_comes_after_all_that_older_versions_read() {
        for (with, without) in with_cuts().into_iter().zip(envelopes()) {
            let (bytes, released) = (with.encode(), without.encode());
            assert_eq!(Envelope::decode(&bytes).unwrap(), with);
            assert_eq!(bytes[..released.len()], released);
            assert_eq!(Envelope::decode(&released).unwrap().cut, CutId::NONE);
            for end in released.len() + 1..bytes.len() {
                assert!(Envelope::decode(&bytes[..end]).is_err(), "cut at {end}");
            }
        }
    }

    #[test]
    fn envelopes_of_all_versions_can_be_read() {
        let channel = Some(ChannelState {
            acknowledged: 1,
            acknowledged_stamp: 2,
            taken: 3,
            taken_stamp: 4,
            stamp: 5,
            previous_stamp: 6,
            is_probe: true,
        });
        let files = [
            ("envelope-v1.bin", envelopes()),
            ("envelope-v1-cut.bin", with_cuts()),
            ("envelope-v1-generation.bin", after_resets(with_cuts())),
            (
                "envelope-v2.bin",
                with_cuts().map(|one| Envelope { channel, ..one }),
            ),
        ];
        for (name, [envelope, _]) in files {
            let path = format!(
                "{}/../../../testdata/golden/{name}",
                env!("CARGO_MANIFEST_DIR")
            );
            if std::env::var_os("UPDATE_GOLDEN").is_some() {
                std::fs::write(&path, envelope.encode()).unwrap();
            }
            let bytes = std::fs::read(&path).unwrap();
            assert_eq!(Envelope::decode(&bytes).unwrap(), envelope, "{name}");
        }
    }
}
