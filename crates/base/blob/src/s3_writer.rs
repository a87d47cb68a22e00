//! The headers of an S3 write: checksum, Object Lock retention and storage class.
//!
//! Invariant: the client gets every header before it signs the request. AWS rejects a request with
//! an unsigned `Content-MD5` or `x-amz-…` header.
//!
//! `object_store` signs a client's default headers but has no per-request headers, so each write
//! gets its own client. That only copies settings: connections and credentials are shared.
//!
//! The checksum is `Content-MD5`, because several S3-compatible servers reject `x-amz-checksum-…`
//! or do not accept it for Object Lock. It is sent even without a configured retention, since the
//! bucket may have a default one.

use std::time::SystemTime;

use http::{HeaderMap, HeaderValue};
use object_store::ClientOptions;
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};

use crate::connect::{CONTENT_MD5, content_md5};
use crate::{CHUNKS, ObjectLock, S3Config};

/// AWS bills smaller objects of these classes as if they had [`BILLED_BYTES_MIN`].
const CLASSES_WITH_MINIMUM: [&str; 3] = ["STANDARD_IA", "ONEZONE_IA", "GLACIER_IR"];
const BILLED_BYTES_MIN: usize = 128 * 1024;

/// Creates the clients for writes.
pub(crate) struct S3Writer {
    builder: AmazonS3Builder,
    sends_md5: bool,
    storage_class: Option<String>,
    pub(crate) lock: Option<ObjectLock>,
    /// Whether server-side encryption is configured.
    pub(crate) encrypts: bool,
}

impl S3Writer {
    /// `builder` must already have the shared connections and credentials.
    pub(crate) fn new(config: &S3Config, builder: AmazonS3Builder) -> Self {
        let other_checksum = builder.get_config_value(&AmazonS3ConfigKey::Checksum);
        // Directory buckets (S3 Express) do not support MD5.
        let express = builder.get_config_value(&AmazonS3ConfigKey::S3Express);
        let express = express.unwrap_or_default().to_ascii_lowercase();
        let is_express = ["1", "true", "on", "yes", "y"].contains(&express.as_str());
        Self {
            builder,
            sends_md5: other_checksum.is_none() && !is_express,
            storage_class: config.storage_class.clone(),
            lock: config.lock,
            encrypts: config.encryption.is_some(),
        }
    }

    /// The client that writes `body`; `None` if the write needs no additional header.
    pub(crate) fn client(&self, body: &[u8]) -> object_store::Result<Option<AmazonS3>> {
        let mut headers = HeaderMap::<HeaderValue>::new();
        if self.sends_md5 {
            headers.insert(CONTENT_MD5, content_md5(body));
        }
        if let Some(lock) = &self.lock {
            headers.extend(lock.headers(SystemTime::now()));
        }
        if headers.is_empty() {
            return Ok(None);
        }
        let options = ClientOptions::new()
            .with_allow_http(true)
            .with_default_headers(headers);
        let builder = self.builder.clone().with_client_options(options);
        builder.build().map(Some)
    }

    /// The storage class of an object. Small and short-lived objects keep the bucket's default,
    /// because cheaper classes bill a minimum size and duration.
    pub(crate) fn storage_class(&self, path: &str, size: usize) -> Option<&str> {
        let class = self.storage_class.as_deref()?;
        let is_chunk = path.split('/').any(|segment| segment == CHUNKS);
        let too_small = size < BILLED_BYTES_MIN && CLASSES_WITH_MINIMUM.contains(&class);
        (is_chunk && !too_small).then_some(class)
    }
}
