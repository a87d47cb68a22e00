//! Where the secrets are to which models refer as `camunda.secrets.NAME`.

use std::path::PathBuf;

use crate::{ConfigError, Source};

const FILES: &str = "camunda.secrets.stores.file.default.path";
const VARIABLES: &str = "camunda.secrets.stores.env.default.prefix";

/// Beginnings of variables that programs read themselves, as Zeebe has them: no secret may be made
/// of their credentials.
const RESERVED: [&str; 20] = [
    "CAMUNDA_",
    "ZEEBE_",
    "SKEP_",
    "OPERATE_",
    "TASKLIST_",
    "OPTIMIZE_",
    "IDENTITY_",
    "ELASTICSEARCH_",
    "OPENSEARCH_",
    "KEYCLOAK_",
    "SPRING_",
    "SERVER_",
    "MANAGEMENT_",
    "LOGGING_",
    "JAVA_",
    "JDK_",
    "AWS_",
    "AZURE_",
    "GOOGLE_",
    "KUBERNETES_",
];

/// The store of secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum SecretStoreConfig {
    /// There is none.
    #[default]
    None,
    /// A directory with a file for each secret.
    Files(PathBuf),
    /// Environment variables whose names begin with this.
    Variables(String),
}

impl SecretStoreConfig {
    pub(crate) fn from_source(source: &Source) -> Result<SecretStoreConfig, ConfigError> {
        let files = source.optional_text(FILES)?;
        let Some(prefix) = source.optional_text(VARIABLES)? else {
            return Ok(files.map_or(SecretStoreConfig::None, |path| {
                SecretStoreConfig::Files(path.into())
            }));
        };
        if files.is_some() {
            let expected = "left out if the secrets are files: there is one store";
            return Err(source.wrong(VARIABLES, &prefix, expected));
        }
        let is_name = prefix.starts_with(|c: char| c.is_ascii_alphabetic())
            && prefix
                .chars()
                .all(|c| c.is_ascii_alphanumeric() || c == '_')
            && prefix.ends_with('_');
        if !is_name {
            let expected = "letters, digits and underscores with an underscore at the end, such as APP_SECRET_";
            return Err(source.wrong(VARIABLES, &prefix, expected));
        }
        let upper = prefix.to_ascii_uppercase();
        if let Some(reserved) = RESERVED.iter().find(|begin| upper.starts_with(*begin)) {
            let expected = format!(
                "a beginning of its own, such as APP_SECRET_: variables that begin with {reserved} are settings"
            );
            return Err(source.wrong(VARIABLES, &prefix, &expected));
        }
        Ok(SecretStoreConfig::Variables(prefix))
    }
}
