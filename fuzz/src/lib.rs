//! An allocator that turns an allocation by an unchecked length into a crash.
//!
//! libFuzzer's `-malloc_limit_mb` needs a sanitizer's hooks, and its limit of resident memory misses untouched pages.

use std::alloc::{GlobalAlloc, Layout, System};

/// Far more than a parser needs for the few KiB of an input.
const ALLOCATION_BYTES_MAX: usize = 64 << 20;

/// The system's allocator, which refuses large allocations.
pub struct Bounded;

// SAFETY: every call goes to `System` unchanged, or fails with a null pointer, which the trait allows.
unsafe impl GlobalAlloc for Bounded {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.size() > ALLOCATION_BYTES_MAX {
            return std::ptr::null_mut();
        }
        // SAFETY: the caller keeps the contract of `alloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: `alloc` got this pointer from `System`, with this layout.
        unsafe { System.dealloc(pointer, layout) }
    }
}
