//! Parses the body of a request. Duplicate keys are refused, since all but one would be dropped.

use std::collections::HashSet;
use std::fmt;

use serde::de::{Deserialize, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value as Json};

use crate::RequestError;

/// Parses a body that is a JSON object, or empty.
pub fn object(body: &[u8]) -> Result<Map<String, Json>, RequestError> {
    if body.iter().all(u8::is_ascii_whitespace) {
        return Ok(Map::new());
    }
    match serde_json::from_slice(body).and_then(|UniqueKeys| serde_json::from_slice(body)) {
        Ok(Json::Object(request)) => Ok(request),
        Ok(_) => Err(RequestError::Json("it must be an object".to_owned())),
        Err(error) => Err(RequestError::Json(error.to_string())),
    }
}

/// Any JSON value without duplicate keys.
struct UniqueKeys;

impl<'de> Deserialize<'de> for UniqueKeys {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(UniqueKeys)
    }
}

macro_rules! accept {
    ($( $visit:ident($( $type:ty )?) ),+) => { $(
        fn $visit<E>(self $(, _: $type)?) -> Result<Self, E> {
            Ok(self)
        }
    )+ };
}

impl<'de> Visitor<'de> for UniqueKeys {
    type Value = Self;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("JSON")
    }

    accept! { visit_unit(), visit_bool(bool), visit_str(&str) }
    accept! { visit_i64(i64), visit_u64(u64), visit_f64(f64) }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Self, A::Error> {
        while items.next_element::<UniqueKeys>()?.is_some() {}
        Ok(self)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<Self, A::Error> {
        let mut keys = HashSet::new();
        while let Some((key, UniqueKeys)) = members.next_entry::<String, _>()? {
            if let Some(key) = keys.replace(key) {
                return Err(A::Error::custom(format!("duplicate property '{key}'")));
            }
        }
        Ok(self)
    }
}
