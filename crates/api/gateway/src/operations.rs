//! The gateway's access to the admin service of the brokers.

use std::fmt::Debug;
use std::sync::Arc;

use futures::future::BoxFuture;
use skep_admin::{Admin, RequestError};
use skep_protocol::{FeatureLevel, NodeId};
use tonic::Code;

use crate::failure::Failure;

/// The operators' side of the cluster's brokers.
pub trait Operations: Debug + Send + Sync + 'static {
    /// The admin service of one broker, or of any if it does not matter which.
    fn admin(&self, broker: Option<NodeId>) -> Arc<dyn Admin>;

    /// The audit log for its operations.
    fn auditor(&self) -> Option<&dyn skep_admin::audit::Auditor> {
        None
    }

    /// The id of the last completed purge, if one is known.
    fn last_purge(&self) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async { None })
    }

    /// The feature level of the cluster, if it is known.
    fn feature_level(&self) -> Option<FeatureLevel> {
        None
    }
}

/// The failure of a command that only test mode allows, as an error of the admin service.
pub fn request_error(failure: Failure) -> RequestError {
    let kind = match failure.code() {
        Code::FailedPrecondition | Code::AlreadyExists => RequestError::Forbidden,
        Code::InvalidArgument => RequestError::Invalid,
        Code::NotFound => RequestError::NotFound,
        Code::ResourceExhausted => RequestError::Exhausted,
        Code::Unavailable => RequestError::Unavailable,
        Code::Aborted => RequestError::Lost,
        Code::DeadlineExceeded => RequestError::Timeout,
        _ => RequestError::Failed,
    };
    kind(failure.text())
}
