/* Fuzzes what a console does with a change that anybody may have stored in the cluster: it reads
 * the entry, and previews its undo and its continuation.
 *
 * The first line of the input is the summary, and the rest is the body before its compression. The
 * broker has checked only AlterConfigs on the topic `scratch`, which does not exist, so no plan may
 * ever be possible. */
#include <zstd.h>

#include "console/core/change_journal/change_list.h"
#include "console/core/change_journal/shared_change.h"
#include "console/core/engine/action_ops.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void preview(struct change_entry *entry, bool undo)
{
    static const struct model *model;
    struct action_spec spec;
    struct action action = {};
    struct err_text text;
    model = model != nullptr ? model : fixture_model();
    if (action_spec_replay(&spec, entry, undo, &text) != ERR_NONE) {
        change_entry_free(entry);
    } else if (action_open(&action, model, "localhost:9092", &spec, &text) == ERR_NONE) {
        ASSERT(!action.plan.possible);
        for (int i = 0; i < action_listed_count(&action); i++) {
            (void)action_row_text(&action, i, TEXT_BUFFER);
        }
        action_free(&action);
    }
}

static void read_entry(const struct list_shared_entries_response_entry *stored, bool undo)
{
    struct change change = {.entry = shared_change_read(stored, "User:ann")};
    if (change.entry != nullptr) {
        ASSERT(change.entry->is_remote && change.entry->notes == nullptr &&
               str_equal(change.entry->user, "tom") && !change.entry->stored.is_own);
        json_decref(change_list_json(&(struct change_list){.changes = &change, .count = 1}, true));
        preview(change.entry, undo);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    const uint8_t *end = size > 0 ? memchr(data, '\n', size) : nullptr;
    if (end == nullptr) {
        return 0;
    }
    size_t text_size = size - (size_t)(end + 1 - data);
    size_t capacity = ZSTD_compressBound(text_size);
    uint8_t *body = arena_alloc(&arena, capacity);
    struct list_shared_entries_response_entry stored = {
        .id = wire_str("20260101-000000-00"),
        .summary = wire_str(arena_printf(&arena, "%.*s", (int)(end - data), (const char *)data)),
        .body = {body, (int32_t)ZSTD_compress(body, capacity, end + 1, text_size, 1)}};
    stored.author.principal = stored.editor.principal = wire_str("User:tom");
    stored.author.host = stored.editor.host = wire_str("10.0.0.7");
    stored.author.login = stored.editor.login = wire_str("tom");
    auto object = PUSH_ITEM(&arena, stored.objects);
    object->resource_type = ACL_TOPIC;
    object->name = wire_str("scratch");
    object->operations = 1 << ACL_ALTER_CONFIGS;
    read_entry(&stored, true);
    read_entry(&stored, false);
    stored.body = (struct wire_bytes){end + 1, (int32_t)text_size};
    read_entry(&stored, true);
    return 0;
}
