#include "broker/history/summary.h"

#include "common/base/crc32c.h"

enum { NAMES_MAX = 8, FURTHER_NAME_BYTES_MAX = 255 };

static int32_t hash_of(struct wire_str name)
{
    return (int32_t)crc32c(name.data, (size_t)name.size);
}

DEFINE_ORDER(compare_hashes, int32_t, COMPARE(*a, *b))

void event_summary_add(struct event_summary *summary, const char *name, int32_t partition,
                       int64_t count)
{
    struct history_stored_event *event = &summary->event;
    event->partition = summary->occurrences++ == 0 ? partition : -1;
    event->count += count;
    if (name == NULL ||
        ARRAY_ANY(known, event->names.items, event->names.count, wire_str_is(*known, name))) {
        return;
    }
    int32_t hash = hash_of(wire_str(name));
    bytes_append(&summary->hashes, &hash, sizeof hash);
    if (event->names.count == 0) {
        event->names.items = arena_array(&summary->arena, NAMES_MAX, sizeof *event->names.items);
    } else if (event->names.count == NAMES_MAX || strlen(name) > FURTHER_NAME_BYTES_MAX) {
        return;
    }
    event->names.items[event->names.count++] = wire_str(arena_strdup(&summary->arena, name));
}

struct history_stored_event *event_summary_finish(struct event_summary *summary)
{
    int32_t *hashes = (void *)summary->hashes.data;
    size_t count = summary->hashes.size / sizeof *hashes;
    int32_t distinct = 0;
    ARRAY_SORT(hashes, count, compare_hashes);
    for (size_t i = 0; i < count; i++) {
        if (distinct == 0 || hashes[i] != hashes[distinct - 1]) {
            hashes[distinct++] = hashes[i];
        }
    }
    summary->event.name_hashes.items = hashes;
    summary->event.name_hashes.count = distinct;
    return &summary->event;
}

void event_summary_clear(struct event_summary *summary)
{
    arena_free(&summary->arena);
    bytes_free(&summary->hashes);
    memset(summary, 0, sizeof *summary);
}

bool event_summary_covers(const struct history_stored_event *event, struct wire_str name)
{
    int32_t hash = hash_of(name);
    return event->name_hashes.count > 0 &&
           bsearch(&hash, event->name_hashes.items, (size_t)event->name_hashes.count, sizeof hash,
                   compare_hashes) != NULL;
}
