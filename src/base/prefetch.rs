//! Cache prefetch hints, which need `unsafe`.
//!
//! With 100,000 hosts, an event spends more time waiting for its target, packet and lane to be
//! loaded than executing. Reading them early (`black_box`) overlaps those waits, but a read must
//! complete before later instructions can, whereas a hint need not. With hints, `benches/net.rs`
//! runs about 1.5 times as fast with 100,000 hosts (`results/net`).

/// Prefetches the cache line that holds the start of `value`. Affects only performance.
#[inline(always)]
#[allow(unsafe_code, reason = "measured; see above and the proof below")]
pub fn prefetch<T: ?Sized>(value: &T) {
    #[cfg(target_arch = "x86_64")]
    {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        // SAFETY: PREFETCHT0 is part of SSE, which every x86_64 processor has. It reads nothing
        // that the program can see, writes nothing and never faults, whatever the address.
        unsafe { _mm_prefetch::<_MM_HINT_T0>(std::ptr::from_ref(value).cast()) };
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = value;
}
