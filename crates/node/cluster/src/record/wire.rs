//! The bytes of the record's messages: `docs/internals/formats/cluster-record.md`.

use bytes::Bytes;
use skep_record::{Register, Request};

use crate::request_kind::RequestKind;

pub fn encode(request: &Request) -> serde_json::Result<Bytes> {
    Ok(RequestKind::Record.encode(&serde_json::to_vec(request)?))
}

pub async fn answer(register: &Register, payload: &[u8]) -> serde_json::Result<Bytes> {
    let request = serde_json::from_slice(payload)?;
    Ok(serde_json::to_vec(&register.answer(request).await)?.into())
}

#[cfg(test)]
mod tests {
    #[test]
    fn version_1_is_read_and_written() -> serde_json::Result<()> {
        let golden = include_str!("../../../../../testdata/golden/cluster-record-v1.json");
        let acceptor: skep_record::Acceptor = serde_json::from_str(golden)?;
        assert_eq!(serde_json::to_string(&acceptor)?, golden.trim());
        Ok(())
    }
}
