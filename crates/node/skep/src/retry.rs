//! Repeats calls while a partition may have no leader.

use std::time::Duration;

use tokio::time::{Instant, sleep};
use tonic::{Code, Response, Status};

/// Long enough for several elections.
const TIMEOUT: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(100);

/// The outcome of a repeated call.
#[derive(Debug)]
pub struct Answered<T> {
    /// The last response.
    pub result: Result<T, Status>,
    /// Whether an earlier attempt may have been executed although its response was lost.
    pub maybe_before: bool,
}

/// Repeats a call while its partition has no leader, loses it during the call, or is overloaded.
pub async fn with_retries<T>(
    call: impl AsyncFnMut() -> Result<Response<T>, Status>,
) -> Answered<T> {
    let mut call = call;
    let deadline = Instant::now() + TIMEOUT;
    let mut maybe_before = false;
    loop {
        let status = match call().await {
            Ok(answer) => {
                return Answered {
                    result: Ok(answer.into_inner()),
                    maybe_before,
                };
            }
            Err(status) => status,
        };
        // UNAVAILABLE is also the code of this program's own broken connection.
        let lost = matches!(status.code(), Code::Aborted | Code::Unavailable);
        let refused = status.code() == Code::ResourceExhausted;
        if !(lost || refused) || Instant::now() >= deadline {
            return Answered {
                result: Err(status),
                maybe_before,
            };
        }
        maybe_before |= lost;
        sleep(PAUSE).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Responds with these codes in order, then always with the last one.
    async fn answered(codes: &[Code]) -> (Answered<()>, usize) {
        let mut calls = 0;
        let answered = with_retries(async || {
            let code = codes[calls.min(codes.len() - 1)];
            calls += 1;
            match code {
                Code::Ok => Ok(Response::new(())),
                code => Err(Status::new(code, "")),
            }
        })
        .await;
        (answered, calls)
    }

    #[tokio::test(start_paused = true)]
    async fn only_transient_failures_are_retried() {
        let (answer, calls) = answered(&[Code::ResourceExhausted, Code::Ok]).await;
        assert!(answer.result.is_ok() && !answer.maybe_before && calls == 2);
        let (answer, calls) = answered(&[Code::Aborted, Code::NotFound]).await;
        assert_eq!(
            answer.result.map_err(|status| status.code()),
            Err(Code::NotFound)
        );
        assert!(answer.maybe_before && calls == 2);
        let (answer, calls) = answered(&[Code::InvalidArgument]).await;
        assert!(answer.result.is_err() && !answer.maybe_before && calls == 1);
    }

    #[tokio::test(start_paused = true)]
    async fn retries_end_after_a_limit() {
        let (answer, calls) = answered(&[Code::Unavailable]).await;
        assert_eq!(
            answer.result.map_err(|status| status.code()),
            Err(Code::Unavailable)
        );
        assert_eq!(calls, 301);
    }
}
