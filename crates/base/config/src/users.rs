//! Users whose passwords are in the configuration.

use crate::{ConfigError, Secret, Source};

/// A user.
#[derive(Debug, Clone)]
pub struct UserConfig {
    /// The name.
    pub name: String,
    /// The password.
    pub password: Secret,
}

/// Reads a list such as `demo:secret,worker:other`, which must not be empty.
pub(crate) fn listed(source: &Source, key: &str) -> Result<Vec<UserConfig>, ConfigError> {
    let text = source.text(key)?;
    let expected = "users and passwords such as demo:secret,worker:other";
    let user = |one: &str| match one.trim().split_once(':') {
        Some((name, password)) if !name.is_empty() && !password.is_empty() => Ok(UserConfig {
            name: name.to_owned(),
            password: Secret::new(password),
        }),
        _ => Err(source.wrong(key, &text, expected)),
    };
    text.split(',').map(user).collect()
}
