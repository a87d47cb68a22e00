//! An identity provider on 127.0.0.1, which checks what the gateway asks of it.

#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::prelude::{BASE64_STANDARD, BASE64_URL_SAFE_NO_PAD};
use rcgen::KeyPair;
use ring::digest::{SHA256, digest};
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING as ES256, EcdsaKeyPair};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

pub struct Provider {
    pub issuer: String,
    state: Arc<State>,
}

struct State {
    issuer: String,
    pair: KeyPair,
    secret: Option<String>,
    seen: Mutex<Seen>,
}

#[derive(Default)]
struct Seen {
    /// Code challenge and nonce for each code.
    codes: HashMap<String, (String, String)>,
    /// Tokens that renew others, each of them once.
    refresh: Vec<String>,
    renewed: usize,
    /// Whether a renewal must omit the scope; otherwise it must have it.
    refuses_scope: bool,
    confuses_nonces: bool,
    groups: Vec<String>,
    /// For how many seconds tokens are valid.
    valid: i64,
}

type Fields = HashMap<String, String>;

fn fields(form: &str) -> Fields {
    let fields = form.split('&').filter_map(|field| field.split_once('='));
    fields
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

impl Provider {
    pub async fn start(secret: Option<&str>) -> Provider {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let issuer = format!("http://{}", listener.local_addr().unwrap());
        let seen = Seen {
            valid: 600,
            ..Seen::default()
        };
        let state = Arc::new(State {
            issuer: issuer.clone(),
            pair: KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap(),
            secret: secret.map(str::to_owned),
            seen: Mutex::new(seen),
        });
        let serving = Arc::clone(&state);
        tokio::spawn(async move {
            loop {
                let (stream, _) = listener.accept().await.unwrap();
                tokio::spawn(Arc::clone(&serving).serve(stream));
            }
        });
        Provider { issuer, state }
    }

    /// Lets somebody in who was led to this address. Returns the way back.
    pub fn let_in(&self, address: &str) -> String {
        let (page, query) = address.split_once('?').unwrap();
        assert_eq!(page, format!("{}/authorize", self.issuer));
        let fields = fields(query);
        for (name, value) in [
            ("response_type", "code"),
            ("client_id", "console"),
            ("redirect_uri", "http%3A%2F%2Fx%2Fsign-in%2Fback"),
            ("scope", "openid%20profile"),
            ("code_challenge_method", "S256"),
        ] {
            assert_eq!(fields[name], value, "{name}");
        }
        let mut seen = self.state.seen.lock().unwrap();
        let code = format!("code-{}", seen.codes.len());
        let known = (fields["code_challenge"].clone(), fields["nonce"].clone());
        seen.codes.insert(code.clone(), known);
        format!("/sign-in/back?state={}&code={code}", fields["state"])
    }

    pub fn refuse_scope(&self) {
        self.state.seen.lock().unwrap().refuses_scope = true;
    }

    pub fn confuse_nonces(&self) {
        self.state.seen.lock().unwrap().confuses_nonces = true;
    }

    /// Tokens have expired, but by less than clocks may differ.
    pub fn issue_expired_tokens(&self) {
        self.state.seen.lock().unwrap().valid = -10;
    }

    pub fn issue_large_tokens(&self) {
        let group = |number| BASE64_STANDARD.encode(digest(&SHA256, &[number]));
        self.state.seen.lock().unwrap().groups = (0..100).map(group).collect();
    }

    pub fn issue_valid_tokens(&self) {
        self.state.seen.lock().unwrap().valid = 600;
    }

    /// How often a token was renewed.
    pub fn renewed(&self) -> usize {
        self.state.seen.lock().unwrap().renewed
    }
}

impl State {
    async fn serve(self: Arc<Self>, mut stream: TcpStream) {
        let mut request = String::new();
        let (head, form) = loop {
            let mut bytes = [0; 4096];
            let read = stream.read(&mut bytes).await.unwrap();
            if read == 0 {
                return;
            }
            request += std::str::from_utf8(&bytes[..read]).unwrap();
            let Some((head, body)) = request.split_once("\r\n\r\n") else {
                continue;
            };
            let length = head
                .lines()
                .find_map(|line| line.strip_prefix("content-length: "));
            if body.len() >= length.map_or(0, |length| length.parse().unwrap()) {
                break (head, body);
            }
        };
        let answer = match head.split(' ').nth(1).unwrap() {
            "/.well-known/openid-configuration" => Some(json!({
                "issuer": self.issuer,
                "jwks_uri": format!("{}/keys", self.issuer),
                "authorization_endpoint": format!("{}/authorize", self.issuer),
                "end_session_endpoint": format!("{}/logout", self.issuer),
                "token_endpoint": format!("{}/token", self.issuer),
            })),
            "/keys" => Some(json!({"keys": [self.key()]})),
            "/token" => self.tokens(head, &fields(form)),
            path => panic!("{path} is asked for"),
        };
        let status = if answer.is_some() {
            "200 OK"
        } else {
            "400 Bad Request"
        };
        let body = answer.unwrap_or_default().to_string();
        let length = body.len();
        let answer = format!(
            "HTTP/1.1 {status}\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{body}"
        );
        stream.write_all(answer.as_bytes()).await.unwrap();
    }

    fn key(&self) -> Value {
        // An uncompressed point: 4, x, y.
        let point = self.pair.public_key_raw();
        let encoded = |bytes: &[u8]| BASE64_URL_SAFE_NO_PAD.encode(bytes);
        json!({"kty": "EC", "crv": "P-256", "use": "sig", "alg": "ES256", "kid": "a",
               "x": encoded(&point[1..33]), "y": encoded(&point[33..65])})
    }

    fn sign(&self, claims: &Value) -> String {
        let parts = [&json!({"alg": "ES256", "kid": "a"}), claims];
        let text = parts
            .map(|part| BASE64_URL_SAFE_NO_PAD.encode(part.to_string()))
            .join(".");
        let random = SystemRandom::new();
        let key = EcdsaKeyPair::from_pkcs8(&ES256, self.pair.serialized_der(), &random).unwrap();
        let signature = key.sign(&random, text.as_bytes()).unwrap();
        format!("{text}.{}", BASE64_URL_SAFE_NO_PAD.encode(signature))
    }

    /// Gives tokens to the client; `None` if it must not have any.
    fn tokens(&self, head: &str, fields: &Fields) -> Option<Value> {
        let credentials = self.secret.as_ref().map(|secret| {
            let secret = secret.replace('&', "%26").replace(' ', "%20");
            let credentials = BASE64_STANDARD.encode(format!("console:{secret}"));
            format!("authorization: Basic {credentials}")
        });
        match credentials {
            Some(line) => assert!(head.contains(&line), "{head}"),
            None => assert_eq!(fields["client_id"], "console"),
        }
        let mut seen = self.seen.lock().unwrap();
        let nonce = match &*fields["grant_type"] {
            "authorization_code" => {
                let (challenge, nonce) = seen.codes.remove(&fields["code"])?;
                let given = digest(&SHA256, fields["code_verifier"].as_bytes());
                assert_eq!(BASE64_URL_SAFE_NO_PAD.encode(given), challenge);
                nonce
            }
            "refresh_token" if fields.contains_key("scope") == seen.refuses_scope => return None,
            "refresh_token" => {
                let place = seen
                    .refresh
                    .iter()
                    .position(|it| *it == fields["refresh_token"])?;
                seen.refresh.remove(place);
                seen.renewed += 1;
                String::new()
            }
            other => panic!("{other}"),
        };
        let nonce = if seen.confuses_nonces {
            "other"
        } else {
            &nonce
        };
        let refresh = format!("refresh-{}", seen.renewed + seen.refresh.len());
        seen.refresh.push(refresh.clone());
        let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let expiry = now.as_secs() as i64 + seen.valid;
        let claims = |audience: &str| {
            json!({"iss": self.issuer, "aud": audience, "sub": "7", "exp": expiry,
                   "preferred_username": "maya", "nonce": nonce, "groups": seen.groups})
        };
        Some(json!({
            "access_token": self.sign(&claims("zeebe-api")),
            "id_token": self.sign(&claims("console")),
            "refresh_token": refresh,
            "token_type": "Bearer",
        }))
    }
}
