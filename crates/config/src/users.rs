//! Users with passwords, in Skep's notation and in Camunda's.

use std::collections::BTreeMap;

use crate::names::{squashed, variable_of};
use crate::patterns::INITIAL_USERS;
use crate::source::Origin;
use crate::{ConfigError, Secret, Source};

/// The members of Camunda's role `admin`, as the id of a setting.
pub(crate) const ADMINISTRATORS: &str = "camundasecurityinitializationdefaultrolesadminusers";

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

/// Reads Camunda's list, which may be empty.
pub(crate) fn initial(source: &Source) -> Result<Vec<UserConfig>, ConfigError> {
    let prefix = squashed(INITIAL_USERS);
    let mut settings = source.settings();
    settings.retain(|one| one.id.starts_with(&prefix));
    // As in Spring, users in the environment replace those of the file.
    if settings
        .iter()
        .any(|one| one.origin == Origin::Environment && one.id.ends_with("username"))
    {
        settings.retain(|one| one.origin == Origin::Environment);
    }
    let invalid = |what: &str| {
        let variable = variable_of(INITIAL_USERS);
        ConfigError::Incomplete(format!(
            "{what} is invalid: each element of {INITIAL_USERS} needs a username without a colon and a password ({variable}_0_USERNAME, {variable}_0_PASSWORD)."
        ))
    };
    let mut users: BTreeMap<&str, (String, String)> = BTreeMap::new();
    for setting in &settings {
        let rest = &setting.id[prefix.len()..];
        let (index, field) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        let (name, password) = users.entry(index).or_default();
        match field {
            "username" => *name = source.resolve(INITIAL_USERS, &setting.raw)?,
            "password" => *password = source.resolve(INITIAL_USERS, &setting.raw)?,
            "name" | "email" => {}
            _ => return Err(invalid(&setting.name)),
        }
    }
    let users = users.into_iter().map(|(index, (name, password))| {
        if name.is_empty() || name.contains(':') || password.is_empty() {
            return Err(invalid(&format!("{INITIAL_USERS}[{index}]")));
        }
        let password = Secret::new(&password);
        Ok(UserConfig { name, password })
    });
    users.collect()
}

/// Whether Camunda would give every user full access, as Skep does.
pub(crate) fn are_all_administrators(source: &Source) -> Result<bool, ConfigError> {
    let settings = source.settings();
    let lists = settings
        .iter()
        .filter(|one| one.id.starts_with(ADMINISTRATORS));
    let names: Vec<&str> = lists
        .flat_map(|one| one.value.split(','))
        .map(str::trim)
        .collect();
    let users = initial(source)?;
    Ok(!users.is_empty() && users.iter().all(|user| names.contains(&user.name.as_str())))
}
