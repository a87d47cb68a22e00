//! The bytes of [`Rights`] between nodes (docs/internals/formats/node-message.md).

use std::collections::BTreeSet;

use super::{Grants, IdSet, Permission, ResourceType, Rights, TaskProperty};
use crate::DecodeError;
use crate::wire::{Reader, put_text, put_varint};

impl Rights {
    /// Encodes the rights. Equal rights have equal bytes.
    pub fn encode(&self) -> Vec<u8> {
        let Rights {
            tenants,
            grants,
            username,
            groups,
        } = self;
        let mut out = Vec::new();
        put_ids(&mut out, tenants);
        put_texts(&mut out, groups);
        out.push(u8::from(username.is_some()));
        if let Some(username) = username {
            put_text(&mut out, username);
        }
        out.push(u8::from(grants.is_some()));
        if let Some(Grants { by_id, by_property }) = grants {
            put_varint(&mut out, by_id.len() as u64);
            for (&(resource_type, permission), ids) in by_id {
                out.extend([resource_type as u8, permission as u8]);
                put_ids(&mut out, ids);
            }
            put_varint(&mut out, by_property.len() as u64);
            for &(permission, property) in by_property {
                out.extend([permission as u8, property as u8]);
            }
        }
        out
    }

    /// Decodes rights. Grants that only a later release knows are dropped: nothing here needs them.
    pub fn decode(bytes: &[u8]) -> Result<Rights, DecodeError> {
        let reader = &mut Reader::new(bytes);
        let rights = Rights {
            tenants: ids(reader)?,
            groups: texts(reader)?,
            username: optional(reader, text)?,
            grants: optional(reader, grants)?,
        };
        match reader.is_empty() {
            true => Ok(rights),
            false => Err(DecodeError::invalid("rights", "bytes follow their end")),
        }
    }
}

fn put_texts(out: &mut Vec<u8>, texts: &BTreeSet<String>) {
    put_varint(out, texts.len() as u64);
    texts.iter().for_each(|text| put_text(out, text));
}

fn put_ids(out: &mut Vec<u8>, ids: &IdSet) {
    out.push(u8::from(*ids != IdSet::All));
    if let IdSet::Only(ids) = ids {
        put_texts(out, ids);
    }
}

fn optional<T>(
    reader: &mut Reader<'_>,
    read: fn(&mut Reader<'_>) -> Result<T, DecodeError>,
) -> Result<Option<T>, DecodeError> {
    match reader.u8("rights")? {
        0 => Ok(None),
        1 => read(reader).map(Some),
        _ => Err(DecodeError::invalid("rights", "a flag is neither 0 nor 1")),
    }
}

fn text(reader: &mut Reader<'_>) -> Result<String, DecodeError> {
    reader.text("id").map(str::to_owned)
}

fn texts(reader: &mut Reader<'_>) -> Result<BTreeSet<String>, DecodeError> {
    (0..reader.varint("ids")?).map(|_| text(reader)).collect()
}

fn ids(reader: &mut Reader<'_>) -> Result<IdSet, DecodeError> {
    Ok(optional(reader, texts)?.map_or(IdSet::All, IdSet::Only))
}

fn grants(reader: &mut Reader<'_>) -> Result<Grants, DecodeError> {
    let mut grants = Grants::default();
    for _ in 0..reader.varint("grants")? {
        let resource_type = ResourceType::from_code(reader.u8("resource type")?);
        let permission = Permission::from_code(reader.u8("permission")?);
        let ids = ids(reader)?;
        grants
            .by_id
            .extend(resource_type.zip(permission).map(|key| (key, ids)));
    }
    for _ in 0..reader.varint("property grants")? {
        let permission = Permission::from_code(reader.u8("permission")?);
        let property = TaskProperty::from_code(reader.u8("property")?);
        grants.by_property.extend(permission.zip(property));
    }
    Ok(grants)
}
