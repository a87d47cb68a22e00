//! Conditions with columns in place of names.

use std::rc::Rc;

use skep_query::json::{HIDDEN_VALUE, JsonTest};
use skep_query::{
    Class, Column, Condition, Entity, Field, Kind, Pattern, Relation, Schema, Test, Value, enums,
};

use super::ranges::Ranges;
use super::text_test::TextTest;
use crate::IndexError;

/// A condition on the rows of an entity.
#[derive(Debug, Clone)]
pub enum Node {
    /// Every row passes, or none.
    Constant(bool),
    /// All hold.
    All(Vec<Node>),
    /// At least one holds.
    Any(Vec<Node>),
    /// It does not hold.
    Not(Box<Node>),
    /// The number is one of these.
    Number(Column, Rc<Ranges>),
    /// The same, when it is known that only rows in these blocks of a part pass.
    InBlocks(Column, Rc<Ranges>, Rc<Vec<usize>>),
    /// The decimal digits of the number match.
    Digits(Column, Rc<Pattern>),
    /// The text passes.
    Text(Column, Rc<TextTest>),
    /// A row of this relation has the number of this column.
    Related(Column, usize),
}

/// Rows of another entity of which one has to match.
#[derive(Debug)]
pub struct Joined {
    /// The other entity.
    pub entity: Entity,
    /// Its column with the numbers that both have.
    pub theirs: Column,
    /// The condition on its rows.
    pub condition: Node,
}

/// The entity with this name.
pub fn entity(name: &str) -> Result<Entity, IndexError> {
    Entity::of_name(name).ok_or_else(|| {
        IndexError::Refused(format!("This version does not know the entity '{name}'."))
    })
}

/// The column with this name.
pub fn column(schema: &Schema, name: &str) -> Result<Column, IndexError> {
    schema.column(name).ok_or_else(|| {
        let entity = schema.name;
        IndexError::Refused(format!(
            "This version does not know the field '{name}' of {entity}."
        ))
    })
}

/// Looks up all names of a condition. Relations are added to `joined`.
pub fn resolve(
    of: Entity,
    condition: &Condition,
    joined: &mut Vec<Joined>,
) -> Result<Node, IndexError> {
    resolve_within(of, condition, false, joined)
}

/// `is_negated` says whether an odd number of negations encloses the condition.
fn resolve_within(
    of: Entity,
    condition: &Condition,
    is_negated: bool,
    joined: &mut Vec<Joined>,
) -> Result<Node, IndexError> {
    let mut each = |conditions: &[Condition]| {
        let nodes = conditions
            .iter()
            .map(|one| resolve_within(of, one, is_negated, joined));
        nodes.collect::<Result<Vec<_>, _>>()
    };
    Ok(match condition {
        Condition::All(conditions) => all(each(conditions)?),
        Condition::Any(conditions) => any(each(conditions)?),
        Condition::Not(condition) => not(resolve_within(of, condition, !is_negated, joined)?),
        Condition::Field(name, test) => {
            let column = column(of.schema(), name)?;
            let node = field(column, of.schema().field(column), test)?;
            // Like NULL in SQL, an unknown value satisfies neither a test nor its negation.
            match unknown(of.schema(), column, test) {
                None => node,
                Some(unknown) if is_negated => Node::Any(vec![node, unknown]),
                Some(unknown) => Node::All(vec![node, not(unknown)]),
            }
        }
        Condition::Related(relation, condition) => {
            let Relation {
                entity: other,
                ours,
                theirs,
                ..
            } = relation;
            let other = entity(other)?;
            let (ours, theirs) = (column(of.schema(), ours)?, column(other.schema(), theirs)?);
            let is_key = |entity: Entity, column| entity.schema().field(column).kind == Kind::Key;
            if !is_key(of, ours) || !is_key(other, theirs) {
                let detail = "Only rows with the same key can be related.";
                return Err(IndexError::Refused(detail.to_owned()));
            }
            let condition = resolve_within(other, condition, is_negated, joined)?;
            joined.push(Joined {
                entity: other,
                theirs,
                condition,
            });
            Node::Related(ours, joined.len() - 1)
        }
    })
}

/// The rows for which the result of a test is unknown, because their value is hidden. A test for
/// the placeholder itself has a result.
fn unknown(schema: &Schema, column: Column, test: &Test) -> Option<Node> {
    let flag = schema.column("isHidden")?;
    let placeholder = Test::OneOf(vec![HIDDEN_VALUE.into()]);
    if schema.field(column).name != "value" || *test == Test::Exists || *test == placeholder {
        return None;
    }
    // Rows of earlier versions have the placeholder without the flag.
    Some(Node::All(vec![
        Node::Text(column, Rc::new(TextTest::new(&placeholder)?)),
        not(Node::Number(flag, Rc::new(Ranges::of(vec![0])))),
    ]))
}

/// All hold: what costs least is tested first.
pub fn all(nodes: Vec<Node>) -> Node {
    if nodes
        .iter()
        .any(|node| matches!(node, Node::Constant(false)))
    {
        return Node::Constant(false);
    }
    let nodes = nodes.into_iter();
    let mut nodes: Vec<Node> = nodes
        .filter(|node| !matches!(node, Node::Constant(true)))
        .collect();
    nodes.sort_by_key(Node::cost);
    match nodes.len() {
        0 => Node::Constant(true),
        1 => nodes.remove(0),
        _ => Node::All(nodes),
    }
}

/// At least one holds.
pub fn any(nodes: Vec<Node>) -> Node {
    if nodes
        .iter()
        .any(|node| matches!(node, Node::Constant(true)))
    {
        return Node::Constant(true);
    }
    let nodes = nodes.into_iter();
    let mut nodes: Vec<Node> = nodes
        .filter(|node| !matches!(node, Node::Constant(false)))
        .collect();
    match nodes.len() {
        0 => Node::Constant(false),
        1 => nodes.remove(0),
        _ => Node::Any(nodes),
    }
}

/// It does not hold.
pub fn not(node: Node) -> Node {
    match node {
        Node::Constant(constant) => Node::Constant(!constant),
        node => Node::Not(Box::new(node)),
    }
}

impl Node {
    /// Whether texts are compared with those of rows, and not numbers.
    pub fn has_text(&self) -> bool {
        match self {
            Node::All(nodes) | Node::Any(nodes) => nodes.iter().any(Node::has_text),
            Node::Not(node) => node.has_text(),
            Node::Text(..) => true,
            _ => false,
        }
    }

    /// Whether a row with a key between these may pass.
    pub fn admits_keys(&self, least: i64, greatest: i64) -> bool {
        match self {
            Node::Constant(passes) => *passes,
            Node::All(nodes) => nodes.iter().all(|it| it.admits_keys(least, greatest)),
            Node::Any(nodes) => nodes.iter().any(|it| it.admits_keys(least, greatest)),
            Node::Number(Column::KEY, ranges) => ranges.has_between(least, greatest),
            _ => true,
        }
    }

    fn cost(&self) -> u32 {
        match self {
            Node::Constant(_) | Node::InBlocks(..) => 0,
            Node::Number(..) => 1,
            Node::Text(_, test) if matches!(**test, TextTest::Json(_)) => 10,
            Node::Text(..) | Node::Digits(..) => 2,
            Node::All(nodes) | Node::Any(nodes) => nodes.iter().map(Node::cost).sum(),
            Node::Not(node) => node.cost(),
            Node::Related(..) => 1_000,
        }
    }
}

fn field(column: Column, field: &Field, test: &Test) -> Result<Node, IndexError> {
    let ranges = match test {
        Test::Exists => Ranges::any(),
        Test::OneOf(values) if field.kind.is_number() => {
            let numbers = values.iter().filter_map(|value| match (value, field.kind) {
                (Value::Text(name), Kind::Choice(names)) => enums::index_of(names, name),
                (value, _) => value.number(),
            });
            Ranges::of(numbers.collect())
        }
        Test::Between(from, to) if field.kind.is_number() => Ranges::between(*from, *to),
        Test::Like(pattern) if field.kind == Kind::Key => {
            return Ok(Node::Digits(column, Rc::new(pattern.clone())));
        }
        test => {
            let text_test = match field.filter {
                Some(Class::Json) => JsonTest::of(test).map(TextTest::Json),
                _ => TextTest::new(test).filter(|_| !field.kind.is_number()),
            };
            let text_test = text_test.ok_or_else(|| {
                let name = field.name;
                IndexError::Refused(format!("The field '{name}' cannot be tested like this."))
            })?;
            return Ok(Node::Text(column, Rc::new(text_test)));
        }
    };
    Ok(match ranges.is_empty() {
        true => Node::Constant(false),
        false => Node::Number(column, Rc::new(ranges)),
    })
}
