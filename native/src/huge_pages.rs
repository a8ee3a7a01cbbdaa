//! Memory in huge pages where much is asked for, as numpy has it. A table of a million entries that lies in pages of 4 KB costs more
//! in page faults and in looking pages up than in all that is computed with it.

use std::alloc::{GlobalAlloc, Layout, System};

/// So many bytes hold a whole huge page, wherever they begin.
const MUCH: usize = 4 << 20;

pub struct HugePages;

// SAFETY: all is done by the system's allocator; the advice changes nothing that a program can see.
unsafe impl GlobalAlloc for HugePages {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        advised(System.alloc(layout), layout.size())
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        advised(System.alloc_zeroed(layout), layout.size())
    }

    unsafe fn realloc(&self, begin: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        advised(System.realloc(begin, layout, size), size)
    }

    unsafe fn dealloc(&self, begin: *mut u8, layout: Layout) {
        System.dealloc(begin, layout);
    }
}

/// The advice is for all pages that the block touches: a mapping that has it in part cannot grow without a copy.
#[inline]
unsafe fn advised(begin: *mut u8, size: usize) -> *mut u8 {
    if size >= MUCH && !begin.is_null() {
        let before = begin as usize % libc::sysconf(libc::_SC_PAGESIZE) as usize;
        libc::madvise(begin.wrapping_sub(before).cast(), before + size, libc::MADV_HUGEPAGE);
    }
    begin
}
