//! The layout in effect. It begins as the configured one, and then follows the cluster record.

use std::sync::Arc;

use antidote::RwLock;

pub use skep_admin::layout::Layout;

/// The layout in effect. Clones of a configuration share it.
#[derive(Debug, Clone)]
pub(crate) struct CurrentLayout(Arc<RwLock<Arc<Layout>>>);

impl CurrentLayout {
    pub fn new(layout: Layout) -> CurrentLayout {
        CurrentLayout(Arc::new(RwLock::new(Arc::new(layout))))
    }

    pub fn get(&self) -> Arc<Layout> {
        Arc::clone(&self.0.read())
    }

    pub fn set(&self, layout: Layout) {
        *self.0.write() = Arc::new(layout);
    }
}
