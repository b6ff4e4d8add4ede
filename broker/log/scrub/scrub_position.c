/* Reads and writes .barnabas-scrub (FORMAT.md). */
#include "broker/log/scrub/scrub_position.h"

#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

enum { FILE_LIMIT_BYTES = 1024 };

static void format(const struct scrub_position *p, struct bytes *out)
{
    bytes_printf(out, "%" PRId64 " %" PRId64 " %" PRId64 " %" PRId64 " %s\n", p->passes_completed,
                 p->last_completed_ms, p->checked_bytes, p->offset, p->partition);
    bytes_printf(out, "%08" PRIx32 "\n", crc32c_extend(0, out->data, out->size));
}

/* The content is valid if formatting the result reproduces it, checksum included. */
static bool parse(char *content, size_t size, struct scrub_position *p)
{
    int64_t *numbers[] = {&p->passes_completed, &p->last_completed_ms, &p->checked_bytes,
                          &p->offset};
    char *at = content;
    for (size_t i = 0; i < ARRAY_LENGTH(numbers); i++) {
        *numbers[i] = strtoll(at, &at, 10);
        if (*at++ != ' ' || *numbers[i] < -1) {
            return false;
        }
    }
    size_t length = strcspn(at, "\n");
    if (length >= sizeof p->partition) {
        return false;
    }
    memcpy(p->partition, at, length);
    LOCAL_BYTES(expected);
    format(p, &expected);
    return expected.size == size && memcmp(expected.data, content, size) == 0;
}

struct scrub_position scrub_position_read(struct env_fs *fs, const char *dir_path)
{
    struct scrub_position position = {0};
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(dir_path, SCRUB_POSITION_FILE);
    enum err e = env_fs_read_file(fs, path, FILE_LIMIT_BYTES, &content, NULL);
    bytes_append(&content, "", 1);
    if (e != ERR_NONE || !parse((char *)content.data, content.size - 1, &position)) {
        position = (struct scrub_position){.last_completed_ms = -1};
    }
    return position;
}

enum err scrub_position_write(struct env_fs *fs, const char *dir_path,
                              const struct scrub_position *position, struct err_text *text)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(dir_path, SCRUB_POSITION_FILE);
    format(position, &content);
    return file_put(fs, path, content.data, content.size, false, text);
}
