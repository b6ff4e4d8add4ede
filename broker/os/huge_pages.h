/* Backs the heap of a busy node with transparent huge pages. The event loop touches a few bytes of
 * many objects, so it otherwise spends about a tenth of its time on misses of the TLB.
 *
 * Happy path: after a second in which the node was busy and has touched new memory, a worker thread
 * asks the kernel to collapse (MADV_COLLAPSE) the blocks of the heap that are nearly all resident.
 * The loop waits if it touches a block that is being copied, which takes 0.5 ms, or 3 ms if a
 * hypervisor has yet to back the new page. The worker therefore pauses after each block.
 * An idle node gets no huge pages, and malloc_trim() splits them again. MADV_HUGEPAGE is not used,
 * because a page fault of the loop could then wait for the compaction of memory, and one touched
 * byte could cost 2 MiB.
 *
 * Failure modes: nothing happens unless /sys/kernel/mm/transparent_hugepage/enabled is "madvise".
 * With "always" the kernel does the same by itself. The heap keeps its small pages before Linux
 * 6.1, and while the kernel has no free huge page. */
#pragma once

#include "broker/env/env.h"

struct huge_pages;

/* Event-loop thread only. Returns NULL if the host does not offer huge pages on request. */
struct huge_pages *huge_pages_start(struct env *env);
/* Call this once the loop has ended and its jobs have completed. Accepts NULL. */
void huge_pages_free(struct huge_pages *pages);

/* Returns the size of a huge page if the host offers them only on request, and otherwise 0. */
size_t huge_pages_size_bytes(void);

struct huge_pages_step {
    uintptr_t next;      /* The address at which to continue, or 0 at the end. */
    int64_t collapse_us; /* The CPU time, which is about how long the block was unusable. */
};

/* Collapses the first aligned block of `size_bytes`, from the address `from` on, that is anonymous
 * memory and at least seven eighths resident. It blocks. */
struct huge_pages_step huge_pages_collapse_next(size_t size_bytes, uintptr_t from);
