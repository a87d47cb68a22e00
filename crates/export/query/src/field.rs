//! Descriptions of entities and their fields.

use crate::Value;
use crate::entities::Entity;

/// Type of a field's values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// The key of an entity: a number, answered as text of digits.
    Key,
    /// A number.
    Number,
    /// True or false.
    Flag,
    /// A moment in epoch milliseconds, answered as a date and time.
    Instant,
    /// One of these names in alphabetical order; stored as its index.
    Choice(&'static [&'static str]),
    /// Text.
    Text,
    /// A list, mostly of texts; stored as JSON.
    Texts,
    /// Any JSON; stored as text, of which empty text stands for `{}`.
    Json,
}

impl Kind {
    /// Whether values are stored as numbers.
    pub const fn is_number(self) -> bool {
        match self {
            Kind::Key | Kind::Number | Kind::Flag | Kind::Instant | Kind::Choice(_) => true,
            Kind::Text | Kind::Texts | Kind::Json => false,
        }
    }

    /// Whether values are names of a fixed list.
    pub const fn is_choice(self) -> bool {
        matches!(self, Kind::Choice(_))
    }
}

/// Which operators a filter accepts for a field.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    /// Text: equality, existence, lists and patterns.
    Text,
    /// Keys: equality, existence and lists.
    Key,
    /// Enumerated values: like text.
    Choice,
    /// Numbers and moments: equality, existence, order and `$in`.
    Ordered,
    /// The plain value only. Operators do no harm: newer clients send them.
    Plain,
    /// JSON text, which is compared by value: like text, and also order and `$matches`.
    Json,
}

impl Class {
    /// The operators that a filter accepts.
    pub fn operators(self) -> impl Iterator<Item = &'static str> {
        let specific: &[&str] = match self {
            Class::Key | Class::Plain => &[],
            Class::Text | Class::Choice => &["$like", "$ilike"],
            Class::Ordered => &["$gt", "$gte", "$lt", "$lte"],
            Class::Json => &[
                "$like",
                "$ilike",
                "$matches",
                "$notMatches",
                "$gt",
                "$gte",
                "$lt",
                "$lte",
            ],
        };
        ["$eq", "$neq", "$exists", "$in", "$notIn"]
            .iter()
            .chain(specific)
            .copied()
    }
}

/// A field of an entity.
#[derive(Debug, Clone, Copy)]
pub struct Field {
    /// Name in filters, sorting and answers.
    pub name: &'static str,
    /// Type of its values.
    pub kind: Kind,
    /// Whether a row may have no value.
    pub nullable: bool,
    /// How it can be filtered, if it can.
    pub filter: Option<Class>,
    /// Whether results can be sorted by it.
    pub sortable: bool,
    /// Whether answers contain it.
    pub answered: bool,
}

impl Field {
    /// The position of a row's last change: the last field of exported entities. Clients can
    /// neither see it nor ask for it.
    pub const STAMP: Field = Field::number("changePosition").or_null().hidden();

    const fn new(name: &'static str, kind: Kind) -> Field {
        Field {
            name,
            kind,
            nullable: false,
            filter: None,
            sortable: false,
            answered: true,
        }
    }

    pub(crate) const fn key(name: &'static str) -> Field {
        Field::new(name, Kind::Key)
    }

    pub(crate) const fn number(name: &'static str) -> Field {
        Field::new(name, Kind::Number)
    }

    pub(crate) const fn flag(name: &'static str) -> Field {
        Field::new(name, Kind::Flag)
    }

    pub(crate) const fn instant(name: &'static str) -> Field {
        Field::new(name, Kind::Instant)
    }

    pub(crate) const fn choice(name: &'static str, names: &'static [&'static str]) -> Field {
        Field::new(name, Kind::Choice(names))
    }

    pub(crate) const fn text(name: &'static str) -> Field {
        Field::new(name, Kind::Text)
    }

    pub(crate) const fn texts(name: &'static str) -> Field {
        Field::new(name, Kind::Texts)
    }

    pub(crate) const fn json(name: &'static str) -> Field {
        Field::new(name, Kind::Json)
    }

    /// A row may have no value.
    pub(crate) const fn or_null(mut self) -> Field {
        self.nullable = true;
        self
    }

    /// It can be filtered with the operators of `class`.
    pub(crate) const fn by(mut self, class: Class) -> Field {
        self.filter = Some(class);
        self
    }

    /// Results can be sorted by it.
    pub(crate) const fn sorted(mut self) -> Field {
        self.sortable = true;
        self
    }

    /// Answers do not contain it.
    pub(crate) const fn hidden(mut self) -> Field {
        self.answered = false;
        self
    }
}

/// Index of a field in its entity's [`Schema`]; it holds within one program only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Column(pub u8);

impl Column {
    /// As an index.
    pub const fn index(self) -> usize {
        self.0 as usize
    }

    /// The first field of every entity: the key of its rows.
    pub const KEY: Column = Column(0);
}

/// The description of an entity. The first field is the key that identifies its rows within a
/// partition.
#[derive(Debug)]
pub struct Schema {
    /// The entity.
    pub entity: Entity,
    /// Name of the entity between nodes and on disk.
    pub name: &'static str,
    /// Its fields.
    pub fields: &'static [Field],
}

impl Schema {
    /// The column with this name.
    pub fn column(&self, name: &str) -> Option<Column> {
        let index = self.fields.iter().position(|field| field.name == name)?;
        Some(Column(index as u8))
    }

    /// The field of a column.
    pub fn field(&self, column: Column) -> &'static Field {
        &self.fields[column.index()]
    }

    /// Appends a row as a JSON object with all answered fields. `value` returns the value of a
    /// column.
    pub fn put_json(&self, out: &mut String, mut value: impl FnMut(Column) -> Value) {
        out.push('{');
        let mut separator = "";
        for (index, field) in self.fields.iter().enumerate() {
            if field.answered {
                out.push_str(separator);
                separator = ",";
                out.push('"');
                out.push_str(field.name);
                out.push_str("\":");
                field.put_json(out, &value(Column(index as u8)));
            }
        }
        out.push('}');
    }
}

impl Field {
    /// Appends a value as JSON, in the form in which clients get it.
    pub fn put_json(&self, out: &mut String, value: &Value) {
        match (value, self.kind) {
            (Value::Null, Kind::Texts) => out.push_str("[]"),
            (Value::Null, Kind::Json) if !self.nullable => out.push_str("{}"),
            (Value::Null, Kind::Text) if !self.nullable => out.push_str("\"\""),
            (Value::Null, Kind::Flag) if !self.nullable => out.push_str("false"),
            // Java's client reads these as numbers.
            (Value::Null, Kind::Key) if !self.nullable => out.push_str("\"-1\""),
            (Value::Null, _) => out.push_str("null"),
            (Value::Number(number), Kind::Key) => {
                out.push('"');
                out.push_str(&number.to_string());
                out.push('"');
            }
            (Value::Number(number), Kind::Flag) => {
                out.push_str(if *number == 0 { "false" } else { "true" });
            }
            (Value::Number(number), Kind::Instant) => {
                out.push('"');
                out.push_str(&crate::shown_instant(*number));
                out.push('"');
            }
            (Value::Number(number), Kind::Choice(names)) => {
                let name = usize::try_from(*number)
                    .ok()
                    .and_then(|index| names.get(index));
                out.push('"');
                out.push_str(name.copied().unwrap_or("UNKNOWN"));
                out.push('"');
            }
            (Value::Number(number), _) => out.push_str(&number.to_string()),
            (Value::Text(json), Kind::Texts) if json.is_empty() => out.push_str("[]"),
            (Value::Text(json), Kind::Json) if json.is_empty() => out.push_str("{}"),
            (Value::Text(json), Kind::Texts | Kind::Json) => out.push_str(json),
            (Value::Text(text), _) => put_text(out, text),
        }
    }
}

fn put_text(out: &mut String, text: &str) {
    // A text always has a JSON form.
    out.push_str(&serde_json::to_string(text).unwrap_or_default());
}
