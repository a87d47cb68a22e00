//! Creates the container of a store if it is missing, as Zeebe does.

use http::header::CONTENT_LENGTH;
use http::{Method, Request, StatusCode};
use object_store::azure::{AzureAuthorizer, AzureCredentialProvider};
use object_store::client::{HttpRequest, HttpRequestBody, HttpService};
use tokio::sync::OnceCell;

use crate::connect::Connector;

/// A container that is created before its first use.
#[derive(Debug)]
pub(crate) struct Container {
    url: String,
    account: String,
    credentials: AzureCredentialProvider,
    connector: Connector,
    asked: OnceCell<()>,
}

impl Container {
    pub(crate) fn new(
        url: String,
        account: String,
        credentials: AzureCredentialProvider,
        connector: Connector,
    ) -> Self {
        Self {
            url,
            account,
            credentials,
            connector,
            asked: OnceCell::new(),
        }
    }

    /// Asks once for the container to be created. Whoever may not create one may still use it, and
    /// if there is none, the call that needs it says so.
    pub(crate) async fn make_sure(&self) {
        let asked = self.asked.get_or_try_init(|| self.create());
        // After an outage the next call tries again.
        let _ = asked.await;
    }

    async fn create(&self) -> Result<(), ()> {
        let credentials = self.credentials.get_credential().await.map_err(drop)?;
        let mut request = self.request()?;
        AzureAuthorizer::new(&credentials, &self.account)
            .try_authorize(&mut request)
            .map_err(drop)?;
        let answer = self.connector.call(request).await.map_err(drop)?;
        let status = answer.status();
        match status.is_server_error() || status == StatusCode::TOO_MANY_REQUESTS {
            true => Err(()),
            false => Ok(()),
        }
    }

    fn request(&self) -> Result<HttpRequest, ()> {
        let request = Request::builder()
            .method(Method::PUT)
            .uri(format!("{}?restype=container", self.url))
            .header(CONTENT_LENGTH, "0");
        request.body(HttpRequestBody::empty()).map_err(drop)
    }
}
