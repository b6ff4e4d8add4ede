/* A bounded cache of small freed blocks, between mem.h and malloc.
 *
 * A busy broker frees hundreds of requests together, often on another thread than the one that
 * allocated them. glibc keeps only seven blocks of a size for each thread, and merges and splits
 * the others under a lock. Here each attached thread has a stack of blocks for each size, and
 * exchanges them in batches with a shared depot (Bonwick and Adams, "Magazines and Vmem", 2001).
 *
 * All blocks are ordinary blocks of malloc, so any thread may free them, attached or not. Nothing
 * is cached with AddressSanitizer, which must see every free, or without glibc. */
#pragma once

#include "common/base/prelude.h"

enum { MEM_CACHE_BLOCK_MAX_BYTES = 4096, MEM_CACHE_THREAD_BYTES = 512 << 10 };

/* Sets the most bytes that the depot and the attached threads keep together; initially 0. */
void mem_cache_set_limit(size_t bytes);
/* Gives the calling thread a cache, if the limit has room for MEM_CACHE_THREAD_BYTES. The thread
 * must detach before it ends. */
void mem_cache_attach(void);
void mem_cache_detach(void);
/* Returns the blocks of the depot and of the calling thread to malloc. */
void mem_cache_trim(void);

/* Like malloc, realloc and free, for mem.c. The size is not 0. */
void *mem_cache_alloc(size_t size_bytes);
void *mem_cache_realloc(void *block, size_t size_bytes);
void mem_cache_free(void *block);
