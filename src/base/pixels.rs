//! The loops over the pixels of RGB images, which have three bytes per pixel and no padding.
//!
//! Only charts use these loops, but the report crate is not optimized, which would make them
//! many times slower.

/// Replaces `half` with an image that has the mean of each block of 2 by 2 pixels of `image`.
/// `width` is the width of `image`, and must be even and positive.
///
/// `image` is left white, which costs less than filling it again for the next drawing.
pub fn halve(image: &mut [u8], width: usize, half: &mut Vec<u8>) {
    // Charts are mostly blank, and a blank stretch of this many bytes needs no arithmetic.
    const STRETCH: usize = 48;
    let row = width * 3;
    half.clear();
    half.resize(image.len() / 4, 0xFF);
    for (means, rows) in half.chunks_exact_mut(row / 2).zip(image.chunks_exact_mut(row * 2)) {
        let (above, below) = rows.split_at_mut(row);
        let (above, above_rest) = above.as_chunks_mut::<STRETCH>();
        let (below, below_rest) = below.as_chunks_mut::<STRETCH>();
        let (means, means_rest) = means.as_chunks_mut::<{ STRETCH / 2 }>();
        for ((means, above), below) in means.iter_mut().zip(above).zip(below) {
            if !is_blank(above) || !is_blank(below) {
                average(above, below, means);
                (*above, *below) = ([0xFF; STRETCH], [0xFF; STRETCH]);
            }
        }
        average(above_rest, below_rest, means_rest);
        above_rest.fill(0xFF);
        below_rest.fill(0xFF);
    }
}

#[inline]
fn is_blank(bytes: &[u8]) -> bool {
    let words = bytes.as_chunks::<8>().0.iter();
    words.fold(u64::MAX, |all, &word| all & u64::from_ne_bytes(word)) == u64::MAX
}

#[inline]
fn average(above: &[u8], below: &[u8], means: &mut [u8]) {
    let (above, below) = (above.as_chunks::<6>().0, below.as_chunks::<6>().0);
    for (index, mean) in means.as_chunks_mut::<3>().0.iter_mut().enumerate() {
        let (a, b) = (above[index], below[index]);
        let sum = |at: usize| a[at] as u32 + a[at + 3] as u32 + b[at] as u32 + b[at + 3] as u32;
        *mean = [(sum(0) / 4) as u8, (sum(1) / 4) as u8, (sum(2) / 4) as u8];
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_byte_counts_toward_the_mean_of_its_own_block() {
        let (width, mut half) = (38, Vec::new());
        for at in 0..width * 3 * 4 {
            let mut image = vec![0xFF; width * 3 * 4];
            image[at] = 0;
            halve(&mut image, width, &mut half);
            assert!(image.iter().all(|&byte| byte == 0xFF));
            let (x, y) = (at / 3 % width, at / 3 / width);
            let mut expected = vec![0xFF; image.len() / 4];
            expected[(y / 2 * width / 2 + x / 2) * 3 + at % 3] = 0xBF;
            assert_eq!(half, expected);
        }
    }
}
