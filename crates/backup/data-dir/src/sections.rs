//! The parts of the control file that describe a generation and its replacement.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use skep_backup::StoreOwner;

use crate::marker::{RestoreMarker, Role};
use crate::{Activation, FenceRecord, Owner, Switch};

/// The facts that a replacement changes together.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Sections {
    /// `None` for a primary that was never restored.
    pub role: Option<Role>,
    pub owner: Option<Owner>,
    pub store_owner: Option<StoreOwner>,
    pub activation: Option<Activation>,
    pub fence: Option<FenceRecord>,
    pub switch: Option<Switch>,
}

impl Sections {
    /// Removes and returns the sections that belong to the generation, and not to the directory.
    pub fn take_generation(&mut self) -> Sections {
        Sections {
            role: self.role.take(),
            owner: self.owner.take(),
            store_owner: self.store_owner.take(),
            ..Sections::default()
        }
    }
}

/// A broker's directory. Steps have relative paths, since a volume may be mounted elsewhere next.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Volume {
    Data,
    Index,
}

/// A durable step of a replacement. A missing source means that it is done.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) enum Step {
    Move(Volume, PathBuf, PathBuf),
    Remove(Volume, PathBuf),
    /// Writes the sections of a retired generation into its folder.
    Describe(PathBuf, Box<Sections>),
}

/// The decision to continue with an empty generation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Reset {
    /// The key of its backup store.
    pub store_owner: Option<StoreOwner>,
    /// Its incarnation, unless the cluster was never restored.
    pub marker: Option<RestoreMarker>,
    /// What it knows of its cluster.
    pub owner: Option<Owner>,
    /// Whether the current generation may have work that the cluster lacks.
    pub has_diverged: bool,
}
