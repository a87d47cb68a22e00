//! The web console beside the REST API, on the same port.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::Request;
use axum::http::HeaderValue;
use axum::http::header::SET_COOKIE;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Redirect, Response};
use skep_console::Protection;
use skep_gateway::DirectoryFeed;
use skep_gateway::config::GatewayConfig;

use crate::Problem;
use crate::sign_in::{SignIn, asked_by_page};

/// The console of a gateway.
pub(crate) struct Console {
    protection: Protection,
    /// `None` if nobody has to sign in, or nobody can with a browser.
    sign_in: Option<SignIn>,
}

/// What the answer to a request of the console needs.
#[derive(Default)]
pub(crate) struct Visit {
    by_page: bool,
    /// Cookies that the browser has to keep from now on.
    cookies: Vec<HeaderValue>,
}

impl Console {
    /// `None` if it is switched off.
    pub fn of(config: &GatewayConfig, directory: &Arc<DirectoryFeed>) -> Option<Console> {
        let issuer = config.authenticator.as_ref().and_then(|it| it.issuer());
        config.console.then(|| Console {
            protection: Protection::new(issuer.and_then(origin).as_deref()),
            sign_in: SignIn::of(config, directory),
        })
    }

    /// The answer if the request is for the page, one of its files, or to sign in or out; gives back
    /// any other.
    pub async fn answer(&self, mut request: Request) -> Result<Response, Request> {
        if let Some(sign_in) = &self.sign_in {
            match sign_in.answer(request).await {
                // A redirect shows nothing, and needs the room in its headers for a session.
                Ok(response) if response.status().is_redirection() => return Ok(response),
                Ok(mut response) => {
                    self.protection.add_to(response.headers_mut());
                    return Ok(response);
                }
                Err(other) => request = other,
            }
        }
        let path = request.uri().path();
        let (method, headers) = (request.method(), request.headers());
        let query = request.uri().query().unwrap_or_default();
        if method.is_safe()
            && let Some(target) = skep_console::redirect(path, query)
        {
            return Ok(Redirect::temporary(&target).into_response());
        }
        let answered = skep_console::answer(method, path, headers, &self.protection);
        let answered = answered.map(|response| response.map(Body::from));
        answered.ok_or(request)
    }

    /// Gives a request to the API the credentials of whoever has signed in.
    pub async fn resume(&self, head: &mut Parts) -> Result<Visit, Problem> {
        let by_page = asked_by_page(&head.headers);
        let cookies = match &self.sign_in {
            Some(sign_in) => sign_in.resume(head).await?,
            None => Vec::new(),
        };
        Ok(Visit { by_page, cookies })
    }

    /// Adds to an answer of the API what the page and its browser need.
    pub fn complete(&self, visit: Visit, response: &mut Response) {
        for cookie in visit.cookies {
            response.headers_mut().append(SET_COOKIE, cookie);
        }
        if let Some(sign_in) = &self.sign_in {
            sign_in.explain(visit.by_page, response);
        }
    }
}

/// Scheme, host and port of an address.
fn origin(address: &str) -> Option<String> {
    let origin = url::Url::parse(address).ok()?.origin();
    origin.is_tuple().then(|| origin.ascii_serialization())
}
