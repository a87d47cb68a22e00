//! Why a request failed, and its [`Outcome`]. gRPC and the REST API answer the same texts.

use prost::Message;
use skep_auth::Denied;
use skep_dispatch::BrokerError;
use skep_protocol::access::Forbidden;
use skep_protocol::{Command, Intent, PartitionId, Rejection, RejectionType, Tenant};
use thiserror::Error;
use tonic::{Code, Status};

use crate::documents::DocumentError;
use crate::limits::{STATUS_CAUSE_BYTES_MAX, STATUS_CAUSES_MAX, STATUS_TEXT_BYTES_MAX};
use crate::outcome::{Doubt, Fault, Obstacle, Outcome};

/// Why a client's request failed.
#[derive(Debug, Error)]
pub enum Failure {
    /// The engine rejected the command.
    #[error(
        "Command '{}' rejected with code '{}': {}",
        .intent.name(), .rejection.rejection_type.name(), .rejection.reason
    )]
    Rejected {
        /// What was asked.
        intent: Intent,
        /// The engine's answer.
        rejection: Rejection,
    },
    /// The request itself is invalid.
    #[error("{0}")]
    Invalid(String),
    /// The caller has no valid credentials.
    #[error("{0}")]
    Denied(Denied),
    /// The caller lacks a permission or a tenant.
    #[error(transparent)]
    Forbidden(#[from] Forbidden),
    /// The caller's rights may have been revoked without this gateway's knowledge.
    #[error(
        "Expected to check the caller's permissions, but no partition has recently confirmed the users and authorizations; try again later"
    )]
    StaleDirectory,
    /// Partition 1 has a change that can revoke rights, but other partitions may not.
    #[error(
        "{outcome}, but not confirmed by {}. A gateway that reaches no other partition may grant the earlier rights until the change arrives there, which needs no further request. Repeat the request to check",
        list(.partitions)
    )]
    UnconfirmedRevocation {
        /// What partition 1 has done.
        outcome: String,
        /// The partitions that have not acknowledged it.
        partitions: Vec<PartitionId>,
    },
    /// The tenant has exceeded this rate limit.
    #[error(
        "Tenant '{0}' has exceeded its rate limit of {1} per second (camunda.security.multiTenancy.rateLimit); try again later"
    )]
    TenantRate(Tenant, u32),
    /// The caller's rights were revoked while it waited for this instance.
    #[error(
        "Process instance {0} has completed, but its result is withheld, because the caller's access was revoked"
    )]
    ResultWithheld(i64),
    /// A broker answered with neither an event nor a rejection.
    #[error("{0}")]
    Broker(BrokerError),
    /// The command had not been accepted by a leader when the time was over.
    #[error("{0}. Nothing was executed; try again")]
    Undelivered(String),
    /// There was no answer in time.
    #[error("Time out between gateway and broker: {0}")]
    TimedOut(String),
    /// The partition is not in the topology. This is whatever number the key contains.
    #[error(
        "Expected to execute command on partition {0}, but either it does not exist, or the gateway is not yet aware of it"
    )]
    UnknownPartition(i64),
    /// All replicas of the partition are switched off.
    #[error("The partition {0} is currently INACTIVE with no leader.")]
    InactivePartition(PartitionId),
    /// Nothing is known about the cluster yet.
    #[error(
        "Expected to pick partition for request, but no topology available; retry once the gateway knows the brokers"
    )]
    NoTopology,
    /// No partition accepted the command, for these reasons.
    #[error("{PARTITIONS_EXHAUSTED}{}", .0.first().map_or_else(String::new, |cause| format!(". Cause: {cause}")))]
    PartitionsExhausted(Vec<BrokerError>),
    /// No partition had jobs of this type, and one refused to look.
    #[error(
        "Expected to activate jobs of type '{0}', but no jobs available and at least one broker returned \
         'RESOURCE_EXHAUSTED'. Please try again later."
    )]
    ActivationExhausted(String),
    /// The request does not fit into the memory budget.
    #[error("{0}")]
    Memory(skep_system::memory::Exhausted),
    /// All connections for long polls are in use.
    #[error(
        "There are no jobs, and too many long polls are open to wait for some. Try again later, use gRPC, or raise the gateway's limit of open files"
    )]
    TooManyPolls,
    /// The gateway stops, and ends a wait for jobs.
    #[error("The gateway is shutting down")]
    Stopping,
    /// The gateway stops before the request has its answer.
    #[error(
        "The gateway shut down before the answer arrived; the request may or may not have been executed"
    )]
    Abandoned,
    /// An internal failure of the gateway.
    #[error("Unexpected error occurred during the request processing: {0}")]
    Unexpected(String),
}

impl Failure {
    /// A broker's answer does not match the command.
    pub fn unexpected_answer(command: &str, answer: &Command) -> Failure {
        Failure::Unexpected(format!(
            "{command} was answered by {} {}",
            answer.intent.value_type().name(),
            answer.intent.name()
        ))
    }

    /// Replaces one type of rejection by another, by which clients of gRPC have always known it.
    #[must_use]
    pub fn known_as(mut self, found: RejectionType, known: RejectionType) -> Failure {
        if let Failure::Rejected { rejection, .. } = &mut self
            && rejection.rejection_type == found
        {
            rejection.rejection_type = known;
        }
        self
    }

    /// What the request has done. No arm is a default, so each new failure needs this decision.
    pub fn outcome(&self) -> Outcome {
        use Outcome::{Final, NotExecuted, Unknown};
        match self {
            Failure::Rejected { rejection, .. } => match rejection.rejection_type {
                // An oversized command would fail again in the same way.
                RejectionType::InvalidArgument | RejectionType::ExceededBatchRecordSize => {
                    Final(Fault::InvalidArgument)
                }
                RejectionType::NotFound => Final(Fault::NotFound),
                RejectionType::AlreadyExists => Final(Fault::AlreadyExists),
                RejectionType::InvalidState => Final(Fault::InvalidState),
                RejectionType::ProcessingError => Final(Fault::Internal),
                RejectionType::Forbidden => Final(Fault::Forbidden),
                RejectionType::ResourceExhausted => NotExecuted(Obstacle::Exhausted),
            },
            Failure::Broker(error) => Outcome::from(error),
            Failure::Invalid(_) => Final(Fault::InvalidArgument),
            Failure::Denied(Denied::TooOften) => NotExecuted(Obstacle::SignInLimit),
            Failure::Denied(denied) if denied.is_unavailable() => {
                NotExecuted(Obstacle::Unavailable)
            }
            Failure::Denied(_) => Final(Fault::Unauthenticated),
            Failure::Forbidden(_) => Final(Fault::Forbidden),
            // PERMISSION_DENIED would say that the command had no effect.
            Failure::ResultWithheld(_) => Final(Fault::InvalidState),
            Failure::TimedOut(_) => Unknown(Doubt::TimedOut),
            Failure::UnconfirmedRevocation { .. } | Failure::Abandoned => {
                Unknown(Doubt::Interrupted)
            }
            Failure::UnknownPartition(_)
            | Failure::InactivePartition(_)
            | Failure::Undelivered(_)
            | Failure::NoTopology
            | Failure::StaleDirectory
            | Failure::Stopping => NotExecuted(Obstacle::Unavailable),
            Failure::PartitionsExhausted(_)
            | Failure::TenantRate(..)
            | Failure::Memory(_)
            | Failure::TooManyPolls
            | Failure::ActivationExhausted(_) => NotExecuted(Obstacle::Exhausted),
            Failure::Unexpected(_) => Final(Fault::Internal),
        }
    }

    /// The code by which gRPC clients know the failure.
    pub fn code(&self) -> Code {
        self.outcome().statuses().0
    }

    /// The text for clients, short enough for the trailers that they accept.
    pub fn text(&self) -> String {
        cut(self.to_string(), STATUS_TEXT_BYTES_MAX)
    }
}

impl From<&BrokerError> for Outcome {
    fn from(error: &BrokerError) -> Outcome {
        match error {
            BrokerError::PartitionLeaderMismatch { .. }
            | BrokerError::Unavailable { .. }
            | BrokerError::NotActive { .. }
            | BrokerError::FeatureLevel { .. } => Outcome::NotExecuted(Obstacle::Unavailable),
            BrokerError::ResourceExhausted { .. } => Outcome::NotExecuted(Obstacle::Exhausted),
            BrokerError::ConnectionLost { .. } => Outcome::Unknown(Doubt::Interrupted),
            BrokerError::Timeout => Outcome::Unknown(Doubt::TimedOut),
            BrokerError::MalformedRequest { .. } => Outcome::Final(Fault::InvalidArgument),
            BrokerError::ProcessNotFound { .. } => Outcome::Final(Fault::NotFound),
            BrokerError::Internal { .. } => Outcome::Final(Fault::Internal),
        }
    }
}

impl From<BrokerError> for Failure {
    fn from(error: BrokerError) -> Failure {
        match error {
            BrokerError::Timeout => Failure::TimedOut(error.to_string()),
            error => Failure::Broker(error),
        }
    }
}

impl From<DocumentError> for Failure {
    fn from(error: DocumentError) -> Failure {
        Failure::Invalid(error.to_string())
    }
}

impl From<&Failure> for Status {
    fn from(failure: &Failure) -> Status {
        let Failure::PartitionsExhausted(causes) = failure else {
            return Status::new(failure.code(), failure.text());
        };
        let details = RpcStatus {
            code: failure.code() as i32,
            message: failure.text(),
            details: causes.iter().take(STATUS_CAUSES_MAX).map(cause).collect(),
        };
        let encoded = details.encode_to_vec().into();
        Status::with_details(failure.code(), details.message, encoded)
    }
}

impl From<Failure> for Status {
    fn from(failure: Failure) -> Status {
        Status::from(&failure)
    }
}

const PARTITIONS_EXHAUSTED: &str = "Expected to execute the command on one of the partitions, but all failed; there are \
                                    no more partitions available to retry. Please try again. If the error persists \
                                    contact your zeebe operator";

/// `google.rpc.Status`, which clients look for in the details.
#[derive(Clone, PartialEq, prost::Message)]
struct RpcStatus {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<Any>,
}

/// `google.protobuf.Any`.
#[derive(Clone, PartialEq, prost::Message)]
struct Any {
    #[prost(string, tag = "1")]
    type_url: String,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

fn list(partitions: &[PartitionId]) -> String {
    let ids: Vec<String> = partitions.iter().map(ToString::to_string).collect();
    let plural = if ids.len() == 1 { "" } else { "s" };
    format!("partition{plural} {}", ids.join(", "))
}

fn cause(error: &BrokerError) -> Any {
    let failure = Failure::from(error.clone());
    let packed = RpcStatus {
        code: failure.code() as i32,
        message: cut(failure.to_string(), STATUS_CAUSE_BYTES_MAX),
        details: Vec::new(),
    };
    Any {
        type_url: "type.googleapis.com/google.rpc.Status".to_owned(),
        value: packed.encode_to_vec(),
    }
}

/// Shortens a text so that it takes at most `bytes_max` bytes in the trailers, where each byte of a
/// special character is written as three.
fn cut(mut text: String, bytes_max: usize) -> String {
    const MARK: &str = "...";
    // Most texts are short enough even if every byte is tripled.
    if text.len() * 3 <= bytes_max {
        return text;
    }
    let mut encoded = 0;
    let mut keep = 0;
    for (at, char) in text.char_indices() {
        encoded += if plain(char) { 1 } else { 3 * char.len_utf8() };
        if encoded > bytes_max {
            text.truncate(keep);
            text.push_str(MARK);
            return text;
        }
        if encoded + MARK.len() <= bytes_max {
            keep = at + char.len_utf8();
        }
    }
    text
}

/// Whether the transport sends the character unescaped; if in doubt, `false`.
fn plain(char: char) -> bool {
    char.is_ascii_alphanumeric()
        || matches!(
            char,
            '.' | ',' | ':' | ';' | '-' | '_' | '/' | '\'' | '(' | ')' | '[' | ']'
        )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_that_fits_is_left_alone() {
        assert_eq!(cut("short enough".to_owned(), 64), "short enough");
        let text = "a".repeat(64);
        assert_eq!(cut(text.clone(), 64), text);
    }

    #[test]
    fn a_text_that_does_not_fit_is_cut_at_a_character() {
        assert_eq!(cut("a".repeat(65), 64), format!("{}...", "a".repeat(61)));
        // Each character takes six bytes in the trailers: ten of them and the mark fit into 64.
        assert_eq!(cut("ü".repeat(11), 64), format!("{}...", "ü".repeat(10)));
    }
}
