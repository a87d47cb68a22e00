//! Signs requests to other AWS services (Signature Version 4), with credentials from the same
//! sources as an S3 store.

use std::error::Error;

use bytes::Bytes;
use http::Request;
use object_store::aws::{AmazonS3Builder, AwsAuthorizer, AwsCredentialProvider};

use crate::connect::{Checksum, Connector};
use crate::profile::Profiles;
use crate::s3::S3Config;
use crate::s3_client::{builder, with_profile};

type Cause = Box<dyn Error + Send + Sync>;

/// The signer for one service in one region.
pub struct AwsSigner {
    credentials: AwsCredentialProvider,
    service: String,
    region: String,
}

impl AwsSigner {
    /// Chooses the source of credentials. Sends no request.
    pub fn new(service: &str, region: &str) -> Result<AwsSigner, Cause> {
        // `object_store` offers its credential providers only as part of a bucket's client.
        let mut config = S3Config::new("unused");
        config.region = Some(region.to_owned());
        config.retries_max = 1;
        let profiles = Profiles::of_environment();
        let environment = with_profile(&config, AmazonS3Builder::from_env(), &profiles)?;
        let connector = Connector::trusting(
            profiles.authorities(),
            config.api_call_timeout,
            Checksum::None,
        )?;
        let client = builder(&config, environment)
            .with_http_connector(connector)
            .build()?;
        Ok(AwsSigner {
            credentials: client.credentials().clone(),
            service: service.to_owned(),
            region: region.to_owned(),
        })
    }

    /// Adds the signature to a request with an absolute URL.
    pub async fn sign(&self, request: Request<Bytes>) -> Result<Request<Bytes>, Cause> {
        let credential = self.credentials.get_credential().await?;
        let body = request.body().clone();
        let mut request = request.map(Into::into);
        AwsAuthorizer::new(&credential, &self.service, &self.region)
            .try_authorize(&mut request, None)?;
        Ok(request.map(|_| body))
    }
}
