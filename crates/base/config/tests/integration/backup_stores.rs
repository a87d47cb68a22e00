//! The settings of backup stores, as Zeebe's users have them.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use skep_config::{AzureKeys, BackupStoreConfig, BrokerConfig, ServerSideEncryption, Source};

/// The store with these settings below `zeebe.broker.data.backup`, or why it is refused.
fn store(settings: &[(&str, &str)]) -> Result<BackupStoreConfig, String> {
    let name = |name: &str| format!("ZEEBE_BROKER_DATA_BACKUP_{name}");
    let variables = settings
        .iter()
        .map(|(key, value)| (name(key), (*value).to_owned()));
    let source = Source::new("", "", variables).unwrap();
    assert_eq!(source.warnings(), [""; 0]);
    let config = BrokerConfig::from_source(&source);
    let config = config.map_err(|error| error.to_string())?;
    let shown = format!("{config:?}");
    assert!(!shown.contains("hush"), "{shown}");
    Ok(config.backup.store.unwrap())
}

fn refused(settings: &[(&str, &str)], advice: &str) {
    let error = store(settings).unwrap_err();
    assert!(error.contains(advice), "{settings:?}: {error}");
    assert!(!error.contains("hush"), "{error}");
}

#[test]
fn base_path_of_google_is_cleaned_as_zeebe_does() {
    let with = |path| {
        store(&[
            ("STORE", "gcs"),
            ("GCS_BUCKETNAME", "backups"),
            ("GCS_BASEPATH", path),
        ])
    };
    for (given, expected) in [
        ("", None),
        ("/", None),
        ("/one/", Some("one")),
        ("one/two", Some("one/two")),
    ] {
        let Ok(BackupStoreConfig::Gcs(gcs)) = with(given) else {
            panic!("{given}")
        };
        assert_eq!(gcs.base_path.as_deref(), expected, "{given}");
        assert!(gcs.authenticated);
    }
    assert!(with("//").unwrap_err().contains("more than slashes"));
    refused(&[("STORE", "GCS")], "GCS_BUCKETNAME");
    let auth = [("STORE", "GCS"), ("GCS_BUCKETNAME", "b"), ("GCS_AUTH", "x")];
    refused(&auth, "AUTO or NONE");
}

#[test]
fn an_azure_account_may_be_given_in_several_ways() {
    let container = ("AZURE_BASEPATH", "backups");
    let with = |settings: &[(&str, &str)]| {
        let settings = [&[("STORE", "AZURE"), container], settings].concat();
        match store(&settings) {
            Ok(BackupStoreConfig::Azure(azure)) => azure,
            other => panic!("{other:?}"),
        }
    };
    let key = |azure: &AzureKeys| match azure {
        AzureKeys::Key(key) => key.reveal().to_owned(),
        other => panic!("{other:?}"),
    };
    let connection = "DefaultEndpointsProtocol=https;AccountName=one;AccountKey=hush==;EndpointSuffix=core.windows.net";
    let azure = with(&[("AZURE_CONNECTIONSTRING", connection)]);
    assert_eq!(azure.endpoint, "https://one.blob.core.windows.net");
    assert_eq!(
        (&*azure.account, &*key(&azure.credentials)),
        ("one", "hush==")
    );
    assert!(azure.create_container);

    let names = [("AZURE_ACCOUNTNAME", "one"), ("AZURE_ACCOUNTKEY", "hush")];
    let azure = with(&names);
    assert_eq!(azure.endpoint, "https://one.blob.core.windows.net");
    assert_eq!(key(&azure.credentials), "hush");

    for (endpoint, account) in [
        ("https://one.blob.core.windows.net", "one"),
        ("http://127.0.0.1:10000/two", "two"),
    ] {
        let azure = with(&[
            ("AZURE_ENDPOINT", endpoint),
            ("AZURE_SASTOKEN_TYPE", "service"),
            ("AZURE_SASTOKEN_VALUE", "sig=hush"),
        ]);
        assert_eq!(azure.account, account);
        assert!(matches!(azure.credentials, AzureKeys::Signature(_)));
        let azure = with(&[("AZURE_ENDPOINT", endpoint)]);
        assert_eq!(azure.credentials, AzureKeys::Environment);
    }
    refused(&[("STORE", "AZURE")], "AZURE_BASEPATH");
    refused(&[("STORE", "AZURE"), container], "azure.endpoint");
    let nameless = [("STORE", "AZURE"), container, ("AZURE_ACCOUNTKEY", "hush")];
    refused(&nameless, "azure.accountName");
}

#[test]
fn what_an_s3_server_cannot_do_is_refused_before_it_is_asked() {
    let with = |settings: &[(&'static str, &'static str)]| {
        let s3 = [("STORE", "S3"), ("S3_BUCKETNAME", "b"), ("S3_REGION", "r")];
        [&s3, settings].concat()
    };
    let given = |settings| match store(&with(settings)) {
        Ok(BackupStoreConfig::S3(s3)) => s3,
        other => panic!("{other:?}"),
    };
    let s3 = given(&[
        ("S3_KMSKEYID", "the-key"),
        ("S3_STORAGECLASS", "standard_ia"),
        ("S3_OBJECTLOCKDAYS", "30"),
    ]);
    let of_key = ServerSideEncryption::Kms {
        key_id: Some("the-key".to_owned()),
        dual: false,
    };
    assert_eq!(s3.encryption, Some(of_key));
    assert_eq!(s3.storage_class.as_deref(), Some("STANDARD_IA"));
    let lock = s3.object_lock.unwrap();
    assert_eq!((lock.compliance, lock.days), (false, 30));
    let customer = "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";
    let s3 = given(&[("S3_SSECKEY", customer)]);
    assert!(matches!(
        s3.encryption,
        Some(ServerSideEncryption::Customer(_))
    ));

    refused(&with(&[("S3_STORAGECLASS", "DEEP_ARCHIVE")]), "no archive");
    refused(&with(&[("S3_SSECKEY", "hush")]), "openssl rand");
    refused(&with(&[("S3_SERVERSIDEENCRYPTION", "rot13")]), "aws:kms");
    let both = [("S3_SSECKEY", customer), ("S3_KMSKEYID", "the-key")];
    refused(&with(&both), "remove");
    let endpoint = ("S3_ENDPOINT", "http://s3.example.com");
    refused(&with(&[("S3_SSECKEY", customer), endpoint]), "https://");
}
