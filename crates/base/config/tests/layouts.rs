//! Generated layouts of files and variables, with the results that `tools/spring-oracle` has
//! recorded from Spring Boot. This is the only test here, since it changes the working directory.
//!
//! A program of its own, because it changes the working directory.

#![allow(clippy::unwrap_used, reason = "a test may panic, its helpers too")]

use std::path::Path;
use std::{env, fs};

use serde_json::{Value, json};
use skep_config::{ConfigError, Source};

const RECORDED: &str = "../../../testdata/spring/layouts.jsonl";

const KEYS: [&str; 6] = [
    "server.port",
    "server.address",
    "management.server.port",
    "zeebe.clock.controlled",
    "zeebe.broker.timeZone",
    "server.allowedHosts",
];

/// Refusals that Spring omits for a list with indexes, and for a wildcard with only profile files.
const STRICTER: [&str; 2] = ["has no effect in", "*/application.yaml' does not exist"];

fn pairs(object: &Value) -> impl Iterator<Item = (String, String)> {
    let fields = object.as_object().unwrap().iter();
    fields.map(|(name, value)| (name.clone(), value.as_str().unwrap().to_owned()))
}

fn read(case: &Value) -> Result<Value, ConfigError> {
    let mut source = Source::read(
        "config/application.yaml".as_ref(),
        false,
        pairs(&case["environment"]),
    )?;
    if let Some(program) = case["program"].as_str() {
        source = source.of_program(program)?;
    }
    let values = KEYS.map(|key| source.given(key).unwrap().unwrap_or_default());
    Ok(json!({"profiles": source.profiles(), "values": values}))
}

#[test]
fn the_same_source_wins_as_in_spring() {
    let cases = fs::read_to_string(env::var("SPRING_LAYOUTS").unwrap_or(RECORDED.into())).unwrap();
    assert!(!cases.is_empty());
    let folder = env::temp_dir().join(format!("skep-layouts-{}", std::process::id()));
    let (mut differences, mut stricter) = (Vec::new(), 0);
    for (line, number) in cases.lines().zip(1..) {
        let case: Value = serde_json::from_str(line).unwrap();
        fs::create_dir(&folder).unwrap();
        env::set_current_dir(&folder).unwrap();
        for (path, text) in pairs(&case["files"]) {
            fs::create_dir_all(Path::new(&path).parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        match (read(&case), &case["spring"]) {
            (Ok(ours), theirs) if ours == *theirs => {}
            (Err(_), Value::String(_exception)) => {}
            (Err(error), _) if STRICTER.iter().any(|it| error.to_string().contains(it)) => {
                stricter += 1
            }
            (ours, theirs) => {
                let ours = ours.map_or_else(|error| error.to_string(), |ours| ours.to_string());
                differences.push(format!("line {number}: {ours}, but Spring has {theirs}"));
            }
        }
        fs::remove_dir_all(&folder).unwrap();
    }
    assert!(
        stricter * 75 <= cases.lines().count(),
        "{stricter} refusals"
    );
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}
