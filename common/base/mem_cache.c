#include "common/base/mem_cache.h"

#include <pthread.h>

#if defined(__GLIBC__) && !defined(__SANITIZE_ADDRESS__)
#include <malloc.h>
enum { IS_SUPPORTED = true };
#else
#define malloc_usable_size(block) SIZE_MAX
enum { IS_SUPPORTED = false };
#endif

/* The size classes are those of glibc, so rounding up to one wastes nothing. */
enum { MIN_BYTES = 24, STEP_BYTES = 16, CLASSES = MEM_CACHE_BLOCK_MAX_BYTES / STEP_BYTES };
enum { BATCH_BLOCKS = 16 };

/* Occupies a block while it is cached. */
struct free_block {
    struct free_block *next;
    uintptr_t check; /* Detects a second free, and a write to `next` after the first. */
    struct free_block *next_batch; /* In the first block of a batch in the depot. */
};

/* With two batches, a thread that alternates between allocating and freeing needs no depot. */
struct thread_class {
    struct free_block *current;
    struct free_block *full; /* NULL, or BATCH_BLOCKS more blocks. */
    size_t count;            /* The number of blocks in `current`. */
};

static _Thread_local struct thread_cache {
    size_t bytes;
    struct thread_class classes[CLASSES];
} * cache;

static struct {
    pthread_mutex_t lock;
    size_t limit_bytes;
    size_t bytes; /* Includes MEM_CACHE_THREAD_BYTES for each attached thread. */
    struct free_block *_Atomic batches[CLASSES]; /* Compared with NULL without the lock. */
} depot = {.lock = PTHREAD_MUTEX_INITIALIZER};

static size_t class_bytes(size_t size_class)
{
    return MIN_BYTES + size_class * STEP_BYTES;
}

/* Clients choose the contents of blocks, but do not know these addresses. */
static uintptr_t check_of(const struct free_block *block)
{
    return ~((uintptr_t)block->next + (uintptr_t)block + (uintptr_t)&depot);
}

static void *pop_block(struct free_block **stack)
{
    struct free_block *block = *stack;
    ASSERT(block->check == check_of(block));
    /* The compiler would remove a plain store that precedes free(). */
    *(volatile uintptr_t *)&block->check = 0;
    *stack = block->next;
    if (*stack != NULL) { /* An unmapped address would cost a walk of the page tables each time. */
        __builtin_prefetch(*stack, 1);
    }
    return block;
}

static void free_blocks(struct free_block *stack)
{
    while (stack != NULL) {
        free(pop_block(&stack));
    }
}

static void depot_put(size_t size_class, struct free_block *batch)
{
    size_t bytes = BATCH_BLOCKS * class_bytes(size_class);
    pthread_mutex_lock(&depot.lock);
    bool fits = depot.bytes + bytes <= depot.limit_bytes;
    if (fits) {
        batch->next_batch = atomic_exchange(&depot.batches[size_class], batch);
        depot.bytes += bytes;
    }
    pthread_mutex_unlock(&depot.lock);
    if (!fits) {
        free_blocks(batch);
    }
}

static struct free_block *depot_take(size_t size_class)
{
    if (depot.batches[size_class] == NULL) {
        return NULL;
    }
    pthread_mutex_lock(&depot.lock);
    struct free_block *batch = depot.batches[size_class];
    if (batch != NULL) {
        depot.batches[size_class] = batch->next_batch;
        depot.bytes -= BATCH_BLOCKS * class_bytes(size_class);
    }
    pthread_mutex_unlock(&depot.lock);
    return batch;
}

static void empty_thread_cache(void)
{
    for (size_t i = 0; i < CLASSES; i++) {
        free_blocks(cache->classes[i].current);
        if (cache->classes[i].full != NULL) {
            depot_put(i, cache->classes[i].full);
        }
    }
    memset(cache, 0, sizeof *cache);
}

/* Emptying the whole cache also removes the sizes that the thread no longer uses. */
static void reserve_in_thread_cache(size_t bytes)
{
    if (cache->bytes + bytes > MEM_CACHE_THREAD_BYTES) {
        empty_thread_cache();
    }
    cache->bytes += bytes;
}

void *mem_cache_alloc(size_t size_bytes)
{
    if (cache == NULL || size_bytes > MEM_CACHE_BLOCK_MAX_BYTES) {
        return malloc(size_bytes);
    }
    size_t size_class = (MAX(size_bytes, MIN_BYTES) - MIN_BYTES + STEP_BYTES - 1) / STEP_BYTES;
    struct thread_class *own = &cache->classes[size_class];
    if (own->count == 0) {
        struct free_block *batch = own->full != NULL ? own->full : depot_take(size_class);
        if (batch == NULL) {
            return malloc(class_bytes(size_class));
        }
        if (own->full == NULL) {
            reserve_in_thread_cache(BATCH_BLOCKS * class_bytes(size_class));
        }
        *own = (struct thread_class){.current = batch, .count = BATCH_BLOCKS};
    }
    own->count--;
    cache->bytes -= class_bytes(size_class);
    return pop_block(&own->current);
}

void mem_cache_free(void *block)
{
    size_t size = cache != NULL ? malloc_usable_size(block) : 0;
    if (size < MIN_BYTES || size >= class_bytes(CLASSES)) {
        free(block);
        return;
    }
    struct free_block *freed = block;
    ASSERT(freed->check != check_of(freed));
    size_t size_class = (size - MIN_BYTES) / STEP_BYTES;
    reserve_in_thread_cache(class_bytes(size_class));
    struct thread_class *own = &cache->classes[size_class];
    if (own->count == BATCH_BLOCKS) {
        if (own->full != NULL) {
            depot_put(size_class, own->full);
            cache->bytes -= BATCH_BLOCKS * class_bytes(size_class);
        }
        *own = (struct thread_class){.full = own->current};
    }
    freed->next = own->current;
    freed->check = check_of(freed);
    own->current = freed;
    own->count++;
}

void *mem_cache_realloc(void *block, size_t size_bytes)
{
    if (cache == NULL || size_bytes > MEM_CACHE_BLOCK_MAX_BYTES) {
        return realloc(block, size_bytes);
    }
    void *moved = mem_cache_alloc(size_bytes);
    if (moved != NULL && block != NULL) {
        size_t old_bytes = malloc_usable_size(block);
        memcpy(moved, block, MIN(old_bytes, size_bytes));
        mem_cache_free(block);
    }
    return moved;
}

void mem_cache_trim(void)
{
    if (cache != NULL) {
        empty_thread_cache();
    }
    for (size_t i = 0; i < CLASSES; i++) {
        for (struct free_block *batch; (batch = depot_take(i)) != NULL;) {
            free_blocks(batch);
        }
    }
}

void mem_cache_set_limit(size_t bytes)
{
    pthread_mutex_lock(&depot.lock);
    depot.limit_bytes = IS_SUPPORTED ? bytes : 0;
    pthread_mutex_unlock(&depot.lock);
}

void mem_cache_attach(void)
{
    ASSERT(cache == NULL);
    mem_cache_trim(); /* A full depot must not keep a new thread out. */
    pthread_mutex_lock(&depot.lock);
    if (depot.bytes + MEM_CACHE_THREAD_BYTES <= depot.limit_bytes) {
        cache = calloc(1, sizeof *cache);
        depot.bytes += cache != NULL ? MEM_CACHE_THREAD_BYTES : 0;
    }
    pthread_mutex_unlock(&depot.lock);
}

void mem_cache_detach(void)
{
    if (cache == NULL) {
        return;
    }
    empty_thread_cache();
    RELEASE_AND_NULL(free, cache);
    pthread_mutex_lock(&depot.lock);
    depot.bytes -= MEM_CACHE_THREAD_BYTES;
    pthread_mutex_unlock(&depot.lock);
}
