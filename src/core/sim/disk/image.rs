//! The contents of one file, stored as sparse pages or generated lazily.

use super::PAGE_BYTES;
use std::any::Any;
use std::sync::Arc;

/// File content that is generated only when it is read. It must be the same on every call.
pub trait LazyContent: Any + Send + Sync {
    /// Returns the length of the content in bytes.
    fn size(&self) -> u64;
    /// Generates the whole content.
    fn bytes(&self) -> Vec<u8>;
}

/// A copy-on-write page, shared with the journal and with copies of the file.
type Page = Arc<[u8]>;

/// A file's bytes, sparse.
#[derive(Default, Clone)]
pub(super) struct FileImage {
    pub(super) len: u64,
    pages: Vec<Option<Page>>,
    /// A source that produces the file's bytes on demand. `None` once the bytes are stored in
    /// `pages`.
    content: Option<Arc<dyn LazyContent>>,
}

impl FileImage {
    pub(super) fn from_bytes(bytes: &[u8]) -> FileImage {
        let mut image = FileImage { len: bytes.len() as u64, ..FileImage::default() };
        image.write(0, bytes);
        image
    }

    /// Creates an image whose bytes are generated when they are read or modified.
    pub(super) fn lazy(content: Arc<dyn LazyContent>) -> FileImage {
        FileImage { len: content.size(), pages: Vec::new(), content: Some(content) }
    }

    /// Returns the lazy content, if the file was created from one and has not been modified.
    pub(super) fn content(&self) -> Option<Arc<dyn LazyContent>> {
        self.content.clone()
    }

    /// Returns the pages in memory; `None` marks a page that was never written.
    pub(super) fn pages(&self) -> &[Option<Page>] {
        &self.pages
    }

    /// Returns an offset beyond which the file contains only zeros.
    ///
    /// The offset can be far less than the file's length, because a database reserves much more
    /// space than it writes.
    pub(super) fn written_len(&self) -> u64 {
        let pages = (self.pages.len() * PAGE_BYTES) as u64;
        if self.content.is_some() { self.len } else { self.len.min(pages) }
    }

    /// Returns the whole content.
    pub(super) fn to_vec(&self) -> Vec<u8> {
        let mut bytes = vec![0; self.len as usize];
        self.read(0, &mut bytes);
        bytes
    }

    /// Converts lazy content to pages.
    fn materialize(&mut self) {
        if let Some(content) = self.content.take() {
            *self = FileImage::from_bytes(&content.bytes());
        }
    }

    pub(super) fn set_len(&mut self, len: u64) {
        self.materialize();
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

    /// Copies bytes at `offset` into `out`. Bytes beyond the end of the file read as zero.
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

    /// Overwrites the bytes at `offset` with `new` and returns the previous bytes. The file does
    /// not grow.
    ///
    /// A write of exactly one whole page swaps the page without copying. This is the usual case for
    /// a database.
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

    /// Writes `bytes` at `offset`, discarding any that fall beyond the end of the file.
    pub(super) fn write(&mut self, offset: u64, bytes: &[u8]) {
        self.materialize();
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
