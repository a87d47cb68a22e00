//! Failures, in words for the operator.

use std::error::Error as _;
use std::time::Duration;

use crate::certificate;

/// Why the database has not done something. No variant contains the password.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The stored checkpoint is not the expected one.
    #[error("another writer has changed the position")]
    Conflict,
    /// The outcome of the statement is unknown.
    #[error("no answer within {0:?}")]
    Timeout(Duration),
    /// The connection has failed, or the server has refused a statement.
    #[error("{}", describe(.0))]
    Driver(#[from] tokio_postgres::Error),
    /// The database or a setting needs the operator's attention.
    #[error("{0}")]
    Unusable(String),
}

impl Error {
    /// Whether the server refuses a value: SQLSTATE "data exception" or "program limit exceeded".
    pub fn is_about_value(&self) -> bool {
        let Error::Driver(error) = self else {
            return false;
        };
        let code = error.code().map_or("", |state| state.code());
        code.starts_with("22") || code.starts_with("54")
    }
}

/// The reason of a failed handshake.
pub(crate) fn tls_cause(error: &tokio_postgres::Error) -> Option<&rustls::Error> {
    let cause = error.source()?.downcast_ref::<std::io::Error>()?;
    cause.get_ref()?.downcast_ref()
}

pub(crate) fn describe(error: &tokio_postgres::Error) -> String {
    match (error.as_db_error(), error.source()) {
        // Without the detail, which quotes whole rows.
        (Some(error), _) => format!(
            "{:.500} (SQLSTATE {})",
            error.message(),
            error.code().code()
        ),
        (None, Some(cause)) => match tls_cause(error).and_then(certificate::advice) {
            Some(advice) => format!("{error}: {cause}. {advice}"),
            None => format!("{error}: {cause}"),
        },
        (None, None) => error.to_string(),
    }
}
