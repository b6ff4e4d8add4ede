/* Backs the heap of a busy node with transparent huge pages. The event loop touches a few bytes of
 * many objects, so it otherwise spends about a tenth of its time on misses of the TLB.
 *
 * Happy path: in each second in which the node was busy and has touched new memory, a worker thread
 * asks the kernel to collapse (MADV_COLLAPSE) the parts of the heap that are nearly all resident.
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
/* Collapses each aligned block of `size_bytes` in the process's anonymous memory that is at least
 * seven eighths resident, from the address `from` on. It blocks, and stops after `budget_us`.
 * Returns the address at which to continue, or 0 at the end. */
uintptr_t huge_pages_collapse(size_t size_bytes, uintptr_t from, int64_t budget_us);
