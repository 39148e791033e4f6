//! Cache prefetch hints, one of the two places in the program that need `unsafe`.
//!
//! With 100,000 hosts, an event spends more time waiting for its target, packet and lane to be
//! loaded than executing. Reading them early (`black_box`) overlaps those waits, but a read must
//! complete before later instructions can, whereas a hint need not. With hints, the `net` benchmark
//! runs about 1.5 times as fast with 100,000 hosts.

/// Prefetches the cache line that holds the start of `value`. Affects only performance.
#[inline(always)]
pub fn prefetch<T: ?Sized>(value: &T) {
    prefetch_at(std::ptr::from_ref(value).cast());
}

/// Prefetches every cache line of `value`. Affects only performance.
#[inline]
pub fn prefetch_all<T: ?Sized>(value: &T) {
    const LINE: usize = 64;
    let start = std::ptr::from_ref(value).cast::<u8>();
    for line in 0..(start.addr() % LINE + size_of_val(value)).div_ceil(LINE) {
        prefetch_at(start.wrapping_add(line * LINE));
    }
}

/// Prefetches the cache line at an arbitrary address, which need not be valid.
#[inline(always)]
#[allow(unsafe_code, reason = "measured; see above and the proof below")]
fn prefetch_at(value: *const u8) {
    #[cfg(target_arch = "x86_64")]
    {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        // SAFETY: PREFETCHT0 is part of SSE, which every x86_64 processor has. It reads nothing
        // that the program can see, writes nothing and never faults, whatever the address.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(value.cast()) };
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = value;
}
