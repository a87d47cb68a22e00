//! Signing in with a browser: by user and password, and at an identity provider.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::Arc;
use std::time::Duration;

use crate::provider::Provider;
use crate::support::rest::Rest;
use crate::support::{Fake, echo};
use skep_auth::{Authenticator, ClientOptions, LogoutOptions, OidcOptions, User};
use skep_gateway::GatewayConfig;

const JSON: &str = "content-type: application/json";
const CANCEL: &str = "/v2/process-instances/2251799813685249/cancellation";

/// A browser that keeps cookies.
#[derive(Default)]
struct Browser {
    cookies: Vec<(String, String)>,
    /// Further lines that it sends with each request.
    lines: String,
}

/// Head and body of an answer.
struct Page(String, String);

impl Page {
    fn status(&self) -> &str {
        self.0.split(' ').nth(1).unwrap()
    }

    fn header(&self, name: &str) -> Option<&str> {
        let mut lines = self.0.lines();
        lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }
}

impl Browser {
    async fn call(&mut self, rest: &Rest, method: &str, path: &str, body: &str) -> Page {
        let pairs = self.cookies.iter();
        let pairs: Vec<String> = pairs
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        let cookies = pairs.join("; ");
        let lines = format!("{JSON}{}\r\ncookie: {cookies}", self.lines);
        let (head, body) = rest.text_with(&lines, method, path, body).await;
        for line in head.lines() {
            let Some(set) = line.strip_prefix("set-cookie: ") else {
                continue;
            };
            let (pair, rules) = set.split_once("; ").unwrap();
            assert!(rules.contains("HttpOnly; SameSite="), "{set}");
            let (name, value) = pair.split_once('=').unwrap();
            self.cookies.retain(|(known, _)| known != name);
            if !rules.contains("Max-Age=0") {
                self.cookies.push((name.to_owned(), value.to_owned()));
            }
        }
        Page(head, body)
    }

    /// The same with the header that only the console's page sends.
    async fn own(&mut self, rest: &Rest, method: &str, path: &str, body: &str) -> Page {
        self.lines = "\r\nx-skep-request: 1".to_owned();
        let page = self.call(rest, method, path, body).await;
        self.lines.clear();
        page
    }
}

fn with_users(users: &[(&str, &str)]) -> Arc<Authenticator> {
    let user = |(name, password): &(&str, &str)| User {
        name: (*name).to_owned(),
        password: (*password).to_owned(),
    };
    let users: Vec<User> = users.iter().map(user).collect();
    Arc::new(Authenticator::basic(&users))
}

async fn gateway(authenticator: Arc<Authenticator>) -> Rest {
    let config = GatewayConfig {
        authenticator: Some(authenticator),
        ..GatewayConfig::default()
    };
    Rest::start_with(Fake::new(1, |_, command| echo(command)), config).await
}

const DEMO: &str = r#"{"username": "demo", "password": "se:cret"}"#;

#[tokio::test]
async fn who_signs_in_may_use_the_api_on_every_gateway() {
    let users = [("demo", "se:cret"), ("other", "x")];
    let (one, two) = (
        gateway(with_users(&users)).await,
        gateway(with_users(&users)).await,
    );
    let mut browser = Browser::default();
    let refused = browser.own(&one, "GET", "/v2/authentication/me", "").await;
    assert_eq!(refused.status(), "401");
    assert_eq!(refused.header("x-skep-sign-in"), Some("BASIC"));
    let challenge = refused.header("www-authenticate").unwrap();
    assert!(
        !challenge.contains("Basic"),
        "browsers would ask themselves"
    );

    let signed_in = browser.call(&one, "POST", "/sign-in", DEMO).await;
    assert_eq!(signed_in.status(), "204", "{}", signed_in.1);
    assert!(!signed_in.0.contains("cret"), "{}", signed_in.0);
    for rest in [&one, &two] {
        let me = browser.call(rest, "GET", "/v2/authentication/me", "").await;
        assert_eq!(me.status(), "200", "{}", me.1);
        assert!(me.1.contains("\"username\":\"demo\""), "{}", me.1);
        assert!(me.1.contains("\"canLogout\":true"), "{}", me.1);
    }

    let signed_out = browser.own(&two, "POST", "/sign-out", "").await;
    assert_eq!(signed_out.status(), "204");
    assert!(browser.cookies.is_empty(), "{:?}", browser.cookies);
}

#[tokio::test]
async fn a_changed_password_ends_only_its_own_sessions() {
    let before = gateway(with_users(&[("demo", "se:cret"), ("other", "x")])).await;
    let mut browser = Browser::default();
    browser.call(&before, "POST", "/sign-in", DEMO).await;
    for (users, status) in [
        ([("demo", "se:cret"), ("other", "changed")], "200"),
        ([("demo", "changed"), ("other", "x")], "401"),
    ] {
        let after = gateway(with_users(&users)).await;
        let me = browser
            .call(&after, "GET", "/v2/authentication/me", "")
            .await;
        assert_eq!(me.status(), status, "{users:?}");
    }
}

#[tokio::test]
async fn other_sites_cannot_change_anything_with_a_session() {
    let rest = gateway(with_users(&[("demo", "se:cret")])).await;
    let mut browser = Browser::default();
    browser.call(&rest, "POST", "/sign-in", DEMO).await;
    let bare = browser.call(&rest, "POST", CANCEL, "{}").await;
    assert_eq!(bare.status(), "403");
    assert!(bare.1.contains("X-Skep-Request"), "{}", bare.1);
    for (line, status) in [
        ("sec-fetch-site: same-origin", "204"),
        ("sec-fetch-site: cross-site", "403"),
        ("origin: http://x", "204"),
        ("origin: http://evil.example", "403"),
    ] {
        browser.lines = format!("\r\nx-skep-request: 1\r\n{line}");
        let page = browser.call(&rest, "POST", CANCEL, "{}").await;
        assert_eq!(page.status(), status, "{line}: {}", page.1);
    }
    // Nor can they sign somebody in as somebody else.
    browser.lines = "\r\norigin: http://evil.example".to_owned();
    assert_eq!(
        browser.call(&rest, "POST", "/sign-in", DEMO).await.status(),
        "403"
    );
    assert_eq!(rest.brokers.seen().len(), 2);
}

#[tokio::test]
async fn wrong_passwords_count_as_for_the_api() {
    let rest = gateway(with_users(&[("demo", "se:cret")])).await;
    let mut browser = Browser::default();
    let mut statuses = Vec::new();
    for round in 0..20 {
        let wrong = format!(r#"{{"username": "demo", "password": "guess{round}"}}"#);
        let page = browser.call(&rest, "POST", "/sign-in", &wrong).await;
        assert!(!page.1.contains("guess"), "{}", page.1);
        let challenge = page.header("www-authenticate").unwrap_or_default();
        assert!(
            !challenge.starts_with("Basic"),
            "browsers would ask themselves"
        );
        statuses.push(page.status().to_owned());
    }
    assert_eq!(statuses[0], "401");
    assert!(statuses.contains(&"429".to_owned()), "{statuses:?}");
    assert!(browser.cookies.is_empty());
    let page = browser.call(&rest, "POST", "/sign-in", "nonsense").await;
    assert_eq!(page.status(), "400");
}

#[tokio::test]
async fn cookie_is_secure_behind_a_proxy_with_tls() {
    let rest = gateway(with_users(&[("demo", "se:cret")])).await;
    let mut browser = Browser {
        lines: "\r\norigin: https://x".to_owned(),
        ..Browser::default()
    };
    let page = browser.call(&rest, "POST", "/sign-in", DEMO).await;
    let set = page.header("set-cookie").unwrap();
    assert!(set.starts_with("__Host-skep-session="), "{set}");
    assert!(
        set.ends_with("; Path=/; Max-Age=28800; HttpOnly; SameSite=Strict; Secure"),
        "{set}"
    );
    let me = browser
        .call(&rest, "GET", "/v2/authentication/me", "")
        .await;
    assert_eq!(me.status(), "200");
}

#[tokio::test]
async fn without_users_there_is_nothing_to_sign_in_to() {
    let rest = Rest::echoing().await;
    let mut browser = Browser::default();
    assert_eq!(
        browser.call(&rest, "POST", "/sign-in", DEMO).await.status(),
        "404"
    );
    assert_eq!(
        browser.call(&rest, "POST", CANCEL, "{}").await.status(),
        "204"
    );
}

#[tokio::test]
async fn other_sites_cannot_send_commands_without_a_session() {
    let open = Rest::echoing().await;
    let closed = gateway(with_users(&[("demo", "se:cret")])).await;
    // Browsers add a password that they have remembered.
    let remembered = "authorization: Basic ZGVtbzpzZTpjcmV0\r\n";
    for (rest, lines) in [(&open, ""), (&closed, remembered)] {
        for (line, status) in [
            ("sec-fetch-site: cross-site", 403),
            (
                "sec-fetch-site: cross-site\r\ncontent-type: text/plain",
                403,
            ),
            ("origin: http://evil.example", 403),
            ("sec-fetch-site: same-origin", 204),
            ("origin: http://x", 204),
            ("accept: */*", 204),
            // Browsers ask before they send these; a proxy must have allowed it.
            (
                "sec-fetch-site: cross-site\r\ncontent-type: application/json",
                204,
            ),
        ] {
            let lines = format!("{lines}{line}");
            let answer = rest.call_with(&lines, "POST", CANCEL, "").await;
            assert_eq!(answer.status, status, "{lines}");
        }
        assert_eq!(rest.brokers.seen().len(), 4);
    }
}

async fn at_provider(provider: &Provider, secret: Option<&str>) -> Arc<Authenticator> {
    as_client(
        provider,
        ClientOptions {
            secret: secret.map(str::to_owned),
            ..ClientOptions::default()
        },
    )
    .await
}

async fn as_client(provider: &Provider, client: ClientOptions) -> Arc<Authenticator> {
    let options = OidcOptions {
        clock_skew: Duration::from_secs(60),
        issuer: provider.issuer.clone(),
        audience: "zeebe-api".to_owned(),
        client: Some(ClientOptions {
            id: "console".to_owned(),
            scope: "openid profile".to_owned(),
            redirect: "http://x/sign-in/back".to_owned(),
            ..client
        }),
        ..OidcOptions::default()
    };
    Arc::new(Authenticator::oidc(options).await.unwrap())
}

async fn with_provider(provider: &Provider, secret: Option<&str>) -> Rest {
    gateway(at_provider(provider, secret).await).await
}

/// Goes to the provider and back.
async fn sign_in(browser: &mut Browser, rest: &Rest, provider: &Provider) -> Page {
    let start = browser
        .call(rest, "GET", "/sign-in/start?then=/incidents", "")
        .await;
    assert_eq!(start.status(), "303", "{}", start.0);
    let back = provider.let_in(start.header("location").unwrap());
    browser.call(rest, "GET", &back, "").await
}

#[tokio::test]
async fn who_signs_in_at_the_provider_may_use_the_api() {
    for secret in [Some("honey & wax"), None] {
        let provider = Provider::start(secret).await;
        let rest = with_provider(&provider, secret).await;
        let mut browser = Browser::default();
        let refused = browser.own(&rest, "GET", "/v2/authentication/me", "").await;
        assert_eq!(refused.header("x-skep-sign-in"), Some("OIDC"));
        let back = sign_in(&mut browser, &rest, &provider).await;
        assert_eq!(back.header("location"), Some("/incidents"), "{}", back.0);
        let me = browser
            .call(&rest, "GET", "/v2/authentication/me", "")
            .await;
        assert!(me.1.contains("\"username\":\"7\""), "{}", me.1);
        let names: Vec<&String> = browser.cookies.iter().map(|(name, _)| name).collect();
        assert_eq!(names, ["skep-session"], "the attempt is forgotten");
    }
}

#[tokio::test]
async fn only_the_browser_that_began_can_end_it() {
    let provider = Provider::start(None).await;
    let rest = with_provider(&provider, None).await;
    let (mut one, mut two) = (Browser::default(), Browser::default());
    let start = one.call(&rest, "GET", "/sign-in/start", "").await;
    let back = provider.let_in(start.header("location").unwrap());
    let failed = Some("/sign-in?failed=expired");
    // Somebody else's way back is no way to be signed in as that person.
    assert_eq!(
        two.call(&rest, "GET", &back, "").await.header("location"),
        failed
    );
    two.call(&rest, "GET", "/sign-in/start", "").await;
    assert_eq!(
        two.call(&rest, "GET", &back, "").await.header("location"),
        failed
    );
    assert_eq!(
        one.call(&rest, "GET", &back, "").await.header("location"),
        Some("/")
    );
}

#[tokio::test]
async fn token_for_another_sign_in_is_refused() {
    let provider = Provider::start(None).await;
    let rest = with_provider(&provider, None).await;
    let mut browser = Browser::default();
    provider.confuse_nonces();
    let back = sign_in(&mut browser, &rest, &provider).await;
    assert_eq!(back.header("location"), Some("/sign-in?failed=expired"));
    assert!(
        !browser
            .cookies
            .iter()
            .any(|(name, _)| name == "skep-session")
    );
}

#[tokio::test]
async fn expired_token_is_renewed_once_for_all_requests() {
    let provider = Provider::start(None).await;
    let rest = with_provider(&provider, None).await;
    let mut browser = Browser::default();
    provider.issue_expired_tokens();
    sign_in(&mut browser, &rest, &provider).await;
    let before = browser.cookies.clone();
    provider.issue_valid_tokens();
    let mut others = [(); 3].map(|()| Browser {
        cookies: before.clone(),
        lines: String::new(),
    });
    let asked = others.iter_mut().map(|browser| async {
        let me = browser
            .call(&rest, "GET", "/v2/authentication/me", "")
            .await;
        assert_eq!(me.status(), "200", "{}", me.1);
        assert_ne!(browser.cookies, before);
    });
    futures::future::join_all(asked).await;
    assert_eq!(provider.renewed(), 1);
}

#[tokio::test]
async fn a_renewed_token_is_kept_though_its_request_is_gone() {
    let provider = Provider::start(None).await;
    let authenticator = at_provider(&provider, None).await;
    let rest = gateway(Arc::clone(&authenticator)).await;
    let mut browser = Browser::default();
    provider.issue_expired_tokens();
    sign_in(&mut browser, &rest, &provider).await;
    provider.issue_valid_tokens();
    let session = browser.cookies[0].1.strip_prefix("1.").unwrap();
    let renewed = async {
        while provider.renewed() == 0 {
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        biased;
        () = renewed => {}
        _ = authenticator.resume(session, None) => panic!("it has to wait for the provider"),
    }
    let resumed = authenticator.resume(session, None).await.unwrap();
    assert!(resumed.session.is_some(), "the new token is lost");
    assert_eq!(provider.renewed(), 1);
}

#[tokio::test]
async fn session_with_a_large_token_works_on_every_gateway() {
    let provider = Provider::start(Some("honey")).await;
    provider.issue_large_tokens();
    let one = with_provider(&provider, Some("honey")).await;
    let two = with_provider(&provider, Some("honey")).await;
    let mut browser = Browser::default();
    let back = sign_in(&mut browser, &one, &provider).await;
    assert!(back.0.len() < 4096, "{}", back.0);
    for rest in [&one, &two, &one, &two] {
        let me = browser.call(rest, "GET", "/v2/authentication/me", "").await;
        assert_eq!(me.status(), "200", "{}", me.1);
    }
    assert_eq!(
        provider.renewed(),
        1,
        "the second gateway gets a token once"
    );
}

#[tokio::test]
async fn renewal_is_repeated_without_a_refused_scope() {
    let provider = Provider::start(None).await;
    provider.refuse_scope();
    provider.issue_expired_tokens();
    let rest = with_provider(&provider, None).await;
    let mut browser = Browser::default();
    sign_in(&mut browser, &rest, &provider).await;
    browser
        .call(&rest, "GET", "/v2/authentication/me", "")
        .await;
    assert_eq!(provider.renewed(), 1);
}

#[tokio::test]
async fn only_the_sign_in_after_a_sign_out_asks_for_credentials() {
    let provider = Provider::start(None).await;
    let client = ClientOptions {
        reauthenticates: true,
        ..ClientOptions::default()
    };
    let rest = gateway(as_client(&provider, client).await).await;
    let mut browser = Browser::default();
    assert_eq!(
        browser.own(&rest, "POST", "/sign-out", "").await.status(),
        "204"
    );
    for asks in [true, false] {
        let start = browser.call(&rest, "GET", "/sign-in/start", "").await;
        assert_eq!(start.0.contains("&prompt=login"), asks);
        sign_in(&mut browser, &rest, &provider).await;
    }
}

#[tokio::test]
async fn logout_has_an_id_token_even_if_no_cookie_can_hold_it() {
    let provider = Provider::start(None).await;
    let client = ClientOptions {
        logout: Some(LogoutOptions {
            endpoint: None,
            redirect: None,
        }),
        ..ClientOptions::default()
    };
    let rest = gateway(as_client(&provider, client).await).await;
    let mut browser = Browser::default();
    for renewals in [0, 1] {
        assert!(sign_in(&mut browser, &rest, &provider).await.0.len() < 4096);
        let Page(_, body) = browser.own(&rest, "POST", "/sign-out", "").await;
        assert!(
            body.contains("/logout?client_id=console&id_token_hint=eyJ"),
            "{body}"
        );
        assert_eq!(provider.renewed(), renewals);
        provider.issue_large_tokens();
    }
}

#[tokio::test]
async fn id_token_needs_the_configured_algorithm() {
    let provider = Provider::start(None).await;
    for (algorithm, page) in [("ES256", "/incidents"), ("RS256", "/sign-in?failed=token")] {
        let client = ClientOptions {
            id_token_algorithm: Some(algorithm.to_owned()),
            ..ClientOptions::default()
        };
        let rest = gateway(as_client(&provider, client).await).await;
        let back = sign_in(&mut Browser::default(), &rest, &provider).await;
        assert_eq!(back.header("location"), Some(page));
    }
}
