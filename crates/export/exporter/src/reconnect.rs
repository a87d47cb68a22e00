//! The one rule by which all sinks reconnect.
//!
//! Servers and load balancers close idle and old connections, and nothing polls an idle one, so only
//! its next use shows that. This is no failure of the sink, and must raise no warning or condition.

/// Sends a request, and once more if its connection has ended, which `request` must then replace.
///
/// # Errors
/// Those of the last attempt.
pub fn with_reconnect<T, E>(
    is_disconnect: impl FnOnce(&E) -> bool,
    mut request: impl FnMut() -> Result<T, E>,
) -> Result<T, E> {
    request().or_else(|error| match is_disconnect(&error) {
        true => request(),
        false => Err(error),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_disconnect_is_repeated_and_only_once() {
        for (answers, expected) in [
            ([Err("closed"), Ok(2), Ok(3)], Ok(2)),
            ([Err("closed"), Err("closed"), Ok(3)], Err("closed")),
            ([Err("timeout"), Ok(2), Ok(3)], Err("timeout")),
        ] {
            let mut answers = answers.into_iter();
            let request = || answers.next().expect("there are enough");
            assert_eq!(with_reconnect(|it| *it == "closed", request), expected);
        }
    }
}
