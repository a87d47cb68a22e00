//! AWS profiles in `~/.aws/credentials` and `~/.aws/config`: access keys, a web identity, region
//! and endpoint.
//!
//! Profiles that get their keys in other ways (the role of another profile, single sign-on, a
//! process) need AWS' own tools. Such a profile is rejected with a message that says what to do
//! instead, since the machine's role would be another identity.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use antidote::Mutex;
use async_trait::async_trait;
use object_store::CredentialProvider;
use object_store::aws::AwsCredential;

/// Settings with which a profile gets its keys from elsewhere.
const UNSUPPORTED: [&str; 4] = [
    "credential_process",
    "role_arn",
    "sso_session",
    "sso_start_url",
];

/// Why the environment's credentials cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum ProfileError {
    /// The profile gets its keys in a way that needs AWS' own tools.
    #[error(
        "the AWS profile '{profile}' has neither an access key nor a web identity in {files}. Others \
         are not read: put what 'aws configure export-credentials --profile {profile}' prints into the environment, or set \
         s3.accessKey and s3.secretKey"
    )]
    Unsupported {
        /// Its name.
        profile: String,
        /// The files that were read.
        files: String,
    },
    /// The client would ignore the container's credentials, and use the machine's role.
    #[error(
        "AWS_CONTAINER_CREDENTIALS_FULL_URI needs AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE. AWS_CONTAINER_AUTHORIZATION_TOKEN \
         is not read: put the token into a file, or set s3.accessKey and s3.secretKey"
    )]
    ContainerToken,
    /// Only the machine's role is left, and it must not be used.
    #[error(
        "there are no AWS credentials, and AWS_EC2_METADATA_DISABLED forbids asking for the machine's role. Set \
         s3.accessKey and s3.secretKey, AWS_ACCESS_KEY_ID or AWS_PROFILE"
    )]
    MetadataDisabled,
}

/// How a profile gets its keys.
#[derive(Debug)]
pub(crate) enum Identity {
    /// They are written down.
    Keys(Arc<ProfileKeys>),
    /// The security token service gives keys for a token.
    Web {
        token_file: String,
        role_arn: String,
        session_name: Option<String>,
    },
}

/// The keys of a profile. They are read for each request, since tools renew them in the file.
#[derive(Debug)]
pub(crate) struct ProfileKeys {
    profiles: Profiles,
    /// Used while the file is being rewritten.
    last: Mutex<Arc<AwsCredential>>,
}

impl ProfileKeys {
    fn current(&self) -> Arc<AwsCredential> {
        let (keys, mut last) = (self.profiles.keys(), self.last.lock());
        if let Some(keys) = keys {
            *last = Arc::new(keys);
        }
        Arc::clone(&last)
    }
}

#[async_trait]
impl CredentialProvider for ProfileKeys {
    type Credential = AwsCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<AwsCredential>> {
        Ok(self.current())
    }
}

/// The environment's settings for profiles.
#[derive(Debug, Clone, Default)]
pub(crate) struct Profiles {
    /// `AWS_PROFILE`.
    pub(crate) chosen: Option<String>,
    /// `AWS_SHARED_CREDENTIALS_FILE`, or the default path of that file.
    pub(crate) credentials: PathBuf,
    /// `AWS_CONFIG_FILE`, or the default path of that file.
    pub(crate) config: PathBuf,
    /// `AWS_CA_BUNDLE`.
    pub(crate) ca_bundle: Option<String>,
    /// `AWS_EC2_METADATA_DISABLED`.
    pub(crate) is_metadata_disabled: bool,
}

impl Profiles {
    pub(crate) fn of_environment() -> Self {
        let variable = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
        let home = variable("HOME").map_or_else(PathBuf::new, PathBuf::from);
        let file = |name, default| variable(name).map_or_else(|| home.join(default), PathBuf::from);
        Self {
            chosen: variable("AWS_PROFILE"),
            credentials: file("AWS_SHARED_CREDENTIALS_FILE", ".aws/credentials"),
            config: file("AWS_CONFIG_FILE", ".aws/config"),
            ca_bundle: variable("AWS_CA_BUNDLE"),
            is_metadata_disabled: variable("AWS_EC2_METADATA_DISABLED")
                .is_some_and(|value| value.eq_ignore_ascii_case("true")),
        }
    }

    /// The file with the certificate authorities that replace the system's, and what names it.
    pub(crate) fn authorities(&self) -> Option<(PathBuf, &'static str)> {
        match &self.ca_bundle {
            Some(file) => Some((file.into(), "AWS_CA_BUNDLE")),
            None => Some((
                self.setting("ca_bundle")?.into(),
                "the AWS profile's ca_bundle",
            )),
        }
    }

    /// The identity of the selected profile or, without one, of the profile `default`, if it has
    /// any.
    pub(crate) fn identity(&self) -> Result<Option<Identity>, ProfileError> {
        let web_identity = || {
            Some(Identity::Web {
                token_file: self.setting("web_identity_token_file")?,
                role_arn: self.setting("role_arn")?,
                session_name: self.setting("role_session_name"),
            })
        };
        let renewed = |keys| {
            Identity::Keys(Arc::new(ProfileKeys {
                profiles: self.clone(),
                last: Mutex::new(Arc::new(keys)),
            }))
        };
        let identity = self.keys().map(renewed).or_else(web_identity);
        let is_unsupported = || UNSUPPORTED.iter().any(|key| self.anywhere(key).is_some());
        if identity.is_none() && (self.chosen.is_some() || is_unsupported()) {
            return Err(ProfileError::Unsupported {
                profile: self.profile().to_owned(),
                files: format!(
                    "{} or {}",
                    self.credentials.display(),
                    self.config.display()
                ),
            });
        }
        Ok(identity)
    }

    fn keys(&self) -> Option<AwsCredential> {
        let files = [&self.credentials, &self.config];
        files.into_iter().find_map(|file| {
            // Read once, so that all parts are of the same keys.
            let text = text(file);
            let value = |key| value(&text, self.profile(), key);
            Some(AwsCredential {
                key_id: value("aws_access_key_id")?,
                secret_key: value("aws_secret_access_key")?,
                token: value("aws_session_token"),
            })
        })
    }

    fn anywhere(&self, key: &str) -> Option<String> {
        value(&text(&self.credentials), self.profile(), key).or_else(|| self.setting(key))
    }

    /// A setting that is no secret, such as `region`.
    pub(crate) fn setting(&self, key: &str) -> Option<String> {
        value(&text(&self.config), self.profile(), key)
    }

    fn profile(&self) -> &str {
        self.chosen.as_deref().unwrap_or("default")
    }
}

/// An unreadable file has no settings.
fn text(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap_or_default()
}

/// The value of a setting in the section of a profile, `[name]` or `[profile name]`.
fn value(text: &str, profile: &str, key: &str) -> Option<String> {
    let mut is_ours = false;
    let mut found = None;
    for line in text.lines().map(str::trim) {
        if let Some(section) = line.strip_prefix('[') {
            let name = section.split(']').next().unwrap_or_default().trim();
            let name = name.strip_prefix("profile ").unwrap_or(name);
            is_ours = name.trim().trim_matches('"') == profile;
        } else if let Some((name, value)) = line.split_once('=')
            && is_ours
            && name.trim().eq_ignore_ascii_case(key)
        {
            found = Some(value.trim().to_owned()).filter(|value| !value.is_empty());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn profiles(directory: &Path, chosen: Option<&str>) -> Profiles {
        Profiles {
            chosen: chosen.map(str::to_owned),
            credentials: directory.join("credentials"),
            config: directory.join("config"),
            ..Profiles::default()
        }
    }

    #[test]
    fn keys_that_a_profile_has_are_read_and_others_are_refused() {
        let directory = tempfile::tempdir().unwrap();
        let credentials = "[default]\naws_access_key_id = A\naws_secret_access_key=a=/+\n\n\
             [backup]\n# of last year\naws_access_key_id=B\naws_secret_access_key=b\naws_session_token=t\n";
        let config = "[profile old]\naws_access_key_id=C\naws_secret_access_key=c\n[profile sso]\nsso_session=x\n\
             [profile pod]\nregion = eu-north-1\nrole_arn = arn:r\nweb_identity_token_file = /token\n";
        std::fs::write(directory.path().join("credentials"), credentials).unwrap();
        std::fs::write(directory.path().join("config"), config).unwrap();
        for (chosen, key, secret, token) in [
            (None, "A", "a=/+", None),
            (Some("backup"), "B", "b", Some("t")),
            (Some("old"), "C", "c", None),
        ] {
            let identity = profiles(directory.path(), chosen).identity().unwrap();
            let Some(Identity::Keys(keys)) = identity else {
                panic!("{chosen:?}: {identity:?}");
            };
            let keys = keys.current();
            assert_eq!((&*keys.key_id, &*keys.secret_key), (key, secret));
            assert_eq!(keys.token.as_deref(), token);
        }
        let refused = profiles(directory.path(), Some("sso"))
            .identity()
            .unwrap_err();
        assert!(refused.to_string().contains("'sso'"), "{refused}");
        let pod = profiles(directory.path(), Some("pod"));
        assert_eq!(pod.setting("region").as_deref(), Some("eu-north-1"));
        let identity = pod.identity().unwrap();
        assert!(
            matches!(&identity, Some(Identity::Web { token_file, role_arn, .. })
                if (&**token_file, &**role_arn) == ("/token", "arn:r")),
            "{identity:?}"
        );
        let nowhere = profiles(&directory.path().join("nowhere"), None);
        assert!(nowhere.identity().unwrap().is_none());
    }

    #[test]
    fn renewed_keys_are_used_and_a_half_written_file_is_not() {
        let directory = tempfile::tempdir().unwrap();
        let write = |text: &str| std::fs::write(directory.path().join("credentials"), text);
        let with = |id| format!("[default]\naws_access_key_id={id}\naws_secret_access_key=s\n");
        write(&with("FIRST")).unwrap();
        let Ok(Some(Identity::Keys(keys))) = profiles(directory.path(), None).identity() else {
            panic!("the profile has keys");
        };
        for text in [&with("SECOND"), "[default]\n"] {
            write(text).unwrap();
            assert_eq!(keys.current().key_id, "SECOND");
        }
        write("[default]\ncredential_process=helper\n").unwrap();
        assert!(profiles(directory.path(), None).identity().is_err());
    }
}
