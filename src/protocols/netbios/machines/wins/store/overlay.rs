//! A copy-on-write overlay for inspecting a database without modifying it. Writes go to memory;
//! reads come from memory or from the file.
//!
//! `redb` repairs a file as it opens it, and only then finds out whether the repair is possible. A
//! file is therefore opened through the overlay first, and opened directly only after all of it has
//! been read and found intact.

use redb::{BackendError, StorageBackend};
use std::io;
use std::sync::{Mutex, MutexGuard};
use winstorm_base::SortedMap;
use winstorm_base::sorted_map::Entry;

const PAGE: u64 = 4096;

/// A storage backend that reads from an underlying file and keeps all writes in memory.
#[derive(Debug)]
pub struct Overlay<B> {
    below: B,
    above: Mutex<OverlayState>,
}

#[derive(Debug)]
struct OverlayState {
    len: u64,
    /// The number of bytes that may still be read from the underlying file. This starts as the
    /// file's length and shrinks when the overlay is truncated. Beyond this length, bytes that are
    /// not in `pages` read as zero.
    below_len: u64,
    pages: SortedMap<u64, Box<[u8]>>,
}

impl<B: StorageBackend> Overlay<B> {
    /// Creates an overlay without changes.
    ///
    /// # Errors
    ///
    /// Returns an error if the length of `below` cannot be read.
    pub fn new(below: B) -> io::Result<Overlay<B>> {
        let len = below.len()?;
        let above = Mutex::new(OverlayState { len, below_len: len, pages: SortedMap::new() });
        Ok(Overlay { below, above })
    }

    fn above(&self) -> MutexGuard<'_, OverlayState> {
        // Nothing panics while holding the lock. If something did, the overlay would be discarded
        // anyway.
        self.above.lock().unwrap_or_else(|poisoned| poisoned.into_inner())
    }

    /// Reads page number `page` from the underlying file. Bytes at file offset `below_len` and
    /// beyond are read as zero.
    fn load(&self, page: u64, below_len: u64) -> io::Result<Box<[u8]>> {
        let mut bytes = vec![0; PAGE as usize].into_boxed_slice();
        let start = page * PAGE;
        let len = below_len.saturating_sub(start).min(PAGE) as usize;
        if len > 0 {
            self.below.read(start, &mut bytes[..len])?;
        }
        Ok(bytes)
    }
}

impl<B: StorageBackend> StorageBackend for Overlay<B> {
    fn len(&self) -> Result<u64, BackendError> {
        Ok(self.above().len)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), BackendError> {
        let above = self.above();
        if offset + out.len() as u64 > above.len {
            return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
        }
        if above.pages.is_empty() && offset + out.len() as u64 <= above.below_len {
            return self.below.read(offset, out);
        }
        for (page, start, range) in split_at_pages(offset, out.len()) {
            let out = &mut out[range];
            let part = start..start + out.len();
            match above.pages.get(&page) {
                Some(bytes) => out.copy_from_slice(&bytes[part]),
                None => out.copy_from_slice(&self.load(page, above.below_len)?[part]),
            }
        }
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), BackendError> {
        let mut above = self.above();
        if len < above.len {
            above.pages.retain(|page, _| page * PAGE < len);
            if let Some(bytes) = above.pages.get_mut(&(len / PAGE)) {
                bytes[(len % PAGE) as usize..].fill(0);
            }
            above.below_len = above.below_len.min(len);
        }
        above.len = len;
        Ok(())
    }

    fn sync_data(&self) -> Result<(), BackendError> {
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), BackendError> {
        let mut above = self.above();
        above.len = above.len.max(offset + data.len() as u64);
        for (page, start, range) in split_at_pages(offset, data.len()) {
            let below_len = above.below_len;
            let bytes = match above.pages.entry(page) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => entry.insert(self.load(page, below_len)?),
            };
            bytes[start..start + range.len()].copy_from_slice(&data[range]);
        }
        Ok(())
    }
}

/// Splits the `len` bytes at `offset` into one piece per page. For each piece, yields the page
/// number, the piece's offset within that page, and the piece's range within a buffer of `len`
/// bytes.
fn split_at_pages(
    offset: u64,
    len: usize,
) -> impl Iterator<Item = (u64, usize, std::ops::Range<usize>)> {
    let mut done = 0;
    std::iter::from_fn(move || {
        if done == len {
            return None;
        }
        let at = offset + done as u64;
        let start = (at % PAGE) as usize;
        let part = (PAGE as usize - start).min(len - done);
        let range = done..done + part;
        done += part;
        Some((at / PAGE, start, range))
    })
}
