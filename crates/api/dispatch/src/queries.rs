//! The gateway's interface to the indexes of the partitions.

use futures::future::BoxFuture;
use skep_protocol::PartitionId;
use skep_query::{Answer, Question};
use thiserror::Error;

/// The indexes of the cluster's partitions: what runs and has run.
pub trait Queries: Send + Sync + 'static {
    /// Asks the index of a partition. The answer contains what was committed when the question
    /// arrived, unless the index is further behind than a client would wait for.
    fn ask<'a>(
        &'a self,
        partition: PartitionId,
        question: &'a Question,
    ) -> BoxFuture<'a, Result<Answer, QueryError>>;
}

/// Why a question is not answered.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum QueryError {
    /// The brokers keep no index.
    #[error(
        "The brokers keep no index of what runs and has run. Switch it on with zeebe.broker.index.enabled"
    )]
    Disabled,
    /// No index of the partition can answer at present.
    #[error("{0}")]
    Unavailable(String),
    /// The question itself cannot be answered.
    #[error("{0}")]
    Refused(String),
}
