//! Finds the documents and the active profiles, in the order of Spring Boot 3.5.
//!
//! Locations and imports form a tree in which a child overrides its parent. It is expanded before
//! the profiles are known, to find them, and again afterwards. Each file is read once.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::Source;
use super::locations::{Location, Resolver, directory_of, text_of};
use crate::documents::Document;
use crate::limits::CONFIG_DEPTH_MAX;
use crate::names::{relaxed, squashed};
use crate::patterns::spring::{
    ACTIVE, ADDITIONAL_LOCATION, DEFAULT, GROUP, IMPORT, INCLUDE, LOCATION, NAME, ON_NOT_FOUND,
    PLATFORM,
};
use crate::{ConfigError, profiles};

/// In ascending precedence.
const DEFAULT_LOCATIONS: [&str; 2] = [
    "optional:classpath:/;optional:classpath:/*/",
    "optional:./;optional:config/;optional:config/*/",
];

/// Cloud platforms, each with a variable that it sets.
const PLATFORMS: [(&str, &str); 7] = [
    ("cloudfoundry", "VCAP_APPLICATION"),
    ("heroku", "DYNO"),
    ("sap", "HC_LANDSCAPE"),
    ("nomad", "NOMAD_ALLOC_ID"),
    ("kubernetes", "KUBERNETES_SERVICE_HOST"),
    ("azureappservice", "WEBSITE_SITE_NAME"),
    ("awsecs", "ECS_CONTAINER_METADATA_URI_V4"),
];

/// A document, or a root, which has only imports. Children are in descending precedence.
#[derive(Default)]
struct Node {
    document: Document,
    is_active: bool,
    is_of_profile: bool,
    /// Whether it is a root with default locations, which the user has not named.
    is_default: bool,
    /// Whether it has moved up to its grandparent, which happens at most once.
    is_hoisted: bool,
    /// Groups of locations; `None` until the document is active.
    imports: Option<Vec<Vec<Location>>>,
    /// Children found before the profiles were known.
    early: Vec<usize>,
    /// Children found afterwards, which override the early ones.
    late: Vec<usize>,
}

struct Loader<'a> {
    /// The values from outside of files.
    base: &'a Source,
    resolver: Resolver,
    nodes: Vec<Node>,
    /// In descending precedence.
    roots: Vec<usize>,
    seen: BTreeSet<PathBuf>,
    foreign: Vec<String>,
    platform: Option<String>,
    profiles: Option<Vec<String>>,
}

/// Adds the files to a source that has none.
pub(super) fn load(base: &Source) -> Result<Source, ConfigError> {
    let mut loader = Loader {
        base,
        resolver: Resolver {
            names: base
                .spring_list(NAME)?
                .unwrap_or_else(|| vec!["application".to_owned()]),
            class_path: directory_of(&base.inputs.path),
            ignores_missing: base.spring_word(ON_NOT_FOUND)?.as_deref() == Some("ignore"),
        },
        nodes: Vec::new(),
        roots: Vec::new(),
        seen: BTreeSet::new(),
        foreign: Vec::new(),
        platform: None,
        profiles: None,
    };
    loader.add_roots()?;
    loader.expand_roots()?;
    let detected = PLATFORMS
        .iter()
        .find(|(_, name)| base.variable(name).is_some());
    let detected = detected.map_or("none", |(platform, _)| platform);
    loader.platform = loader
        .merged()
        .spring_word(PLATFORM)?
        .or(Some(detected.to_owned()));
    loader.expand_roots()?;
    loader.profiles = Some(loader.active_profiles()?);
    loader.expand_roots()?;
    let mut source = loader.merged();
    source.documents = loader.ordered().map(|node| node.document.clone()).collect();
    source.unread = loader.unread()?;
    source.foreign = loader.foreign;
    source.profiles = loader.profiles.unwrap_or_default();
    Ok(source)
}

impl Loader<'_> {
    fn add_roots(&mut self) -> Result<(), ConfigError> {
        let (base, here) = (self.base, Path::new("."));
        let list = |key| base.spring_list(key).map(Option::unwrap_or_default);
        self.add_root(self.groups(&list(IMPORT)?, here)?);
        for group in self
            .groups(&list(ADDITIONAL_LOCATION)?, here)?
            .into_iter()
            .rev()
        {
            self.add_root(vec![group]);
        }
        let mut locations = list(LOCATION)?;
        let is_default = locations.is_empty() && list(NAME)?.is_empty();
        if let Some(documents) = &base.inputs.named {
            self.seen.insert(identity(&base.inputs.path));
            let beside = self.beside_main().into_iter().map(Location::only_profiles);
            let root = self.add_root(vec![beside.collect()]);
            self.nodes[root].early = self.add_documents(documents.clone(), false)?;
        } else if locations.is_empty() {
            locations = DEFAULT_LOCATIONS.map(str::to_owned).into();
        }
        for group in self.groups(&locations, here)?.into_iter().rev() {
            let root = self.add_root(vec![group]);
            self.nodes[root].is_default = is_default;
        }
        Ok(())
    }

    fn beside_main(&self) -> Vec<Location> {
        let inputs = &self.base.inputs;
        Vec::from_iter(inputs.is_on_disk.then(|| Location::beside(&inputs.path)))
    }

    fn groups(&self, texts: &[String], base: &Path) -> Result<Vec<Vec<Location>>, ConfigError> {
        texts
            .iter()
            .map(|text| self.resolver.group(text, base))
            .collect()
    }

    fn add_root(&mut self, imports: Vec<Vec<Location>>) -> usize {
        let id = self.nodes.len();
        self.nodes.push(Node {
            is_active: true,
            imports: Some(imports),
            ..Node::default()
        });
        self.roots.push(id);
        id
    }

    fn add_documents(
        &mut self,
        documents: Vec<Document>,
        is_of_profile: bool,
    ) -> Result<Vec<usize>, ConfigError> {
        let first = self.nodes.len();
        for document in documents.into_iter().rev() {
            for key in [ACTIVE, INCLUDE, DEFAULT] {
                if is_of_profile && document.values.contains_key(key) {
                    return Err(misplaced(key, &document));
                }
            }
            let is_active = self.applies(&document)?;
            self.nodes.push(Node {
                document,
                is_active,
                is_of_profile,
                ..Node::default()
            });
        }
        Ok((first..self.nodes.len()).collect())
    }

    /// Whether the conditions of a document are known to hold.
    fn applies(&self, document: &Document) -> Result<bool, ConfigError> {
        if let Some(platform) = &document.on_platform {
            let platform = self.resolve("spring.config.activate.on-cloud-platform", platform)?;
            if Some(squashed(&platform)) != self.platform {
                return Ok(false);
            }
        }
        let (Some(condition), Some(active)) = (&document.on_profile, &self.profiles) else {
            return Ok(document.on_profile.is_none());
        };
        let key = "spring.config.activate.on-profile";
        profiles::holds(&self.resolve(key, condition)?, active).ok_or_else(|| {
            ConfigError::Incomplete(format!(
                "{key} in {} is '{condition}', but must be a profile such as prod, or names joined by & or | and negated by !",
                document.place
            ))
        })
    }

    fn expand_roots(&mut self) -> Result<(), ConfigError> {
        for id in 0..self.nodes.len() {
            self.nodes[id].is_active = self.applies(&self.nodes[id].document)?;
        }
        self.roots
            .clone()
            .into_iter()
            .try_for_each(|root| self.expand(root, 0))
    }

    fn expand(&mut self, id: usize, depth: usize) -> Result<(), ConfigError> {
        if depth > CONFIG_DEPTH_MAX {
            return Err(ConfigError::Incomplete(format!(
                "imports are nested more than {CONFIG_DEPTH_MAX} deep: import {} from an earlier file",
                self.nodes[id].document.place
            )));
        }
        if !self.nodes[id].is_active {
            return Ok(());
        }
        for child in self.nodes[id].early.clone() {
            self.expand(child, depth + 1)?;
        }
        let children = self.import(id)?;
        if self.profiles.is_some() {
            self.hoist_profile_files(id);
            self.nodes[id].late.extend(&children);
        } else {
            self.nodes[id].early.extend(&children);
        }
        children
            .into_iter()
            .try_for_each(|child| self.expand(child, depth + 1))
    }

    /// Adds the documents that a node imports, unless they have been read.
    fn import(&mut self, id: usize) -> Result<Vec<usize>, ConfigError> {
        if self.nodes[id].imports.is_none() {
            let document = &self.nodes[id].document;
            let directory = directory_of(document.place.as_ref());
            self.nodes[id].imports = Some(self.groups(&self.list(document, IMPORT)?, &directory)?);
        }
        let mut resources = Vec::new();
        for group in self.nodes[id].imports.iter().flatten() {
            let profiles = self
                .profiles
                .iter()
                .flatten()
                .map(|name| Some(name.as_str()));
            for profile in [None].into_iter().chain(profiles) {
                for location in group {
                    resources.extend(location.resources(profile)?);
                }
            }
        }
        let mut children = Vec::new();
        for resource in resources.iter().rev() {
            if self.seen.insert(identity(&resource.path)) {
                let documents = resource.read();
                if self.nodes[id].is_default
                    && self.is_foreign(&resource.path, documents.as_deref().ok())
                {
                    self.foreign.push(resource.path.display().to_string());
                } else {
                    children.extend(self.add_documents(documents?, resource.is_of_profile)?);
                }
            }
        }
        Ok(children)
    }

    /// Whether a file at a default location is to be skipped. Every release has read the YAML
    /// files in the main file's directory.
    fn is_foreign(&self, path: &Path, documents: Option<&[Document]>) -> bool {
        let inputs = &self.base.inputs;
        let is_main = identity(path).parent() == identity(&inputs.path).parent()
            && path
                .extension()
                .is_some_and(|it| it == "yaml" || it == "yml");
        inputs.skips_foreign
            && !is_main
            && match documents {
                Some(all) => !all
                    .iter()
                    .flat_map(|one| one.values.keys())
                    .any(|key| is_of_broker(key)),
                // Such as a template with Maven's @version@. A broken file of a broker is an error.
                None => text_of(path).is_ok_and(|text| {
                    let is_template =
                        |line: &str| line.contains(": @") && line.trim_end().ends_with('@');
                    text.lines().any(is_template)
                        || !["zeebe", "camunda"].iter().any(|name| text.contains(name))
                }),
            }
    }

    /// The profile files of an import override those of the importing file.
    fn hoist_profile_files(&mut self, id: usize) {
        for child in self.nodes[id].early.clone() {
            for grandchild in std::mem::take(&mut self.nodes[child].late) {
                let node = &mut self.nodes[grandchild];
                let moves = node.is_of_profile && !node.is_hoisted;
                node.is_hoisted |= moves;
                self.nodes[if moves { id } else { child }]
                    .late
                    .push(grandchild);
            }
        }
    }

    /// All nodes, in ascending precedence.
    fn ordered(&self) -> impl DoubleEndedIterator<Item = &Node> {
        let (mut pending, mut ordered) = (self.roots.clone(), Vec::new());
        while let Some(id) = pending.pop() {
            let node = &self.nodes[id];
            pending.extend(node.late.iter().chain(&node.early));
            ordered.push(node);
        }
        ordered.into_iter()
    }

    fn active(&self) -> impl DoubleEndedIterator<Item = &Document> {
        self.ordered()
            .filter(|node| node.is_active)
            .map(|node| &node.document)
    }

    fn merged(&self) -> Source {
        Source::merge(&self.base.inputs, self.active())
    }

    fn resolve(&self, key: &str, text: &str) -> Result<String, ConfigError> {
        match text.contains("${") {
            true => self.merged().resolve(key, text),
            false => Ok(text.to_owned()),
        }
    }

    fn list(&self, document: &Document, key: &str) -> Result<Vec<String>, ConfigError> {
        let text = document.values.get(key).map_or("", String::as_str);
        Ok(split(&self.resolve(key, text)?))
    }

    /// The program's profile, the included ones and the active ones, each followed by its group.
    fn active_profiles(&self) -> Result<Vec<String>, ConfigError> {
        self.check_inactive()?;
        let (inputs, merged) = (&self.base.inputs, self.merged());
        let mut names = Vec::new();
        for document in inputs.overrides.iter().rev() {
            names.extend(self.list(document, INCLUDE)?);
        }
        if let Some(text) = inputs.spring_variable(INCLUDE) {
            names.extend(split(&merged.resolve(INCLUDE, text)?));
        }
        for document in self.active().rev() {
            names.extend(self.list(document, INCLUDE)?);
        }
        names.extend(merged.spring_list(ACTIVE)?.unwrap_or_default());
        if names.is_empty() {
            names = merged
                .spring_list(DEFAULT)?
                .unwrap_or_else(|| vec!["default".to_owned()]);
        }
        names.reverse();
        names.extend(inputs.program.clone());
        let mut profiles = Vec::new();
        while let Some(name) = names.pop() {
            if name.contains(|c: char| c.is_whitespace() || "\"';[]".contains(c)) {
                return Err(ConfigError::Incomplete(format!(
                    "'{name}' is not the name of a profile: separate profiles with commas, without quotes or brackets"
                )));
            }
            if !profiles.contains(&name) {
                let members = merged.spring_list(&format!("{GROUP}.{}", relaxed(&name)))?;
                names.extend(members.into_iter().flatten().rev());
                profiles.push(name);
            }
        }
        Ok(profiles)
    }

    /// Refuses a conditional document that would have chosen the profiles.
    fn check_inactive(&self) -> Result<(), ConfigError> {
        let mut decided = BTreeSet::new();
        for node in self.ordered().rev() {
            for key in node.document.values.keys() {
                let chooses = key == ACTIVE || key == DEFAULT || key.starts_with(GROUP);
                let wins = chooses && decided.insert(key) && self.base.spring_text(key).is_none();
                if !node.is_active && (wins || key == INCLUDE) {
                    return Err(misplaced(key, &node.document));
                }
            }
        }
        Ok(())
    }

    /// Documents that look as if they applied: a main file that other locations have replaced, and
    /// locations that are set in a file, where they have no effect.
    fn unread(&mut self) -> Result<Vec<Document>, ConfigError> {
        self.resolver.ignores_missing = true;
        // An XML file that Spring would not read either belongs to another program.
        let xml = self.base.inputs.path.with_extension("xml");
        self.seen.insert(identity(&xml));
        let mut groups = vec![self.beside_main()];
        for document in self.active() {
            for key in [LOCATION, ADDITIONAL_LOCATION] {
                groups.extend(self.groups(&self.list(document, key)?, Path::new("."))?);
            }
        }
        let root = self.add_root(groups);
        let nodes = self.import(root)?.into_iter().map(|id| &self.nodes[id]);
        Ok(nodes
            .filter(|node| node.is_active)
            .map(|node| node.document.clone())
            .collect())
    }
}

impl Source {
    fn spring_text(&self, key: &str) -> Option<&String> {
        let variable = self
            .inputs
            .spring_variable(key)
            .filter(|_| !self.is_override(key));
        variable.or_else(|| self.file.get(key))
    }

    fn spring_list(&self, key: &str) -> Result<Option<Vec<String>>, ConfigError> {
        self.spring_text(key)
            .map(|text| Ok(split(&self.resolve(key, text)?)))
            .transpose()
    }

    fn spring_word(&self, key: &str) -> Result<Option<String>, ConfigError> {
        Ok(self
            .spring_list(key)?
            .and_then(|words| words.first().map(|word| squashed(word))))
    }
}

/// Whether only a broker has this key, and no Spring application that is its client.
pub(super) fn is_of_broker(key: &str) -> bool {
    const OF_CLIENTS: [&str; 7] = [
        "bpm",
        "client",
        "connector",
        "operate",
        "processtest",
        "tasklist",
        "worker",
    ];
    match key.split_once('.') {
        Some(("zeebe" | "camunda", rest)) => !OF_CLIENTS.iter().any(|one| rest.starts_with(one)),
        _ => key.starts_with("management.server.authentication"),
    }
}

fn split(list: &str) -> Vec<String> {
    let elements = list.split(',').map(str::trim).filter(|one| !one.is_empty());
    elements.map(str::to_owned).collect()
}

/// The same for every path to a file. A link to a file counts as another file.
fn identity(path: &Path) -> PathBuf {
    match (directory_of(path).canonicalize(), path.file_name()) {
        (Ok(directory), Some(name)) => directory.join(name),
        _ => path.to_owned(),
    }
}

fn misplaced(key: &str, document: &Document) -> ConfigError {
    ConfigError::Incomplete(format!(
        "{key} in {} has no effect in a profile's file or a conditional document: set it, or {GROUP}, in a document that always applies",
        document.place
    ))
}
