//! The file exporter, which writes JSON lines: `docs/guides/exporters.md`.
//!
//! **Invariants**
//! - Up to the stored mark, a file holds complete lines. Intact lines after it are kept, and
//!   not written again; if the log has other records there, a new series begins.
//! - A full file is flushed, and the next record starts a new file: a finished file is not changed
//!   any more.
//! - Files of another series are never changed. A series belongs to one lifetime of the partition's
//!   data in this directory.

mod series;
mod tail;

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use antidote::Mutex;
use skep_protocol::{Position, TimelineName};
use tracing::warn;

use crate::limits::{UNSYNCED_BYTES, WRITE_BYTES};
use crate::{ExportError, Exported, Exporter, Mark, SinkKind, SinkPosition};
use series::FileName;
use tail::{Found, Tail};

/// Where and how the files are written.
#[derive(Debug, Clone)]
pub struct FileOptions {
    /// Directory of the partition's files; it is created if missing.
    pub directory: PathBuf,
    /// Size at which a new file is started.
    pub file_bytes_max: u64,
    /// Number of files to keep; `None` for all.
    pub files_max: Option<usize>,
    /// Number for a new series, if no existing one can be continued: higher than all before.
    pub series: u64,
    /// Broker version to write into the records.
    pub broker_version: &'static str,
    /// The timeline in which the partition's log began.
    pub timeline: Arc<Mutex<TimelineName>>,
}

/// Writes records as JSON lines to files.
pub struct FileExporter {
    options: FileOptions,
    open: Option<OpenFile>,
    /// Lines that the files have already, and that the exporter has not reached yet.
    tail: Option<Tail>,
    /// Whether a later series exists, as after an undo. New lines belong in the last file by name.
    is_superseded: bool,
    lines: Vec<u8>,
    /// The timeline of records from the log archive.
    timeline: Option<TimelineName>,
    /// Whether the file was full when it was flushed: the next record starts a new one.
    is_finished: bool,
    /// The file of the last stored mark.
    acknowledged: Option<FileName>,
}

struct OpenFile {
    name: FileName,
    path: PathBuf,
    file: File,
    /// Length of the file in bytes.
    length: u64,
    /// Bytes that may not be on disk yet.
    unsynced: u64,
}

impl OpenFile {
    fn append(&mut self, bytes: &[u8]) -> Result<(), ExportError> {
        self.file
            .write_all(bytes)
            .map_err(ExportError::file("write to", &self.path))?;
        self.length += bytes.len() as u64;
        self.unsynced += bytes.len() as u64;
        Ok(())
    }

    fn sync(&mut self) -> Result<(), ExportError> {
        self.file
            .sync_data()
            .map_err(ExportError::file("sync", &self.path))?;
        self.unsynced = 0;
        Ok(())
    }
}

impl FileExporter {
    /// Creates the exporter; it touches no file before it is opened.
    pub fn new(options: FileOptions) -> FileExporter {
        FileExporter {
            options,
            open: None,
            tail: None,
            is_superseded: false,
            lines: Vec::new(),
            timeline: None,
            is_finished: false,
            acknowledged: None,
        }
    }

    /// Continues the series of the mark, if its file still has the length that the mark says.
    fn resume(&mut self, mark: Mark) -> Result<Option<OpenFile>, ExportError> {
        let Mark([series, number, length]) = mark;
        let name = FileName { series, number };
        let directory = &self.options.directory;
        let path = directory.join(name.to_string());
        let found = match fs::metadata(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            found => Some(found.map_err(ExportError::file("look at", &path))?),
        };
        if found.is_none_or(|found| found.len() < length) {
            warn!(path = %path.display(), "the exporter's last file is missing or was shortened; starting a new series of files");
            return Ok(None);
        }
        let mut later = self.files()?;
        later.retain(|file| file.is_later_in_series(&name));
        later.sort_unstable();
        let open = match later.last() {
            Some(last) => self.repair(*last, 0)?,
            None => self.repair(name, length)?,
        };
        if (open.name, open.length) != (name, length) {
            self.tail = Some(Tail::new(directory, name, length, later)?);
        }
        Ok(Some(open))
    }

    /// Opens the last file of a series, and drops what a crash has damaged after `synced` bytes.
    fn repair(&self, name: FileName, synced: u64) -> Result<OpenFile, ExportError> {
        let path = self.options.directory.join(name.to_string());
        let length = tail::intact_length(&path, synced);
        let length = length.map_err(ExportError::file("read", &path))?;
        let file = OpenOptions::new().append(true).open(&path);
        let file = file.map_err(ExportError::file("open", &path))?;
        let cut = file.set_len(length).and_then(|()| file.sync_all());
        cut.map_err(ExportError::file("repair", &path))?;
        sync_directory(&self.options.directory)?;
        Ok(OpenFile {
            name,
            path,
            file,
            length,
            unsynced: 0,
        })
    }

    fn start(&mut self, mark: Option<Mark>) -> Result<(), ExportError> {
        self.tail = None;
        let resumed = match mark {
            Some(mark) => self.resume(mark)?,
            None => None,
        };
        let open = match resumed {
            Some(open) => open,
            None => self.begin_series()?,
        };
        self.is_superseded = self.files()?.iter().any(|file| *file > open.name);
        self.is_finished = open.length >= self.options.file_bytes_max;
        self.open = Some(open);
        Ok(())
    }

    /// Whether the files have the pending line. If they contradict it, another series begins.
    fn is_written(&mut self, position: Position) -> Result<bool, ExportError> {
        while self.tail.is_some() || self.is_superseded {
            let Some(tail) = &mut self.tail else {
                self.start(self.interrupted_series()?)?;
                continue;
            };
            match tail.find(position, &self.lines)? {
                Found::Same => return Ok(true),
                Found::End => self.tail = None,
                Found::Other => {
                    let directory = self.options.directory.display();
                    warn!(%directory, position = position.0, "the exported files differ from the log; keeping them and starting a new series of files");
                    self.start(self.interrupted_series()?)?;
                }
            }
        }
        Ok(false)
    }

    /// The series that a failed attempt has begun for the pending line, so that retries add none.
    fn interrupted_series(&self) -> Result<Option<Mark>, ExportError> {
        let current = self.open.as_ref().expect("opened first").name.series;
        let firsts = self.files()?.into_iter().filter(|file| file.number == 1);
        let Some(newest) = firsts.max().filter(|file| file.series > current) else {
            return Ok(None);
        };
        let path = self.options.directory.join(newest.to_string());
        let is_ours = tail::may_begin_with(&path, &self.lines);
        let is_ours = is_ours.map_err(ExportError::file("read", &path))?;
        Ok(is_ours.then_some(Mark([newest.series, 1, 0])))
    }

    fn files(&self) -> Result<Vec<FileName>, ExportError> {
        let directory = &self.options.directory;
        series::files(directory).map_err(ExportError::file("list", directory))
    }

    fn remove(&self, name: &FileName) -> Result<(), ExportError> {
        let path = self.options.directory.join(name.to_string());
        fs::remove_file(&path).map_err(ExportError::file("remove", &path))
    }

    /// Creates the first file of a new series.
    fn begin_series(&self) -> Result<OpenFile, ExportError> {
        let last = self.files()?.into_iter().max();
        // An exporter that fails before its first flush must not add a file with each retry.
        if let Some(last) =
            last.filter(|last| last.number == 1 && last.series >= self.options.series)
        {
            let path = self.options.directory.join(last.to_string());
            if fs::metadata(path).is_ok_and(|found| found.len() == 0) {
                return self.repair(last, 0);
            }
        }
        let series = last.map_or(0, |last| last.series + 1);
        self.create(FileName {
            series: series.max(self.options.series),
            number: 1,
        })
    }

    fn create(&self, name: FileName) -> Result<OpenFile, ExportError> {
        let directory = &self.options.directory;
        let path = directory.join(name.to_string());
        let file = OpenOptions::new().append(true).create_new(true).open(&path);
        let file = file.map_err(ExportError::file("create", &path))?;
        sync_directory(directory)?;
        Ok(OpenFile {
            name,
            path,
            file,
            length: 0,
            unsynced: 0,
        })
    }

    fn write(&mut self) -> Result<(), ExportError> {
        let open = self.open.as_mut().expect("opened first");
        open.append(&self.lines)?;
        self.lines.clear();
        // Release the memory of a single huge record.
        self.lines.shrink_to(2 * WRITE_BYTES);
        match open.unsynced >= UNSYNCED_BYTES {
            true => open.sync(),
            false => Ok(()),
        }
    }

    fn rotate(&mut self) -> Result<(), ExportError> {
        let open = self.open.as_ref().expect("opened first");
        let next = self.create(FileName {
            number: open.name.number + 1,
            ..open.name
        })?;
        self.open = Some(next);
        self.is_finished = false;
        Ok(())
    }

    /// Removes the oldest surplus files, but none that the exporter may have to go back to.
    fn remove_oldest(&self, needed: FileName) -> Result<(), ExportError> {
        let Some(files_max) = self.options.files_max else {
            return Ok(());
        };
        let mut files = self.files()?;
        files.sort_unstable();
        let surplus = files.len().saturating_sub(files_max);
        for old in files.iter().take(surplus).filter(|file| **file < needed) {
            self.remove(old)?;
        }
        Ok(())
    }
}

fn sync_directory(path: &Path) -> Result<(), ExportError> {
    let synced = File::open(path).and_then(|directory| directory.sync_all());
    synced.map_err(ExportError::file("sync", path))
}

impl Exporter for FileExporter {
    fn open(&mut self, mark: Option<Mark>) -> Result<(), ExportError> {
        self.open = None;
        self.timeline = None;
        self.lines.clear();
        let directory = &self.options.directory;
        fs::create_dir_all(directory).map_err(ExportError::file("create", directory))?;
        if let Some(above) = directory
            .parent()
            .filter(|above| !above.as_os_str().is_empty())
        {
            sync_directory(above)?;
        }
        self.acknowledged = None;
        self.start(mark)
    }

    fn export(&mut self, record: &Exported<'_>) -> Result<(), ExportError> {
        let timeline = *self.options.timeline.lock();
        let timeline = self.timeline.unwrap_or(timeline);
        record.put_json(&mut self.lines, self.options.broker_version, timeline);
        self.lines.push(b'\n');
        if self.is_written(record.position)? {
            self.lines.clear();
            return Ok(());
        }
        if self.is_finished {
            self.rotate()?;
        }
        if self.lines.len() >= WRITE_BYTES {
            self.write()?;
        }
        Ok(())
    }

    fn kind(&self) -> SinkKind {
        SinkKind::Files
    }

    fn last_record(&self) -> Result<Option<SinkPosition>, ExportError> {
        let mut files = self.files()?;
        files.sort_unstable();
        for name in files.iter().rev() {
            let path = self.options.directory.join(name.to_string());
            let line = tail::last_line(&path).map_err(ExportError::file("read", &path))?;
            if !line.is_empty() {
                let mut last = tail::identity_of(&line);
                let own = self.open.as_ref().map(|open| open.name.series);
                if let Some(last) = last.as_mut().filter(|_| own == Some(name.series)) {
                    last.time = i64::MAX;
                }
                return Ok(last);
            }
        }
        Ok(None)
    }

    fn set_timeline(&mut self, timeline: TimelineName) {
        self.timeline = Some(timeline);
    }

    fn is_full(&self) -> bool {
        let written = self.open.as_ref().map_or(0, |open| open.length);
        self.tail.is_none() && written + self.lines.len() as u64 >= self.options.file_bytes_max
    }

    fn flush(&mut self) -> Result<Mark, ExportError> {
        if let Some(tail) = &self.tail {
            return Ok(tail.mark());
        }
        self.write()?;
        self.is_finished = self.is_full();
        let open = self.open.as_mut().expect("opened first");
        open.sync()?;
        // Writes to a removed or replaced file succeed, and are lost.
        let found = fs::metadata(&open.path).map_err(ExportError::file("find", &open.path))?;
        if found.len() < open.length {
            let error = io::Error::other("the file was replaced or shortened");
            return Err(ExportError::file("continue", &open.path)(error));
        }
        Ok(Mark([open.name.series, open.name.number, open.length]))
    }

    fn acknowledged(&mut self, mark: Mark) -> Result<(), ExportError> {
        let Mark([series, number, _]) = mark;
        let name = FileName { series, number };
        if self.acknowledged != Some(name) {
            self.remove_oldest(name)?;
            self.acknowledged = Some(name);
        }
        Ok(())
    }
}
