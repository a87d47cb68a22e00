//! Where secrets are: in a directory with a file for each, as Kubernetes mounts them, or in
//! environment variables.
//!
//! **Invariant**: a tenant's secrets are where no shared name leads, so neither a missing setting
//! nor an earlier release can expose them.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{ErrorKind, Read as _};
use std::path::{Path, PathBuf};

use crate::limits::{
    SECRET_BYTES_MAX, SECRET_NAME_CHARS_MAX, SECRET_READING_PAUSE, SECRET_READINGS_MAX,
    SECRETS_LISTED_MAX,
};

/// The subdirectory that has a directory for each tenant.
const TENANT_DIRECTORY: &str = "tenants";
/// What the variables of tenants begin with. No store may have such a prefix.
const TENANT_PREFIX: &str = "SKEP_TENANT_";

/// The store of secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum SecretStore {
    /// There are no secrets.
    #[default]
    None,
    /// A directory with a file for each secret.
    Files(PathBuf),
    /// Environment variables whose names begin with this.
    Variables(String),
}

/// The value of a secret. It can't be shown.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretValue(String);

impl SecretValue {
    /// The text, for whoever gets it.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl std::fmt::Debug for SecretValue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("***")
    }
}

/// Why there is no value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NoSecret {
    /// There is no secret with this name.
    NotFound,
    /// No secret can have this name.
    Invalid,
    /// There is one, but it can't be read.
    Unreadable,
}

type Found = Result<SecretValue, NoSecret>;

impl SecretStore {
    /// The secrets with these names: the tenant's own, or else the shared ones. One that can't be
    /// read is tried again for a while.
    pub async fn read(
        &self,
        tenant: Option<&str>,
        names: BTreeSet<String>,
    ) -> BTreeMap<String, Found> {
        let mut found = BTreeMap::new();
        let mut wanted = names;
        for attempt in 1..=SECRET_READINGS_MAX {
            found.extend(self.read_once(tenant, std::mem::take(&mut wanted)).await);
            let unreadable = found
                .iter()
                .filter(|(_, one)| **one == Err(NoSecret::Unreadable));
            wanted = unreadable.map(|(name, _)| name.clone()).collect();
            if wanted.is_empty() || attempt == SECRET_READINGS_MAX {
                break;
            }
            tokio::time::sleep(SECRET_READING_PAUSE * attempt).await;
        }
        found
    }

    async fn read_once(
        &self,
        tenant: Option<&str>,
        names: BTreeSet<String>,
    ) -> Vec<(String, Found)> {
        let store = self.clone();
        let own = self.of_tenant(tenant);
        let all_of = move || {
            let read = |name: String| {
                let value = match own.value(&name, &store) {
                    Err(NoSecret::NotFound) => store.value(&name, &store),
                    own => own,
                };
                (name, value)
            };
            names.into_iter().map(read).collect()
        };
        match self {
            // The others are in memory.
            SecretStore::Files(_) => {
                let read = tokio::task::spawn_blocking(all_of).await;
                // The runtime ends, and with it whoever asks.
                read.unwrap_or_default()
            }
            _ => all_of(),
        }
    }

    /// The part of the store that only this tenant can read.
    fn of_tenant(&self, tenant: Option<&str>) -> SecretStore {
        match (self, tenant) {
            (SecretStore::None, _) | (_, None | Some("." | "..")) => SecretStore::None,
            (SecretStore::Files(directory), Some(tenant)) => {
                SecretStore::Files(directory.join(TENANT_DIRECTORY).join(tenant))
            }
            (SecretStore::Variables(prefix), Some(tenant)) => {
                SecretStore::Variables(format!("{TENANT_PREFIX}{tenant}_{prefix}"))
            }
        }
    }

    /// A secret in this part of the `whole` store.
    fn value(&self, name: &str, whole: &SecretStore) -> Found {
        if !is_possible(name) {
            return Err(NoSecret::Invalid);
        }
        match (self, whole) {
            (SecretStore::Files(directory), SecretStore::Files(root)) => {
                file(root, &directory.join(name))
            }
            (SecretStore::None | SecretStore::Files(_), _) => Err(NoSecret::NotFound),
            (SecretStore::Variables(prefix), _) => match std::env::var(format!("{prefix}{name}")) {
                Ok(value) if !value.is_empty() => Ok(SecretValue(value)),
                Ok(_) | Err(std::env::VarError::NotPresent) => Err(NoSecret::NotFound),
                Err(std::env::VarError::NotUnicode(_)) => Err(NoSecret::Unreadable),
            },
        }
    }

    /// The names of all secrets that clients can ask for, in order.
    pub async fn names(&self, tenant: Option<&str>) -> std::io::Result<Vec<String>> {
        let (store, own) = (self.clone(), self.of_tenant(tenant));
        let listed = tokio::task::spawn_blocking(move || match own.list() {
            Err(error) if is_absent(&error) => store.list(),
            own => Ok([own?, store.list()?].concat()),
        });
        let mut names = listed.await.map_err(std::io::Error::other)??;
        names.sort_unstable();
        names.dedup();
        Ok(names)
    }

    fn list(&self) -> std::io::Result<Vec<String>> {
        let names: Vec<String> = match self {
            SecretStore::None => Vec::new(),
            SecretStore::Files(directory) => {
                let entries = std::fs::read_dir(directory)?.filter_map(Result::ok);
                let files = entries.filter(|entry| entry.path().is_file());
                let names = files.filter_map(|file| file.file_name().into_string().ok());
                names
                    .filter(|name| is_referable(name))
                    .take(SECRETS_LISTED_MAX)
                    .collect()
            }
            SecretStore::Variables(prefix) => {
                let variables = std::env::vars_os().filter(|(_, value)| !value.is_empty());
                let names = variables.filter_map(|(name, _)| {
                    let name = name.into_string().ok()?;
                    name.strip_prefix(prefix).map(str::to_owned)
                });
                names.filter(|name| is_referable(name)).collect()
            }
        };
        Ok(names)
    }
}

/// Whether a secret can have this name in a model. It never leads out of the directory.
fn is_possible(name: &str) -> bool {
    let is_long = name.chars().count() > SECRET_NAME_CHARS_MAX;
    let is_path = name.contains(['/', '\\', '\0', '=']) || name.starts_with('.');
    !name.is_empty() && !is_long && !is_path
}

/// Whether clients can refer to a secret with this name.
pub fn is_referable(name: &str) -> bool {
    let is_known = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    is_possible(name) && name.chars().all(is_known)
}

fn is_absent(error: &std::io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
}

/// Reads a file, whose last line break does not count. Links may lead to other files of the
/// directory, as in Kubernetes, but not elsewhere.
fn file(directory: &Path, path: &Path) -> Found {
    let failed = |error: std::io::Error| match is_absent(&error) {
        true => NoSecret::NotFound,
        false => NoSecret::Unreadable,
    };
    let path = path.canonicalize().map_err(failed)?;
    let inside = directory.canonicalize().map_err(failed)?;
    if !path.starts_with(inside) || !path.is_file() {
        return Err(NoSecret::NotFound);
    }
    let file = std::fs::File::open(&path).map_err(failed)?;
    let mut text = String::new();
    let mut part = file.take(SECRET_BYTES_MAX + 1);
    part.read_to_string(&mut text).map_err(failed)?;
    if text.len() as u64 > SECRET_BYTES_MAX {
        return Err(NoSecret::Unreadable);
    }
    if text.ends_with('\n') {
        text.pop();
        if text.ends_with('\r') {
            text.pop();
        }
    }
    Ok(SecretValue(text))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(all: &[&str]) -> BTreeSet<String> {
        all.iter().map(|name| (*name).to_owned()).collect()
    }

    #[tokio::test]
    async fn files_are_secrets_and_nothing_outside_is() {
        let directory = tempfile::tempdir().unwrap();
        let (inside, outside) = (
            directory.path().join("secrets"),
            directory.path().join("out"),
        );
        std::fs::create_dir_all(inside.join("..data")).unwrap();
        std::fs::write(&outside, "no").unwrap();
        std::fs::write(inside.join("plain"), "a b\n\n").unwrap();
        std::fs::write(inside.join("tls.crt"), "c").unwrap();
        std::fs::write(inside.join("..data/mounted"), "m").unwrap();
        std::os::unix::fs::symlink("..data/mounted", inside.join("mounted")).unwrap();
        std::os::unix::fs::symlink(&outside, inside.join("escaped")).unwrap();
        std::fs::create_dir(inside.join("folder")).unwrap();
        let store = SecretStore::Files(inside);
        let asked = [
            "plain", "tls.crt", "mounted", "escaped", "folder", "gone", "../out", "..data", "",
        ];
        let read = store.read(None, names(&asked)).await;
        let shown = |name: &str| match &read[name] {
            Ok(value) => value.reveal().to_owned(),
            Err(error) => format!("{error:?}"),
        };
        let expected = [
            "a b\n", "c", "m", "NotFound", "NotFound", "NotFound", "Invalid", "Invalid", "Invalid",
        ];
        assert_eq!(asked.map(shown), expected);
        assert_eq!(
            store.names(None).await.unwrap(),
            ["escaped", "mounted", "plain"]
        );
        assert!(!format!("{read:?}").contains("a b"));
    }

    #[tokio::test]
    async fn tenant_reads_its_own_secrets_before_shared_ones() {
        let directory = tempfile::tempdir().unwrap();
        std::fs::create_dir_all(directory.path().join("tenants/north")).unwrap();
        for path in ["A", "tenants/north/A", "tenants/north/B"] {
            std::fs::write(directory.path().join(path), path).unwrap();
        }
        let store = SecretStore::Files(directory.path().to_owned());
        for (tenant, expected) in [
            (Some("north"), &["tenants/north/A", "tenants/north/B"][..]),
            (Some("south"), &["A"]),
            (Some("."), &["A"]),
            (None, &["A"]),
        ] {
            let read = store
                .read(tenant, names(&["A", "B", "../north/B", "tenants/north/B"]))
                .await;
            let values: Vec<_> = read.values().flatten().map(SecretValue::reveal).collect();
            assert_eq!(values, expected);
            assert_eq!(store.names(tenant).await.unwrap().len(), expected.len());
        }
    }

    #[tokio::test]
    async fn variables_with_the_prefix_are_secrets() {
        // Cargo sets it for every test.
        let store = SecretStore::Variables("CARGO_PKG_".to_owned());
        let read = store.read(None, names(&["NAME", "name", "NOTHING"])).await;
        assert_eq!(read["NAME"].as_ref().unwrap().reveal(), "skep-gateway");
        assert_eq!(read["name"], Err(NoSecret::NotFound));
        assert_eq!(read["NOTHING"], Err(NoSecret::NotFound));
        assert!(
            store
                .names(None)
                .await
                .unwrap()
                .contains(&"NAME".to_owned())
        );
    }
}
