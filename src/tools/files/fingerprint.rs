//! The length and checksum by which an edited file is told from the one that was written.

use std::fmt;
use std::fs::File;
use std::io::{self, BufReader, Write};
use std::path::Path;

/// The size of the pieces in which a file is read. A capture can have gigabytes.
const CHUNK_BYTES: usize = 1 << 16;

/// The length and the CRC-32 of a file. It detects accidents, and is no proof against forgery.
///
/// Its text is the checksum in hexadecimal, a space and the length.
#[derive(Copy, Clone, PartialEq, Eq, Default, Debug)]
pub struct Fingerprint {
    pub checksum: u32,
    pub len: u64,
}

impl Fingerprint {
    /// Returns the fingerprint of the file at `path`.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read.
    pub fn of_file(path: &Path) -> io::Result<Fingerprint> {
        let mut file = BufReader::with_capacity(CHUNK_BYTES, File::open(path)?);
        let mut counted = Fingerprinting::new(io::sink());
        io::copy(&mut file, &mut counted)?;
        Ok(counted.fingerprint)
    }

    /// Parses the two words of a fingerprint's text.
    pub fn parse(checksum: &str, len: &str) -> Option<Fingerprint> {
        let checksum = u32::from_str_radix(checksum, 16).ok()?;
        Some(Fingerprint { checksum, len: len.parse().ok()? })
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x} {}", self.checksum, self.len)
    }
}

/// A writer that keeps the fingerprint of all that it has passed on.
#[derive(Debug)]
pub(crate) struct Fingerprinting<W> {
    pub inner: W,
    pub fingerprint: Fingerprint,
}

impl<W> Fingerprinting<W> {
    pub(crate) fn new(inner: W) -> Fingerprinting<W> {
        Fingerprinting { inner, fingerprint: Fingerprint::default() }
    }
}

impl<W: Write> Write for Fingerprinting<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let written = self.inner.write(bytes)?;
        let mut hasher = crc32fast::Hasher::new_with_initial(self.fingerprint.checksum);
        hasher.update(&bytes[..written]);
        self.fingerprint.checksum = hasher.finalize();
        self.fingerprint.len += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.inner.flush()
    }
}
