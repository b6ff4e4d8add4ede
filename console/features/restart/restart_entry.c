#include "console/features/restart/restart_entry.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/base/utf8.h"
#include "console/base/json_strings.h"
#include "console/core/app/options.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/change_journal/shared_change.h"
#include "console/core/snapshot/planned_outages.h"

enum err restart_entry_lock(const char *cluster_id, enum restart_lock lock, int *fd,
                            struct err_text *text)
{
    char root[STATE_PATH_BYTES];
    char path[STATE_PATH_BYTES];
    RETURN_IF_ERROR(change_file_root(root, text));
    RETURN_IF_ERROR(change_file_create_dirs(root, text));
    /* The cluster chooses its id, so the id itself must not become a path. */
    snprintf(path, sizeof path, "%.4000s/restart-%08x%s.lock", root,
             (unsigned)utf8_java_hash_abs(cluster_id, strlen(cluster_id)),
             lock == RESTART_LOCK_COMMAND ? "-command" : "");
    *fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (*fd >= 0 && flock(*fd, LOCK_EX | LOCK_NB) == 0) {
        return ERR_NONE;
    }
    enum err e = errno == EWOULDBLOCK ? ERR_BUSY : err_from_errno(errno);
    err_set(text, "cannot lock %.300s: %s", path, strerror(errno));
    if (*fd >= 0) {
        close(*fd);
    }
    *fd = -1;
    return e;
}

static json_t *encode_node(const struct restart_node *node)
{
    return json_pack(
        "{si sb so si so ss so sb so so sb sb si}", "node", (int)node->id, "is_broker",
        node->is_broker, "host", json_text_encode(node->host), "port", (int)node->port, "rack",
        json_text_encode(node->rack), "step", restart_step_name(node->step), "incarnation",
        node->has_incarnation ? json_integer(node->incarnation) : json_null(), "has_stopped",
        node->has_stopped, "old_version", json_text_encode(node->old_version), "new_version",
        json_text_encode(node->new_version), "is_unverified", node->is_unverified, "was_taken_over",
        node->was_taken_over, "unrestored", node->unrestored);
}

static bool decode_node(struct arena *arena, const json_t *o, struct restart_node *node)
{
    const json_t *incarnation = json_object_get(o, "incarnation");
    int step = FIND_INDEX(i, RESTART_STEP_COUNT,
                          str_equal(JSON_TEXT(o, "step"), restart_step_name((enum restart_step)i)));
    *node = (struct restart_node){
        .id = (int32_t)json_integer_value(json_object_get(o, "node")),
        .is_broker = json_is_true(json_object_get(o, "is_broker")),
        .host = json_text_decode(arena, json_object_get(o, "host")),
        .port = (int32_t)json_integer_value(json_object_get(o, "port")),
        .rack = json_text_decode(arena, json_object_get(o, "rack")),
        .step = (enum restart_step)MAX(step, 0),
        .has_incarnation = json_is_integer(incarnation),
        .incarnation = json_integer_value(incarnation),
        .has_stopped = json_is_true(json_object_get(o, "has_stopped")),
        .old_version = json_text_decode(arena, json_object_get(o, "old_version")),
        .new_version = json_text_decode(arena, json_object_get(o, "new_version")),
        .is_unverified = json_is_true(json_object_get(o, "is_unverified")),
        .was_taken_over = json_is_true(json_object_get(o, "was_taken_over")),
        .unrestored = (int)json_integer_value(json_object_get(o, "unrestored"))};
    return step >= 0;
}

enum err restart_entry_write_plan(struct change_journal *l, const struct restart_plan *plan,
                                  struct err_text *text)
{
    json_t *nodes = JSON_ARRAY_OF(item, plan->nodes, plan->node_count, encode_node(item));
    return change_journal_write_note(
        l,
        json_pack("{so so sb sI so}", "run_id", json_text_encode(plan->run_id), "command",
                  json_text_encode(plan->command), "allows_outage", plan->allows_outage,
                  "timeout_ms", (json_int_t)plan->timeout_ms, "nodes", nodes),
        text);
}

enum err restart_entry_write_node(struct change_journal *l, const struct restart_node *node,
                                  struct err_text *text)
{
    return change_journal_write_note(l, encode_node(node), text);
}

enum err restart_entry_share(struct change_journal *l, const struct restart_plan *plan,
                             struct err_text *text)
{
    AUTO_FREE int32_t *ids = mem_array((size_t)plan->node_count + 1, sizeof *ids);
    int count = 0;
    FOR_EACH(node, plan->nodes, plan->node_count) {
        if (node->step != RESTART_DONE) {
            ids[count++] = node->id;
        }
    }
    return change_journal_share_progress(
        l, TEXT_FORMAT("%d of %d done", plan->node_count - count, plan->node_count),
        (struct action_brokers){ids, count}, text);
}

struct change_entry *restart_entry_of_mark(struct change_journal *l,
                                           const struct planned_outage *mark)
{
    struct change_entry *entry = NULL;
    const char *id = TEXT_FORMAT("%.*s", (int)strcspn(mark->run_id, " "), mark->run_id);
    if (shared_change_is_id(id) && change_journal_load(l, id, &entry, NULL) == ERR_NONE &&
        !entry->is_procedure) {
        RELEASE_AND_NULL(change_entry_free, entry);
    }
    return entry;
}

void restart_entry_close_abandoned(struct change_journal *l, const struct planned_outage *mark,
                                   const char *status)
{
    struct err_text text;
    struct change_entry *entry = restart_entry_of_mark(l, mark);
    if (entry != NULL && entry->status[0] == '\0' && entry->stored.version != 0 &&
        change_journal_close(l, entry, status, true, &text) != ERR_NONE) {
        PRINT_ERROR("%s", TEXT_SAFE(text.text));
    }
    change_entry_free(entry);
}

static bool apply_note(struct restart_plan *plan, const json_t *note)
{
    const json_t *nodes = json_object_get(note, "nodes");
    struct restart_node node;
    bool is_valid = true;
    if (nodes != NULL) {
        plan->run_id = json_text_decode(&plan->arena, json_object_get(note, "run_id"));
        plan->command = json_text_decode(&plan->arena, json_object_get(note, "command"));
        plan->allows_outage = json_is_true(json_object_get(note, "allows_outage"));
        plan->timeout_ms = json_integer_value(json_object_get(note, "timeout_ms"));
        plan->node_count = (int)json_array_size(nodes);
        plan->nodes = arena_array(&plan->arena, json_array_size(nodes) + 1, sizeof *plan->nodes);
        for (int i = 0; i < plan->node_count; i++) {
            is_valid &=
                decode_node(&plan->arena, json_array_get(nodes, (size_t)i), &plan->nodes[i]);
        }
        return is_valid;
    }
    is_valid = decode_node(&plan->arena, note, &node);
    for (int i = 0; is_valid && i < plan->node_count; i++) {
        if (plan->nodes[i].id == node.id) {
            plan->nodes[i] = node;
        }
    }
    return is_valid;
}

enum err restart_entry_read(const struct change_entry *entry, struct restart_plan *plan,
                            struct err_text *text)
{
    bool is_valid = true;
    plan->cluster_id = arena_strdup(&plan->arena, entry->cluster_id);
    JSON_FOR_EACH(note, entry->notes) {
        is_valid = is_valid && apply_note(plan, note);
    }
    err_set(text,
            "the change journal has no usable plan for restart %s; run `barnabas change "
            "forget %s` and start again",
            entry->id, entry->id);
    return is_valid && plan->node_count > 0 ? ERR_NONE : ERR_CORRUPT;
}
