//! What a process is given: the main file, the environment, and the documents in variables.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use crate::ConfigError;
use crate::documents::{Document, java, lists};
use crate::ignored::OF_JAVA;
use crate::names::{squashed, variable_of, variables_of};
use crate::patterns::{is_of_exporter, spring};
use crate::properties::PROPERTIES;

#[derive(Debug, Clone, Default)]
pub(super) struct Inputs {
    /// The main file.
    pub path: PathBuf,
    /// Whether other files are searched beside it.
    pub is_on_disk: bool,
    /// Its documents, if the user has named it. It is read once, since it may be a pipe.
    pub named: Option<Vec<Document>>,
    pub variables: BTreeMap<String, String>,
    /// System properties and `SPRING_APPLICATION_JSON`, which override the variables in this order.
    pub overrides: [Document; 2],
    /// Whether files that were only found, and configure no broker, are skipped.
    pub skips_foreign: bool,
    /// The program's own profile, if it is known.
    pub program: Option<String>,
}

impl Inputs {
    pub fn new(
        path: &Path,
        environment: impl IntoIterator<Item = (String, String)>,
    ) -> Result<Inputs, ConfigError> {
        let normalize = |name: &str| variable_of(name).replace('[', "_").replace(']', "");
        let mut environment = Vec::from_iter(environment);
        // Of two spellings, the usual one wins.
        environment.sort_by_cached_key(|(name, _)| normalize(name) == *name);
        let variables = environment
            .into_iter()
            .map(|(name, value)| (normalize(&name), value));
        let mut variables: BTreeMap<_, _> = variables.collect();
        join_lists(&mut variables)?;
        let options = OF_JAVA.iter().filter_map(|name| variables.get(*name));
        let properties = options.flat_map(|options| java::system_properties(options));
        let properties = Document::new("the JVM options", properties.collect())?;
        let name = variable_of(spring::JSON);
        let json = properties.values.get(spring::JSON).or(variables.get(&name));
        let json = json.filter(|text| !text.trim().is_empty());
        let json = Document::of_json(&name, json.map_or("{}", String::as_str))?;
        Ok(Inputs {
            path: path.to_owned(),
            variables,
            overrides: [properties, json],
            ..Inputs::default()
        })
    }

    /// The variable for one of Spring's own keys, in any spelling.
    pub fn spring_variable(&self, key: &str) -> Option<&String> {
        let id = squashed(key);
        let mut all = self.variables.iter();
        let found = all.find(|(name, _)| name.starts_with("SPRING_") && squashed(name) == id);
        found.map(|(_, value)| value)
    }
}

/// Whether a variable selects further files, or holds a document of settings.
pub fn adds_sources(variable: &str) -> bool {
    variable.starts_with("SPRING_CONFIG_")
        || variable == variable_of(spring::JSON)
        || OF_JAVA.contains(&variable)
}

/// Joins lists whose elements have their own variables. A variable for the whole list wins.
fn join_lists(variables: &mut BTreeMap<String, String>) -> Result<(), ConfigError> {
    let properties = PROPERTIES.iter().filter(|property| property.list);
    let known: BTreeSet<String> = properties.flat_map(variables_of).collect();
    let mut elements = Vec::new();
    variables.retain(|name, value| {
        let (list, index) = name
            .trim_end_matches('_')
            .rsplit_once('_')
            .unwrap_or_default();
        let Ok(index) = index.parse::<u32>() else {
            return true;
        };
        let is_consumed = is_of_exporter(list) && list.contains("_ARGS_") || spring::is_read(list);
        if is_consumed || known.contains(list) && !value.trim().is_empty() {
            elements.push((list.to_owned(), index, value.clone()));
        }
        !is_consumed
    });
    elements.retain(|(list, ..)| {
        variables
            .get(list)
            .is_none_or(|whole| whole.trim().is_empty())
    });
    variables.extend(lists(elements, |list, index| format!("{list}_{index}"))?);
    Ok(())
}
