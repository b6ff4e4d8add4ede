#include "broker/history/topic_writers.h"

#include "common/base/utf8.h"

/* A truncated name has at least this many bytes, because a character has at most four. */
enum { COMPARED_BYTES = ACTIVITY_TEXT_BYTES_MAX - 3 };
enum { MALLOC_BYTES = 16, WEIGHT_BITS = 63 };

struct topic_writer {
    int64_t first_ms;
    int64_t last_ms;
    int64_t records;
    int64_t weight; /* Its recent records. */
    uint16_t host_at;
    uint16_t client_id_at;
    uint16_t bytes;
    char names[]; /* The user, the host and the client id. */
};

static size_t copy_name(char *to, struct wire_str name)
{
    size_t size = utf8_prefix_size(name.data, (size_t)MAX(name.size, 0), ACTIVITY_TEXT_BYTES_MAX);
    if (size > 0) {
        memcpy(to, name.data, size);
    }
    to[size] = '\0';
    return size + 1;
}

static struct topic_writer *push_writer(struct topic_writers *self,
                                        const struct activity_record_writer *from)
{
    ASSERT(self->count < ACTIVITY_WRITERS_MAX);
    char names[3 * (ACTIVITY_TEXT_BYTES_MAX + 1)];
    size_t host_at = copy_name(names, from->user);
    size_t client_id_at = host_at + copy_name(names + host_at, from->host);
    size_t size = client_id_at + copy_name(names + client_id_at, from->client_id);
    struct topic_writer *writer = mem_alloc(sizeof *writer + size);
    *writer = (struct topic_writer){.first_ms = activity_clamp(from->first_ms),
                                    .last_ms = activity_clamp(from->last_ms),
                                    .records = activity_clamp(from->records),
                                    .host_at = (uint16_t)host_at,
                                    .client_id_at = (uint16_t)client_id_at,
                                    .bytes = (uint16_t)(sizeof *writer + size + MALLOC_BYTES)};
    memcpy(writer->names, names, size);
    self->bytes += writer->bytes;
    self->items[self->count++] = writer;
    return writer;
}

static void remove_writer(struct topic_writers *self, int index)
{
    self->bytes -= self->items[index]->bytes;
    mem_free(self->items[index]);
    self->items[index] = self->items[--self->count];
}

static bool is_writer_of(const struct topic_writer *writer, const struct activity_write *write)
{
    return strncmp(writer->names + writer->client_id_at, write->client_id, COMPARED_BYTES) == 0 &&
           strncmp(writer->names + writer->host_at, write->host, COMPARED_BYTES) == 0 &&
           strncmp(writer->names, write->user, COMPARED_BYTES) == 0;
}

/* Returns true if the writer of `records` gets a place, which may have been the lightest one's. */
static bool admit_writer(struct topic_writers *self, int64_t records)
{
    if (self->count < ACTIVITY_WRITERS_MAX) {
        return true;
    }
    int lightest = 0;
    for (int i = 1; i < self->count; i++) {
        const struct topic_writer *a = self->items[i];
        const struct topic_writer *b = self->items[lightest];
        lightest = (a->weight != b->weight ? a->weight < b->weight : a->last_ms < b->last_ms)
                       ? i
                       : lightest;
    }
    self->unlisted_weight = activity_clamp(self->unlisted_weight + records);
    if (self->unlisted_weight <= 2 * self->items[lightest]->weight) {
        return false;
    }
    remove_writer(self, lightest);
    return true;
}

void topic_writers_add(struct topic_writers *self, const struct activity_write *write,
                       int64_t now_ms)
{
    int index = FIND_INDEX(i, self->count, is_writer_of(self->items[i], write));
    if (index < 0 && !admit_writer(self, write->records)) {
        return;
    }
    struct topic_writer *writer = index >= 0 ? self->items[index] : nullptr;
    if (writer == nullptr) {
        writer = push_writer(self, &(struct activity_record_writer){
                                       .user = wire_str(write->user),
                                       .host = wire_str(write->host),
                                       .client_id = wire_str(write->client_id),
                                       .first_ms = now_ms,
                                   });
        writer->weight = self->unlisted_weight;
        self->unlisted_weight = 0;
    }
    writer->last_ms = now_ms;
    writer->records = activity_clamp(writer->records + write->records);
    writer->weight = activity_clamp(writer->weight + write->records);
}

void topic_writers_decay(struct topic_writers *self, int64_t intervals)
{
    int shift = (int)MIN(intervals, WEIGHT_BITS);
    self->unlisted_weight >>= shift;
    for (int i = 0; i < self->count; i++) {
        self->items[i]->weight >>= shift;
    }
}

void topic_writers_expire(struct topic_writers *self, int64_t from_ms)
{
    for (int i = self->count - 1; i >= 0; i--) {
        if (self->items[i]->last_ms < from_ms) {
            remove_writer(self, i);
        }
    }
}

void topic_writers_describe(const struct topic_writers *self, struct arena *arena,
                            struct activity_record *out)
{
    ITEMS_NEW_EXACT(arena, out->writers, self->count);
    for (int i = 0; i < self->count; i++) {
        const struct topic_writer *writer = self->items[i];
        out->writers.items[i] = (struct activity_record_writer){
            .user = wire_str(writer->names),
            .host = wire_str(writer->names + writer->host_at),
            .client_id = wire_str(writer->names + writer->client_id_at),
            .first_ms = writer->first_ms,
            .last_ms = writer->last_ms,
            .records = writer->records};
    }
}

void topic_writers_restore(struct topic_writers *self, const struct activity_record *record)
{
    FOR_EACH(writer, record->writers.items, MIN(record->writers.count, ACTIVITY_WRITERS_MAX)) {
        push_writer(self, writer);
    }
}
