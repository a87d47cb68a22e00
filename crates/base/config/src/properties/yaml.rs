//! Makes `config/application.yaml` of the list of keys.

use super::PROPERTIES;

/// Exporters have no defaults, since users choose their ids.
const EXPORTERS: &str = "    # Exporters of the record stream, each under an id of your choice; none is configured. docs/guides/exporters.md explains them.
    # In the environment: ZEEBE_BROKER_EXPORTERS_FILE_CLASSNAME, ZEEBE_BROKER_EXPORTERS_FILE_ARGS_DIRECTORY and so on.
    # exporters:
    #   file:
    #     className: JsonLinesExporter
    #     args:
    #       # Directory of the files; made if it does not exist. There is no default.
    #       directory: exports
    #       # Size after which another file is begun.
    #       maxFileSize: 16MB
    #       # Files kept for each partition, the latest ones; 0 for all.
    #       maxFiles: 0
    #       # How often what was exported is made durable, after which the log may let it go.
    #       flushInterval: 1s
    #       # Record types and value types that are exported, separated by commas, such as EVENT and JOB,INCIDENT; all if not given.
    #       recordTypes:
    #       valueTypes:
";

/// Generates `config/application.yaml`: every key with its default and meaning.
pub fn application_yaml() -> String {
    let mut text = String::from(
        "# Configuration of Skep. Every key stands here with its default; every key can also be set in the environment:\n\
         # dots become underscores, all letters upper-case, such as ZEEBE_BROKER_CLUSTER_NODEID.\n",
    );
    let mut open: Vec<&str> = Vec::new();
    for property in PROPERTIES {
        let path: Vec<&str> = property.key.split('.').collect();
        let (name, parents) = path.split_last().expect("a key has a name");
        if open.starts_with(&["zeebe", "broker"]) && !parents.starts_with(&["zeebe", "broker"]) {
            text.push_str(EXPORTERS);
        }
        let shared = open.iter().zip(parents).take_while(|(a, b)| a == b).count();
        for (depth, parent) in parents.iter().enumerate().skip(shared) {
            text.push_str(&format!("{}{parent}:\n", "  ".repeat(depth)));
        }
        open = parents.to_vec();
        let indent = "  ".repeat(parents.len());
        let value = match property.default {
            "" => String::new(),
            "*" => " \"*\"".to_owned(),
            value => format!(" {value}"),
        };
        text.push_str(&format!(
            "{indent}# {}\n{indent}{name}:{value}\n",
            property.meaning
        ));
    }
    text
}
