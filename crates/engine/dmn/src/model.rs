//! A compiled decision model.

use std::sync::Arc;

use skep_feel::{Expression, Kind};

use crate::compile;
use crate::read::table::TableParts;
use crate::{Dialect, Rejection};

/// The compiled decisions of a resource. An index in `nodes` identifies a node; the nodes of
/// imported models follow the model's own.
#[derive(Debug)]
pub struct Model {
    pub(crate) id: Arc<str>,
    pub(crate) name: Arc<str>,
    pub(crate) namespace: Arc<str>,
    pub(crate) nodes: Vec<Node>,
    /// Decisions of the resource itself, in document order.
    pub(crate) decisions: Vec<usize>,
    /// Decision services of the resource itself.
    pub(crate) services: Vec<usize>,
}

/// A node of the requirements graph.
#[derive(Debug)]
pub(crate) struct Node {
    pub(crate) id: Arc<str>,
    pub(crate) name: Arc<str>,
    /// Only set for decisions.
    pub(crate) version_tag: Option<Arc<str>>,
    pub(crate) logic: Logic,
    /// The nodes whose values its expressions can use, in addition to variables.
    pub(crate) needs: Vec<Need>,
}

/// A required node, and its names in the expressions of the node that requires it.
#[derive(Debug, Clone)]
pub(crate) struct Need {
    pub(crate) node: usize,
    /// The name of the import, if the node is imported.
    pub(crate) import: Option<Arc<str>>,
    pub(crate) names: Vec<Arc<str>>,
}

#[derive(Debug)]
pub(crate) enum Logic {
    /// A variable, and the type that it is converted to.
    Input(Arc<str>, Option<Kind>),
    Decision {
        expression: Expression,
        logic: DecisionLogic,
    },
    /// A function.
    Knowledge(Expression),
    /// A function, and a call of it with the variables that have the names of its parameters.
    Service {
        function: Expression,
        call: Expression,
    },
}

/// The logic of a decision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DecisionLogic {
    /// A decision table.
    Table(TableParts),
    /// Another expression; the name is its decision type in the record stream.
    Expression(&'static str),
}

impl DecisionLogic {
    /// The type of the logic as named in the record stream.
    #[must_use]
    pub fn type_name(&self) -> &'static str {
        match self {
            DecisionLogic::Table(_) => "DECISION_TABLE",
            DecisionLogic::Expression(name) => name,
        }
    }
}

/// A decision of a model.
#[derive(Debug, Clone, Copy)]
pub struct Decision<'m> {
    pub(crate) index: usize,
    pub(crate) node: &'m Node,
}

impl<'m> Decision<'m> {
    /// The id in the XML.
    #[must_use]
    pub fn id(&self) -> &'m str {
        &self.node.id
    }

    /// The name given by the modeller.
    #[must_use]
    pub fn name(&self) -> &'m str {
        &self.node.name
    }

    /// The version tag, which bindings of processes can refer to.
    #[must_use]
    pub fn version_tag(&self) -> Option<&'m str> {
        self.node.version_tag.as_deref()
    }

    /// The decision's logic.
    #[must_use]
    pub fn logic(&self) -> &'m DecisionLogic {
        match &self.node.logic {
            Logic::Decision { logic, .. } => logic,
            other => panic!("only decisions are listed as decisions, not {other:?}"),
        }
    }
}

impl Model {
    /// Parses and compiles a resource.
    ///
    /// # Errors
    /// If the resource is not DMN or violates a rule. The rejection lists all problems that could
    /// be detected.
    pub fn parse(resource_name: &str, xml: &[u8], dialect: Dialect) -> Result<Model, Rejection> {
        Model::parse_with_imports(resource_name, xml, &[], dialect)
    }

    /// Like [`Model::parse`], with the resources that the model imports.
    ///
    /// # Errors
    /// As [`Model::parse`].
    pub fn parse_with_imports(
        resource_name: &str,
        xml: &[u8],
        imported: &[&[u8]],
        dialect: Dialect,
    ) -> Result<Model, Rejection> {
        compile::parse(resource_name, xml, imported, dialect)
    }

    /// The id of the definitions, which is also the id of the decision requirements.
    #[must_use]
    pub fn id(&self) -> &str {
        &self.id
    }

    /// The name of the definitions.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The namespace of the definitions.
    #[must_use]
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    /// The decisions of the resource, in document order.
    pub fn decisions(&self) -> impl Iterator<Item = Decision<'_>> {
        self.decisions.iter().map(|index| Decision {
            index: *index,
            node: &self.nodes[*index],
        })
    }

    /// The decision with this id.
    #[must_use]
    pub fn decision(&self, id: &str) -> Option<Decision<'_>> {
        self.decisions().find(|decision| decision.id() == id)
    }
}
