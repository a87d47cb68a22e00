//! The lines after the stored mark.
//!
//! After a crash or a soft pause, the log repeats them. If the data directory is an older copy, they
//! are the only record of the lost work. Only comparing them with the log tells these cases apart.

use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};

use skep_protocol::Position;

use super::series::FileName;
use crate::{ExportError, Mark, SinkPosition};

/// A reader of the lines from a mark to the end of its series.
pub(super) struct Tail {
    directory: PathBuf,
    name: FileName,
    offset: u64,
    reader: BufReader<File>,
    later: std::vec::IntoIter<FileName>,
    line: Vec<u8>,
}

/// What the tail has at a record's position.
pub(super) enum Found {
    /// The same line.
    Same,
    /// Another line, there or at a later position.
    Other,
    /// The series ends before it.
    End,
}

impl Tail {
    /// Begins at `offset` in the file `name`, which `later` follow in order.
    pub fn new(
        directory: &Path,
        name: FileName,
        offset: u64,
        later: Vec<FileName>,
    ) -> Result<Tail, ExportError> {
        let path = directory.join(name.to_string());
        Ok(Tail {
            directory: directory.to_owned(),
            name,
            offset,
            reader: reader(&path, offset).map_err(ExportError::file("read", &path))?,
            later: later.into_iter(),
            line: Vec::new(),
        })
    }

    /// The end of the lines read so far.
    pub fn mark(&self) -> Mark {
        Mark([self.name.series, self.name.number, self.offset])
    }

    /// Reads up to a record. It skips earlier ones, which another leader may have exported since.
    pub fn find(&mut self, position: Position, line: &[u8]) -> Result<Found, ExportError> {
        let found = self.read_to(position, line);
        let path = self.directory.join(self.name.to_string());
        found.map_err(ExportError::file("read", &path))
    }

    fn read_to(&mut self, position: Position, line: &[u8]) -> io::Result<Found> {
        loop {
            self.line.clear();
            self.offset += self.reader.read_until(b'\n', &mut self.line)? as u64;
            if self.line.is_empty() {
                let Some(next) = self.later.next() else {
                    return Ok(Found::End);
                };
                (self.name, self.offset) = (next, 0);
                self.reader = reader(&self.directory.join(next.to_string()), 0)?;
            } else if self.line == line {
                return Ok(Found::Same);
            } else if position_of(&self.line).is_none_or(|found| found >= position) {
                return Ok(Found::Other);
            }
        }
    }
}

/// The length of a file without the torn or zeroed lines that a crash has left after `offset`.
pub(super) fn intact_length(path: &Path, mut offset: u64) -> io::Result<u64> {
    let (mut reader, mut line) = (reader(path, offset)?, Vec::new());
    loop {
        line.clear();
        reader.read_until(b'\n', &mut line)?;
        if position_of(&line).is_none() {
            return Ok(offset);
        }
        offset += line.len() as u64;
    }
}

/// The last line of a file before any damage; empty if there is none. It is durable afterwards.
pub(super) fn last_line(path: &Path) -> io::Result<Vec<u8>> {
    let (mut reader, mut last, mut line) = (reader(path, 0)?, Vec::new(), Vec::new());
    reader.get_ref().sync_data()?;
    while reader.read_until(b'\n', &mut line)? > 0 && position_of(&line).is_some() {
        std::mem::swap(&mut last, &mut line);
        line.clear();
    }
    Ok(last)
}

/// The timeline, position and time of a line. They precede the value, which has users' names.
pub(super) fn identity_of(line: &[u8]) -> Option<SinkPosition> {
    let (header, _) = str::from_utf8(line).ok()?.split_once(",\"value\":")?;
    let id = header.split_once(",\"timelineId\":\"");
    let id = id.map_or(Some("0"), |(_, rest)| rest.get(..16))?;
    let time = header.split_once(",\"timestamp\":")?.1.split_once(',')?.0;
    Some(SinkPosition {
        timeline: u64::from_str_radix(id, 16).ok()?,
        position: position_of(line)?,
        time: time.parse().ok()?,
    })
}

/// Whether a file begins with this line, or holds only a part of it.
pub(super) fn may_begin_with(path: &Path, line: &[u8]) -> io::Result<bool> {
    let mut first = Vec::new();
    reader(path, 0)?.read_until(b'\n', &mut first)?;
    Ok(line.starts_with(&first))
}

fn reader(path: &Path, offset: u64) -> io::Result<BufReader<File>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(offset))?;
    Ok(BufReader::new(file))
}

/// The position of an intact line.
fn position_of(line: &[u8]) -> Option<Position> {
    let text = str::from_utf8(line)
        .ok()
        .filter(|text| !text.contains('\0'));
    let fields = text?.strip_prefix("{\"position\":")?.strip_suffix("}\n")?;
    fields.split_once(',')?.0.parse().ok().map(Position)
}
