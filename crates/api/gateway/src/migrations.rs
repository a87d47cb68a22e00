//! Converts what earlier releases stored: the document directories of release 0.1.1.

mod document_directory;
mod document_import;

pub(crate) use self::document_directory::Directory;
pub(crate) use self::document_import::import_file;
pub use self::document_import::{finish_document_import, import_documents};
