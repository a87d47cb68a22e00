//! Reads the key with which backups are encrypted.

use std::process::{Command, Stdio};

use skep_blob::MasterKey;
use skep_config::BackupKeyConfig;

/// Reads and checks the key. The reason of a failure never has a part of the key.
pub fn read_key(config: &BackupKeyConfig) -> Result<MasterKey, String> {
    let (text, origin) = match config {
        BackupKeyConfig::Given(key) => (key.reveal().to_owned(), "encryption.key".to_owned()),
        BackupKeyConfig::File(path) => {
            let read = std::fs::read_to_string(path);
            let text = read.map_err(|error| {
                format!(
                    "cannot read the key of backups in {}: {error}",
                    path.display()
                )
            })?;
            (text, path.display().to_string())
        }
        BackupKeyConfig::Command(command) => (printed(command)?, format!("'{command}'")),
    };
    MasterKey::parse(&text).map_err(|error| format!("{origin} has no key of backups: {error}"))
}

fn printed(command: &str) -> Result<String, String> {
    let failed = |reason: String| format!("the command '{command}' gives no key: {reason}");
    let mut run = Command::new("sh");
    run.args(["-c", command])
        .stdin(Stdio::null())
        .stderr(Stdio::inherit());
    let output = run.output().map_err(|error| failed(error.to_string()))?;
    if !output.status.success() {
        return Err(failed(format!("it ended with {}", output.status)));
    }
    String::from_utf8(output.stdout).map_err(|_| failed("it printed no text".to_owned()))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use skep_config::Secret;

    use super::*;

    const KEY: &str = "Dw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8PDw8=";

    #[test]
    fn a_key_is_given_or_in_a_file_or_printed() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(file.path(), format!("{KEY}\n")).unwrap();
        let all = [
            BackupKeyConfig::Given(Secret::new(KEY)),
            BackupKeyConfig::File(file.path().to_owned()),
            BackupKeyConfig::Command(format!("cat '{}'", file.path().display())),
        ];
        let ids = all.map(|config| read_key(&config).unwrap().id());
        assert!(ids.iter().all(|id| *id == ids[0]), "{ids:?}");
    }

    #[test]
    fn a_missing_key_is_explained_without_showing_it() {
        let wrong = [
            (BackupKeyConfig::Given(Secret::new("hunter2")), "openssl"),
            (BackupKeyConfig::File("/missing/key".into()), "/missing/key"),
            (BackupKeyConfig::Command("exit 3".to_owned()), "exit 3"),
        ];
        for (config, expected) in wrong {
            let text = read_key(&config).unwrap_err();
            assert!(
                text.contains(expected) && !text.contains("hunter2"),
                "{text}"
            );
        }
    }
}
