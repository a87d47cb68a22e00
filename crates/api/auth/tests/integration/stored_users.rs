//! Passwords and sessions of the users in a directory.
#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::net::Ipv4Addr;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use http::{HeaderMap, header};
use skep_auth::{Authenticator, Denied, Login, Peer, User, Verified, hash_password_blocking};
use skep_identity::{Directory, Entry, Kind};

fn with_ada(password: &str) -> Directory {
    let ada = Entry {
        password_hash: hash_password_blocking(password),
        ..Entry::new(Kind::User, "ada")
    };
    Directory::new(Default::default(), vec![ada])
}

fn peer() -> Peer {
    Peer::new(Ipv4Addr::LOCALHOST.into())
}

fn headers(credentials: &str) -> HeaderMap {
    let value = format!("Basic {}", BASE64_STANDARD.encode(credentials));
    HeaderMap::from_iter([(header::AUTHORIZATION, value.parse().unwrap())])
}

async fn check(
    gateway: &Authenticator,
    credentials: &str,
    directory: Option<&Directory>,
) -> Result<Verified, Denied> {
    gateway
        .check(&headers(credentials), &peer(), directory)
        .await
}

#[tokio::test]
async fn password_is_cached_until_its_hash_changes() {
    let (gateway, old, new) = (Authenticator::basic(&[]), with_ada("old"), with_ada("new"));
    let cached = |directory| gateway.check_cached(&headers("ada:old"), &peer(), Some(directory));
    assert!(cached(&old).is_none());
    let (first, second) = tokio::join!(
        check(&gateway, "ada:old", Some(&old)),
        check(&gateway, "ada:old", Some(&old))
    );
    let first = first.unwrap();
    for later in [second, cached(&old).unwrap()] {
        assert!(Arc::ptr_eq(&first.principal, &later.unwrap().principal));
    }
    assert_eq!(first.holds(&old), Ok(()));
    let deleted = Directory::default();
    for (credentials, directory) in [("ada:new", &old), ("ada:old", &new), ("ada:old", &deleted)] {
        assert_eq!(
            check(&gateway, credentials, Some(directory)).await.err(),
            Some(Denied::Unknown)
        );
    }
    assert!(first.holds(&new).is_err() && first.holds(&deleted).is_err());
    check(&gateway, "ada:new", Some(&new)).await.unwrap();
    assert_eq!(
        check(&gateway, "ada:new", None).await.err(),
        Some(Denied::Unavailable)
    );
}

#[tokio::test]
async fn connection_is_trusted_only_with_the_same_valid_password() {
    let (gateway, old, peer) = (Authenticator::basic(&[]), with_ada("old"), peer());
    let check =
        async |given, directory| gateway.check(&headers(given), &peer, directory).await.err();
    let (new, deleted) = (with_ada("new"), Directory::default());
    for (given, directory, denied) in [
        ("ada:odd", Some(&old), Denied::Unknown),
        ("ada:old", Some(&new), Denied::Unknown),
        ("ada:old", Some(&deleted), Denied::Unknown),
        ("ada:old", None, Denied::Unavailable),
    ] {
        assert_eq!(check("ada:old", Some(&old)).await, None);
        assert_eq!(check(given, directory).await, Some(denied));
    }
}

#[tokio::test]
async fn guesses_count_even_if_nobody_waits_for_the_answer() {
    let (gateway, directory) = (Authenticator::basic(&[]), with_ada("right"));
    check(&gateway, "ada:right", Some(&directory))
        .await
        .unwrap();
    let guess =
        |round| gateway.check_cached(&headers(&format!("ada:{round}")), &peer(), Some(&directory));
    assert_eq!(
        (0..1_000).find_map(guess).unwrap().err(),
        Some(Denied::TooOften)
    );
}

#[tokio::test]
async fn configured_user_hides_a_stored_one() {
    let (name, password) = ("ada".to_owned(), "configured".to_owned());
    let gateway = Authenticator::basic(&[User { name, password }]);
    check(&gateway, "ada:configured", None).await.unwrap();
    let stored = check(&gateway, "ada:stored", Some(&with_ada("stored"))).await;
    assert_eq!(stored.err(), Some(Denied::Unknown));
}

#[tokio::test]
async fn session_opens_on_any_gateway_until_the_hash_changes() {
    let [one, two] = [(); 2].map(|()| Authenticator::basic(&[]));
    let directory = with_ada("honey");
    let login = Login {
        username: "ada",
        password: "honey",
        headers: &HeaderMap::new(),
        peer: &peer(),
    };
    let session = one.sign_in(login, Some(&directory)).await.unwrap();
    let resumed = two.resume(&session, Some(&directory)).await.unwrap();
    assert_eq!(resumed.authorization, headers("ada:honey")["authorization"]);
    for changed in [with_ada("honey"), Directory::default()] {
        assert_eq!(
            two.resume(&session, Some(&changed)).await.err(),
            Some(Denied::Missing)
        );
    }
    assert_eq!(
        two.resume(&session, None).await.err(),
        Some(Denied::Unavailable)
    );
}

#[tokio::test]
async fn session_does_not_exempt_entered_passwords_from_the_limit() {
    let gateway = Authenticator::basic(&[User {
        name: "ada".to_owned(),
        password: "honey".to_owned(),
    }]);
    let (headers, peer) = (&headers("ada:honey"), &peer());
    let right = Login {
        username: "ada",
        password: "honey",
        headers,
        peer,
    };
    for round in 0..1000 {
        gateway.check(headers, peer, None).await.unwrap();
        let wrong = Login {
            password: &round.to_string(),
            ..right
        };
        gateway.check_login(wrong, None).await.unwrap_err();
        if gateway.check_login(right, None).await.err() == Some(Denied::TooOften) {
            return;
        }
    }
    panic!("the right guess is recognizable at any rate");
}
