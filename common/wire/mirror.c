#include "common/wire/mirror.h"

#include "common/wire/mirror_status.h"

#define DIFFERENCES_PREFIX " differences="

bool mirror_source_parse(const char *text, struct mirror_source *out)
{
    const char *slash = text != NULL ? strrchr(text, '/') : NULL;
    *out = (struct mirror_source){0};
    if (slash == NULL || slash == text || (size_t)(slash - text) >= sizeof out->cluster_id) {
        return false;
    }
    memcpy(out->cluster_id, text, (size_t)(slash - text));
    return uuid_parse(slash + 1, &out->topic_id);
}

const char *mirror_source_format(const struct mirror_source *source, struct arena *arena)
{
    return arena_printf(arena, "%s/%s", source->cluster_id, UUID_TEXT(&source->topic_id));
}

static struct batch header_of_range(int64_t from, int64_t to)
{
    ASSERT(from >= 0 && from < to && to - from <= MIRROR_APPEND_OFFSETS_MAX);
    return (struct batch){.base_offset = from,
                          .size = BATCH_HEADER_BYTES,
                          .partition_leader_epoch = -1,
                          .magic = 2,
                          .last_offset_delta = (int32_t)(to - from - 1),
                          .base_timestamp = -1,
                          .max_timestamp = -1,
                          .producer_id = -1,
                          .producer_epoch = -1,
                          .base_sequence = -1};
}

void mirror_append_placeholder(struct bytes *out, int64_t from, int64_t to)
{
    struct batch header = header_of_range(from, to);
    bytes_extend(out, BATCH_HEADER_BYTES);
    batch_write_header(out->data + out->size - BATCH_HEADER_BYTES, &header);
}

/* The batch lacks BATCH_TRANSACTIONAL, because Kafka's log cleaner refuses to rewrite a
 * transactional batch without a producer id. */
void mirror_append_marker(struct bytes *out, int64_t from, int64_t to, int64_t timestamp_ms)
{
    /* Lengths are zigzag varints. The key is version 0 and the type, the value is version 0 and
     * coordinator epoch 0, and there are no headers. */
    static const uint8_t tail[] = {4 << 1, 0, 0, 0, CONTROL_COMMIT, 6 << 1, 0, 0, 0, 0, 0, 0, 0};
    struct batch header = header_of_range(from, to);
    uint8_t head[8] = {0}; /* The length, attributes, timestamp delta and offset delta. */
    size_t head_bytes = 3;
    uint32_t zigzag = (uint32_t)header.last_offset_delta << 1;
    for (; zigzag >= 0x80; zigzag >>= 7) {
        head[head_bytes++] = (uint8_t)(zigzag | 0x80);
    }
    head[head_bytes++] = (uint8_t)zigzag;
    head[0] = (uint8_t)((head_bytes - 1 + sizeof tail) << 1);

    size_t start = out->size;
    bytes_extend(out, BATCH_HEADER_BYTES);
    bytes_append(out, head, head_bytes);
    bytes_append(out, tail, sizeof tail);
    header.size = (uint32_t)(out->size - start);
    header.attributes = BATCH_CONTROL;
    header.base_timestamp = timestamp_ms;
    header.max_timestamp = timestamp_ms;
    header.records_count = 1;
    batch_write_header(out->data + start, &header);
}

bool mirror_is_marker(const uint8_t *data, const struct batch *batch)
{
    if (batch->last_offset_delta >= MIRROR_APPEND_OFFSETS_MAX) {
        return false;
    }
    LOCAL_BYTES(expected);
    mirror_append_marker(&expected, batch->base_offset, batch_next_offset(batch),
                         batch->max_timestamp);
    return expected.size == batch->size &&
           memcmp(expected.data + BATCH_CRC_START, data + BATCH_CRC_START,
                  expected.size - BATCH_CRC_START) == 0;
}

struct mirror_counts mirror_count_batches(const uint8_t *data, size_t size)
{
    struct mirror_counts counts = {0};
    struct batch batch;
    for (size_t at = 0; counts.batches <= MIRROR_REQUEST_BATCHES_MAX &&
                        batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        counts.batches++;
        counts.records += batch.attributes & BATCH_CONTROL ? 0 : batch.records_count;
    }
    return counts;
}

/* A broker of release 0.13.0 ignores a report that begins with another word. It shows an incomplete
 * copy as "retrying", with the same text. */
static const char *const state_words[MIRROR_STATE_COUNT] = {[MIRROR_FOLLOWING] = "following",
                                                            [MIRROR_FIRST_COPY] = "first-copy",
                                                            [MIRROR_INCOMPLETE] = "retrying",
                                                            [MIRROR_RETRYING] = "retrying",
                                                            [MIRROR_STOPPED] = "stopped"};

const char *mirror_report_format(const struct mirror_report *report, struct arena *arena)
{
    ASSERT(report->state < MIRROR_STATE_COUNT);
    bool lacks_records = report->missing_from < report->missing_to;
    char *differences = arena_strdup(arena, report->differences);
    for (char *at = strchr(differences, ';'); at != NULL; at = strchr(at, ';')) {
        *at = ',';
    }
    return arena_printf(
        arena,
        "%s copied=%" PRId64 " epoch=%" PRId32 " end=%" PRId64 " seen=%" PRId64 " lag=%" PRId64
        " first=%" PRId64 " time=%" PRId64 " offsets=%" PRId64 " source=%" PRId64 " chosen=%" PRId64
        "%s%s%s%s;%s",
        state_words[report->state], report->copied_end, report->copied_epoch, report->source_end,
        report->seen_age_ms, report->lag_ms, report->first_copy_end, report->time_ms,
        report->offsets_time_ms, report->source_checksum, report->chosen_settings,
        report->state == MIRROR_INCOMPLETE ? " incomplete=1" : "",
        lacks_records ? arena_printf(arena, " missing=%" PRId64 " start=%" PRId64,
                                     report->missing_from, report->missing_to)
                      : "",
        differences[0] != '\0' ? DIFFERENCES_PREFIX : "", differences, report->text);
}

/* Reads `prefix` and a number from *text, and advances it. */
static bool take_number(const char **text, const char *prefix, int64_t max, int64_t *out)
{
    if (!starts_with(*text, prefix)) {
        return false;
    }
    const char *digits = *text + strlen(prefix);
    char *end;
    *out = strtoll(digits, &end, 10);
    *text = end;
    return end > digits && *out >= -1 && *out <= max;
}

static bool take_optional_number(const char **text, const char *prefix, int64_t max, int64_t *out)
{
    return !starts_with(*text, prefix) || take_number(text, prefix, max, out);
}

/* A later release may add numbers before the two texts. */
static bool take_texts(const char *text, struct mirror_report *out)
{
    const char *differences = strstr(text, DIFFERENCES_PREFIX);
    const char *rest = strchr(text, ';');
    if (rest == NULL) {
        return false;
    }
    if (differences != NULL && differences < rest) {
        differences += strlen(DIFFERENCES_PREFIX);
        memcpy(out->differences, differences,
               MIN((size_t)(rest - differences), sizeof out->differences - 1));
    }
    snprintf(out->text, sizeof out->text, "%s", rest + 1);
    return true;
}

bool mirror_report_parse(const char *text, struct mirror_report *out)
{
    const int64_t max = INT64_C(1) << 62;
    int state =
        text != NULL ? FIND_INDEX(i, MIRROR_STATE_COUNT, starts_with(text, state_words[i])) : -1;
    if (state < 0) {
        return false;
    }
    *out = (struct mirror_report){.state = (enum mirror_state)state, .chosen_settings = -1};
    text += strlen(state_words[state]);
    int64_t epoch;
    int64_t incomplete = 0;
    if (!take_number(&text, " copied=", max, &out->copied_end) ||
        !take_number(&text, " epoch=", INT32_MAX, &epoch) ||
        !take_number(&text, " end=", max, &out->source_end) ||
        !take_number(&text, " seen=", max, &out->seen_age_ms) ||
        !take_number(&text, " lag=", max, &out->lag_ms) ||
        !take_number(&text, " first=", max, &out->first_copy_end) ||
        !take_optional_number(&text, " time=", max, &out->time_ms) ||
        !take_optional_number(&text, " offsets=", max, &out->offsets_time_ms) ||
        !take_optional_number(&text, " source=", max, &out->source_checksum) ||
        !take_optional_number(&text, " chosen=", max, &out->chosen_settings) ||
        !take_optional_number(&text, " incomplete=", 1, &incomplete) ||
        !take_optional_number(&text, " missing=", max, &out->missing_from) ||
        !take_optional_number(&text, " start=", max, &out->missing_to)) {
        return false;
    }
    out->copied_epoch = (int32_t)epoch;
    if (out->state == MIRROR_INCOMPLETE && incomplete != 1) {
        out->state = MIRROR_RETRYING;
    }
    return take_texts(text, out);
}

bool mirror_report_is_repetition(const struct mirror_report *a, const struct mirror_report *b)
{
    return a->state == b->state && a->copied_end == b->copied_end &&
           a->copied_epoch == b->copied_epoch && a->source_end == b->source_end &&
           (a->lag_ms > MIRROR_BEHIND_MS) == (b->lag_ms > MIRROR_BEHIND_MS) &&
           a->first_copy_end == b->first_copy_end &&
           (a->offsets_time_ms > 0) == (b->offsets_time_ms > 0) &&
           a->source_checksum == b->source_checksum && a->missing_from == b->missing_from &&
           a->missing_to == b->missing_to && a->chosen_settings == b->chosen_settings &&
           strcmp(a->differences, b->differences) == 0 && strcmp(a->text, b->text) == 0;
}
