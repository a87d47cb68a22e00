//! Who has given a command.
//!
//! On disk and between nodes it stands before the fields of the command's value, as a field that no
//! value has. Versions that do not know it skip it.

use std::sync::Arc;

use prost::Message;

/// Who has given a command, if clients have to say who they are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Actor {
    /// What kind of client it is.
    pub kind: ActorKind,
    /// The user's name, or the client's id; empty for an anonymous caller of a tool.
    pub id: String,
    /// The MCP tool through which it has acted.
    pub tool: Option<String>,
}

impl Actor {
    /// The actor of the changes with which a restore keeps identity and erasures.
    pub fn restore() -> Actor {
        Actor {
            kind: ActorKind::Client,
            id: "restore".to_owned(),
            tool: None,
        }
    }
}

/// Kind of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq, prost::Enumeration)]
#[repr(i32)]
pub enum ActorKind {
    /// A person with a password.
    User = 0,
    /// A program or a person with a token.
    Client = 1,
}

impl ActorKind {
    /// Name in the audit log.
    pub const fn name(self) -> &'static str {
        match self {
            ActorKind::User => "USER",
            ActorKind::Client => "CLIENT",
        }
    }
}

/// The first bytes of the field: its number is 2047.
pub(crate) const FIELD: [u8; 2] = [0xfa, 0x7f];

#[derive(Clone, PartialEq, Message)]
struct Signed {
    #[prost(message, optional, tag = "2047")]
    by: Option<Signature>,
}

#[derive(Clone, PartialEq, Message)]
struct Signature {
    #[prost(enumeration = "ActorKind", tag = "1")]
    kind: i32,
    #[prost(string, tag = "2")]
    id: String,
    #[prost(string, optional, tag = "3")]
    tool: Option<String>,
}

/// The bytes that stand before a value.
pub(crate) fn signature(actor: Option<&Arc<Actor>>) -> Vec<u8> {
    let by = actor.map(|actor| Signature {
        kind: actor.kind as i32,
        id: actor.id.clone(),
        tool: actor.tool.clone(),
    });
    Signed { by }.encode_to_vec()
}

/// Reads who has signed an encoded value. It decodes nothing if nobody has.
pub(crate) fn signed_by(value: &[u8]) -> Option<Arc<Actor>> {
    let mut rest = value.strip_prefix(&FIELD[..])?;
    let signature = Signature::decode_length_delimited(&mut rest).ok()?;
    Some(Arc::new(Actor {
        kind: signature.kind(),
        id: signature.id,
        tool: signature.tool,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values;

    #[test]
    fn a_signature_is_read_back_and_hides_nothing_of_the_value() {
        let ann = Arc::new(Actor {
            kind: ActorKind::Client,
            id: "ann".to_owned(),
            tool: None,
        });
        let job = values::Job {
            retries: 3,
            ..Default::default()
        };
        let mut bytes = signature(Some(&ann));
        assert!(bytes.starts_with(&FIELD));
        bytes.extend(job.encode_to_vec());
        assert_eq!(signed_by(&bytes), Some(ann));
        // This is also how versions read it that know no signatures.
        assert_eq!(values::Job::decode(&bytes[..]), Ok(job.clone()));
        assert_eq!(signed_by(&job.encode_to_vec()), None);
        assert!(signature(None).is_empty());
    }
}
