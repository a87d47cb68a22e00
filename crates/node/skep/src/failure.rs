//! The failure of a command: a message and an exit code.

use std::fmt;
use std::process::ExitCode;

use skep_backup::RestoreError;

use crate::text;

/// The way out of a refusal for missing or wrong credentials.
pub const CREDENTIALS: &str = "Set CAMUNDA_BASIC_AUTH_USERNAME and CAMUNDA_BASIC_AUTH_PASSWORD, or see 'skep help connection'";

/// Exit codes, as documented in docs/reference/exit-codes.md. Restore adds its own from 10 on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Code {
    /// A bug in Skep or an unexpected error.
    Internal,
    /// The command line or the configuration is wrong; clap uses the same number.
    Usage,
    /// The broker cannot start: data directory, port, backup store.
    Start,
    /// The gateway, the management API or the store cannot be reached.
    Unreachable,
    /// The requested object does not exist.
    NotFound,
    /// The server understood the request and rejected it.
    Refused,
    /// The backup has failed and will not be completed.
    BackupFailed,
    /// Verification found damage.
    Damaged,
    /// The operation did not finish within the time limit.
    TimedOut,
    /// An exit code of a restore.
    Restore(u8),
}

impl Code {
    fn number(self) -> u8 {
        match self {
            Code::Internal => 1,
            Code::Usage => 2,
            Code::Start => 3,
            Code::Unreachable => 4,
            Code::NotFound => 5,
            Code::Refused => 6,
            Code::BackupFailed => 7,
            Code::Damaged => 8,
            Code::TimedOut => 9,
            Code::Restore(code) => code,
        }
    }
}

/// Why a command failed, and what the user can do.
#[derive(Debug)]
pub struct Failure {
    code: Code,
    message: String,
}

impl Failure {
    /// A failure with its message.
    pub fn new(code: Code, message: impl Into<String>) -> Failure {
        Failure {
            code,
            message: message.into(),
        }
    }

    /// Reports the message once: in the log if logging has started, otherwise on standard error.
    pub fn report(&self) {
        // The message may quote text from other systems.
        let message = text::lines(&self.message);
        if tracing::dispatcher::has_been_set() {
            tracing::error!(exit_code = self.code.number(), "{message}");
        } else {
            eprintln!("error: {message}");
        }
    }

    /// The kind of failure.
    pub fn code(&self) -> Code {
        self.code
    }

    /// The process's exit code.
    pub fn exit_code(&self) -> ExitCode {
        ExitCode::from(self.code.number())
    }
}

/// The reason of a rejection, without the prefix that the gateway adds for Zeebe's clients.
pub fn rejection_reason(message: &str) -> &str {
    let reason = || {
        let (_, code) = message
            .strip_prefix("Command '")?
            .split_once("' rejected with code '")?;
        Some(code.split_once("': ")?.1)
    };
    reason().unwrap_or(message)
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl From<skep_config::ConfigError> for Failure {
    fn from(error: skep_config::ConfigError) -> Failure {
        Failure::new(Code::Usage, error.to_string())
    }
}

impl From<skep_backup_service::SetupError> for Failure {
    fn from(error: skep_backup_service::SetupError) -> Failure {
        skep_broker::BrokerError::from(error).into()
    }
}

impl From<skep_broker::BrokerError> for Failure {
    fn from(error: skep_broker::BrokerError) -> Failure {
        let code = match error {
            skep_broker::BrokerError::Backups(skep_backup_service::SetupError::Setting {
                ..
            })
            | skep_broker::BrokerError::Membership(_)
            | skep_broker::BrokerError::Exporter(skep_broker::StartError::Argument { .. }) => {
                Code::Usage
            }
            skep_broker::BrokerError::Standby(skep_broker::StandbyError::Restore(error)) => {
                return error.into();
            }
            _ => Code::Start,
        };
        Failure::new(code, error.to_string())
    }
}

impl From<RestoreError> for Failure {
    fn from(error: RestoreError) -> Failure {
        Failure::new(Code::Restore(error.exit_code()), error.to_string())
    }
}
