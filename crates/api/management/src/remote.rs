//! Both ends of a typed admin request between nodes: `docs/internals/formats/node-message.md`.

use std::sync::Arc;

use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use serde_json::json;
use skep_admin::{Admin, Reply, Request, RequestError, Response};

use crate::admission::least_timeout;
use crate::endpoints::{Endpoint, Exposure};
use crate::link::{ANSWER_BYTES_MAX, Answered, Asked, Link, TOO_LONG};
use crate::responses::NOTHING;

/// Marks an envelope as a typed request, in version 1 of the format.
const TARGET: &str = "/admin/1";

const UNTYPED: &str = "The broker does not accept this request from a gateway of an earlier release. Send it to a broker, or upgrade the gateway";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Call {
    request: Request,
    #[serde(skip_serializing_if = "Option::is_none")]
    endpoint: Option<Endpoint>,
}

/// The admin service of another node.
pub struct Remote {
    /// The connection to it.
    pub link: Arc<dyn Link>,
    /// The endpoint that it must expose, for requests from a gateway's management port.
    pub endpoint: Option<Endpoint>,
}

/// The admin service at the other end of a link.
pub fn remote_admin(link: Arc<dyn Link>) -> Arc<dyn Admin> {
    let endpoint = None;
    Arc::new(Remote { link, endpoint })
}

impl Admin for Remote {
    fn execute(&self, request: Request) -> BoxFuture<'_, Reply<Response>> {
        Box::pin(async move {
            let endpoint = self.endpoint;
            let call = Call { request, endpoint };
            let asked = Asked {
                method: "POST".to_owned(),
                target: TARGET.to_owned(),
                body: json!(call).to_string().into_bytes(),
            };
            let (access, timeout) = (call.request.access(), least_timeout(&call.request));
            let answered = self.link.send(asked, access, timeout).await;
            let answered = answered.map_err(RequestError::in_transport)?;
            answered.decode()?
        })
    }
}

/// Executes a typed request of another node.
pub async fn answer(admin: &dyn Admin, exposure: &Exposure, asked: &Asked) -> Answered {
    if asked.target != TARGET {
        let body = json!({ "message": UNTYPED }).to_string().into_bytes();
        return Answered { status: 503, body };
    }
    let reply = match serde_json::from_slice::<Call>(&asked.body) {
        Err(_) => Err(RequestError::Unsupported),
        Ok(call) if call.endpoint.is_some_and(|one| !exposure.has(one)) => {
            Err(RequestError::NotFound(NOTHING.to_owned()).in_transport())
        }
        Ok(call) => admin.execute(call.request).await,
    };
    let encode = |reply: Reply<Response>| json!(reply).to_string().into_bytes();
    let mut body = encode(reply);
    if body.len() > ANSWER_BYTES_MAX {
        body = encode(Err(RequestError::Failed(TOO_LONG.to_owned())));
    }
    Answered { status: 200, body }
}
