//! Input mutations: flipped, removed, spliced and repeated bytes, false lengths, and protocol
//! tokens.

use super::server::steps;
use winstorm_base::RngStream;

/// Maximum input length, enough for a few dozen datagrams or one long message.
const LEN_MAX: usize = 8 * 1024;

/// The dictionary of tokens that reach deeper code: flags, types, magic numbers, keywords and
/// boundary values.
const DICTIONARY: [&[u8]; 30] = [
    &[0x29, 0x00],
    &[0x79, 0x00],
    &[0x41, 0x00],
    &[0x49, 0x00],
    &[0x30, 0x00],
    &[0x01, 0x00],
    &[0x85, 0x80],
    &[0x85, 0x83],
    &[0xB4, 0x00],
    &[0xC0, 0x0C],
    &[0xC0, 0x0D],
    &[0x00, 0x20],
    &[0x00, 0x21],
    &[0x00, 0x00, 0x78, 0x00],
    &[0xFF, 0xFF, 0xFF, 0xFF],
    &[0x7F, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF],
    &[0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF],
    &[0, 0, 0, 0],
    &[0, 0, 0, 1],
    &[0x20],
    &[0x3F],
    &[0x40],
    b" #PRE #DOM:CORP\n",
    b" #SG:FARM\n",
    b"#MH\n",
    b"\"NAME           \\0x1C\"\n",
    b"#INCLUDE x\n",
    b"10.0.0.1 A\n",
    &[10, 0, 0, 1],
    &[255, 255, 255, 255],
];

/// Returns a mutated copy of `input`, which may include parts of `other`.
pub(crate) fn mutate(input: &[u8], other: &[u8], script: bool, rng: &mut RngStream) -> Vec<u8> {
    let mut data = input.to_vec();
    for _ in 0..rng.between(1, 4) {
        if script && rng.below(2) == 0 {
            data = mutate_steps(&data, other, rng);
        } else {
            mutate_bytes(&mut data, other, rng);
        }
    }
    data.truncate(LEN_MAX);
    data
}

/// Returns a random index in `0..=data.len()`.
fn random_index(data: &[u8], rng: &mut RngStream) -> usize {
    rng.between(0, data.len() as u64) as usize
}

/// Returns a random, usually short range within `data`.
fn random_range(data: &[u8], rng: &mut RngStream) -> std::ops::Range<usize> {
    let start = random_index(data, rng);
    let most = [4, 16, 64, 4096][rng.below(4) as usize];
    let len = rng.between(0, most).min((data.len() - start) as u64) as usize;
    start..start + len
}

fn mutate_bytes(data: &mut Vec<u8>, other: &[u8], rng: &mut RngStream) {
    match rng.below(9) {
        0 => {
            let at = random_index(data, rng);
            if let Some(byte) = data.get_mut(at) {
                *byte ^= 1 << rng.below(8);
            }
        }
        1 => {
            let at = random_index(data, rng);
            if let Some(byte) = data.get_mut(at) {
                *byte = rng.next_u64() as u8;
            }
        }
        2 => data.truncate(random_index(data, rng)),
        3 => drop(data.drain(random_range(data, rng))),
        4 => {
            // Repeat a range up to 40 times, to push lists beyond their limits.
            let part = data[random_range(data, rng)].to_vec();
            let at = random_index(data, rng);
            let times = rng.between(1, 40) as usize;
            data.splice(at..at, part.repeat(times.min(LEN_MAX / part.len().max(1))));
        }
        5 => {
            let part = other[random_range(other, rng)].to_vec();
            let range = random_range(data, rng);
            data.splice(range, part);
        }
        6 => {
            let word = DICTIONARY[rng.below(DICTIONARY.len() as u64) as usize];
            let at = random_index(data, rng);
            let end = if rng.below(2) == 0 { at } else { (at + word.len()).min(data.len()) };
            data.splice(at..end, word.iter().copied());
        }
        7 => lie_about_length(data, rng),
        _ => {
            let at = random_index(data, rng);
            if let Some(byte) = data.get_mut(at) {
                *byte = byte.wrapping_add([1, 255, 2, 128][rng.below(4) as usize]);
            }
        }
    }
}

/// Overwrites two or four bytes with a number close to the remaining length or to their maximum
/// value.
fn lie_about_length(data: &mut [u8], rng: &mut RngStream) {
    let at = random_index(data, rng);
    let left = data.len().saturating_sub(at) as u64;
    let near = left.wrapping_add(rng.below(9)).wrapping_sub(4);
    let number = [near, 0, 1, u64::MAX, near << 8, 1 << 24][rng.below(6) as usize];
    let width = [1, 2, 4][rng.below(3) as usize];
    let bytes = number.to_be_bytes();
    for (to, from) in data[at..].iter_mut().take(width).zip(&bytes[8 - width..]) {
        *to = *from;
    }
}

/// Drops, repeats or swaps steps of a script, or borrows steps from `other`.
fn mutate_steps(data: &[u8], other: &[u8], rng: &mut RngStream) -> Vec<u8> {
    let mut list: Vec<&[u8]> = steps(data).map(|range| &data[range]).collect();
    let lent: Vec<&[u8]> = steps(other).map(|range| &other[range]).collect();
    let at = rng.between(0, list.len() as u64) as usize;
    match rng.below(4) {
        0 if !list.is_empty() => drop(list.remove(at.min(list.len() - 1))),
        1 if !list.is_empty() => {
            let again = list[rng.below(list.len() as u64) as usize];
            let times = rng.between(1, 12) as usize;
            list.splice(at..at, std::iter::repeat_n(again, times));
        }
        2 if list.len() > 1 => {
            let from = rng.below(list.len() as u64) as usize;
            let to = at.min(list.len() - 1);
            list.swap(from, to);
        }
        _ if !lent.is_empty() => {
            let from = rng.below(lent.len() as u64) as usize;
            let count = rng.between(1, 8) as usize;
            list.splice(at..at, lent[from..].iter().take(count).copied());
        }
        _ => {}
    }
    list.concat()
}
