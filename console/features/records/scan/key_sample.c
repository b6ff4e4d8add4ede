#include "console/features/records/scan/key_sample.h"

#include "common/base/hash.h"
#include "console/features/records/formats/format.h"

/* Escapes turn a byte into several, so less of a binary key fits into a label. */
enum { LABEL_BINARY_BYTES = 20, LABEL_TEXT_BYTES = 120 };

struct key_tally {
    /* A producer id, or the size and hash of a key, which may be too large to keep. */
    struct tally_id {
        int64_t number;
        uint64_t hash;
    } id;
    struct key_count count;
    UT_hash_handle hh;
};

static struct key_count *count_record(struct key_tally **table, struct tally_id id, int64_t bytes)
{
    struct key_tally *tally = HASH_GET(*table, &id, sizeof id);
    if (tally == NULL) {
        tally = mem_zalloc(sizeof *tally);
        tally->id = id;
        HASH_ADD(hh, *table, id, sizeof id, tally);
    }
    tally->count.records++;
    tally->count.bytes += bytes;
    return &tally->count;
}

static void set_label(struct key_count *count, struct wire_bytes key)
{
    LOCAL_BYTES(line);
    int32_t shown = LABEL_TEXT_BYTES;
    record_format_line(key, shown, RECORD_FORMAT_AUTO, &line);
    if (line.size > LABEL_TEXT_BYTES) {
        bytes_free(&line);
        shown = LABEL_BINARY_BYTES;
        record_format_line(key, shown, RECORD_FORMAT_AUTO, &line);
    }
    snprintf(count->label, sizeof count->label, "%s%s", (const char *)line.data,
             key.size > shown ? glyph(GLYPH_ELLIPSIS) : "");
    count->is_null = key.size < 0;
}

bool key_sample_is_full(const struct key_sample *s)
{
    return s->records >= KEY_SAMPLE_OFFSETS || s->bytes >= KEY_SAMPLE_MAX_BYTES;
}

void key_sample_add(struct key_sample *s, const struct message *m)
{
    if (m->is_marker || key_sample_is_full(s)) {
        return;
    }
    struct wire_bytes key = m->key.raw;
    int64_t bytes =
        (int64_t)(key.size > 0 ? key.size : 0) + (m->value.raw.size > 0 ? m->value.raw.size : 0);
    struct tally_id id = {key.size, key.size > 0 ? hash_bytes(key.data, (size_t)key.size) : 0};
    struct key_count *count = count_record(&s->keys, id, bytes);
    if (count->records == 1) {
        set_label(count, message_field_content(&m->key));
    }
    int64_t producer_id = m->producer_id < 0 ? -1 : m->producer_id;
    count_record(&s->producers, (struct tally_id){producer_id, 0}, bytes)->producer_id =
        producer_id;
    s->records++;
    s->bytes += bytes;
}

/* Empties `table` into `out`. Of equal counts, the one that appeared first ranks higher. */
static void rank(struct key_tally **table, struct key_ranking *out)
{
    struct key_tally *first = *table;
    HASH_CLEAR(hh, *table);
    HASH_FOREACH(tally, first) {
        int at = out->count;
        out->count += out->count < KEY_SAMPLE_TOP;
        out->distinct++;
        for (; at > 0 && out->top[at - 1].records < tally->count.records; at--) {
            if (at < KEY_SAMPLE_TOP) {
                out->top[at] = out->top[at - 1];
            }
        }
        if (at < KEY_SAMPLE_TOP) {
            out->top[at] = tally->count;
        }
        mem_free(tally);
    }
}

void key_sample_finish(struct key_sample *s, struct key_summary *out)
{
    *out = (struct key_summary){.records = s->records};
    rank(&s->keys, &out->keys);
    rank(&s->producers, &out->producers);
    *s = (struct key_sample){0};
}
