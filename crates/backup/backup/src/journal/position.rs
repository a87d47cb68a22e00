//! The record position of a moment, from one segment instead of the whole archive before it.

use skep_blob::BlobStore;
use skep_protocol::Position;

use crate::ids::PartitionId;
use crate::journal::moment::Moment;
use crate::journal::names::cover;
use crate::journal::survey::Surveyor;
use crate::restore_error::RestoreError;
use crate::retry::RetryPolicy;

impl Moment {
    /// The position of a partition's last record; `None` if the archive cannot tell.
    pub async fn position(
        &self,
        store: &dyn BlobStore,
        partition: PartitionId,
    ) -> Result<Option<Position>, RestoreError> {
        let last = self.stretches.last();
        let Some((cut, part)) = last.and_then(|one| Some((one.cut, one.part(partition)?))) else {
            let manifest = self.manifest(partition);
            let position = manifest.map_or(0, |one| one.identity.checkpoint_position);
            return Ok(Some(Position(position.cast_signed())));
        };
        let (names, retry) = (cover(&part.names, part.from().0), &RetryPolicy::default());
        let name = names.iter().find(|name| name.cut >= cut);
        let surveyor = Surveyor { store, retry };
        Ok(surveyor
            .position(part, name, Some(cut))
            .await?
            .map(Position))
    }
}
