//! Counts large responses against the memory budget until their connections have written them.

use std::sync::Arc;

use axum::body::{Body, Bytes, HttpBody, to_bytes};
use axum::response::Response;
use skep_gateway::failure::Failure;
use skep_system::memory::{LARGE_BYTES, Pool};

use super::Problem;

/// Counts a response that is in memory as a whole. One to a read is refused if there is no room.
///
/// # Errors
/// The refusal.
pub async fn count(
    pool: &Arc<Pool>,
    response: Response,
    is_read: bool,
) -> Result<Response, Problem> {
    let size = response.body().size_hint().exact().unwrap_or(0) as usize;
    if size < LARGE_BYTES {
        return Ok(response);
    }
    if is_read {
        pool.admit_read(size).map_err(Failure::Memory)?;
    }
    let (head, body) = response.into_parts();
    let body = to_bytes(body, size).await;
    let body = body.map_err(|error| Failure::Unexpected(error.to_string()))?;
    let body = Bytes::from_owner(pool.count_unsent(body));
    Ok(Response::from_parts(head, Body::from(body)))
}

#[cfg(test)]
mod tests {
    use axum::http::StatusCode;
    use skep_system::memory::{BUDGET_BYTES_MIN, Budget};

    use super::*;

    #[tokio::test]
    async fn unsent_responses_refuse_large_reads_but_no_result_of_a_command() {
        let pool = Budget(BUDGET_BYTES_MIN).client_pool();
        let respond = async |bytes, is_read| {
            let response = Response::new(Body::from(vec![0; bytes]));
            let counted = count(&pool, response, is_read).await;
            counted.map_err(|problem| problem.status())
        };
        let first = respond(20 << 20, true).await;
        assert!(first.is_ok() && pool.used() == 20 << 20);
        let refused = respond(1 << 20, true).await.err();
        assert_eq!(refused, Some(StatusCode::SERVICE_UNAVAILABLE));
        assert!(respond(100, true).await.is_ok() && respond(1 << 20, false).await.is_ok());
        drop(first);
        assert_eq!(pool.used(), 0);
    }
}
