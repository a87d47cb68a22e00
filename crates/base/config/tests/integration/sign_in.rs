//! The cluster as a client of an identity provider.

use skep_config::{AuthenticationConfig, BrokerConfig, ConfigError, Source};

fn config(environment: &[(&str, &str)]) -> Result<BrokerConfig, ConfigError> {
    let environment = environment.iter();
    let environment = environment.map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    BrokerConfig::from_source(&Source::new("", "", environment).expect("there is no file"))
}

#[test]
fn initial_password_is_read_as_written_or_refused_without_being_shown() {
    let read = |password: &str| {
        let yaml = format!(
            "camunda.security.initialization.users:\n- {{username: a, password: {password}}}"
        );
        let source = Source::new("a.yaml", &yaml, Vec::<(String, String)>::new())?;
        let security = BrokerConfig::from_source(&source)?
            .gateway
            .unwrap()
            .security;
        Ok::<_, ConfigError>(security.initialization.users[0].password.clone())
    };
    for password in ["007", "1.50", "0x1F", "1e3", "True"] {
        assert_eq!(read(password).unwrap(), password);
    }
    for (passwords, advice) in [
        (&["[zq]"][..], "users[0] is invalid: its password"),
        (
            &["abc,zq", "abc,123", "abc,zq: "],
            "users[0] is invalid: it has a key",
        ),
        (&["*zq", "zq]"], "at line 2"),
    ] {
        for password in passwords {
            let error = read(password).unwrap_err().to_string();
            assert!(error.contains(advice), "{password}: {error}");
            assert!(
                !error.contains(password) && !error.contains("zq"),
                "{error}"
            );
            assert_eq!(read(&format!("'{password}'")).unwrap(), *password);
        }
    }
}

#[test]
fn broker_without_a_gateway_requires_the_configured_checks() {
    let disabled = ("ZEEBE_BROKER_GATEWAY_ENABLE", "false");
    assert_eq!(config(&[disabled]).unwrap().checks.enabled, 0);
    let enabled = ("CAMUNDA_SECURITY_AUTHORIZATIONS_ENABLED", "true");
    assert_eq!(
        config(&[disabled, enabled]).unwrap().checks.enabled,
        skep_protocol::values::check::AUTHORIZATIONS
    );
}

#[test]
fn console_is_a_client_of_the_provider_if_it_has_an_id() {
    let below = "ZEEBE_BROKER_GATEWAY_SECURITY_AUTHENTICATION_";
    let read = |environment: &[(&str, &str)]| {
        let common = [
            ("MODE", "OIDC"),
            ("OIDC_ISSUER", "https://id.example"),
            ("OIDC_AUDIENCE", "a"),
        ];
        let all = common.iter().chain(environment);
        let all: Vec<(String, &str)> = all
            .map(|(name, value)| (format!("{below}{name}"), *value))
            .collect();
        let all: Vec<(&str, &str)> = all.iter().map(|(name, value)| (&**name, *value)).collect();
        let authentication = config(&all)?.gateway.unwrap().authentication;
        let Some(AuthenticationConfig::Oidc(oidc)) = authentication else {
            panic!("{authentication:?}");
        };
        Ok::<_, ConfigError>(oidc.client)
    };
    let (id, back) = (
        ("OIDC_CLIENTID", "skep"),
        "https://skep.example/sign-in/back",
    );
    let redirect = ("OIDC_REDIRECTURI", back);
    assert!(read(&[]).unwrap().is_none());
    let client = read(&[id, redirect, ("OIDC_CLIENTSECRET", "hidden")]);
    let client = client.unwrap().unwrap();
    assert_eq!(
        (&*client.id, &*client.scope, &*client.redirect),
        ("skep", "openid", back)
    );
    assert!(!format!("{client:?}").contains("hidden"));
    for (environment, named) in [
        (vec![id], "redirectUri must be given"),
        (
            vec![id, ("OIDC_REDIRECTURI", "https://skep.example/")],
            "/sign-in/back",
        ),
        (
            vec![id, ("OIDC_REDIRECTURI", "/sign-in/back")],
            "/sign-in/back",
        ),
        (vec![id, redirect, ("OIDC_SCOPE", "profile")], "openid"),
    ] {
        let error = read(&environment).unwrap_err().to_string();
        assert!(error.contains(named), "{error}");
    }
}

#[test]
fn secret_is_not_read_as_a_yaml_tag_or_anchor() {
    let read = |yaml: &str| Source::new("a.yaml", yaml, Vec::<(String, String)>::new());
    let user = "camunda.security.initialization.users:\n- username: &unused a\n  password:";
    for key in [
        user,
        "a: [b, {c: d}]\ncamunda.security.authentication:\n  oidc.client-secret:",
        "---\nzeebe.broker.data.backup:\n  encryption.key:",
        "a: &zq b\nmanagement.server.authentication.basic.users:\n-",
    ] {
        for secret in ["!zq rest", "&zq rest", "!zq", "&zq", "! zq", "!!zq rest"] {
            let error = read(&format!("{key} {secret}\n"))
                .map(drop)
                .unwrap_err()
                .to_string();
            assert!(
                error.contains("line 3") && error.contains("quote"),
                "{secret}: {error}"
            );
            assert!(!error.contains("zq"), "{error}");
        }
    }
    for (written, meant) in [
        ("'!zq rest'", "!zq rest"),
        ("'&zq rest'", "&zq rest"),
        ("a!b &c", "a!b &c"),
        ("!!str 007", "007"),
        ("&shared 'rest'", "rest"),
        ("&shared rest\n- {username: b, password: *shared}", "rest"),
    ] {
        let source = read(&format!("{user} {written}")).unwrap();
        let gateway = BrokerConfig::from_source(&source).unwrap().gateway.unwrap();
        assert_eq!(gateway.security.initialization.users[0].password, meant);
    }
}
