//! Large pages for the few arrays that grow with the hosts and are read all over.
//!
//! A processor remembers where some thousand pages lie, about 10 MB of small ones. Beyond that a miss of the
//! cache is also a walk through the page tables, twice as deep in a virtual machine. Linux mostly gives large
//! pages only to those who ask; `results/kernel-2026-12-25` has what asking gains. Elsewhere nothing is
//! asked.

/// Smaller arrays hold at most one whole large page of 2 MB, and small runs shall stay small.
const BYTES_MIN: usize = 4 << 20;

/// Makes room for exactly `more` further items, in large pages if the list is large and the system has them.
/// Has no effect on what the program computes.
#[cold]
pub fn reserve_in_large_pages<T>(list: &mut Vec<T>, more: usize) {
    list.reserve_exact(more);
    let bytes = list.capacity() * size_of::<T>();
    if bytes >= BYTES_MIN {
        advise(list.as_mut_ptr().cast(), bytes);
    }
}

#[cfg(target_os = "linux")]
#[allow(unsafe_code, reason = "measured; see above and the proof below")]
fn advise(begin: *mut std::ffi::c_void, bytes: usize) {
    use std::ffi::{c_int, c_void};
    unsafe extern "C" {
        fn madvise(begin: *mut c_void, bytes: usize, advice: c_int) -> c_int;
    }
    const PAGE: usize = 4096;
    /// For what is touched from now on.
    const MADV_HUGEPAGE: c_int = 14;
    /// For what is there already, or was moved by growing; since Linux 6.1.
    const MADV_COLLAPSE: c_int = 25;
    // Whole pages, outwards: advice on a part would split the allocator's mapping, which then cannot grow
    // without being copied.
    let before = begin.addr() % PAGE;
    for advice in [MADV_HUGEPAGE, MADV_COLLAPSE] {
        // SAFETY: both kinds of advice change how memory is backed, never what it holds or whether it is
        // mapped, so they cannot harm a neighbour in the first or last page either. A refusal (an old kernel,
        // pages of another size, none free) leaves all as it was, and is ignored.
        unsafe { madvise(begin.wrapping_byte_sub(before), before + bytes, advice) };
    }
}

#[cfg(not(target_os = "linux"))]
fn advise(_begin: *mut std::ffi::c_void, _bytes: usize) {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_keeps_what_it_holds() {
        let mut list: Vec<u64> = (0..1000).collect();
        for _ in 0..2 {
            reserve_in_large_pages(&mut list, BYTES_MIN / 8);
            list.extend(list.len() as u64..list.capacity() as u64);
        }
        assert!(list.len() > BYTES_MIN / 4 && list.iter().copied().eq(0..list.len() as u64));
    }
}
