//! What differs between the clouds in words: names, and advice for the errors that an operator can
//! end.

/// Whose protocol a store speaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Provider {
    /// S3, of AWS or compatible with it.
    S3,
    /// Google Cloud Storage.
    Gcs,
    /// Azure Blob Storage.
    Azure,
}

impl Provider {
    /// The configuration key with the address of the store.
    pub(crate) fn endpoint_key(self) -> &'static str {
        match self {
            Self::S3 => "s3.endpoint",
            Self::Gcs => "gcs.host",
            Self::Azure => "azure.endpoint",
        }
    }

    /// What to do if there are no credentials to ask the store with.
    pub(crate) fn missing_credentials(self) -> &'static str {
        match self {
            Self::S3 => {
                "no credentials could be had: set s3.accessKey and s3.secretKey, or correct what the AWS_ variables name"
            }
            Self::Gcs => {
                "no credentials could be had: set GOOGLE_APPLICATION_CREDENTIALS to the key file of a service account, or give this machine or pod one"
            }
            Self::Azure => {
                "no credentials could be had: set azure.accountKey or azure.sasToken.value, or give this machine or pod an identity"
            }
        }
    }

    /// What to do if the store does not answer in time.
    pub(crate) fn slow(self) -> &'static str {
        match self {
            Self::S3 => "if it is merely slow, raise s3.apiCallTimeout",
            Self::Gcs | Self::Azure => "",
        }
    }

    /// What an operator can do about an error with this code; empty if the code says it all.
    pub(crate) fn advice(self, code: &str) -> &'static str {
        match (self, code) {
            (Self::S3, "NoSuchBucket") => "create the bucket, or correct s3.bucketName",
            (Self::Gcs, "NoSuchBucket") => "create the bucket, or correct gcs.bucketName",
            (Self::Azure, "ContainerNotFound") => {
                "create the container, set azure.createContainer to true, or correct azure.basePath"
            }
            (_, "PermanentRedirect") => "the bucket is in another region; correct s3.region",
            (_, "RequestTimeTooSkewed") => "set this machine's clock",
            (Self::Azure, "AuthenticationFailed") => {
                "check the key or token, when it expires, and this machine's clock"
            }
            (Self::Azure, "AuthorizationPermissionMismatch") => {
                "give the identity the role Storage Blob Data Contributor"
            }
            (Self::Azure, "AuthorizationFailure") => {
                "the account's firewall may not let this machine in"
            }
            (_, code) if is_full(code) => {
                "the store is full; delete backups that nobody needs, or raise the quota"
            }
            (_, code) if wants_bucket_in_host(code) => {
                "this store expects the bucket in the host name; set s3.forcePathStyleAccess to false"
            }
            _ => "",
        }
    }
}

/// Servers use different names: `QuotaExceeded`, `XMinioStorageFull`, `InsufficientStorage`.
pub(crate) fn is_full(code: &str) -> bool {
    ["Quota", "StorageFull", "InsufficientStorage"]
        .iter()
        .any(|part| code.contains(part))
}

/// `SecondLevelDomainForbidden` of Alibaba, and similar codes.
pub(crate) fn wants_bucket_in_host(code: &str) -> bool {
    code.ends_with("DomainForbidden") || code == "InvalidPathAccess"
}
