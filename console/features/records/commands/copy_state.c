#include "console/features/records/commands/copy_state.h"

#include <unistd.h>

#include "common/old_formats/old_console_files.h"
#include "common/secrets/read_file.h"
#include "console/base/clock.h"
#include "console/base/json_document.h"
#include "console/base/json_strings.h"
#include "console/core/change_journal/change_file.h"

#define SUFFIX ".json"
enum { MAX_FILES = 1000 };

DEFINE_ORDER(compare_positions, struct record_position, COMPARE(a->index, b->index),
             COMPARE(a->offset, b->offset));

bool copy_state_contains(const struct copy_state *c, struct record_position position)
{
    return ARRAY_SEARCH(&position, c->copied, c->copied_count, compare_positions) != NULL;
}

static json_t *encode(const struct copy_state *c, const struct query *q)
{
    json_t *ranges = JSON_ARRAY_OF(r, c->ranges, c->range_count,
                                   json_pack("[II]", (json_int_t)r->next, (json_int_t)r->end));
    json_t *copied = json_array();
    for (size_t i = 0; i < c->copied_count; i++) {
        struct record_position p = c->copied[i];
        if (p.offset >= c->ranges[p.index].next) {
            json_array_append_new(copied, json_pack("[iI]", p.index, (json_int_t)p.offset));
        }
    }
    return json_pack("{sI sI sI so so ss sb}", "identity", (json_int_t)c->identity, "from",
                     (json_int_t)q->from.value, "to", (json_int_t)q->to.value, "ranges", ranges,
                     "copied", copied, "partitioner", partitioner_name(c->partitioner), "undecided",
                     c->is_undecided);
}

/* Writes the start of a new file's path, and deletes the oldest files of abandoned copies. */
static bool prepare_folder(char path[STATE_PATH_BYTES], struct err_text *error)
{
    LOCAL_ARENA(arena);
    if (change_file_root(path, error) != ERR_NONE) {
        return false;
    }
    char *folder = arena_printf(&arena, "%s/copies", path);
    state_directory_create(folder); /* If this fails, so does the creation of the file. */
    char **names = state_directory_list(&arena, folder, SUFFIX);
    for (int i = 0; names[i] != NULL; i++) {
        if (i + 1 >= MAX_FILES) {
            unlink(arena_printf(&arena, "%s/%s", folder, names[i + 1 - MAX_FILES]));
        }
    }
    snprintf(path, STATE_PATH_BYTES, "%s/%lld", folder, (long long)(clock_ms() / 1000));
    return true;
}

bool copy_state_save(struct copy_state *c, const struct query *q, struct err_text *error)
{
    char start[STATE_PATH_BYTES];
    char written[STATE_PATH_BYTES + 16];
    bool is_new = c->path[0] == '\0';
    if (is_new && !prepare_folder(start, error)) {
        return false;
    }
    snprintf(written, sizeof written, "%s-XXXXXX" SUFFIX, is_new ? start : c->path);
    int fd = mkstemps(written, (int)strlen(SUFFIX));
    bool saved = fd >= 0 && change_file_append(fd, encode(c, q), written, error) == ERR_NONE &&
                 (is_new || rename(written, c->path) == 0);
    if (!saved) {
        err_set(error, "cannot write the state file %s: %s", written, strerror(errno));
        unlink(written);
    } else if (is_new) {
        snprintf(c->path, sizeof c->path, "%.*s", STATE_PATH_BYTES - 1, written);
    }
    if (fd >= 0) {
        close(fd);
    }
    return saved;
}

static bool decode(struct copy_state *c, json_t *document, struct query *q)
{
    json_t *ranges = NULL;
    json_t *copied = NULL;
    json_int_t identity = 0;
    json_int_t first = 0;
    json_int_t second = 0;
    const char *partitioner = NULL;
    if (json_unpack(document, "{sI sI sI so so ss}", "identity", &identity, "from", &first, "to",
                    &second, "ranges", &ranges, "copied", &copied, "partitioner",
                    &partitioner) != 0 ||
        !partitioner_parse(partitioner, &c->partitioner) || json_array_size(ranges) == 0) {
        return false;
    }
    c->identity = (uint32_t)identity;
    c->is_undecided = json_is_true(json_object_get(document, "undecided"));
    q->from.value = first;
    q->to.value = second;
    c->ranges = mem_alloc(json_array_size(ranges) * sizeof *c->ranges);
    for (size_t i = 0; i < json_array_size(ranges); i++) {
        if (json_unpack(json_array_get(ranges, i), "[II]", &first, &second) != 0 || first < 0 ||
            second < 0) {
            return false;
        }
        c->ranges[c->range_count++] = (struct offset_range){first, second};
    }
    for (size_t i = 0; i < json_array_size(copied); i++) {
        if (json_unpack(json_array_get(copied, i), "[II]", &first, &second) != 0 || first < 0 ||
            first >= c->range_count) {
            return false;
        }
        *MEM_PUSH(c->copied, c->copied_count, c->copied_capacity) =
            (struct record_position){(int)first, second};
    }
    ARRAY_SORT(c->copied, c->copied_count, compare_positions);
    return true;
}

bool copy_state_load(struct copy_state *c, const char *path, struct query *q,
                     struct err_text *error)
{
    AUTO_FREE char *data = NULL;
    struct err_text why = {"it lacks the positions of a copy"};
    enum err e = file_read_text(path, TEXT_FILE_STATE, &data, &why);
    json_auto_t *document = e == ERR_NONE ? json_document_parse(path, data, 0, NULL, &why) : NULL;
    old_console_files_convert_copy_state(document);
    bool loaded = document != NULL && decode(c, document, q);
    if (loaded) {
        snprintf(c->path, sizeof c->path, "%s", path);
    } else if (e == ERR_NOT_FOUND) {
        err_set(error, "%s; a copy deletes its state file when it finishes", why.text);
    } else {
        err_set(error, "%s is not a state file of topic copy: %s", path, why.text);
    }
    return loaded;
}

void copy_state_free(struct copy_state *c)
{
    mem_free(c->ranges);
    mem_free(c->copied);
}
