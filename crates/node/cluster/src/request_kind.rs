//! The kinds of requests about a node as a whole: `docs/internals/formats/node-message.md`.
//!
//! Each request begins with a version and its kind. The module that answers it owns the rest.

use bytes::Bytes;

const VERSION: u8 = 1;

/// The second byte of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestKind {
    /// Declares the access checks of a node.
    AccessChecks = 10,
    /// Asks which partitions have had a leader.
    RollCall = 64,
    /// Drains the log archive before a stop.
    Drain = 74,
    /// Asks for a report of a broker's data.
    MemberReport = 96,
    /// Replicates the cluster record.
    Record = 112,
    /// Announces the layout in effect.
    Layout = 113,
    /// Asks for the facts that a change of the layout needs.
    Survey = 114,
    /// Asks for a node's vitals.
    Vitals = 120,
}

impl RequestKind {
    const ALL: [RequestKind; 8] = [
        Self::AccessChecks,
        Self::RollCall,
        Self::Drain,
        Self::MemberReport,
        Self::Record,
        Self::Layout,
        Self::Survey,
        Self::Vitals,
    ];

    /// A request of this kind.
    pub fn encode(self, body: &[u8]) -> Bytes {
        [&[VERSION, self as u8], body].concat().into()
    }

    /// The kind and the body of a request; `None` if this release does not know it.
    pub fn decode(request: &[u8]) -> Option<(RequestKind, &[u8])> {
        let [VERSION, code, body @ ..] = request else {
            return None;
        };
        let kind = Self::ALL.into_iter().find(|kind| *kind as u8 == *code)?;
        Some((kind, body))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_headers_are_unchanged() {
        for (kind, code) in RequestKind::ALL
            .into_iter()
            .zip([10, 64, 74, 96, 112, 113, 114, 120])
        {
            assert_eq!(kind.encode(&[7])[..], [1, code, 7]);
            assert_eq!(RequestKind::decode(&[1, code, 7]), Some((kind, &[7][..])));
            assert_eq!(RequestKind::decode(&[2, code, 7]), None);
        }
    }
}
