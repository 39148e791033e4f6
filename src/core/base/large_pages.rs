//! Large pages for the few arrays that grow with the number of hosts and are accessed randomly.
//!
//! A processor's TLB holds a few thousand pages, about 10 MB of small ones. Beyond that, a cache
//! miss also costs a page table walk, which is twice as deep in a virtual machine. Linux usually
//! provides large pages only on request. With them, `benches/kernel` runs 1.2 to 1.5 times as
//! fast at a million pending events. No request is made on other systems.

/// The minimum size in bytes of an allocation for which large pages are requested.
///
/// A smaller array contains at most one whole 2 MB page, and small runs should use little memory.
const BYTES_MIN: usize = 4 << 20;

/// Reserves capacity for exactly `more` additional items, backed by large pages if the allocation
/// is large and the system supports them.
///
/// Affects only performance.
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
    const PAGE: usize = 4096;
    /// The `madvise` advice that converts existing memory to large pages. This covers memory that
    /// is already populated or that reallocation has moved.
    ///
    /// The advice requires Linux 6.1. The constant is defined here because `libc` defines it only
    /// for glibc.
    const MADV_COLLAPSE: libc::c_int = 25;
    // Round outwards to whole pages. Advising only a part would split the allocator's mapping,
    // which then could not grow without being copied.
    let before = begin.addr() % PAGE;
    for advice in [libc::MADV_HUGEPAGE, MADV_COLLAPSE] {
        // SAFETY: both kinds of advice change only how memory is backed, not its contents or
        // whether it is mapped, so they cannot harm neighbouring data in the first or last page. A
        // failure (old kernel, different page size, no free large pages) changes nothing and is
        // ignored.
        unsafe { libc::madvise(begin.wrapping_byte_sub(before), before + bytes, advice) };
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
