/* Formats and parses offset checkpoints: the version "0", the entry count, and one "topic partition
 * offset" line per entry. Leader epoch checkpoints have "epoch start_offset" lines instead. */
#include "broker/log/format/format.h"

void offset_checkpoint_free(struct offset_checkpoint *c)
{
    arena_free(&c->topics);
    mem_free(c->lines);
    *c = (struct offset_checkpoint){0};
}

void offset_checkpoint_add(struct offset_checkpoint *c, const char *topic, int32_t partition,
                           int64_t offset)
{
    ASSERT(partition >= 0);
    ASSERT(offset >= 0);
    const char *copy = c->count > 0 ? c->lines[c->count - 1].topic : NULL;
    if (copy == NULL || strcmp(copy, topic) != 0) {
        copy = arena_strdup(&c->topics, topic);
    }
    *MEM_PUSH(c->lines, c->count, c->capacity) =
        (struct offset_checkpoint_line){.topic = copy, .partition = partition, .offset = offset};
}

/* Appends a space and a non-negative number. A file can have 100,000 lines and is rewritten every
 * few seconds, which makes printf too expensive. */
static void append_field(struct bytes *out, int64_t value)
{
    char text[20];
    size_t at = sizeof text;
    do {
        text[--at] = (char)('0' + value % 10);
        value /= 10;
    } while (value > 0);
    text[--at] = ' ';
    bytes_append(out, text + at, sizeof text - at);
}

void offset_checkpoint_format(const struct offset_checkpoint *c, struct bytes *out)
{
    bytes_printf(out, "0\n%zu\n", c->count);
    FOR_EACH(line, c->lines, c->count) {
        bytes_append(out, line->topic, strlen(line->topic));
        append_field(out, line->partition);
        append_field(out, line->offset);
        bytes_append(out, "\n", 1);
    }
}

struct line_reader {
    const char *at;
    const char *end;
    int line; /* number of the last line read, starting at 1 */
};

/* Copies the next line into `line`. Returns false at the end, or if the line is too long or has no
 * newline, since a truncated number would otherwise parse as valid. */
static bool read_line(struct line_reader *in, char *line, size_t line_size)
{
    if (in->at >= in->end) {
        return false;
    }
    const char *stop = memchr(in->at, '\n', (size_t)(in->end - in->at));
    size_t size = stop == NULL ? 0 : (size_t)(stop - in->at);
    if (stop == NULL || size >= line_size || memchr(in->at, '\0', size) != NULL) {
        return false;
    }
    memcpy(line, in->at, size);
    line[size] = '\0';
    in->at = stop + 1;
    in->line++;
    return true;
}

/* Parses the version and count lines. */
static bool read_header(struct line_reader *in, int64_t *count)
{
    char line[64];
    int64_t version = -1;
    if (!read_line(in, line, sizeof line) || !str_parse_unsigned(line, 0, &version)) {
        return false;
    }
    return read_line(in, line, sizeof line) && str_parse_unsigned(line, INT32_MAX, count);
}

static enum err bad_line(const struct line_reader *in, const char *expected, struct err_text *text)
{
    return ERR_FAIL(text, ERR_CORRUPT, "line %d: expected %s", in->line + 1, expected);
}

enum err offset_checkpoint_parse(const void *data, size_t size, struct offset_checkpoint *out,
                                 struct err_text *text)
{
    struct line_reader in = {.at = data, .end = (const char *)data + size};
    int64_t count = 0;
    ASSERT(out->count == 0);
    if (size == 0) {
        return ERR_NONE; /* Kafka creates empty checkpoint files. */
    }
    if (!read_header(&in, &count)) {
        return bad_line(&in, "version 0, followed by the number of entries", text);
    }
    char line[512];
    while ((int64_t)out->count < count) {
        char *rest = NULL;
        int64_t partition = 0;
        int64_t offset = 0;
        if (!read_line(&in, line, sizeof line)) {
            offset_checkpoint_free(out);
            return bad_line(&in, "another entry of the form \"topic partition offset\"", text);
        }
        const char *topic = strtok_r(line, " ", &rest);
        if (topic == NULL ||
            !str_parse_unsigned(strtok_r(NULL, " ", &rest), INT32_MAX, &partition) ||
            !str_parse_unsigned(strtok_r(NULL, " ", &rest), INT64_MAX, &offset)) {
            in.line--;
            offset_checkpoint_free(out);
            return bad_line(&in, "an entry of the form \"topic partition offset\"", text);
        }
        offset_checkpoint_add(out, topic, (int32_t)partition, offset);
    }
    if (in.at < in.end) {
        offset_checkpoint_free(out);
        return bad_line(&in, "the end of the file, but found more entries than line 2 declares",
                        text);
    }
    return ERR_NONE;
}

void epochs_format(const struct epochs *e, struct bytes *out)
{
    bytes_printf(out, "0\n%zu\n", e->count);
    for (size_t i = 0; i < e->count; i++) {
        bytes_printf(out, "%" PRId32 " %" PRId64 "\n", e->entries[i].epoch,
                     e->entries[i].start_offset);
    }
}

enum err epochs_parse(const void *data, size_t size, struct epochs *out, struct err_text *text)
{
    struct line_reader in = {.at = data, .end = (const char *)data + size};
    int64_t count = 0;
    ASSERT(out->count == 0);
    if (size == 0) {
        return ERR_NONE; /* Kafka creates empty checkpoint files. */
    }
    if (!read_header(&in, &count)) {
        return bad_line(&in, "version 0, followed by the number of entries", text);
    }
    char line[128];
    for (int64_t i = 0; i < count; i++) {
        char *rest = NULL;
        int64_t epoch = 0;
        int64_t start = 0;
        bool good = read_line(&in, line, sizeof line);
        if (!good || !str_parse_unsigned(strtok_r(line, " ", &rest), INT32_MAX, &epoch) ||
            !str_parse_unsigned(strtok_r(NULL, " ", &rest), INT64_MAX, &start) ||
            (out->count > 0 && (out->entries[out->count - 1].epoch >= epoch ||
                                out->entries[out->count - 1].start_offset >= start))) {
            in.line -= good;
            epochs_free(out);
            return bad_line(&in,
                            "an \"epoch start_offset\" entry with a higher epoch and start offset "
                            "than the previous entry",
                            text);
        }
        *MEM_PUSH(out->entries, out->count, out->capacity) =
            (struct epoch_entry){.epoch = (int32_t)epoch, .start_offset = start};
    }
    if (in.at < in.end) {
        epochs_free(out);
        return bad_line(&in, "the end of the file, but found more entries than line 2 declares",
                        text);
    }
    return ERR_NONE;
}
