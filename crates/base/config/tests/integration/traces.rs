//! Traces, configured by OpenTelemetry's variables.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::time::Duration;

use skep_config::{BrokerConfig, ExporterKind, OtlpProtocol, Source, TracesConfig};
use skep_protocol::trace::Sampler;

/// Reads variables such as `A=1;B=2`, in which `~` stands for `OTEL_EXPORTER_OTLP_`.
fn source(variables: &str) -> Source {
    let variables = variables.replace('~', "OTEL_EXPORTER_OTLP_");
    let pairs = variables.split(';').filter_map(|one| one.split_once('='));
    let pairs = pairs.map(|(name, value)| (name.to_owned(), value.to_owned()));
    Source::new("config/application.yaml", "", pairs).unwrap()
}

fn traces(variables: &str) -> Option<TracesConfig> {
    let mut config = BrokerConfig::from_source(&source(variables)).unwrap();
    assert_eq!(config.clone().into_drill().sampler(), None);
    let sampler = config.sampler();
    let ExporterKind::Traces(traces) = config.exporters.pop()?.kind else {
        panic!("there is another exporter");
    };
    assert_eq!(sampler, Some(traces.sampler));
    Some(*traces)
}

#[test]
fn traces_are_off_unless_configured() {
    for variables in [
        "",
        "OTEL_SERVICE_NAME=a;OTEL_TRACES_SAMPLER=xray;~ENDPOINT= ",
        "~ENDPOINT=http://c;OTEL_SDK_DISABLED=TRUE",
        "~ENDPOINT=http://c;OTEL_TRACES_EXPORTER=none",
    ] {
        assert_eq!(traces(variables), None, "{variables}");
    }
}

#[test]
fn url_follows_from_endpoint_and_protocol() {
    let grpc = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";
    #[rustfmt::skip]
    let cases = [
        ("OTEL_TRACES_EXPORTER=otlp", "http://localhost:4318", "/v1/traces"),
        ("OTEL_TRACES_EXPORTER=otlp;~PROTOCOL=grpc", "http://localhost:4317", grpc),
        ("~ENDPOINT=https://c/otlp/?a=1", "https://c", "/otlp/v1/traces?a=1"),
        ("~ENDPOINT=http://a;~TRACES_ENDPOINT=http://[::1]/in/", "http://[::1]", "/in/"),
        ("~ENDPOINT=c:4317;~PROTOCOL=http/json;~TRACES_PROTOCOL=grpc", "https://c:4317", grpc),
        ("~ENDPOINT=c:4317;~PROTOCOL=grpc;~INSECURE=true", "http://c:4317", grpc),
    ];
    for (variables, server, path) in cases {
        let url = traces(variables).unwrap().url;
        assert_eq!(url.reveal(), format!("{server}{path}"));
    }
}

#[test]
fn all_settings_are_read() {
    let config = traces(
        "~ENDPOINT=https://c;~HEADERS=Authorization=Basic%20c2VjcmV0==, a = b;~TIMEOUT=250;\
         ~COMPRESSION=gzip;~CERTIFICATE=ca.pem;~CLIENT_CERTIFICATE=own.pem;~CLIENT_KEY=own.key;\
         OTEL_SERVICE_NAME=orders;OTEL_RESOURCE_ATTRIBUTES=zone=a%2Cb;\
         OTEL_TRACES_SAMPLER=traceidratio;OTEL_TRACES_SAMPLER_ARG=0.25",
    );
    let config = config.unwrap();
    assert!(!format!("{config:?}").contains("c2VjcmV0"));
    let headers = config.headers.iter();
    let headers = Vec::from_iter(headers.map(|(name, value)| format!("{name}:{}", value.reveal())));
    assert_eq!(headers, ["authorization:Basic c2VjcmV0==", "a:b"]);
    assert_eq!(config.protocol, OtlpProtocol::HttpProtobuf);
    assert_eq!(config.timeout, Duration::from_millis(250));
    assert!(config.is_compressed);
    assert_eq!(config.authorities, Some("ca.pem".into()));
    let identity = ("own.pem".into(), "own.key".into());
    assert_eq!(config.client_identity, Some(identity));
    let resource = [("zone", "a,b"), ("service.name", "orders")];
    let resource = resource.map(|(name, value)| (name.to_owned(), value.to_owned()));
    assert_eq!(config.resource, resource);
    assert_eq!(config.sampler, Sampler::new(0.25, false));
    let default = traces("~ENDPOINT=http://c").unwrap().sampler;
    assert_eq!(default, Sampler::new(1.0, true));
}

#[test]
fn wrong_value_turns_traces_off_and_shows_no_secret() {
    for wrong in [
        "OTEL_SDK_DISABLED=1",
        "OTEL_TRACES_EXPORTER=zipkin",
        "OTEL_TRACES_SAMPLER=jaeger_remote",
        "OTEL_TRACES_SAMPLER_ARG=NaN;OTEL_TRACES_SAMPLER=traceidratio",
        "OTEL_TRACES_SAMPLER_ARG=0.1",
        "OTEL_RESOURCE_ATTRIBUTES=zone",
        "~PROTOCOL=http/json",
        "~TRACES_COMPRESSION=zstd",
        "~TIMEOUT=10s",
        "~TIMEOUT=0",
        "~HEADERS=secret",
        "~HEADERS=a=secret%0D%0A",
        "~HEADERS=Bearer secret=",
        "~HEADERS=content-type=secret",
        "~TRACES_ENDPOINT=secret:4318",
        "~TRACES_ENDPOINT=http://c:99999",
        "~TRACES_ENDPOINT=https://me:secret@c",
        "~TRACES_ENDPOINT=http://c/secret;~PROTOCOL=grpc",
        "~CERTIFICATE=ca.pem",
        "~CLIENT_KEY=own.key;~TRACES_ENDPOINT=https://c",
    ] {
        let source = source(&format!("~ENDPOINT=http://c;{wrong}"));
        assert!(
            BrokerConfig::from_source(&source)
                .unwrap()
                .exporters
                .is_empty(),
            "{wrong}"
        );
        let (error, name) = (source.warnings().concat(), wrong.split('=').next().unwrap());
        assert!(error.contains(name.trim_start_matches('~')), "{error}");
        assert!(!error.contains("secret"), "{error}");
    }
}

#[test]
fn id_of_another_exporter_is_not_taken() {
    let own = "CAMUNDA_DATA_EXPORTERS_TRACES";
    let variables = format!("{own}_CLASSNAME=JsonLinesExporter;{own}_ARGS_DIRECTORY=out");
    assert!(BrokerConfig::from_source(&source(&variables)).is_ok());
    let both = source(&format!("{variables};~ENDPOINT=http://c"));
    assert_eq!(BrokerConfig::from_source(&both).unwrap().sampler(), None);
    assert!(both.warnings().concat().contains("Rename that exporter"));
}

#[test]
fn unsupported_variable_is_reported() {
    let unsupported = "OTEL_BSP_MAX_QUEUE_SIZE=1;OTEL_METRICS_EXPORTER=none;~TRACES_TIMEOUT=5";
    assert_eq!(source(unsupported).warnings(), [""; 0]);
    let warnings = source(&format!("{unsupported};~ENDPOINT=http://c")).warnings();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].starts_with("OTEL_BSP_MAX_QUEUE_SIZE is ignored"));
}
