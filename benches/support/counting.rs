//! A wrapper around the system allocator that counts live bytes and allocations.

#![expect(unsafe_code, reason = "a global allocator cannot be written without it")]

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

/// A counting allocator, to be installed as a program's global allocator.
pub struct Counting;

static LIVE: AtomicI64 = AtomicI64::new(0);
static PEAK: AtomicI64 = AtomicI64::new(0);
static ALLOCATIONS: AtomicU64 = AtomicU64::new(0);

/// Returns the number of bytes currently allocated.
pub fn live() -> i64 {
    LIVE.load(Ordering::Relaxed)
}

/// Returns the number of allocations so far, including reallocations.
pub fn allocations() -> u64 {
    ALLOCATIONS.load(Ordering::Relaxed)
}

/// Returns the largest number of bytes that were allocated at once since the previous call.
pub fn take_peak() -> i64 {
    PEAK.swap(live(), Ordering::Relaxed)
}

fn count(bytes: usize, sign: i64) {
    let change = sign * bytes as i64;
    let live = LIVE.fetch_add(change, Ordering::Relaxed) + change;
    if live > PEAK.load(Ordering::Relaxed) {
        PEAK.store(live, Ordering::Relaxed);
    }
    ALLOCATIONS.fetch_add(u64::from(sign > 0), Ordering::Relaxed);
}

// A global allocator requires `unsafe`. This one only counts and forwards every call unchanged, so
// the system allocator's guarantees still hold.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        count(layout.size(), 1);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        count(layout.size(), -1);
        unsafe { System.dealloc(pointer, layout) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        count(layout.size(), -1);
        count(size, 1);
        unsafe { System.realloc(pointer, layout, size) }
    }
}
