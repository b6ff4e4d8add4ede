/* Fuzzes the files that an operator gives the console: manifests, the JSON and CSV of Kafka's
 * tools, and records as JSON. */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "common/base/assert.h"
#include "console/core/engine/json_file.h"
#include "console/features/groups/offsets_csv.h"
#include "console/features/manifest/manifest.h"
#include "console/features/records/commands/input_format.h"
#include "console/features/records/commands/input_splitter.h"
#include "console/features/records/commands/record_input.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Every error names the file. */
static bool check_result(bool is_valid, const char *path, struct err_text *why)
{
    ASSERT(is_valid || strstr(why->text, path) != NULL);
    why->text[0] = '\0';
    return is_valid;
}

static void read_file(const char *path, struct arena *arena)
{
    struct err_text why = {""};
    struct manifest manifest;
    struct offset_list offsets;
    struct json_file json;
    if (check_result(manifest_read(&manifest, arena, path, &why), path, &why)) {
        /* Pruning deletes whatever these searches miss. */
        FOR_EACH(t, manifest.topics, manifest.topic_count) {
            ASSERT(manifest_find_topic(&manifest, t->name) == t);
            ASSERT(manifest_find_exclusion(&manifest, MANIFEST_TOPICS, t->name) == NULL);
            ASSERT(!t->is_absent || t->config_count == 0);
        }
        FOR_EACH(e, manifest.entries, manifest.entry_count) {
            ASSERT(manifest_has_entry(&manifest, &e->entry));
        }
    }
    if (check_result(offsets_csv_read(path, arena, &offsets, &why) == ERR_NONE, path, &why)) {
        FOR_EACH_ITEM(o, offsets) {
            ASSERT(o->line > 0 && o->partition >= 0 && o->offset >= 0);
        }
    }
    for (enum json_file_type type = JSON_FILE_TOPICS; type <= JSON_FILE_OFFSETS; type++) {
        if (check_result(json_file_read(path, type, arena, &json, &why) == ERR_NONE, path, &why)) {
            FOR_EACH(e, json.entries, json.count) {
                ASSERT(e->topic != NULL && (type == JSON_FILE_TOPICS) == (e->partition < 0));
            }
        }
    }
}

static void split_input(const uint8_t *data, size_t size, bool is_json)
{
    struct input_splitter s = {.is_json = is_json};
    size_t total = 0;
    bytes_append(&s.buffer, data, size);
    for (struct wire_bytes item; input_splitter_next(&s, true, &item);) {
        total += (size_t)item.size;
    }
    input_splitter_discard(&s);
    ASSERT(total <= size && s.buffer.size == 0);
    bytes_free(&s.buffer);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {0};
    struct err_text why;
    struct message record;
    int fd = memfd_create("input", MFD_CLOEXEC);
    ssize_t written = write(fd, data, size);
    ASSERT(written == (ssize_t)size);
    read_file(TEXT_FORMAT("/proc/self/fd/%d", fd), &arena);
    close(fd);
    if (size > 0) {
        input_format_detect((struct wire_bytes){data, (int32_t)size}, true, &why);
        split_input(data, size, false);
        split_input(data, size, true);
        record_input_parse((struct wire_bytes){data, (int32_t)size}, &arena, &record,
                           (const char *[MESSAGE_PART_COUNT]){0}, &why);
    }
    arena_free(&arena);
    return 0;
}
