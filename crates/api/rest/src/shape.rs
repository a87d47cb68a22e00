//! Types of requests and answers. Each is described once: the macros [`requests!`] and [`answers!`]
//! make of the description how a type is read or written, and how the API's own description shows
//! it.

use std::borrow::Cow;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::value::RawValue;
use serde_json::{Map, Value, json};

/// Schemas of named types, as the API's description lists them.
#[derive(Debug, Default)]
pub struct Schemas(pub Map<String, Value>);

/// Something that a request or an answer consists of.
pub trait Shape {
    /// Whether a request may lack it.
    const OPTIONAL: bool = false;
    /// Its JSON schema.
    fn schema(schemas: &mut Schemas) -> Value;
}

/// A field of a type.
pub struct FieldShape {
    pub name: &'static str,
    pub about: &'static str,
    pub optional: bool,
    pub schema: fn(&mut Schemas) -> Value,
}

impl Schemas {
    /// Adds an object, and returns the reference to it.
    pub fn object(&mut self, name: &str, about: &str, fields: &[FieldShape]) -> Value {
        let reference = json!({"$ref": format!("#/components/schemas/{name}")});
        if self.0.contains_key(name) {
            return reference;
        }
        // Types may contain themselves, so the name is taken first.
        self.0.insert(name.to_owned(), Value::Null);
        let mut properties = Map::new();
        let mut required = Vec::new();
        for field in fields {
            let name = in_json(field.name);
            let mut schema = (field.schema)(self);
            if let (Value::Object(schema), false) = (&mut schema, field.about.is_empty()) {
                schema.insert("description".to_owned(), field.about.trim().into());
            }
            if !field.optional {
                required.push(Value::from(name.clone()));
            }
            properties.insert(name, schema);
        }
        let mut object =
            json!({"type": "object", "description": about.trim(), "properties": properties});
        if !required.is_empty() {
            object["required"] = required.into();
        }
        self.0.insert(name.to_owned(), object);
        reference
    }
}

/// The name that a field has in JSON.
fn in_json(field: &str) -> String {
    let mut name = String::new();
    let mut upper = false;
    for letter in field.trim_start_matches("r#").chars() {
        match letter {
            '_' => upper = true,
            letter if upper => {
                name.extend(letter.to_uppercase());
                upper = false;
            }
            letter => name.push(letter),
        }
    }
    name
}

/// Defines types of requests. A field that is absent or null has its default; one that is no
/// `Option`, list or `bool` is required, which its handler checks.
macro_rules! requests {
    ($( $(#[doc = $doc:literal])+ $name:ident {
        $( $(#[doc = $about:literal])* $field:ident: $type:ty ),* $(,)?
    } )+) => { $(
        $(#[doc = $doc])+
        #[derive(Debug, Default, serde::Deserialize)]
        #[serde(rename_all = "camelCase", default)]
        pub struct $name { $(
            $(#[doc = $about])*
            #[serde(deserialize_with = "crate::shape::or_default")]
            pub $field: $type
        ),* }

        impl crate::shape::Shape for $name {
            fn schema(schemas: &mut crate::shape::Schemas) -> serde_json::Value {
                schemas.object(stringify!($name), concat!($($doc),+), &[ $(
                    crate::shape::FieldShape {
                        name: stringify!($field),
                        about: concat!($($about),*),
                        optional: <$type as crate::shape::Shape>::OPTIONAL,
                        schema: <$type as crate::shape::Shape>::schema,
                    }
                ),* ])
            }
        }
    )+ };
}

/// Defines types of answers. Every field is always there.
macro_rules! answers {
    ($( $(#[doc = $doc:literal])+ $name:ident {
        $( $(#[doc = $about:literal])* $field:ident: $type:ty ),* $(,)?
    } )+) => { $(
        $(#[doc = $doc])+
        #[derive(Debug, serde::Serialize)]
        #[serde(rename_all = "camelCase")]
        pub struct $name { $( $(#[doc = $about])* pub $field: $type ),* }

        impl crate::shape::Shape for $name {
            fn schema(schemas: &mut crate::shape::Schemas) -> serde_json::Value {
                schemas.object(stringify!($name), concat!($($doc),+), &[ $(
                    crate::shape::FieldShape {
                        name: stringify!($field),
                        about: concat!($($about),*),
                        optional: false,
                        schema: <$type as crate::shape::Shape>::schema,
                    }
                ),* ])
            }
        }
    )+ };
}

pub(crate) use {answers, requests};

/// Reads a field; null is its default.
pub fn or_default<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: Deserialize<'de> + Default,
    D: Deserializer<'de>,
{
    Ok(Option::deserialize(deserializer)?.unwrap_or_default())
}

/// The key of an entity: text of digits, since JavaScript's numbers are not exact enough. In
/// requests numbers are accepted, too.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Key(pub i64);

impl Serialize for Key {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Key {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Key, D::Error> {
        #[derive(Deserialize)]
        #[serde(untagged)]
        enum Written<'a> {
            Number(i64),
            #[serde(borrow)]
            Text(Cow<'a, str>),
        }
        match Written::deserialize(deserializer) {
            Ok(Written::Number(key)) => Ok(Key(key)),
            Ok(Written::Text(text)) => {
                let key = text.parse().map(Key);
                key.map_err(|_| {
                    de::Error::custom(format!("'{text}' is no key; keys are whole numbers"))
                })
            }
            Err(_) => Err(de::Error::custom(
                "a key is text of digits, or a whole number",
            )),
        }
    }
}

impl Shape for Key {
    fn schema(_: &mut Schemas) -> Value {
        json!({"type": "string", "pattern": "^-?[0-9]+$", "examples": ["2251799813685249"]})
    }
}

/// A JSON document whose text is kept as it is written.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Document(pub Option<Box<RawValue>>);

impl Document {
    /// The text; empty if there is none.
    pub fn text(&self) -> String {
        let raw = self.0.as_ref();
        raw.map(|raw| raw.get().to_owned()).unwrap_or_default()
    }

    /// The document with this text, which is JSON; `{}` if it is empty.
    pub fn of(text: String) -> Document {
        let text = skep_gateway::documents::or_empty_object(text);
        Document(RawValue::from_string(text).ok())
    }
}

impl Shape for Document {
    const OPTIONAL: bool = true;
    fn schema(_: &mut Schemas) -> Value {
        json!({"type": "object", "additionalProperties": true})
    }
}

macro_rules! plain {
    ($( $type:ty, $optional:literal, $schema:tt; )+) => { $(
        impl Shape for $type {
            const OPTIONAL: bool = $optional;
            fn schema(_: &mut Schemas) -> Value {
                json!($schema)
            }
        }
    )+ };
}

plain! {
    String, false, {"type": "string"};
    &'static str, false, {"type": "string"};
    bool, true, {"type": "boolean"};
    i32, false, {"type": "integer", "format": "int32"};
    u32, false, {"type": "integer", "format": "int32"};
    u16, false, {"type": "integer", "format": "int32"};
    i64, false, {"type": "integer", "format": "int64"};
    u64, false, {"type": "integer", "format": "int64"};
    f64, false, {"type": "number"};
}

impl<T: Shape> Shape for Option<T> {
    const OPTIONAL: bool = true;
    fn schema(schemas: &mut Schemas) -> Value {
        json!({"anyOf": [T::schema(schemas), {"type": "null"}]})
    }
}

impl<T: Shape> Shape for Vec<T> {
    const OPTIONAL: bool = true;
    fn schema(schemas: &mut Schemas) -> Value {
        json!({"type": "array", "items": T::schema(schemas)})
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    requests! {
        /// A test.
        Sample {
            /// Which one.
            sample_key: Key,
            r#type: Option<String>,
            list: Vec<i32>,
        }
    }

    #[test]
    fn absent_and_null_fields_have_their_default() {
        let read = |text: &str| serde_json::from_str::<Sample>(text).map_err(|one| one.to_string());
        let sample = read(r#"{"sampleKey": null, "list": null, "more": {}}"#).unwrap_or_default();
        assert_eq!((sample.sample_key, sample.list.len()), (Key(0), 0));
        for key in ["7", "\"7\""] {
            let sample = read(&format!(r#"{{"sampleKey": {key}}}"#)).unwrap_or_default();
            assert_eq!(sample.sample_key, Key(7), "{key}");
        }
        let error = read(r#"{"sampleKey": "x"}"#).unwrap_err();
        assert!(error.contains("'x' is no key"), "{error}");
        assert!(read(r#"{"sampleKey": {}}"#).is_err());
    }

    #[test]
    fn schema_of_a_type_follows_from_its_fields() {
        let mut schemas = Schemas::default();
        let reference = Sample::schema(&mut schemas);
        assert_eq!(reference["$ref"], "#/components/schemas/Sample");
        let schema = &schemas.0["Sample"];
        assert_eq!(schema["required"], json!(["sampleKey"]));
        assert_eq!(
            schema["properties"]["sampleKey"]["description"],
            "Which one."
        );
        assert!(schema["properties"]["type"].is_object());
    }
}
