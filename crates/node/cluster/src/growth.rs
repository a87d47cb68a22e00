//! Asks partition 1 to count added partitions (docs/internals/growth.md).
//!
//! **Absent on purpose**: the copy of the global state, which the partitions continue by themselves.

use std::sync::Arc;

use skep_admin::RequestError;

use crate::router::Router;

/// Begins the growth to `count` partitions, unless it has begun. Returns whether all partitions,
/// old and new, have confirmed it. It may be called any number of times, on any node.
///
/// # Errors
/// If partition 1 does not answer or refuses, as it does during a purge. The call can be repeated.
pub async fn advance(router: &Arc<Router>, count: u32) -> Result<bool, RequestError> {
    skep_gateway::scale_up(&**router, count).await
}
