//! Downsampling of RGB images, which have three bytes per pixel and no padding.
//!
//! This crate is not optimized, so arithmetic on each of a chart's millions of bytes would be slow.
//! Comparing and copying slices is fast in every build, and charts consist mostly of areas of one
//! color. Only the stretches with an edge or a letter are therefore averaged.

/// The number of bytes in a pixel.
const PIXEL: usize = 3;
/// The number of bytes of a row that are tested together for having one color.
const STRETCH: usize = 32 * PIXEL;

/// Appends to `half` an image that has the mean of each block of 2 by 2 pixels of `image`. `width`
/// is the width of `image`, and must be even and positive.
pub(super) fn halve(image: &[u8], width: usize, half: &mut Vec<u8>) {
    let row = width * PIXEL;
    let mut previous: &[u8] = &[];
    for rows in image.chunks_exact(2 * row) {
        if rows == previous {
            half.extend_from_within(half.len() - row / 2..);
            continue;
        }
        previous = rows;
        let (above, below) = rows.split_at(row);
        for (above, below) in above.chunks(STRETCH).zip(below.chunks(STRETCH)) {
            let has_one_color = above == below && above[PIXEL..] == above[..above.len() - PIXEL];
            if has_one_color {
                half.extend_from_slice(&above[..above.len() / 2]);
            } else {
                average(above, below, half);
            }
        }
    }
}

/// Appends to `half` the means of the blocks in two equally long stretches of adjacent rows.
fn average(above: &[u8], below: &[u8], half: &mut Vec<u8>) {
    let mut means = [0; STRETCH / 2];
    let len = above.len() / 2;
    // Without optimization, an iterator would cost more than the arithmetic.
    let mut at = 0;
    while at < len {
        let left = 2 * at - at % PIXEL;
        let right = left + PIXEL;
        let sum =
            above[left] as u32 + above[right] as u32 + below[left] as u32 + below[right] as u32;
        means[at] = (sum / 4) as u8;
        at += 1;
    }
    half.extend_from_slice(&means[..len]);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_byte_counts_toward_the_mean_of_its_own_block() {
        let width = 38;
        for at in 0..width * 3 * 6 {
            let mut image = vec![0xFF; width * 3 * 6];
            image[at] = 0;
            let mut half = Vec::new();
            halve(&image, width, &mut half);
            let (x, y) = (at / 3 % width, at / 3 / width);
            let mut expected = vec![0xFF; image.len() / 4];
            expected[(y / 2 * width / 2 + x / 2) * 3 + at % 3] = 0xBF;
            assert_eq!(half, expected);
        }
    }
}
