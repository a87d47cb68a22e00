//! Creates the client of an S3 store from the configuration and, for missing settings, from the
//! `AWS_…` variables and the profile in AWS' files.
//!
//! The configuration takes precedence over all variables, and these over the profile. If the bucket is part of the host name,
//! `object_store` expects the endpoint of the bucket itself, so the bucket is added to the endpoint
//! first.

use std::str::FromStr;
use std::sync::Arc;

use object_store::StaticCredentialProvider;
use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey, AwsCredential, AwsCredentialProvider};

use crate::cloud::Clients;
use crate::connect::{Checksum, Connector, retries};
use crate::credentials::Asked;
use crate::profile::{Identity, ProfileError, Profiles};
use crate::s3::{Credentials, S3Config, S3Encryption};
use crate::s3_writer::S3Writer;

/// The client for this process, and a second one that deletes one object per request. They share
/// their connections.
pub(crate) fn clients(
    config: &S3Config,
    profiles: &Profiles,
) -> Result<object_store::Result<Clients>, ProfileError> {
    let mut environment = AmazonS3Builder::from_env();
    // The library knows this variable only by a name of its own.
    if let Ok(endpoint) = std::env::var("AWS_EC2_METADATA_SERVICE_ENDPOINT")
        && !endpoint.is_empty()
    {
        environment = environment.with_metadata_endpoint(endpoint.trim_end_matches('/'));
    }
    let environment = with_profile(config, environment, profiles)?;
    let connector = Connector::trusting(
        profiles.authorities(),
        config.api_call_timeout,
        Checksum::None,
    );
    Ok(connector.and_then(|connector| clients_with(config, environment, connector)))
}

fn clients_with(
    config: &S3Config,
    environment: AmazonS3Builder,
    connector: Connector,
) -> object_store::Result<Clients> {
    let builder = builder(config, environment).with_http_connector(connector);
    let credentials: AwsCredentialProvider = Asked::new(builder.clone().build()?.credentials());
    let builder = builder.with_credentials(credentials);
    let single = builder.clone().with_disable_bulk_delete(true).build()?;
    Ok(Clients {
        client: Arc::new(builder.clone().build()?),
        single: Some(Arc::new(single)),
        s3_writer: Some(Arc::new(S3Writer::new(config, builder))),
    })
}

/// Adds what a profile says to the environment, unless it or the configuration says otherwise.
pub(crate) fn with_profile(
    config: &S3Config,
    mut environment: AmazonS3Builder,
    profiles: &Profiles,
) -> Result<AmazonS3Builder, ProfileError> {
    let has = |environment: &AmazonS3Builder, keys: &[AmazonS3ConfigKey]| {
        let mut keys = keys.iter();
        keys.any(|key| environment.get_config_value(key).is_some())
    };
    for (setting, key, others) in [
        ("region", AmazonS3ConfigKey::Region, &[][..]),
        (
            "endpoint_url",
            AmazonS3ConfigKey::Endpoint,
            &[AmazonS3ConfigKey::S3Endpoint][..],
        ),
    ] {
        if !has(&environment, &[key])
            && !has(&environment, others)
            && let Some(value) = profiles.setting(setting)
        {
            environment = environment.with_config(key, value);
        }
    }
    let others = [
        AmazonS3ConfigKey::AccessKeyId,
        AmazonS3ConfigKey::WebIdentityTokenFile,
    ];
    if config.credentials != Credentials::Environment || has(&environment, &others) {
        return Ok(environment);
    }
    Ok(match profiles.identity()? {
        // The client falls back to the machine's role in silence.
        None => match [
            AmazonS3ConfigKey::ContainerCredentialsRelativeUri,
            AmazonS3ConfigKey::ContainerCredentialsFullUri,
            AmazonS3ConfigKey::ContainerAuthorizationTokenFile,
        ]
        .map(|key| has(&environment, &[key]))
        {
            [false, true, false] => return Err(ProfileError::ContainerToken),
            [false, false, _] if profiles.is_metadata_disabled => {
                return Err(ProfileError::MetadataDisabled);
            }
            _ => environment,
        },
        Some(Identity::Keys(keys)) => environment.with_credentials(keys),
        Some(Identity::Web {
            token_file,
            role_arn,
            session_name,
        }) => {
            let session_name = session_name.unwrap_or_else(|| "skep".to_owned());
            environment
                .with_config(AmazonS3ConfigKey::WebIdentityTokenFile, token_file)
                .with_config(AmazonS3ConfigKey::RoleArn, role_arn)
                .with_config(AmazonS3ConfigKey::RoleSessionName, session_name)
        }
    })
}

/// The client without its connections; `environment` contains the settings from the variables.
pub(crate) fn builder(config: &S3Config, environment: AmazonS3Builder) -> AmazonS3Builder {
    let mut builder = environment
        .with_bucket_name(&config.bucket)
        .with_allow_http(true)
        .with_retry(retries(config.api_call_timeout, config.retries_max));
    if let Some(encryption) = &config.encryption {
        builder = encrypted(builder, encryption);
    }
    if let Some(region) = &config.region {
        builder = builder.with_region(region);
    }
    if let Credentials::Given {
        access_key,
        secret_key,
    } = &config.credentials
    {
        // All keys are replaced together: a session token from the environment belongs to the
        // environment's keys.
        let credential = AwsCredential {
            key_id: access_key.clone(),
            secret_key: secret_key.clone(),
            token: None,
        };
        builder = builder.with_credentials(Arc::new(StaticCredentialProvider::new(credential)));
    }
    with_place_of_bucket(config, builder)
}

/// The client's names for the kinds of encryption are the values of the header.
fn encrypted(builder: AmazonS3Builder, encryption: &S3Encryption) -> AmazonS3Builder {
    let set = |builder: AmazonS3Builder, key: &str, value: &str| {
        let key = AmazonS3ConfigKey::from_str(key).expect("the client has this key");
        builder.with_config(key, value)
    };
    let kind = match encryption {
        S3Encryption::Store => "AES256",
        S3Encryption::Kms { dual: false, .. } => "aws:kms",
        S3Encryption::Kms { dual: true, .. } => "aws:kms:dsse",
        S3Encryption::Customer(_) => "sse-c",
    };
    let builder = set(builder, "aws_server_side_encryption", kind);
    match encryption {
        S3Encryption::Kms {
            key_id: Some(id), ..
        } => set(builder, "aws_sse_kms_key_id", id),
        S3Encryption::Customer(key) => set(builder, "aws_sse_customer_key_base64", key),
        _ => builder,
    }
}

/// Selects whether the bucket is in the path or in the host name, with the matching endpoint.
fn with_place_of_bucket(config: &S3Config, builder: AmazonS3Builder) -> AmazonS3Builder {
    let of_environment = || {
        builder
            .get_config_value(&AmazonS3ConfigKey::S3Endpoint)
            .or_else(|| builder.get_config_value(&AmazonS3ConfigKey::Endpoint))
    };
    let Some(endpoint) = config.endpoint.clone().or_else(of_environment) else {
        return builder.with_virtual_hosted_style_request(!config.path_style);
    };
    let endpoint = endpoint.trim_end_matches('/');
    let of_bucket = if config.path_style {
        None
    } else {
        endpoint_of_bucket(endpoint, &config.bucket)
    };
    builder
        .with_virtual_hosted_style_request(of_bucket.is_some())
        // The client prefers this setting to the general endpoint, whatever the source of that is.
        .with_config(
            AmazonS3ConfigKey::S3Endpoint,
            of_bucket.unwrap_or_else(|| endpoint.to_owned()),
        )
}

/// The endpoint with the bucket in its host name, unless it is there already. `None` for an IP
/// address, which cannot contain a bucket.
fn endpoint_of_bucket(endpoint: &str, bucket: &str) -> Option<String> {
    let mut url = url::Url::parse(endpoint).ok()?;
    let host = url.domain()?;
    if !host.starts_with(&format!("{bucket}.")) {
        url.set_host(Some(&format!("{bucket}.{host}"))).ok()?;
    }
    Some(url.as_str().trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "a test may panic")]

    use std::sync::Mutex;

    use async_trait::async_trait;
    use object_store::client::{
        HttpClient, HttpConnector, HttpError, HttpRequest, HttpResponse, HttpService,
    };
    use object_store::path::Path;
    use object_store::{ClientOptions, ObjectStoreExt};
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    use super::*;
    use crate::testkit::S3Checker;

    /// A network that records every request and answers it with success.
    #[derive(Debug, Clone, Default)]
    struct Network(Arc<Mutex<Vec<Sent>>>);

    #[derive(Debug, Clone)]
    struct Sent {
        url: String,
        token: bool,
        authorization: String,
    }

    impl HttpConnector for Network {
        fn connect(&self, _: &ClientOptions) -> object_store::Result<HttpClient> {
            Ok(HttpClient::new(self.clone()))
        }
    }

    #[async_trait]
    impl HttpService for Network {
        async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
            let header = |name| request.headers().get(name);
            let authorization = header("authorization").map(|value| value.to_str().unwrap());
            self.0.lock().unwrap().push(Sent {
                url: request.uri().to_string(),
                token: header("x-amz-security-token").is_some(),
                authorization: authorization.unwrap_or_default().to_owned(),
            });
            let answer = http::Response::builder().header("etag", "1");
            Ok(answer.body(String::new().into()).unwrap())
        }
    }

    /// The request for one put.
    async fn put(config: &S3Config, environment: AmazonS3Builder) -> Sent {
        let network = Network::default();
        let client = builder(config, environment)
            .with_http_connector(network.clone())
            .build()
            .unwrap();
        client.put(&Path::from("a/b"), "x".into()).await.unwrap();
        let sent = network.0.lock().unwrap();
        assert_eq!(sent.len(), 1);
        sent[0].clone()
    }

    fn config(path_style: bool, endpoint: Option<&str>) -> S3Config {
        S3Config {
            endpoint: endpoint.map(str::to_owned),
            path_style,
            credentials: Credentials::Given {
                access_key: "ours".to_owned(),
                secret_key: "secret".to_owned(),
            },
            ..S3Config::new("backups")
        }
    }

    #[tokio::test]
    async fn the_bucket_is_in_the_path_or_in_the_host_name() {
        for (path_style, endpoint, expected) in [
            (
                true,
                "https://s3.example.com",
                "https://s3.example.com/backups/a/b",
            ),
            (
                false,
                "https://s3.example.com",
                "https://backups.s3.example.com/a/b",
            ),
            (
                false,
                "http://s3.example.com:9000/",
                "http://backups.s3.example.com:9000/a/b",
            ),
            (
                false,
                "https://backups.s3.example.com",
                "https://backups.s3.example.com/a/b",
            ),
            // An IP address, so the bucket cannot be part of it.
            (
                false,
                "http://10.0.0.1:9000",
                "http://10.0.0.1:9000/backups/a/b",
            ),
            (false, "http://[::1]:9000", "http://[::1]:9000/backups/a/b"),
        ] {
            let config = config(path_style, Some(endpoint));
            let sent = put(&config, AmazonS3Builder::new()).await;
            assert_eq!(sent.url, expected, "{endpoint}, path style {path_style}");
        }
    }

    #[tokio::test]
    async fn configured_endpoint_overrides_the_one_of_the_environment() {
        for key in [AmazonS3ConfigKey::Endpoint, AmazonS3ConfigKey::S3Endpoint] {
            let environment =
                || AmazonS3Builder::new().with_config(key, "https://s3.elsewhere.com");
            let sent = put(&config(false, None), environment()).await;
            assert_eq!(sent.url, "https://backups.s3.elsewhere.com/a/b", "{key:?}");
            let sent = put(&config(true, None), environment()).await;
            assert_eq!(sent.url, "https://s3.elsewhere.com/backups/a/b", "{key:?}");
            let configured = config(true, Some("https://s3.example.com"));
            let sent = put(&configured, environment()).await;
            assert_eq!(sent.url, "https://s3.example.com/backups/a/b", "{key:?}");
        }
    }

    #[tokio::test]
    async fn region_gives_the_address_when_no_endpoint_is_set() {
        for (path_style, expected) in [
            (false, "https://backups.s3.eu-north-1.amazonaws.com/a/b"),
            (true, "https://s3.eu-north-1.amazonaws.com/backups/a/b"),
        ] {
            let config = S3Config {
                region: Some("eu-north-1".to_owned()),
                ..config(path_style, None)
            };
            let sent = put(&config, AmazonS3Builder::new()).await;
            assert_eq!(sent.url, expected);
        }
    }

    #[tokio::test]
    async fn a_session_token_goes_with_the_keys_that_it_belongs_to() {
        let environment = || {
            AmazonS3Builder::new()
                .with_access_key_id("theirs")
                .with_secret_access_key("secret")
                .with_token("token")
        };
        let given = config(true, Some("https://s3.example.com"));
        let sent = put(&given, environment()).await;
        assert!(!sent.token, "{sent:?}");
        assert!(sent.authorization.contains("Credential=ours/"), "{sent:?}");
        let of_environment = S3Config {
            credentials: Credentials::Environment,
            ..given
        };
        let sent = put(&of_environment, environment()).await;
        assert!(sent.token, "{sent:?}");
        assert!(
            sent.authorization.contains("Credential=theirs/"),
            "{sent:?}"
        );
    }

    #[tokio::test]
    async fn the_keys_of_a_profile_sign_where_there_are_no_others() {
        let directory = tempfile::tempdir().unwrap();
        let credentials = directory.path().join("credentials");
        let text = "[backup]\naws_access_key_id=profiles\naws_secret_access_key=secret\n";
        std::fs::write(&credentials, text).unwrap();
        let profiles = Profiles {
            chosen: Some("backup".to_owned()),
            config: directory.path().join("config"),
            credentials,
            ..Profiles::default()
        };
        let given = config(true, Some("https://s3.example.com"));
        let of_environment = S3Config {
            credentials: Credentials::Environment,
            ..given.clone()
        };
        let variables = AmazonS3Builder::new()
            .with_access_key_id("theirs")
            .with_secret_access_key("secret");
        for (config, environment, signs) in [
            (&of_environment, AmazonS3Builder::new(), "profiles"),
            (&of_environment, variables.clone(), "theirs"),
            (&given, variables, "ours"),
        ] {
            let environment = with_profile(config, environment, &profiles).unwrap();
            let sent = put(config, environment).await;
            let expected = format!("Credential={signs}/");
            assert!(sent.authorization.contains(&expected), "{sent:?}");
        }
    }

    #[test]
    fn the_role_of_the_machine_never_replaces_other_settings() {
        use AmazonS3ConfigKey::{ContainerAuthorizationTokenFile, ContainerCredentialsFullUri};
        let given = config(true, Some("http://127.0.0.1"));
        let of_environment = S3Config {
            credentials: Credentials::Environment,
            ..given.clone()
        };
        let profiles = Profiles {
            is_metadata_disabled: true,
            ..Profiles::default()
        };
        let refusal = |config, environment| with_profile(config, environment, &profiles).err();
        let none = AmazonS3Builder::new();
        let container = (none.clone()).with_config(ContainerCredentialsFullUri, "http://127.0.0.1");
        let complete = (container.clone()).with_config(ContainerAuthorizationTokenFile, "token");
        assert!(refusal(&given, none.clone()).is_none());
        assert!(refusal(&of_environment, complete).is_none());
        let refused = [none, container].map(|environment| refusal(&of_environment, environment));
        assert!(
            matches!(
                refused,
                [
                    Some(ProfileError::MetadataDisabled),
                    Some(ProfileError::ContainerToken)
                ]
            ),
            "{refused:?}"
        );
    }

    #[test]
    fn a_ca_bundle_that_cannot_be_read_is_refused_by_name() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("config");
        std::fs::write(&file, "[default]\nca_bundle = /missing/profile.pem\n").unwrap();
        for (variable, used) in [(None, "profile.pem"), (Some("/missing/set.pem"), "set.pem")] {
            let profiles = Profiles {
                config: file.clone(),
                ca_bundle: variable.map(str::to_owned),
                ..Profiles::default()
            };
            let opened = clients(&config(true, Some("https://127.0.0.1")), &profiles).unwrap();
            let refusal = opened.err().unwrap().to_string();
            assert!(
                refusal.contains("AWS_CA_BUNDLE") && refusal.contains(used),
                "{refusal}"
            );
        }
    }

    #[test]
    fn md5_is_left_out_for_another_checksum_and_for_s3_express() {
        let config = config(true, Some("http://127.0.0.1"));
        for environment in [
            AmazonS3Builder::new().with_config(AmazonS3ConfigKey::Checksum, "SHA256"),
            AmazonS3Builder::new().with_config(AmazonS3ConfigKey::S3Express, "TRUE"),
        ] {
            let writer = S3Writer::new(&config, builder(&config, environment));
            assert!(writer.client(b"x").unwrap().is_none());
        }
    }

    /// Answers as the security token service and as S3; returns its address and the heads of all
    /// requests.
    async fn token_service() -> (String, Arc<Mutex<Vec<String>>>) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = format!("http://{}", listener.local_addr().unwrap());
        let heads = Arc::new(Mutex::new(Vec::new()));
        let seen = Arc::clone(&heads);
        tokio::spawn(async move {
            loop {
                let (mut connection, _) = listener.accept().await.unwrap();
                let mut head = Vec::new();
                while !head.windows(4).any(|bytes| bytes == b"\r\n\r\n") {
                    assert!(connection.read_buf(&mut head).await.unwrap() > 0);
                }
                let head = String::from_utf8(head).unwrap();
                let body = match head.starts_with("POST") {
                    true => {
                        "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>\
                         <AccessKeyId>temporary</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>\
                         <Expiration>2999-01-01T00:00:00Z</Expiration></Credentials></AssumeRoleWithWebIdentityResult>\
                         </AssumeRoleWithWebIdentityResponse>"
                    }
                    false => "",
                };
                seen.lock().unwrap().push(head);
                let length = body.len();
                let answer = format!(
                    "HTTP/1.1 200 OK\r\netag: \"1\"\r\nlast-modified: Sun, 06 Nov 1994 08:49:37 GMT\r\n\
                     connection: close\r\ncontent-length: {length}\r\n\r\n{body}"
                );
                connection.write_all(answer.as_bytes()).await.unwrap();
            }
        });
        (address, heads)
    }

    #[tokio::test]
    async fn a_web_identity_is_exchanged_for_keys() {
        let (address, heads) = token_service().await;
        let port = address.rsplit(':').next().unwrap().parse().unwrap();
        let checker = S3Checker::start(port).unwrap();
        let directory = tempfile::tempdir().unwrap();
        let token = directory.path().join("token");
        std::fs::write(&token, "the-token").unwrap();
        let token = token.to_str().unwrap();
        let config = S3Config {
            credentials: Credentials::Environment,
            ..config(true, Some(&checker.endpoint()))
        };
        let service = AmazonS3Builder::new().with_config(AmazonS3ConfigKey::StsEndpoint, &address);
        let variables = service
            .clone()
            .with_config(AmazonS3ConfigKey::WebIdentityTokenFile, token)
            .with_config(AmazonS3ConfigKey::RoleArn, "arn:role");
        let files = directory.path().join("config");
        let text = format!("[default]\nrole_arn=arn:role\nweb_identity_token_file={token}\n");
        std::fs::write(&files, text).unwrap();
        let profiles = Profiles {
            credentials: directory.path().join("credentials"),
            config: files,
            ..Profiles::default()
        };
        for environment in [variables, service] {
            let environment = with_profile(&config, environment, &profiles).unwrap();
            let connector = Connector::of_store(config.api_call_timeout, Checksum::None);
            let clients = clients_with(&config, environment, connector.unwrap()).unwrap();
            // The clients of all writes share the temporary keys.
            let writer = clients.s3_writer.unwrap();
            for path in ["a", "b"] {
                let client = writer.client(b"x").unwrap().unwrap();
                client.put(&Path::from(path), "x".into()).await.unwrap();
            }
            let heads = std::mem::take(&mut *heads.lock().unwrap());
            let [asked, _, written] = &heads[..] else {
                panic!("{heads:?}");
            };
            assert!(asked.contains("WebIdentityToken=the-token"), "{asked}");
            assert!(written.contains("Credential=temporary/"), "{written}");
        }
    }
}
