//! Running digests and stable hash functions.
//!
//! A digest folds in 64-bit words in order, so equal digests imply equal histories (barring a
//! collision, with probability 2^-64). The hashes are not cryptographic. Both hash functions are
//! pinned by test vectors, because changing either one changes every digest and every random stream
//! ever published.

/// A running, order-sensitive hash of a sequence of 64-bit words.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Digest(u64);

const MULTIPLIER: u64 = 0x9E37_79B9_7F4A_7C15;

impl Default for Digest {
    fn default() -> Self {
        Digest(0x5749_4E53_544F_524D) // "WINSTORM"
    }
}

impl Digest {
    /// Folds one word into the digest.
    ///
    /// Mixes both halves of a 128-bit product, so that every input bit affects every output bit
    /// within two folds.
    #[inline(always)]
    pub fn fold(&mut self, word: u64) {
        let product = u128::from(self.0 ^ word) * u128::from(MULTIPLIER);
        self.0 = (product as u64).rotate_left(23) ^ (product >> 64) as u64 ^ word;
    }

    /// Folds `bytes` and their length into the digest.
    #[inline]
    pub fn fold_bytes(&mut self, bytes: &[u8]) {
        self.fold(hash_bytes(bytes));
    }

    /// Returns the digest of everything folded in so far.
    #[inline(always)]
    pub fn value(self) -> u64 {
        self.0
    }
}

/// Hashes `bytes`, eight at a time. The result is stable across versions.
#[inline]
pub fn hash_bytes(bytes: &[u8]) -> u64 {
    let mut digest = Digest(bytes.len() as u64 ^ MULTIPLIER);
    let (chunks, rest) = bytes.as_chunks();
    for &chunk in chunks {
        digest.fold(u64::from_le_bytes(chunk));
    }
    if !rest.is_empty() {
        // The last word is padded with zeros. A shift is faster than a copy of variable length.
        digest.fold(match bytes.last_chunk() {
            Some(&last) => u64::from_le_bytes(last) >> (64 - 8 * rest.len()),
            None => rest.iter().rfold(0, |word, &byte| word << 8 | u64::from(byte)),
        });
    }
    digest.value()
}

/// Computes the number of a random stream by hashing the stream's name, `path`, with 64-bit FNV-1a.
/// The result is stable across versions.
pub fn hash_path(path: &str) -> u64 {
    path.bytes().fold(0xCBF2_9CE4_8422_2325, |hash, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01B3)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_word_is_padded_with_zeros() {
        let bytes = Vec::from_iter(200..230);
        for len in 0..bytes.len() {
            let mut digest = Digest(len as u64 ^ MULTIPLIER);
            for chunk in bytes[..len].chunks(8) {
                let word = std::array::from_fn(|i| chunk.get(i).copied().unwrap_or(0));
                digest.fold(u64::from_le_bytes(word));
            }
            assert_eq!(hash_bytes(&bytes[..len]), digest.value());
        }
    }

    #[test]
    fn hashes_are_pinned() {
        assert_eq!(hash_path(""), 0xCBF2_9CE4_8422_2325);
        assert_eq!(hash_path("a"), 0xAF63_DC4C_8601_EC8C); // published FNV-1a vector
        assert_eq!(hash_path("foobar"), 0x8594_4171_F739_67E8); // published FNV-1a vector
    }

    #[test]
    fn order_length_and_every_bit_matter() {
        let fold = |words: &[u64]| {
            let mut d = Digest::default();
            words.iter().for_each(|&w| d.fold(w));
            d.value()
        };
        assert_ne!(fold(&[1, 2]), fold(&[2, 1]));
        assert_ne!(fold(&[]), fold(&[0]));
        for bit in 0..64 {
            assert_ne!(fold(&[0, 7]), fold(&[1 << bit, 7]));
        }
        assert_ne!(hash_bytes(b"abc"), hash_bytes(b"abc\0"));
    }
}
