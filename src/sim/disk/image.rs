//! The bytes of one file: in pages, of which those that nobody wrote take no memory, or not made yet.

use super::PAGE_BYTES;
use std::any::Any;
use std::sync::Arc;

/// Bytes of a file that are made only when somebody reads them. They are the same each time.
pub trait LazyContent: Any + Send + Sync {
    /// How many there are.
    fn size(&self) -> u64;
    /// All of them.
    fn bytes(&self) -> Vec<u8>;
}

/// Shared with the journal and with copies of the file, until somebody changes a part of it.
type Page = Arc<[u8]>;

/// A file's bytes, sparse.
#[derive(Default, Clone)]
pub(super) struct FileImage {
    pub(super) len: u64,
    pages: Vec<Option<Page>>,
    /// What the bytes are made from, as long as no page is there.
    content: Option<Arc<dyn LazyContent>>,
}

impl FileImage {
    pub(super) fn of(bytes: &[u8]) -> FileImage {
        let mut image = FileImage::default();
        image.set_len(bytes.len() as u64);
        image.write(0, bytes);
        image
    }

    /// Bytes that are made when somebody reads or changes them.
    pub(super) fn later(content: Arc<dyn LazyContent>) -> FileImage {
        FileImage { len: content.size(), pages: Vec::new(), content: Some(content) }
    }

    /// What it was made from, if nobody has changed it since.
    pub(super) fn content(&self) -> Option<Arc<dyn LazyContent>> {
        self.content.clone()
    }

    /// The pages in memory; `None` for one that nobody wrote.
    pub(super) fn pages(&self) -> &[Option<Page>] {
        &self.pages
    }

    /// From where on it is all zeros: a database sets aside far more than it writes.
    pub(super) fn written(&self) -> u64 {
        let pages = (self.pages.len() * PAGE_BYTES) as u64;
        if self.content.is_some() { self.len } else { self.len.min(pages) }
    }

    /// Has the bytes in pages from now on.
    fn make(&mut self) {
        if let Some(content) = self.content.take() {
            self.len = 0;
            *self = FileImage::of(&content.bytes());
        }
    }

    pub(super) fn set_len(&mut self, len: u64) {
        self.make();
        if len < self.len {
            self.pages.truncate((len as usize).div_ceil(PAGE_BYTES));
            let tail = len as usize % PAGE_BYTES;
            if tail > 0
                && let Some(Some(page)) = self.pages.get_mut(len as usize / PAGE_BYTES)
            {
                Arc::make_mut(page)[tail..].fill(0);
            }
        }
        self.len = len;
    }

    /// Copies bytes out; beyond the end they are zero.
    pub(super) fn read(&self, offset: u64, mut out: &mut [u8]) {
        if let Some(content) = &self.content {
            let bytes = content.bytes();
            let from = bytes.get(offset as usize..).unwrap_or(&[]);
            let (there, beyond) = out.split_at_mut(from.len().min(out.len()));
            there.copy_from_slice(&from[..there.len()]);
            beyond.fill(0);
            return;
        }
        let mut at = offset as usize;
        while !out.is_empty() {
            let (page, start) = (at / PAGE_BYTES, at % PAGE_BYTES);
            let (part, rest) = out.split_at_mut((PAGE_BYTES - start).min(out.len()));
            match self.pages.get(page) {
                Some(Some(page)) => part.copy_from_slice(&page[start..start + part.len()]),
                _ => part.fill(0),
            }
            at += part.len();
            out = rest;
        }
    }

    /// Writes within the file, and returns what stood there. A database writes whole pages, which change
    /// places without a copy.
    pub(super) fn exchange(&mut self, offset: u64, new: &Arc<[u8]>) -> Arc<[u8]> {
        if new.len() == PAGE_BYTES
            && (offset as usize).is_multiple_of(PAGE_BYTES)
            && let Some(Some(page)) = self.pages.get_mut(offset as usize / PAGE_BYTES)
        {
            return std::mem::replace(page, new.clone());
        }
        let mut old = vec![0; new.len()];
        self.read(offset, &mut old);
        self.write(offset, new);
        old.into()
    }

    /// Copies bytes in; what lies beyond the end of the file is dropped.
    pub(super) fn write(&mut self, offset: u64, bytes: &[u8]) {
        self.make();
        let room = self.len.saturating_sub(offset).min(bytes.len() as u64) as usize;
        let (mut at, mut bytes) = (offset as usize, &bytes[..room]);
        while !bytes.is_empty() {
            let (page, start) = (at / PAGE_BYTES, at % PAGE_BYTES);
            let (part, rest) = bytes.split_at((PAGE_BYTES - start).min(bytes.len()));
            if self.pages.len() <= page {
                self.pages.resize_with(page + 1, || None);
            }
            if self.pages[page].is_some() || part.iter().any(|&byte| byte != 0) {
                let page = self.pages[page].get_or_insert_with(|| Arc::new([0; PAGE_BYTES]));
                Arc::make_mut(page)[start..start + part.len()].copy_from_slice(part);
            }
            at += part.len();
            bytes = rest;
        }
    }
}
