//! A request with its caller's rights. It has a kind of its own, so that a release that cannot check
//! rights refuses it.

use std::sync::Arc;

use super::{NodeRequest, VERSION, begin};
use crate::DecodeError;
use crate::access::Rights;
use crate::wire::{Reader, put_bytes};

const KIND: u8 = 9;

/// An encoded [`NodeRequest`] with the rights that limit it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CheckedRequest<'a> {
    /// The hash of the encoded rights.
    pub digest: [u8; 32],
    /// The encoded rights; empty if the receiver is expected to have them cached.
    pub rights: &'a [u8],
    /// The encoded request.
    pub request: &'a [u8],
}

impl<'a> CheckedRequest<'a> {
    /// Encodes it.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = begin(KIND);
        out.reserve(40 + self.rights.len() + self.request.len());
        put_bytes(&mut out, &self.digest);
        put_bytes(&mut out, self.rights);
        out.extend_from_slice(self.request);
        out
    }

    /// Decodes it; `None` for a request of another kind.
    pub fn decode(bytes: &'a [u8]) -> Result<Option<CheckedRequest<'a>>, DecodeError> {
        let Some(rest) = bytes.strip_prefix(&[VERSION, KIND]) else {
            return Ok(None);
        };
        let mut reader = Reader::new(rest);
        let digest = reader.bytes("digest")?.try_into();
        Ok(Some(CheckedRequest {
            digest: digest.map_err(|_| DecodeError::invalid("digest", "expected 32 bytes"))?,
            rights: reader.bytes("rights")?,
            request: reader.rest(),
        }))
    }

    /// Decodes the request, and limits it to `rights`.
    pub fn limited_to(&self, rights: Arc<Rights>) -> Result<NodeRequest, DecodeError> {
        let mut request = NodeRequest::decode(self.request)?;
        match &mut request {
            NodeRequest::Execute { command, .. }
            | NodeRequest::Submit { command, .. }
            | NodeRequest::DryRun { command, .. } => command.rights = Some(rights),
            NodeRequest::AwaitJobs(_, wait) => wait.scope.0 = Some(rights),
            _ => return Err(DecodeError::invalid("request", "its kind takes no rights")),
        }
        Ok(request)
    }
}

impl NodeRequest {
    /// Its rights, which only a [`CheckedRequest`] encodes.
    pub fn rights(&self) -> Option<&Arc<Rights>> {
        match self {
            NodeRequest::Execute { command, .. }
            | NodeRequest::Submit { command, .. }
            | NodeRequest::DryRun { command, .. } => command.rights.as_ref(),
            NodeRequest::AwaitJobs(_, wait) => wait.scope.0.as_ref(),
            _ => None,
        }
    }
}
