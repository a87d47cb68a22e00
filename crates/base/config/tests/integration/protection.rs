//! A setting that asks for protection takes effect or is refused.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use skep_config::{
    Access, AuthenticationConfig, BrokerConfig, GatewayConfig, ServerPort, Source, properties,
};

const USER: &str = "camunda.security.initialization.users[0].username=demo camunda.security.initialization.users[0].password=s3cret";

/// `key=value` pairs in every spelling: in the file, and as variables with joined and with parted
/// words, the latter beside the distributed file.
fn spellings(settings: &str) -> [Source; 3] {
    let pairs = || {
        settings
            .split_whitespace()
            .map(|one| one.split_once('=').unwrap())
    };
    let yaml: Vec<String> = pairs()
        .map(|(key, value)| format!("{key}: '{value}'"))
        .collect();
    let variables = |dash: &'static str| {
        pairs().map(move |(key, value)| {
            let name = key
                .replace(['.', '['], "_")
                .replace(']', "")
                .replace('-', dash);
            (name.to_uppercase(), value.to_owned())
        })
    };
    [
        Source::new("", &yaml.join("\n"), []),
        Source::new("", "", variables("")),
        Source::new("", &properties::application_yaml(), variables("_")),
    ]
    .map(Result::unwrap)
}

fn broker(settings: &str) -> BrokerConfig {
    let [first, others @ ..] = spellings(settings).map(|source| {
        BrokerConfig::from_source(&source).unwrap_or_else(|error| panic!("{settings}: {error}"))
    });
    for other in others {
        assert_eq!(format!("{first:?}"), format!("{other:?}"), "{settings}");
    }
    first
}

#[test]
fn only_an_explicit_setting_drops_a_required_check() {
    use skep_protocol::values::check::{AUTHORIZATIONS, OF_CLIENTS, OPERATORS, TENANTS};
    let zeebe = "zeebe.broker.gateway.security.authentication";
    for (settings, missing) in [
        ("", OF_CLIENTS | OPERATORS),
        ("zeebe.broker.gateway.enable=false", OPERATORS),
        ("@authentication.method=none", OPERATORS),
        ("@authentication.unprotected-api=true", OPERATORS),
        (&format!("{zeebe}.mode=NONE"), OPERATORS),
        (
            &format!("{zeebe}.mode=BASIC {zeebe}.basic.users=a:b"),
            AUTHORIZATIONS | TENANTS | OPERATORS,
        ),
        ("@authorizations.enabled=true", TENANTS | OPERATORS),
        (
            "@authorizations.enabled=true @multi-tenancy.checks-enabled=false",
            OPERATORS,
        ),
        ("management.server.authentication.mode=NONE", OF_CLIENTS),
    ] {
        let checks = broker(&settings.replace('@', "camunda.security.")).checks;
        assert_eq!(checks.missing(u8::MAX), missing, "{settings}");
    }
    refused(
        "management.server.authentication.mode=PERMISSIONS",
        "authorizations are off",
    );
}

#[track_caller]
fn refused(settings: &str, named: &str) {
    for source in spellings(settings) {
        let error = BrokerConfig::from_source(&source)
            .expect_err(settings)
            .to_string();
        assert!(
            error.contains(named) && !error.contains("s3cret"),
            "{settings}: {error}"
        );
    }
}

/// Settings, and what the error names.
const REFUSED: &str = "\
camunda.security.authentication.method=oidc > oidc.issuerUri
camunda.security.authentication.methd=basic > authentication.method
camunda.securty.authentication.method=basic > authentication.method
camunda.security.authentication.oidc.issuer-uri=https://id.example > authentication.mode
camunda.security.initialization.users[0].password=s3cret > username
camunda.security.http-headers.hsts.disabled=false > reverse proxy
camunda.api.grpc.ssl.certificate=a > camunda.api.grpc.ssl.enabled
camunda.api.grpc.ssl.key-store.password=s3cret > camunda.api.grpc.ssl.certificate
server.ssl.enabled=true > server.ssl.certificate
server.ssl.key-store-password=s3cret > server.ssl.certificate
server.ssl.certificate=a server.ssl.certificate-private-key=b server.ssl.client-auth=need > trustCertificate
server.ssl.certificate=a server.ssl.certificate-private-key=-----BEGINs3cret > PEM file
server.allowed-hosts=https://skep.example > without scheme
management.server.ssl.bundle=a > management.server.ssl.certificate
management.server.authentication.mode=BASIC > basic.users
management.server.authentication.basic.users=a:s3cret > authentication.mode
management.endpoints.web.exposure.exclude=backup > backups
management.endpoints.web.exposure.exlude=backups > exposure.exclude
management.endpoint.logers.enabled=false > exposure.exclude
management.endpoint.loggers.access=read > read-only
spring.security.user.password=s3cret > authentication.method
spring.profiles.active=identity-auth > authentication.method
zeebe.broker.gateway.security.authentication.basic.users=a:s3cret > authentication.mode
zeebe.gateway.security.authentication.mode=BASIC > zeebe.broker.gateway.security.authentication.mode
zeebe.gateway.security.enabled=true > zeebe.broker.gateway.security.enabled
zeebe.gateway.security.enabled=false zeebe.gateway.security.auth.mode=BASIC > not supported
zeebe.broker.security.enabled=true > zeebe.broker.gateway.security
zeebe.broker.gateway.multi-tenancy.enabled=true > multiTenancy.checksEnabled
zeebe.broker.gateway.interceptors[0].class-name=Auth > interceptors
zeebe.broker.data.backup.encrytion.key=s3cret > encryption.key
camunda.data.backup.encryption.key=s3cret > encryption.key
camunda.data.exporter.search.class-name=Elastic > camunda.data.exporters";

#[test]
fn protection_without_effect_is_refused_by_both_roles() {
    for (settings, named) in REFUSED.lines().map(|line| line.split_once(" > ").unwrap()) {
        refused(settings, named);
        for source in spellings(settings) {
            assert!(GatewayConfig::from_source(&source).is_err(), "{settings}");
        }
    }
}

#[test]
fn values_that_ask_for_no_protection_are_accepted() {
    for settings in [
        "camunda.security.authorizations.enabled=false camunda.security.multi-tenancy.checks-enabled=false",
        &format!(
            "{USER} camunda.security.authentication.method=basic camunda.security.authentication.unprotected-api=true"
        ),
        "camunda.security.csrf.enabled=true camunda.secure-connection=true",
        "server.ssl.enabled=false server.ssl.key-store=a server.ssl.client-auth=need",
        "zeebe.broker.gateway.security.enabled=false zeebe.broker.gateway.security.private-key-path=a",
        "zeebe.gateway.security.authentication.mode=BASIC zeebe.broker.gateway.security.authentication.mode=none",
        "zeebe.gateway.security.authentication.mode=none zeebe.gateway.security.authentication.identity.audience=a",
        "management.endpoint.configprops.show-values=always management.endpoint.health.probes.enabled=true",
        "management.endpoint.shutdown.enabled=false management.endpoints.web.exposure.exclude=env,heapdump",
    ] {
        let gateway = broker(settings).gateway.unwrap();
        assert!(
            gateway.authentication.is_none() && gateway.tls.is_none(),
            "{settings}"
        );
    }
}

#[test]
fn protection_is_not_lost_to_another_name_or_place() {
    let none = "zeebe.broker.gateway.security.authentication.mode=NONE";
    refused(
        &format!("{USER} {none} camunda.security.authentication.method=basic"),
        "contradicts",
    );
    for (name, value, named) in [
        ("CAMUNDA_API_GRPC_SSL_ENABLED", "true", "overridden"),
        (
            "JAVA_OPTS",
            "-Xmx1g -Dcamunda.security.authentication.methd=basic",
            "authentication.method",
        ),
        ("JAVA_OPTS", "-Dserver.ssl.bundle=a", "PEM files"),
        (
            "SPRING_APPLICATION_JSON",
            r#"{"server": {"ssl.key-store": "a"}}"#,
            "PEM files",
        ),
    ] {
        let variables = [
            (name, value),
            ("ZEEBE_BROKER_GATEWAY_SECURITY_ENABLED", "false"),
        ];
        let source = Source::new("", "", variables.map(|(a, b)| (a.to_owned(), b.to_owned())));
        let error = source.unwrap().check_protection().expect_err(value);
        assert!(error.to_string().contains(named), "{error}");
    }
}

#[test]
fn camundas_users_are_read_with_their_passwords_unchanged() {
    let yaml = "camunda.security.initialization:\n  users:\n    - {username: demo, password: '${P}', name: Demo}\n  default-roles.admin.users: [demo]";
    let password = r#"a,b:"c"#;
    let source = Source::new("", yaml, [("P".to_owned(), password.to_owned())]).unwrap();
    let standalone = GatewayConfig::from_source(&source).unwrap().clients;
    for (gateway, password) in [
        (standalone, password),
        (broker(USER).gateway.unwrap(), "s3cret"),
    ] {
        let users = gateway.security.initialization.users;
        assert_eq!(
            (&*users[0].username, &*users[0].password),
            ("demo", password)
        );
    }
}

#[test]
fn camundas_oidc_and_cluster_tls_are_read() {
    let oidc = "@method=oidc @oidc.issuer-uri=https://id.example @oidc.audiences[0]=a @oidc.audiences[1]=b @oidc.client-id=c @oidc.redirect-uri=https://skep.example/sso-callback";
    let read = broker(&oidc.replace('@', "camunda.security.authentication."));
    assert!(
        matches!(read.gateway.unwrap().authentication, Some(AuthenticationConfig::Oidc(it)) if it.audience == "a,b" && it.client.is_some())
    );
    let tls = "zeebe.broker.gateway.enable=false @enabled=true @certificate-chain-path=file:/a @certificate-private-key-path=b";
    let tls = tls.replace('@', "camunda.security.transport-layer-security.cluster.");
    let read = broker(&tls)
        .cluster
        .internal
        .unwrap()
        .membership
        .tls
        .unwrap();
    assert_eq!(read.certificate_chain.to_str(), Some("/a"));
    refused(
        &format!("{tls} zeebe.gateway.cluster.security.client-authorities-path=c"),
        "zeebe.broker.network.security.clientAuthoritiesPath",
    );
}

#[test]
fn endpoints_follow_exposure_and_access() {
    use Access::{None, ReadOnly, Unrestricted};
    for (settings, expected) in [
        (
            "@s.web.exposure.exclude[0]=backupRuntime",
            [None, Unrestricted],
        ),
        ("@s.web.exposure.exclude=*", [None, None]),
        (
            "@.loggers.enabled=false @.backups.access=read-only",
            [ReadOnly, None],
        ),
        (
            "@s.enabled-by-default=false @.loggers.enabled=true",
            [None, Unrestricted],
        ),
        (
            "@s.access.default=none @s.access.max-permitted=READ_ONLY @.backups.enabled=true",
            [ReadOnly, None],
        ),
    ] {
        let endpoints = broker(&settings.replace('@', "management.endpoint"))
            .management
            .endpoints;
        assert_eq!(
            ["backups", "loggers"].map(|name| endpoints.access(name)),
            expected,
            "{settings}"
        );
    }
}

#[test]
fn exporters_below_camunda_data_run_or_are_refused() {
    let file = "camunda.data.exporters.file.class-name=JsonLinesExporter camunda.data.exporters.file.args.directory=a";
    assert_eq!(broker(file).exporters[0].id, "file");
    refused(
        "camunda.data.exporters.es.class-name=Elastic",
        "camunda.data.exporters.es.className",
    );
    refused(
        &format!("{file} {}", file.replace("camunda.data", "zeebe.broker")),
        "same id",
    );
}

#[test]
fn server_port_is_shared_only_where_it_bypasses_nothing() {
    use ServerPort::{Separate, Shared, SharingRefused};
    let operators = "management.server.authentication.mode=BASIC management.server.authentication.basic.users=a:b";
    let mtls = "@certificate=a @certificate-private-key=b management.@certificate=a management.@certificate-private-key=b management.@trust-certificate=c";
    for (settings, sharing, management, rest) in [
        (USER, SharingRefused, "0.0.0.0:9600", 9700),
        (operators, SharingRefused, "0.0.0.0:9600", 9700),
        (
            &mtls.replace('@', "server.ssl."),
            SharingRefused,
            "0.0.0.0:9600",
            9700,
        ),
        ("server.address=127.0.0.1", Shared, "127.0.0.1:9700", 8080),
        (
            "management.server.address=127.0.0.1",
            Shared,
            "127.0.0.1:9700",
            8080,
        ),
        (
            "server.address=0.0.0.0",
            SharingRefused,
            "127.0.0.1:9600",
            9700,
        ),
        (
            "server.address=127.0.0.1 management.server.address=192.0.2.1",
            Separate,
            "192.0.2.1:9700",
            9700,
        ),
    ] {
        let config = broker(&format!("server.port=9700 {settings}"));
        assert_eq!(config.management.server_port, sharing, "{settings}");
        assert_eq!(config.management.address.to_string(), management);
        let found = config.gateway.unwrap().rest.unwrap();
        assert_eq!(
            (found.address.port(), found.with_management),
            (rest, sharing == Shared)
        );
    }
}

#[test]
fn server_port_keeps_its_tls_when_it_is_not_shared() {
    let tls = "management.server.ssl.certificate=a management.server.ssl.certificate-private-key=b";
    let config = broker(&format!("server.port=9700 {USER} {tls}"));
    assert!(config.gateway.unwrap().rest.unwrap().tls.is_some());
}

#[test]
fn other_ways_to_switch_endpoints_off_are_refused() {
    for yaml in [
        "management.endpoints.web.exposure.include: []",
        "spring.main.web-application-type: none",
        "management.prometheus.metrics.export.enabled: false",
    ] {
        let source = Source::new("", yaml, []).unwrap();
        let error = BrokerConfig::from_source(&source).unwrap_err().to_string();
        assert!(
            error.contains("management.endpoints.web.exposure"),
            "{error}"
        );
    }
}

/// Expands the abbreviations of the tests below.
fn security(settings: &str) -> String {
    settings
        .replace("$USER", USER)
        .replace("$OIDC", "@authentication.method=oidc %issuer-uri=https://id.example %audiences=a")
        .replace("$CLIENT", "%client-id=c %redirect-uri=https://a/sso-callback")
        .replace("$GRANT", "#authorizations[0].owner-type=ROLE #authorizations[0].owner-id=clerk #authorizations[0].resource-type=MESSAGE #authorizations[0].resource-id=*")
        .replace("$ZEEBE", "&mode=BASIC &basic.users=demo:s3cret")
        .replace('&', "zeebe.broker.gateway.security.authentication.")
        .replace('%', "@authentication.oidc.")
        .replace('#', "@initialization.")
        .replace('@', "camunda.security.")
}

#[test]
fn authorizations_are_on_by_default_only_with_camundas_keys() {
    for (settings, expected) in [
        ("", [false, false, false]),
        ("$ZEEBE", [true, false, false]),
        (
            "$ZEEBE @authorizations.enabled=true #default-roles.admin.users=demo",
            [true, true, false],
        ),
        ("$USER", [true, true, false]),
        ("$USER @authorizations.enabled=false", [true, false, false]),
        (
            "$USER @authentication.unprotected-api=true",
            [false, false, false],
        ),
        (
            "$OIDC #default-roles.admin.users=anybody",
            [true, true, false],
        ),
        ("@authorizations.enabled=true", [true, true, false]),
        ("@multi-tenancy.checks-enabled=true", [true, true, true]),
    ] {
        let gateway = broker(&security(settings)).gateway.unwrap();
        let checks = gateway.security.checks;
        assert_eq!(
            [
                gateway.authentication.is_some(),
                checks.authorizations,
                checks.tenants
            ],
            expected,
            "{settings}"
        );
    }
}

const CONTRADICTIONS: &str = "\
@authentication.unprotected-api=true @multi-tenancy.checks-enabled=true > without authentication
&mode=NONE @authorizations.enabled=true > without authentication
@multi-tenancy.rate-limit=5 > checksEnabled
@id-validation-pattern=[a-z]+ > fixed
$ZEEBE $USER > remove one
$ZEEBE #default-roles.rpa.users=demo > authorizations.enabled
$ZEEBE %required-claims=a=b > restricts nothing
%required-claims=a=b > authentication.method
$OIDC $USER > identity provider
$OIDC %groups-claim=g #groups[0].group-id=a > groups come from tokens
$OIDC %username-claim=$..a > JSONPath
$OIDC %required-claims=roles > roles=skep-user
$OIDC $CLIENT %token-uri=a > https URL
$OIDC $CLIENT %id-token-algorithm=HS256 > RS256
$OIDC $CLIENT %client-authentication-method=private_key_jwt > client_secret_basic
$OIDC $CLIENT %prefer-id-token-claims=true > audiences
$OIDC %organization-id=a > requiredClaims
$OIDC %clock-skew=2d > one day
$OIDC $CLIENT %authorize-request.additional-parameters.state=a > other than
$USER #default-roles.admin.users[0]=other > user 'other'
$USER #default-roles.admins.users=demo > readonly-admin
#users[0].pasword=s3cret > username, password
#tenant[0].tenant-id=a > tenants
#tenants[0].tenant-id=a/b > a/b
#roles[0].role-id=a #roles[1].role-id=a > twice
$GRANT #authorizations[0].permissions=CREATE > role 'clerk'
$GRANT #authorizations[0].permissions=DELETE > CREATE, READ
server.trusted-proxies=0.0.0.0/0 > networks";

#[test]
fn contradictory_and_invalid_identity_settings_are_refused() {
    for (settings, named) in CONTRADICTIONS
        .lines()
        .map(|line| line.split_once(" > ").unwrap())
    {
        refused(&security(settings), named);
    }
}

const ENTITIES: &str = "camunda.security.initialization:
  roles: [{role-id: clerk, clients: [a, b]}]
  tenants: [{tenantId: north, roles: [clerk]}]
  mapping-rules: [{mapping-rule-id: all, claim-name: a, claim-value: 1}]
  authorizations:
    - {owner-type: role, owner-id: clerk, resource-type: MESSAGE, resource-id: '*', permissions: [CREATE, READ]}
  default-roles.task-worker.mappingrules: [all]";

fn entries(variables: &[(&str, &str)]) -> Vec<skep_identity::Entry> {
    let named = |(name, value): &(&str, &str)| {
        (
            format!("CAMUNDA_SECURITY_INITIALIZATION_{name}"),
            (*value).to_owned(),
        )
    };
    let source = Source::new("", ENTITIES, variables.iter().map(named)).unwrap();
    assert_eq!(source.warnings(), [""; 0]);
    let gateway = GatewayConfig::from_source(&source).unwrap().clients;
    gateway.security.initialization.entries
}

#[test]
fn initial_entities_are_read_in_every_spelling() {
    let settings = "#roles[0].role-id=clerk #roles[0].clients=a,b #tenants[0].tenant-id=north #tenants[0].roles[0]=clerk \
        #mapping-rules[0].mapping-rule-id=all #mapping-rules[0].claim-name=a #mapping-rules[0].claim-value=1 \
        $GRANT #authorizations[0].permissions=CREATE,READ #default-roles.task-worker.mappings[0]=all";
    let read = broker(&security(settings)).gateway.unwrap().security;
    assert_eq!(read.initialization.entries, entries(&[]));
    assert_eq!(entries(&[]).len(), 8);
}

#[test]
fn variables_replace_the_initial_lists_of_the_file() {
    let read = entries(&[
        ("ROLES_0_CLIENTS_0", "cn=c,o=d"),
        ("TENANTS_0_TENANT_ID", "south"),
    ]);
    assert_eq!(
        format!("{:?}", &read[1..4]),
        "[membership of client 'cn=c,o=d' in role 'clerk', role 'clerk', tenant 'south']"
    );
}

#[test]
fn parameters_for_the_provider_keep_their_names() {
    let settings = "$OIDC $CLIENT %authorize-request.additional-parameters.domain_hint=a";
    let read = broker(&security(settings)).gateway.unwrap().authentication;
    let Some(AuthenticationConfig::Oidc(oidc)) = read else {
        panic!("{read:?}")
    };
    assert_eq!(oidc.username_claim, "sub");
    assert_eq!(
        oidc.client.unwrap().parameters,
        [("domain_hint".into(), "a".into())]
    );
}

#[test]
fn camundas_optional_oidc_settings_are_accepted() {
    let read = |settings: &str| {
        let gateway = broker(&security(&format!("$OIDC $CLIENT {settings}"))).gateway;
        match gateway.unwrap().authentication {
            Some(AuthenticationConfig::Oidc(oidc)) => oidc,
            other => panic!("{other:?}"),
        }
    };
    let oidc = read(
        "%clock-skew=PT0S %client-name=A %user-info-enabled=true %id-token-algorithm=RS256 %client-authentication-method=client_secret_post %additional-jwk-set-uris[0]=https://b",
    );
    assert!(oidc.clock_skew.is_zero());
    assert_eq!(oidc.additional_keys, ["https://b"]);
    assert_eq!(oidc.client.unwrap().posts_secret, Some(true));
    for (settings, redirect) in [
        ("%token-uri=https://b", None),
        ("%idp-logout-enabled=true", Some("https://a/post-logout")),
        (
            "%end-session-endpoint-uri=https://b",
            Some("https://a/post-logout"),
        ),
        (
            "%end-session-endpoint-uri=https://b %idp-logout-enabled=false",
            None,
        ),
        ("%post-logout-redirect-uri=/bye", Some("https://a/bye")),
        (
            "%idp-logout-enabled=true %post-logout-redirect-enabled=false",
            Some(""),
        ),
    ] {
        let logout = read(settings).client.unwrap().logout;
        let found = logout.map(|it| it.redirect.unwrap_or_default());
        assert_eq!(found.as_deref(), redirect, "{settings}");
    }
}
