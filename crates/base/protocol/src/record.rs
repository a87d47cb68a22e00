//! Records: the entries of a partition's record stream.

use std::sync::Arc;

use crate::actor::{self, Actor};
use crate::wire::{Reader, put_i64, put_text, put_varint};
use crate::{
    DecodeError, Hierarchy, Intent, Key, OperationReference, Position, RecordValue, Rejection,
    RejectionType, Tenant,
};

/// Type of a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum RecordType {
    /// A change that has been made.
    Event = 0,
    /// A request for a change.
    Command = 1,
    /// A rejected command.
    CommandRejection = 2,
}

impl RecordType {
    /// Name in the record stream.
    pub const fn name(self) -> &'static str {
        match self {
            RecordType::Event => "EVENT",
            RecordType::Command => "COMMAND",
            RecordType::CommandRejection => "COMMAND_REJECTION",
        }
    }
}

/// How much of a record somebody needs: decoding the value takes most of the time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    /// Nothing.
    Nothing,
    /// Everything but the value, which is left empty.
    Header,
    /// Of a job batch, the worker and each job's key and deadline; of other records, everything.
    Activation,
    /// The whole record.
    All,
}

/// A record. Its position follows from the batch's first position and its place in the batch; its
/// timestamp is the batch's.
#[derive(Debug, Clone, PartialEq)]
pub struct Record {
    /// Event, command or rejection.
    pub record_type: RecordType,
    /// Value type and intent.
    pub intent: Intent,
    /// The entity's key; [`Key::NONE`] for a command without one.
    pub key: Key,
    /// Position of the command that caused it; [`Position::NONE`] if there is none.
    pub source_position: Position,
    /// The client's reference for the operation that caused it.
    pub operation_reference: OperationReference,
    /// Who has given the command, if this is a client's command or directly follows from it.
    pub actor: Option<Arc<Actor>>,
    /// The tenant of its entity; the default tenant if it has none.
    pub tenant: Tenant,
    /// Its place among calls and scopes, as far as the value does not say it.
    pub hierarchy: Hierarchy,
    /// The reason, if this is a rejection.
    pub rejection: Option<Rejection>,
    /// The value.
    pub value: RecordValue,
}

impl Record {
    /// Appends the encoded record (docs/internals/formats/batch.md).
    pub fn encode(&self, out: &mut Vec<u8>) {
        self.encode_header(self.value.encoded_len(), out);
        self.value.encode(out);
    }

    /// Appends everything before the value, whose encoding has `value_bytes`.
    pub(crate) fn encode_header(&self, value_bytes: usize, out: &mut Vec<u8>) {
        assert_eq!(
            self.intent.value_type(),
            self.value.value_type(),
            "intent and value of a record must agree"
        );
        let (value_type, intent) = self.intent.codes();
        out.extend_from_slice(&[self.record_type as u8, value_type, intent]);
        put_i64(out, self.key.0);
        put_i64(out, self.source_position.0);
        put_i64(out, self.operation_reference.0);
        if let Some(rejection) = &self.rejection {
            assert_eq!(
                self.record_type,
                RecordType::CommandRejection,
                "only rejections are rejected"
            );
            out.push(rejection.rejection_type.code());
            put_text(out, &rejection.reason);
        }
        let signature = actor::signature(self.actor.as_ref());
        let head_bytes = signature.len() + self.tenant.field_bytes() + self.hierarchy.field_bytes();
        put_varint(out, (head_bytes + value_bytes) as u64);
        out.extend(signature);
        self.tenant.put_field(out);
        self.hierarchy.put_field(out);
    }

    /// Decodes a record.
    pub fn decode(reader: &mut Reader<'_>) -> Result<Record, DecodeError> {
        let (record_type, intent) = Record::decode_kind(reader)?;
        let mut record = Record::empty(record_type, intent)?;
        let value = record.decode_header(reader)?;
        record.value.overwrite(value)?;
        Ok(record)
    }

    /// A record to decode into.
    pub(crate) fn empty(record_type: RecordType, intent: Intent) -> Result<Record, DecodeError> {
        Ok(Record {
            record_type,
            intent,
            key: Key::NONE,
            source_position: Position::NONE,
            operation_reference: OperationReference::NONE,
            actor: None,
            tenant: Tenant::default(),
            hierarchy: Hierarchy::default(),
            rejection: None,
            value: RecordValue::decode(intent.value_type(), &[])?,
        })
    }

    /// Decodes the kind of a record, with which it begins.
    #[inline]
    pub(crate) fn decode_kind(
        reader: &mut Reader<'_>,
    ) -> Result<(RecordType, Intent), DecodeError> {
        let record_type = match reader.u8("record type")? {
            0 => RecordType::Event,
            1 => RecordType::Command,
            2 => RecordType::CommandRejection,
            code => {
                return Err(DecodeError::Unknown {
                    what: "record type",
                    code: u64::from(code),
                });
            }
        };
        let intent = Intent::from_codes(reader.u8("value type")?, reader.u8("intent")?)?;
        Ok((record_type, intent))
    }

    /// Decodes what follows the kind, except for the value, whose bytes it returns.
    pub(crate) fn decode_header<'a>(
        &mut self,
        reader: &mut Reader<'a>,
    ) -> Result<&'a [u8], DecodeError> {
        self.key = Key(reader.i64("key")?);
        self.source_position = Position(reader.i64("source position")?);
        self.operation_reference = OperationReference(reader.i64("operation reference")?);
        self.rejection = match self.record_type {
            RecordType::CommandRejection => {
                let (rejection_type, reason) = decode_rejection(reader)?;
                Some(Rejection {
                    rejection_type,
                    reason: reason.to_owned(),
                })
            }
            _ => None,
        };
        let value = reader.bytes("record value")?;
        self.actor = actor::signed_by(value);
        self.tenant = Tenant::of_value(value)?;
        self.hierarchy = Hierarchy::of_value(value)?;
        Ok(value)
    }

    /// Skips what follows the kind.
    #[inline]
    pub(crate) fn skip(
        reader: &mut Reader<'_>,
        record_type: RecordType,
    ) -> Result<(), DecodeError> {
        reader.skip_varint("key")?;
        reader.skip_varint("source position")?;
        reader.skip_varint("operation reference")?;
        if record_type == RecordType::CommandRejection {
            decode_rejection(reader)?;
        }
        reader.bytes("record value").map(drop)
    }
}

fn decode_rejection<'a>(reader: &mut Reader<'a>) -> Result<(RejectionType, &'a str), DecodeError> {
    let code = reader.u8("rejection type")?;
    let rejection_type = RejectionType::from_code(code).ok_or(DecodeError::Unknown {
        what: "rejection type",
        code: u64::from(code),
    })?;
    Ok((rejection_type, reader.text("rejection reason")?))
}
