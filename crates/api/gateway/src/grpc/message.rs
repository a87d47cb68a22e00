//! Messages in the body of a call: a compression flag, a length, and protobuf.

use std::io::Read;

use bytes::{BufMut, Bytes, BytesMut};
use flate2::bufread::GzDecoder;
use h2::RecvStream;
use prost::Message;
use skep_system::memory::Reservation;
use tonic::Status;
use tonic::metadata::{MetadataMap, MetadataValue};

/// Bytes of flag and length.
const PREFIX: usize = 5;

/// Appends a message to a body.
pub fn encode(message: &impl Message, body: &mut Vec<u8>) {
    let length = message.encoded_len();
    body.reserve(PREFIX + length);
    body.put_u8(0);
    body.put_u32(u32::try_from(length).expect("answers are limited by the size of a batch"));
    message.encode_raw(body);
}

/// Reads the only message of a request, and decompresses it.
pub async fn read(
    metadata: &MetadataMap,
    stream: &mut RecvStream,
    bytes_max: usize,
    memory: &mut Option<Reservation>,
) -> Result<Bytes, Status> {
    let has_gzip = has_gzip(metadata)?;
    let mut reserve = |bytes| {
        let reserved = memory.as_mut().map_or(Ok(()), |memory| memory.grow(bytes));
        reserved.map_err(|error| Status::resource_exhausted(error.to_string()))
    };
    let (mut first, mut joined) = (Bytes::new(), BytesMut::new());
    while let Some(chunk) = stream.data().await {
        let chunk = chunk.map_err(|error| Status::cancelled(error.to_string()))?;
        // If the stream has failed, the next read says so.
        let _ = stream.flow_control().release_capacity(chunk.len());
        reserve(chunk.len())?;
        // Most requests are one chunk, which needs no copy.
        if first.is_empty() && joined.is_empty() {
            first = chunk;
            is_complete(&first, bytes_max)?;
        } else if !chunk.is_empty() {
            joined.put(std::mem::take(&mut first));
            joined.put(chunk);
            is_complete(&joined, bytes_max)?;
        }
    }
    let body = if joined.is_empty() {
        first
    } else {
        joined.freeze()
    };
    if !is_complete(&body, bytes_max)? {
        return Err(Status::internal(
            "The request message is missing or incomplete",
        ));
    }
    match body[0] {
        0 => Ok(body.slice(PREFIX..)),
        1 if has_gzip => decompress(&body[PREFIX..], bytes_max)
            .and_then(|message| reserve(message.len()).map(|()| message)),
        flag => Err(Status::internal(format!(
            "The compression flag {flag} of the request message does not match its grpc-encoding"
        ))),
    }
}

fn has_gzip(metadata: &MetadataMap) -> Result<bool, Status> {
    match metadata
        .get("grpc-encoding")
        .map(MetadataValue::as_encoded_bytes)
    {
        None | Some(b"identity") => Ok(false),
        Some(b"gzip") => Ok(true),
        Some(other) => {
            let mut status = Status::unimplemented(format!(
                "Content is compressed with `{}` which isn't supported",
                String::from_utf8_lossy(other)
            ));
            let accepted = MetadataValue::from_static("gzip,identity");
            status
                .metadata_mut()
                .insert("grpc-accept-encoding", accepted);
            Err(status)
        }
    }
}

/// Whether the beginning of a body is a whole message. Fails as soon as it cannot become one.
fn is_complete(body: &[u8], bytes_max: usize) -> Result<bool, Status> {
    let Some((&[_, length @ ..], message)) = body.split_first_chunk::<PREFIX>() else {
        return Ok(false);
    };
    let length = u32::from_be_bytes(length) as usize;
    if length > bytes_max {
        return Err(Status::resource_exhausted(format!(
            "Error, decoded message length too large: found {length} bytes, the limit is: {bytes_max} bytes"
        )));
    }
    if message.len() > length {
        return Err(Status::internal(
            "Expected one request message, but there are more",
        ));
    }
    Ok(message.len() == length)
}

fn decompress(compressed: &[u8], bytes_max: usize) -> Result<Bytes, Status> {
    let mut message = Vec::new();
    let mut decoder = GzDecoder::new(compressed).take((bytes_max as u64).saturating_add(1));
    match decoder.read_to_end(&mut message) {
        Ok(bytes) if bytes <= bytes_max => Ok(message.into()),
        Ok(_) => Err(Status::resource_exhausted(format!(
            "Error decompressing: size limit, of {bytes_max} bytes, exceeded while decompressing message"
        ))),
        Err(error) => Err(Status::internal(format!("Error decompressing: {error}"))),
    }
}
