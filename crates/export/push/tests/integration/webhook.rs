//! Arguments that prevent the start. Deliveries are tested with whole brokers.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use skep_config::{ExporterConfig, ExporterKind, Source};
use skep_push::webhook::WebhookSink;

fn refusal(name: &str, value: &str) -> String {
    let mut args = std::collections::BTreeMap::from([
        ("URL", "http://127.0.0.1:1/hush"),
        ("SECRET", "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"),
        ("VALUETYPES", "INCIDENT"),
    ]);
    args.insert(name, value);
    let variables = args.into_iter().map(|(name, value)| {
        let name = format!("ZEEBE_BROKER_EXPORTERS_HOOK_ARGS_{name}");
        (name, value.to_owned())
    });
    let yaml = "zeebe.broker.exporters.hook.className: WebhookExporter";
    let source = Source::new("test.yaml", yaml, variables).unwrap();
    let exporter = ExporterConfig::from_source(&source).unwrap().remove(0);
    let ExporterKind::Webhook(config) = exporter.kind else {
        panic!("{exporter:?}");
    };
    WebhookSink::new(&config).err().unwrap().to_string()
}

#[test]
fn wrong_argument_is_named_without_its_secret() {
    for (name, value, expected) in [
        ("URL", "ftp://host/hush", "url: "),
        ("URL", "http://me:hush@host/", "url: "),
        ("URL", "http://host:99999/hush", "url: "),
        ("SECRET", "hush", "secret: "),
        ("SECRET", "whsec_hush", "secret: "),
        ("HEADERS", "A: b\nBearer hush", "headers: line 2"),
        ("HEADERS", "Webhook-Id: hush", "headers: remove webhook-id"),
        ("CERTIFICATEPATH", "ca.pem", "certificatePath: it needs"),
        ("VALUETYPES", "WORK", "'WORK' is not a value type"),
        ("INTENTS", "CREATED,RAISED", "intents: 'RAISED'"),
        ("INTENTS", "JOB.CREATED", "intents: 'JOB.CREATED'"),
    ] {
        let text = refusal(name, value);
        assert!(text.contains(expected) && !text.contains("hush"), "{text}");
    }
}
