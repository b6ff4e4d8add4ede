#include "broker/history/event_store.h"

#include "common/base/hash.h"

/* Budgets are counted in these parts. A source may always use one part of its class's budget.
 * Unless the node has little memory, a part is 256 KiB, so that partitions get 1.75 MiB, changes
 * 1 MiB, the log 512 KiB, and logins, denials, reads and writes 4 MiB. */
enum { PARTS = 16 };

static const size_t class_parts[HISTORY_CLASSES] = {
    [HISTORY_CLASS_NODES] = 1,     [HISTORY_CLASS_PARTITIONS] = 7, [HISTORY_CLASS_LOSSES] = 1,
    [HISTORY_CLASS_CHANGES] = 4,   [HISTORY_CLASS_LOG] = 2,        [HISTORY_CLASS_CLIENTS] = 1,
    [HISTORY_CLASS_ACCESS] = PARTS};

struct event_source {
    UT_hash_handle hh;
    int32_t id;
    size_t bytes;
    struct list entries; /* Never empty. */
};

/* The equal events of one day. */
struct event_series {
    UT_hash_handle hh;
    struct series_key {
        uint64_t principal_hash;
        uint64_t text_hash;
        int64_t day;
    } key;
    struct event_entry *newest;
    bool has_earlier; /* `newest` is not the first. */
};

struct event_store *event_store_new(size_t max_bytes)
{
    struct event_store *store = mem_zalloc(sizeof *store);
    list_init(&store->entries);
    for (int i = 0; i < HISTORY_CLASSES; i++) {
        store->classes[i].max_bytes = max_bytes / PARTS * class_parts[i];
    }
    return store;
}

static struct event_entry *oldest_of(struct event_source *source)
{
    ASSERT(!list_empty(&source->entries));
    return CONTAINER_OF(source->entries.next, struct event_entry, in_source);
}

static void remove_entry(struct event_store *store, struct event_class *group,
                         struct event_source *source, struct event_entry *entry)
{
    if (entry->series != NULL) {
        HASH_DEL(store->series, entry->series);
        mem_free(entry->series);
    }
    store->bytes -= entry->bytes;
    group->bytes -= entry->bytes;
    source->bytes -= entry->bytes;
    list_remove(&entry->in_store);
    list_remove(&entry->in_source);
    mem_free(entry);
    if (source->bytes == 0) {
        HASH_DEL(group->sources, source);
        mem_free(source);
    }
}

static void drop_oldest(struct event_store *store, struct event_class *group,
                        struct event_source *source)
{
    struct event_entry *entry = oldest_of(source);
    const struct history_stored_event *event = &entry->event;
    if (group != &store->classes[HISTORY_CLASS_ACCESS]) {
        store->dropped_until_ms = MAX(store->dropped_until_ms, event->time_ms);
    }
    /* Anyone can fail to log in under any name, which must not shorten that user's history. */
    if (event->principal.size > 0 && event->kind != HISTORY_LOGIN_FAILED) {
        principal_gaps_add(&store->gaps, principal_gaps_hash(event->principal), event->time_ms);
    }
    remove_entry(store, group, source, entry);
}

void event_store_free(struct event_store *store)
{
    for (int i = 0; i < HISTORY_CLASSES; i++) {
        struct event_class *group = &store->classes[i];
        while (group->sources != NULL) {
            drop_oldest(store, group, group->sources);
        }
    }
    ASSERT(store->bytes == 0);
    mem_free(store);
}

/* A noisy source loses its own events. Without one, the oldest event is dropped. */
static struct event_source *choose_victim(struct event_class *group)
{
    struct event_source *largest = group->sources;
    struct event_source *oldest = group->sources;
    HASH_FOREACH(source, group->sources) {
        if (source->bytes > largest->bytes) {
            largest = source;
        }
        if (oldest_of(source)->event.sequence < oldest_of(oldest)->event.sequence) {
            oldest = source;
        }
    }
    return largest->bytes > group->max_bytes / PARTS ? largest : oldest;
}

static void *copy_to(uint8_t **at, const void *data, size_t size)
{
    void *copy = size > 0 ? memcpy(*at, data, size) : *at;
    *at += size;
    return copy;
}

static struct event_entry *entry_new(const struct history_stored_event *event)
{
    size_t names_bytes = (size_t)event->names.count * sizeof *event->names.items;
    size_t hashes_bytes = (size_t)event->name_hashes.count * sizeof *event->name_hashes.items;
    size_t bytes = sizeof(struct event_entry) + names_bytes + hashes_bytes +
                   (size_t)event->principal.size + (size_t)event->text.size;
    FOR_EACH_ITEM(name, event->names) {
        bytes += (size_t)name->size;
    }
    struct event_entry *entry = mem_alloc(bytes);
    *entry = (struct event_entry){.bytes = bytes, .event = *event};
    struct history_stored_event *copy = &entry->event;
    uint8_t *at = (uint8_t *)(entry + 1);
    copy->names.items = copy_to(&at, event->names.items, names_bytes);
    copy->name_hashes.items = copy_to(&at, event->name_hashes.items, hashes_bytes);
    copy->principal.data = copy_to(&at, event->principal.data, (size_t)event->principal.size);
    copy->text.data = copy_to(&at, event->text.data, (size_t)event->text.size);
    for (int32_t i = 0; i < copy->names.count; i++) {
        struct wire_str *name = &copy->names.items[i];
        name->data = copy_to(&at, name->data, (size_t)name->size);
    }
    ASSERT(at == (uint8_t *)entry + bytes);
    return entry;
}

static bool is_access(const struct history_stored_event *event)
{
    return history_kind_info(event->kind)->event_class == HISTORY_CLASS_ACCESS;
}

static struct series_key series_key_of(const struct history_stored_event *event)
{
    return (struct series_key){hash_bytes(event->principal.data, (size_t)event->principal.size),
                               hash_bytes(event->text.data, (size_t)event->text.size),
                               event->time_ms / HISTORY_DAY_MS};
}

int64_t event_store_replaced_count(const struct event_store *store,
                                   const struct history_stored_event *event)
{
    if (!is_access(event)) {
        return 0;
    }
    struct series_key key = series_key_of(event);
    const struct event_series *series = HASH_GET(store->series, &key, sizeof key);
    return series != NULL && series->has_earlier ? series->newest->event.count : 0;
}

/* Makes `entry`, which is in the store, the newest of its series.
 *
 * Only the first and the last of a day's equal events are kept, so a steady client adds two events
 * a day for each topic and address. A listing begins up to an hour before --from, because an event
 * stands for its repetitions during the next hour. */
static void add_to_series(struct event_store *store, struct event_class *group,
                          struct event_entry *entry)
{
    struct series_key key = series_key_of(&entry->event);
    struct event_series *series = HASH_GET(store->series, &key, sizeof key);
    if (series == NULL) {
        series = MEM_NEW(struct event_series, .key = key);
        HASH_ADD(hh, store->series, key, sizeof key, series);
    } else {
        struct event_entry *previous = series->newest;
        previous->series = NULL;
        if (series->has_earlier) {
            struct event_source *source =
                HASH_GET(group->sources, &previous->event.source, sizeof previous->event.source);
            ASSERT(source != NULL);
            remove_entry(store, group, source, previous);
        }
        series->has_earlier = true;
    }
    series->newest = entry;
    entry->series = series;
}

void event_store_add(struct event_store *store, const struct history_stored_event *event)
{
    ASSERT(event->sequence > store->last_sequence);
    struct event_class *group = &store->classes[history_kind_info(event->kind)->event_class];
    struct event_entry *entry = entry_new(event);
    entry->bytes += is_access(event) ? sizeof(struct event_series) : 0;
    struct event_source *source = HASH_GET(group->sources, &event->source, sizeof event->source);
    if (source == NULL) {
        source = MEM_NEW(struct event_source, .id = event->source);
        list_init(&source->entries);
        HASH_ADD(hh, group->sources, id, sizeof source->id, source);
    }
    list_push(&store->entries, &entry->in_store);
    list_push(&source->entries, &entry->in_source);
    store->last_sequence = event->sequence;
    store->bytes += entry->bytes;
    group->bytes += entry->bytes;
    source->bytes += entry->bytes;
    if (is_access(event)) {
        add_to_series(store, group, entry);
    }
    while (group->sources != NULL && group->bytes > group->max_bytes) {
        drop_oldest(store, group, choose_victim(group));
    }
}

const struct event_entry *event_store_previous(const struct event_store *store,
                                               const struct event_entry *entry)
{
    struct list *node = entry != NULL ? entry->in_store.prev : store->entries.prev;
    return LIST_ENTRY_OR_NULL(node, &store->entries, struct event_entry, in_store);
}

const struct history_stored_event *
event_store_find(const struct event_store *store, enum history_class event_class,
                 bool (*matches)(const struct history_stored_event *event, const void *ctx),
                 const void *ctx)
{
    const struct history_stored_event *found = NULL;
    HASH_FOREACH(source, store->classes[event_class].sources) {
        LIST_FOREACH_ENTRY(entry, &source->entries, struct event_entry, in_source) {
            if ((found == NULL || entry->event.sequence > found->sequence) &&
                matches(&entry->event, ctx)) {
                found = &entry->event;
            }
        }
    }
    return found;
}
