//! Random input and output mappings. The judge evaluates the context that Zeebe builds from them.

use serde::{Deserialize, Serialize};
use skep_feel::{Expression, Mapping, MappingKind, MappingSource, Mappings, Scope, Value};

use crate::case::{Case, Form, Outcome, environment, failed, object, refused};
use crate::grammar::Generator;

#[derive(Serialize, Deserialize)]
pub(crate) struct MappingCase {
    pub(crate) output: bool,
    pub(crate) mappings: Vec<Assignment>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Assignment {
    pub(crate) source: String,
    pub(crate) target: String,
}

impl MappingCase {
    pub(crate) fn evaluate(&self, scope: &dyn Scope) -> Result<Value, Outcome> {
        let mut mappings = Vec::new();
        for Assignment { source, target } in &self.mappings {
            let source = match source.strip_prefix('=') {
                Some(source) => {
                    MappingSource::Expression(Expression::parse(source).map_err(refused)?)
                }
                None => MappingSource::from_static(source),
            };
            mappings.push(Mapping {
                source,
                target: target.split('.').map(Into::into).collect(),
            });
        }
        let kind = if self.output {
            MappingKind::Output
        } else {
            MappingKind::Input
        };
        let entries = Mappings::new(mappings)
            .evaluate(kind, scope, &environment())
            .map_err(failed)?;
        Value::context(entries).map_err(failed)
    }
}

/// An entry of the context: a source, or else nested entries.
#[derive(Default)]
struct Entry {
    name: String,
    source: Option<String>,
    children: Vec<Entry>,
}

impl Entry {
    /// A repeated name keeps its position, and gets the later value.
    fn insert(&mut self, assignment: &Assignment) {
        let mut entry = self;
        for name in assignment.target.split('.') {
            entry.source = None;
            let at = entry
                .children
                .iter()
                .take_while(|child| child.name != name)
                .count();
            if at == entry.children.len() {
                entry.children.push(Entry {
                    name: name.to_owned(),
                    ..Entry::default()
                });
            }
            entry = &mut entry.children[at];
        }
        entry.children.clear();
        entry.source = Some(match assignment.source.strip_prefix('=') {
            Some(expression) => expression.to_owned(),
            None => format!("\"{}\"", assignment.source.replace('"', "\\\"")),
        });
    }

    fn expression(&self, path: &[&str], output: bool) -> String {
        if let Some(source) = &self.source {
            return source.clone();
        }
        let entries = self.children.iter().map(|child| {
            format!(
                "{}:{}",
                child.name,
                child.expression(&[path, &[&child.name]].concat(), output)
            )
        });
        let context = format!("{{{}}}", Vec::from_iter(entries).join(","));
        if !output || path.is_empty() {
            return context;
        }
        let path = path.join(".");
        format!("if ({path} != null) then context merge({path},{context}) else {context}")
    }
}

pub(crate) fn random(generator: &mut Generator) -> Case {
    let output = generator.below(2) == 0;
    let mut root = Entry::default();
    let mut mappings = Vec::new();
    for _ in 0..=generator.below(5) {
        let assignment = Assignment {
            source: generator.expand("%source%", 3),
            target: generator.expand("%target%", 2),
        };
        root.insert(&assignment);
        mappings.push(assignment);
    }
    Case {
        class: "mappings".to_owned(),
        source: root.expression(&[], output),
        form: Form::Mappings(MappingCase { output, mappings }),
        variables: object(&generator.expand("%mapped variables%", 2)),
    }
}
