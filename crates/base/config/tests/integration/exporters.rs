//! Exporters configured by the file and the environment.

use std::time::Duration;

use skep_config::{BrokerConfig, ConfigError, ExporterConfig, ExporterKind, Source};

fn exporters(yaml: &str, environment: &[(&str, &str)]) -> Result<Vec<ExporterConfig>, ConfigError> {
    let environment = environment
        .iter()
        .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
    let source = Source::new("config/application.yaml", yaml, environment)?;
    assert!(
        source.unknown_keys().is_empty(),
        "exporters are never unknown"
    );
    Ok(BrokerConfig::from_source(&source)?.exporters)
}

const YAML: &str = "
zeebe:
  broker:
    exporters:
      my-files:
        className: JsonLinesExporter
        args:
          directory: exports
          max-file-size: 1MB
          maxFiles: 5
          valueTypes: [JOB, INCIDENT]
";

#[test]
fn without_exporters_there_are_none() {
    assert!(exporters("", &[]).unwrap().is_empty());
}

#[test]
fn environment_overrides_exporter_settings_of_the_file() {
    let found = exporters(YAML, &[]).unwrap();
    assert_eq!(found.len(), 1);
    assert_eq!(found[0].id, "myfiles");
    assert_eq!(found[0].file().unwrap().directory.to_str(), Some("exports"));
    assert_eq!(found[0].file().unwrap().file_bytes_max, 1 << 20);
    assert_eq!(found[0].file().unwrap().files_max, Some(5));
    assert_eq!(found[0].file().unwrap().value_types, ["JOB", "INCIDENT"]);
    assert!(found[0].file().unwrap().record_types.is_empty());
    let environment = [
        (
            "ZEEBE_BROKER_EXPORTERS_MYFILES_ARGS_DIRECTORY",
            "/elsewhere",
        ),
        ("ZEEBE_BROKER_EXPORTERS_MYFILES_ARGS_FLUSHINTERVAL", "PT5S"),
        ("ZEEBE_BROKER_EXPORTERS_MYFILES_ARGS_MAXFILES", "0"),
    ];
    let found = exporters(YAML, &environment).unwrap();
    assert_eq!(
        found[0].file().unwrap().directory.to_str(),
        Some("/elsewhere")
    );
    assert_eq!(
        found[0].file().unwrap().flush_interval,
        Duration::from_secs(5)
    );
    assert_eq!(found[0].file().unwrap().files_max, None);
}

#[test]
fn the_environment_alone_is_enough() {
    let environment = [
        ("ZEEBE_BROKER_EXPORTERS_A_CLASSNAME", "JsonLinesExporter"),
        ("ZEEBE_BROKER_EXPORTERS_A_ARGS_DIRECTORY", "a"),
        (
            "ZEEBE_BROKER_EXPORTERS_A_ARGS_RECORDTYPES",
            "EVENT, COMMAND",
        ),
        ("ZEEBE_BROKER_EXPORTERS_B_2_CLASSNAME", "JsonLinesExporter"),
        ("ZEEBE_BROKER_EXPORTERS_B_2_ARGS_DIRECTORY", "b"),
    ];
    let found = exporters("", &environment).unwrap();
    let ids: Vec<&str> = found.iter().map(|one| one.id.as_str()).collect();
    assert_eq!(ids, ["a", "b2"]);
    assert_eq!(found[0].file().unwrap().record_types, ["EVENT", "COMMAND"]);
}

#[test]
fn invalid_exporter_settings_are_refused_with_advice() {
    const CLASS: (&str, &str) = ("ZEEBE_BROKER_EXPORTERS_X_CLASSNAME", "JsonLinesExporter");
    const DIRECTORY: (&str, &str) = ("ZEEBE_BROKER_EXPORTERS_X_ARGS_DIRECTORY", "x");
    for (environment, wanted) in [
        (
            vec![(
                "ZEEBE_BROKER_EXPORTERS_AUDIT_CLASSNAME",
                "com.example.AuditExporter",
            )],
            "zeebe.broker.exporters.audit.className (or ZEEBE_BROKER_EXPORTERS_AUDIT_CLASSNAME in the environment) is 'com.example.AuditExporter', but must be JsonLinesExporter",
        ),
        (
            vec![DIRECTORY],
            "zeebe.broker.exporters.x.className (ZEEBE_BROKER_EXPORTERS_X_CLASSNAME)",
        ),
        (
            vec![CLASS],
            "zeebe.broker.exporters.x.args.directory (ZEEBE_BROKER_EXPORTERS_X_ARGS_DIRECTORY)",
        ),
        (
            vec![CLASS, DIRECTORY, ("ZEEBE_BROKER_EXPORTERS_X_ARGS_URL", "u")],
            "directory, maxFileSize",
        ),
        (
            vec![
                CLASS,
                DIRECTORY,
                ("ZEEBE_BROKER_EXPORTERS_X_JARPATH", "u.jar"),
            ],
            "left out",
        ),
        (
            vec![
                CLASS,
                DIRECTORY,
                ("ZEEBE_BROKER_EXPORTERS_X_ARGS_MAXFILESIZE", "1KB"),
            ],
            "at least 64KB",
        ),
        (
            vec![
                CLASS,
                DIRECTORY,
                ("ZEEBE_BROKER_EXPORTERS_X_ARGS_MAXFILES", "1"),
            ],
            "2 or more",
        ),
        (
            vec![
                CLASS,
                DIRECTORY,
                ("ZEEBE_BROKER_EXPORTERS_X_ARGS_FLUSHINTERVAL", "0"),
            ],
            "1ms to 60s",
        ),
        (
            vec![CLASS, DIRECTORY, ("ZEEBE_BROKER_EXPORTERS_X_ENABLED", "1")],
            "ZEEBE_BROKER_EXPORTERS_<ID>_ARGS_<NAME>",
        ),
        (
            vec![
                CLASS,
                DIRECTORY,
                ("ZEEBE_BROKER_EXPORTERS_Y_CLASSNAME", "JsonLinesExporter"),
                ("ZEEBE_BROKER_EXPORTERS_Y_ARGS_DIRECTORY", "x"),
            ],
            "the same directory",
        ),
    ] {
        let error = exporters("", &environment).unwrap_err().to_string();
        assert!(error.contains(wanted), "{error}");
    }
}

const SEARCH: &str = "
camunda.data.exporters.search:
  class-name: io.camunda.zeebe.exporter.ElasticsearchExporter
  args:
    url: http://search:9200
    bulk: {size: 10, memory-limit: 2000}
    index-prefix: orders
";

#[test]
fn nested_arguments_are_read_in_every_spelling() {
    let environment = [
        ("CAMUNDA_DATA_EXPORTERS_SEARCH_ARGS_BULK_SIZE", "20"),
        (
            "ZEEBE_BROKER_EXPORTERS_SEARCH_ARGS_INDEX_NUMBER_OF_SHARDS",
            "4",
        ),
    ];
    let ExporterKind::Search(search) = exporters(SEARCH, &environment).unwrap().remove(0).kind
    else {
        panic!("not a search exporter");
    };
    assert_eq!((search.bulk_size, search.bulk_bytes), (20, 2000));
    assert_eq!((search.prefix.as_str(), search.shards), ("orders", Some(4)));
    let twice = [("ZEEBE_BROKER_EXPORTERS_SEARCH_ARGS_BULK_SIZE", "20")];
    let error = exporters(SEARCH, &twice).unwrap_err().to_string();
    assert!(error.contains("bulk.size"), "{error}");
}

#[test]
fn errors_name_the_argument_and_hide_credentials() {
    for (line, wanted) in [
        (
            "    password: sesame",
            "did you mean authentication.password?",
        ),
        ("    pwd: sesame", "args.pwd"),
        ("  password: sesame", "moved below args"),
        (
            "    authentication.password: sesame${UNSET}",
            "UNSET is not set",
        ),
        ("    index.prefix: other", "are the same argument"),
    ] {
        let error = exporters(&format!("{SEARCH}{line}"), &[])
            .unwrap_err()
            .to_string();
        assert!(
            error.contains(wanted) && !error.contains("sesame"),
            "{error}"
        );
    }
    let error = exporters(&SEARCH.replace("//", "//me:sesame@"), &[])
        .unwrap_err()
        .to_string();
    assert!(
        error.contains("args.url") && !error.contains("sesame"),
        "{error}"
    );
}

#[test]
fn two_exporters_cannot_share_a_sink() {
    let both = format!("{SEARCH}{}", SEARCH.replace(".search:", ".second:"));
    let error = exporters(&both, &[]).unwrap_err().to_string();
    assert!(
        error.contains("the same server and index.prefix"),
        "{error}"
    );
}

#[test]
fn storage_of_camundas_searches_gets_a_notice() {
    let yaml = "
zeebe.broker.exporters.CamundaExporter:
  className: io.camunda.exporter.CamundaExporter
  args.connect: {url: 'http://search:9200', password: sesame}
camunda.data.secondary-storage:
  type: elasticsearch
  elasticsearch: {url: 'http://search:9200', password: sesame, security.enabled: true}
";
    let source = Source::new("", yaml, []).unwrap();
    assert_eq!(BrokerConfig::from_source(&source).unwrap().exporters, []);
    let warnings = source.warnings();
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    assert!(warnings.iter().all(|one| one.contains("embedded index")));
}

#[test]
fn invalid_exporting_settings_are_refused() {
    for (name, value, wanted) in [
        ("WHENBEHIND", "drop", "backpressure or gap"),
        ("MAXLOGSIZE", "0", "above 0"),
    ] {
        let error =
            exporters("", &[(&format!("ZEEBE_BROKER_EXPORTING_{name}"), value)]).unwrap_err();
        assert!(error.to_string().contains(wanted), "{error}");
    }
}
