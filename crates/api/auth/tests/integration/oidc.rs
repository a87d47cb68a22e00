//! Tokens signed by the test, and checked with keys from a server of the test.
#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::net::Ipv4Addr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use http::{HeaderMap, header};
use rcgen::KeyPair;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair};
use serde_json::{Value, json};
use skep_auth::{Authenticator, Denied, KeySource, OidcOptions, Peer};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpListener;

/// A signing key of the provider.
struct Key {
    id: &'static str,
    pair: KeyPair,
}

impl Key {
    fn new(id: &'static str) -> Key {
        let pair = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        Key { id, pair }
    }

    fn public(&self) -> Value {
        // An uncompressed point: 4, x, y.
        let point = self.pair.public_key_raw();
        let encoded = |bytes: &[u8]| BASE64_URL_SAFE_NO_PAD.encode(bytes);
        json!({"kty": "EC", "crv": "P-256", "use": "sig", "alg": "ES256", "kid": self.id,
               "x": encoded(&point[1..33]), "y": encoded(&point[33..65])})
    }

    fn sign(&self, claims: &Value) -> String {
        let parts = [&json!({"alg": "ES256", "kid": self.id}), claims];
        let text = parts
            .map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let random = SystemRandom::new();
        let key = EcdsaKeyPair::from_pkcs8(&ES256, self.pair.serialized_der(), &random).unwrap();
        let signature = key.sign(&random, text.as_bytes()).unwrap();
        format!("Bearer {text}.{}", BASE64_URL_SAFE_NO_PAD.encode(signature))
    }
}

fn now() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_secs()
}

fn claims(issuer: &str) -> Value {
    json!({"iss": issuer, "aud": ["zeebe-api", "other"], "sub": "worker", "exp": now() + 600})
}

/// Starts an identity provider with changeable keys, which fails while there are none. Returns its
/// address.
async fn provider(keys: Arc<Mutex<Value>>) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let issuer = format!("http://{}", listener.local_addr().unwrap());
    let described = json!({"issuer": issuer, "jwks_uri": format!("{issuer}/keys")});
    tokio::spawn(async move {
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut request = vec![0; 4096];
            let read = stream.read(&mut request).await.unwrap();
            let request = String::from_utf8_lossy(&request[..read]).into_owned();
            if keys.lock().unwrap().is_null() {
                let unwell =
                    b"HTTP/1.1 503 Starting\r\ncontent-length: 0\r\nconnection: close\r\n\r\n";
                stream.write_all(unwell).await.unwrap();
                continue;
            }
            let body = match request.split(' ').nth(1) {
                Some("/.well-known/openid-configuration") => described.clone(),
                Some("/keys") => keys.lock().unwrap().clone(),
                path => panic!("{path:?} is asked for"),
            };
            let body = body.to_string();
            let head = format!(
                "HTTP/1.1 200 OK\r\ncontent-length: {}\r\nconnection: close\r\n\r\n",
                body.len()
            );
            stream.write_all((head + &body).as_bytes()).await.unwrap();
        }
    });
    issuer
}

/// A new connection from a new address.
fn peer() -> Peer {
    static NEXT: AtomicU32 = AtomicU32::new(1);
    let address = Ipv4Addr::from(NEXT.fetch_add(1, Ordering::Relaxed));
    Peer::new(address.into())
}

fn checked(authenticator: &Authenticator, value: &str, peer: &Peer) -> Result<(), Denied> {
    let headers = HeaderMap::from_iter([(header::AUTHORIZATION, value.parse().unwrap())]);
    authenticator
        .check_cached(&headers, peer, None)
        .unwrap()
        .map(drop)
}

async fn awaited(authenticator: &Authenticator, value: &str) -> Result<(), Denied> {
    let headers = HeaderMap::from_iter([(header::AUTHORIZATION, value.parse().unwrap())]);
    authenticator.check(&headers, &peer(), None).await.map(drop)
}

async fn authenticator(issuer: &str) -> Authenticator {
    let options = OidcOptions {
        issuer: format!("{issuer}, https://second.example"),
        audience: "console-api, zeebe-api".to_owned(),
        clock_skew: Duration::from_secs(60),
        ..OidcOptions::default()
    };
    Authenticator::oidc(options).await.unwrap()
}

#[tokio::test]
async fn only_a_valid_token_of_the_provider_is_authenticated() {
    let (key, stranger) = (Key::new("a"), Key::new("a"));
    let keys = Arc::new(Mutex::new(json!({"keys": [key.public()]})));
    let issuer = provider(keys).await;
    let authenticator = authenticator(&issuer).await;
    let with = |name: &str, value: Value| {
        let mut claims = claims(&issuer);
        claims[name] = value;
        key.sign(&claims)
    };
    let good = key.sign(&claims(&issuer));
    let none = format!(
        "Bearer {}.{}.",
        BASE64_URL_SAFE_NO_PAD.encode(r#"{"alg":"none"}"#),
        BASE64_URL_SAFE_NO_PAD.encode(claims(&issuer).to_string())
    );
    let mut cut = good.clone();
    cut.pop();
    for (header, expected) in [
        (good.clone(), Ok(())),
        (good.replace("Bearer", "bearer"), Ok(())),
        (with("iss", json!("https://second.example")), Ok(())),
        (with("exp", json!(now() - 600)), Err(Denied::Time)),
        (with("nbf", json!(now() + 600)), Err(Denied::Time)),
        (with("aud", json!("other")), Err(Denied::Audience)),
        (with("iss", json!("http://other")), Err(Denied::Audience)),
        (stranger.sign(&claims(&issuer)), Err(Denied::Token)),
        (cut, Err(Denied::Token)),
        (none, Err(Denied::Token)),
        ("Bearer ".to_owned(), Err(Denied::Token)),
        (
            format!("Bearer {}", "a".repeat(100_000)),
            Err(Denied::Token),
        ),
        ("Basic YTpi".to_owned(), Err(Denied::Scheme("Bearer"))),
    ] {
        let checked = checked(&authenticator, &header, &peer());
        assert_eq!(checked, expected, "{header}");
    }
    let missing = authenticator.check_configured(&HeaderMap::new(), &peer());
    assert_eq!(missing.err(), Some(Denied::Missing));
}

#[tokio::test]
async fn first_token_with_a_new_key_is_accepted() {
    let (old, new) = (Key::new("old"), Key::new("new"));
    let keys = Arc::new(Mutex::new(json!({"keys": [old.public()]})));
    let issuer = provider(Arc::clone(&keys)).await;
    let authenticator = authenticator(&issuer).await;
    let token = new.sign(&claims(&issuer));
    assert_eq!(awaited(&authenticator, &token).await, Err(Denied::Token));
    let withdrawn = old.sign(&claims(&issuer));
    assert_eq!(checked(&authenticator, &withdrawn, &peer()), Ok(()));
    *keys.lock().unwrap() = json!({"keys": [new.public()]});
    assert_eq!(awaited(&authenticator, &token).await, Ok(()));
    assert_eq!(
        awaited(&authenticator, &withdrawn).await,
        Err(Denied::Token)
    );
    *keys.lock().unwrap() = Value::Null;
    assert_eq!(
        awaited(&authenticator, &withdrawn).await,
        Err(Denied::NoKeys)
    );
    assert_eq!(awaited(&authenticator, &token).await, Ok(()));
}

#[tokio::test]
async fn additional_keys_and_the_clock_skew_apply() {
    let keys = [Key::new("a"), Key::new("b")];
    let serve = |key: &Key| provider(Arc::new(Mutex::new(json!({"keys": [key.public()]}))));
    let issuer = serve(&keys[0]).await;
    let options = OidcOptions {
        issuer: issuer.clone(),
        audience: "zeebe-api".to_owned(),
        additional_keys: vec![KeySource::Address(serve(&keys[1]).await + "/keys")],
        clock_skew: Duration::from_secs(1),
        ..OidcOptions::default()
    };
    let authenticator = Authenticator::oidc(options).await.unwrap();
    for key in keys {
        let mut claims = claims(&issuer);
        assert_eq!(awaited(&authenticator, &key.sign(&claims)).await, Ok(()));
        claims["exp"] = json!(now() - 5);
        assert_eq!(
            awaited(&authenticator, &key.sign(&claims)).await,
            Err(Denied::Time)
        );
    }
}

#[tokio::test]
async fn a_provider_that_is_away_at_the_start_is_asked_on() {
    let key = Key::new("a");
    let keys = Arc::new(Mutex::new(Value::Null));
    let issuer = provider(Arc::clone(&keys)).await;
    let authenticator = authenticator(&issuer).await;
    let (token, peer) = (key.sign(&claims(&issuer)), peer());
    let check = || checked(&authenticator, &token, &peer);
    for _ in 0..20 {
        assert_eq!(check(), Err(Denied::NoKeys), "it is nobody's guess");
    }
    *keys.lock().unwrap() = json!({"keys": [key.public()]});
    let authenticate = async {
        while check().is_err() {
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    let authenticate = tokio::time::timeout(Duration::from_secs(60), authenticate);
    authenticate
        .await
        .expect("the provider is asked until it answers");
}

#[tokio::test]
async fn missing_provider_keys_are_reported_at_startup() {
    let options = OidcOptions {
        issuer: "https://id.example".to_owned(),
        audience: "zeebe-api".to_owned(),
        keys: Some(KeySource::File("/absent/keys.json".into())),
        ..OidcOptions::default()
    };
    let error = Authenticator::oidc(options).await.err().unwrap();
    assert!(error.to_string().contains("/absent/keys.json"), "{error}");
}

#[tokio::test]
async fn cached_token_is_refused_once_it_has_expired() {
    let key = Key::new("a");
    let issuer = provider(Arc::new(Mutex::new(json!({"keys": [key.public()]})))).await;
    let authenticator = authenticator(&issuer).await;
    let mut claims = claims(&issuer);
    // Within the minute that clocks may differ.
    claims["exp"] = json!(now() - 58);
    let token = key.sign(&claims);
    let expired = async {
        while checked(&authenticator, &token, &peer()) != Err(Denied::Time) {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), expired)
        .await
        .unwrap();
}

#[tokio::test]
async fn short_rsa_key_and_unnamed_caller_are_refused() {
    let key = Key::new("a");
    let modulus = BASE64_URL_SAFE_NO_PAD.encode([0xff; 1024 / 8]);
    let short = json!({"kty": "RSA", "kid": "short", "n": modulus, "e": "AQAB"});
    let keys = Arc::new(Mutex::new(json!({"keys": [key.public(), short]})));
    let issuer = provider(keys).await;
    let authenticator = authenticator(&issuer).await;
    let mut claims = claims(&issuer);
    let [header, payload] = [&json!({"alg": "RS256", "kid": "short"}), &claims]
        .map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()));
    let token = format!("Bearer {header}.{payload}.{modulus}");
    assert_eq!(awaited(&authenticator, &token).await, Err(Denied::WeakKey));
    assert_eq!(awaited(&authenticator, &key.sign(&claims)).await, Ok(()));
    claims["sub"] = Value::Null;
    let unnamed = key.sign(&claims);
    assert_eq!(awaited(&authenticator, &unnamed).await, Err(Denied::Claim));
}
