#include "broker/os/buf_pool.h"

#include <pthread.h>

#include "common/base/list.h"

/* Each doubling of the size is divided into STEPS classes. Class 0 means "not pooled". */
enum { MIN_BYTES = 8 << 10, DOUBLINGS = 8, STEPS = 8, CLASSES = DOUBLINGS * STEPS + 1 };

/* Occupies the memory of a buffer while it is in the pool. */
struct idle_buffer {
    struct list in_class;
    struct list by_age;
    uint32_t size_class;
};

static struct {
    pthread_mutex_t lock;
    _Atomic size_t limit_bytes;
    size_t bytes;
    struct list by_age; /* In all lists, the oldest buffer is first. */
    struct list classes[CLASSES];
} pool = {.lock = PTHREAD_MUTEX_INITIALIZER};

static size_t class_bytes(uint32_t size_class)
{
    return ((size_t)MIN_BYTES << size_class / STEPS) / STEPS * (STEPS + size_class % STEPS);
}

static uint32_t class_of(size_t capacity)
{
    if (capacity <= MIN_BYTES || capacity > class_bytes(CLASSES - 1) || pool.limit_bytes == 0) {
        return 0;
    }
    uint32_t size_class = 0;
    while (class_bytes(size_class + STEPS) < capacity) {
        size_class += STEPS;
    }
    while (class_bytes(size_class) < capacity) {
        size_class++;
    }
    return size_class;
}

static void *remove_buffer(struct idle_buffer *idle)
{
    list_remove(&idle->in_class);
    list_remove(&idle->by_age);
    pool.bytes -= class_bytes(idle->size_class);
    return idle;
}

static void evict_beyond_limit(void)
{
    LIST_FOREACH(node, &pool.by_age) {
        if (pool.bytes <= pool.limit_bytes) {
            break;
        }
        mem_free(remove_buffer(CONTAINER_OF(node, struct idle_buffer, by_age)));
    }
}

static struct buf *allocate(size_t capacity)
{
    uint32_t size_class = class_of(capacity);
    struct buf *b = NULL;
    if (size_class != 0) {
        capacity = class_bytes(size_class);
        struct list *idle = &pool.classes[size_class];
        pthread_mutex_lock(&pool.lock);
        if (!list_empty(idle)) {
            b = remove_buffer(CONTAINER_OF(idle->prev, struct idle_buffer, in_class));
        }
        pthread_mutex_unlock(&pool.lock);
    }
    if (b == NULL) {
        b = mem_alloc(sizeof *b + capacity);
    }
    b->size_class = size_class;
    return b;
}

static void release(struct buf *b)
{
    uint32_t size_class = b->size_class;
    pthread_mutex_lock(&pool.lock);
    struct idle_buffer *idle = (void *)b;
    idle->size_class = size_class;
    list_push(&pool.classes[size_class], &idle->in_class);
    list_push(&pool.by_age, &idle->by_age);
    pool.bytes += class_bytes(size_class);
    evict_beyond_limit();
    pthread_mutex_unlock(&pool.lock);
}

void buf_pool_set_limit(size_t bytes)
{
    pthread_mutex_lock(&pool.lock);
    if (pool.by_age.next == NULL) {
        buf_set_allocator(allocate, release);
        list_init(&pool.by_age);
        for (int i = 0; i < CLASSES; i++) {
            list_init(&pool.classes[i]);
        }
    }
    pool.limit_bytes = bytes;
    evict_beyond_limit();
    pthread_mutex_unlock(&pool.lock);
}

size_t buf_pool_bytes(void)
{
    pthread_mutex_lock(&pool.lock);
    size_t bytes = pool.bytes;
    pthread_mutex_unlock(&pool.lock);
    return bytes;
}
