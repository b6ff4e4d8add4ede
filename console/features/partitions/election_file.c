/* Preferred and unclean elections for the partitions in a file of kafka-leader-election.sh. */
#include "console/core/engine/action_ops.h"
#include "console/core/engine/json_file.h"
#include "console/features/partitions/kinds.h"

static enum err read_file(struct action_spec *spec, const char *word, struct err_text *text)
{
    return json_file_read(word + 1, JSON_FILE_ELECTION, &spec->arena, spec->data, text);
}

/* The file's partitions become the marks of an ordinary election. */
static enum err resolve(struct action_spec *spec, const struct model *m, struct err_text *text)
{
    const struct json_file *f = spec->data;
    spec->marks = arena_array(&spec->arena, (size_t)f->count + 1, sizeof *spec->marks);
    FOR_EACH(e, f->entries, f->count) {
        spec->marks[spec->mark_count++] = (struct action_mark){e->topic, e->partition};
    }
    if (spec->ops == &action_unclean_file) {
        action_spec_set_kind(spec, &action_unclean);
    } else {
        spec->ops = &action_elect; /* It keeps the file as its data. */
    }
    return json_file_check(f, m, text) ? ERR_NONE : ERR_NOT_FOUND;
}

const struct action_ops action_elect_file = {
    .data_size = sizeof(struct json_file),
    .arguments = {read_file},
    .resolve = resolve,
    .reads.needs.broken_links = true,
};
const struct action_ops action_unclean_file = {
    .data_size = sizeof(struct json_file), .arguments = {read_file}, .resolve = resolve};
