//! An allocator that uses huge pages for large blocks. With 4 KB pages, page faults and TLB misses on a table of a
//! million entries cost more than the computation itself.

use std::alloc::{GlobalAlloc, Layout, System};
use std::ptr::{copy_nonoverlapping, null_mut};

/// The size of a huge page. Recent Linux kernels align mappings of whole huge pages; older ones use small pages at the
/// edges.
const HUGE: usize = 2 << 20;

pub struct HugePages;

/// Returns the size of a block's own mapping, or None if the block goes to the system allocator.
#[inline]
fn mapping(size: usize, layout: Layout) -> Option<usize> {
    (size >= HUGE && layout.align() <= 4096).then(|| size.next_multiple_of(HUGE))
}

// SAFETY: a block's layout determines its allocator. A new mapping is zeroed, page-aligned and overlaps nothing.
unsafe impl GlobalAlloc for HugePages {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        mapping(layout.size(), layout).map_or_else(|| unsafe { System.alloc(layout) }, mapped)
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        mapping(layout.size(), layout).map_or_else(|| unsafe { System.alloc_zeroed(layout) }, mapped)
    }

    unsafe fn realloc(&self, begin: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        match (mapping(layout.size(), layout), mapping(size, layout)) {
            (None, None) => unsafe { System.realloc(begin, layout, size) },
            (Some(old), Some(new)) => or_null(unsafe { libc::mremap(begin.cast(), old, new, libc::MREMAP_MAYMOVE) }),
            _ => unsafe {
                let moved = self.alloc(Layout::from_size_align_unchecked(size, layout.align()));
                if !moved.is_null() {
                    copy_nonoverlapping(begin, moved, size.min(layout.size()));
                    self.dealloc(begin, layout);
                }
                moved
            },
        }
    }

    unsafe fn dealloc(&self, begin: *mut u8, layout: Layout) {
        match mapping(layout.size(), layout) {
            Some(size) => _ = unsafe { libc::munmap(begin.cast(), size) },
            None => unsafe { System.dealloc(begin, layout) },
        }
    }
}

fn mapped(size: usize) -> *mut u8 {
    let (access, kind) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_PRIVATE | libc::MAP_ANONYMOUS);
    let begin = or_null(unsafe { libc::mmap(null_mut(), size, access, kind, -1, 0) });
    if !begin.is_null() {
        unsafe { libc::madvise(begin.cast(), size, libc::MADV_HUGEPAGE) };
    }
    begin
}

fn or_null(mapping: *mut libc::c_void) -> *mut u8 {
    if mapping == libc::MAP_FAILED {
        return null_mut();
    }
    mapping.cast()
}
