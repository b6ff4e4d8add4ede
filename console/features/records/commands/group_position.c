#include "console/features/records/commands/group_position.h"

#include <uv.h>

#include "common/wire/kafka_error.h"
#include "console/client/admin/groups.h"
#include "console/client/admin_client.h"
#include "console/core/change_journal/change_journal.h"
#include "console/features/records/commands/record_options.h"
#include "console/features/records/commands/write_guard.h"
#include "console/features/records/scan/topic_client.h"

enum {
    RETRY_MS = 200,
    UNKNOWN_TOPIC_MS = 3000 /* How long a coordinator may take to learn of a new topic. */
};

/* Ignores the group's other topics, which may have errors of their own, as during a restore. A
 * commit by topic id has entries without names. */
static enum kafka_error find_error(const struct group_position *g,
                                   const struct admin_result *result)
{
    if (admin_failed(result)) {
        return admin_first_failure(result).code;
    }
    FOR_EACH_ITEM(p, result->entries) {
        if (p->code != KAFKA_NONE && (p->name[0] == '\0' || str_equal(p->name, g->topic))) {
            return p->code;
        }
    }
    return KAFKA_NONE;
}

/* Sets g->code and g->error, and returns true if the request has succeeded. */
static bool note_result(struct group_position *g, const struct admin_result *result,
                        const char *verb)
{
    bool is_final = result->error != ERR_NONE && result->code == KAFKA_NONE &&
                    !admin_may_recover(g->admin, result);
    g->code = is_final ? KAFKA_UNKNOWN_SERVER_ERROR : find_error(g, result);
    g->error.text[0] = '\0';
    if (g->code != KAFKA_NONE) {
        err_set(&g->error, "cannot %s the offsets of group %.200s: %s", verb, g->group,
                result->error != ERR_NONE ? result->message
                : g->code == KAFKA_UNKNOWN_MEMBER_ID
                    ? "the group has members; stop them, or choose another group"
                    : kafka_error_name(g->code));
    }
    return g->code == KAFKA_NONE;
}

/* Pauses and returns true if the failed request should be repeated. Like any consumer, the console
 * does so while the error is retriable, for up to --timeout. A topic that stays unknown has been
 * deleted. */
static bool await_retry(const struct group_position *g, uint64_t start_ns)
{
    bool is_topic_unknown =
        g->code == KAFKA_UNKNOWN_TOPIC_ID || g->code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
    int64_t limit_ms = is_topic_unknown ? UNKNOWN_TOPIC_MS : g->admin.timeout_ms;
    if (!kafka_error_retriable(g->code) ||
        (int64_t)((uv_hrtime() - start_ns) / 1000000) >= limit_ms) {
        return false;
    }
    uv_sleep(RETRY_MS);
    return true;
}

static void store_offset(struct group_position *g, int32_t partition, int64_t offset)
{
    while (partition >= g->offset_count) {
        *ARENA_PUSH(g->admin.arena, g->offsets, g->offset_count) = -1;
    }
    g->offsets[partition] = offset;
}

static bool read_offsets(struct group_position *g)
{
    uint64_t start_ns = uv_hrtime();
    do {
        LOCAL_ARENA(arena);
        struct admin admin = {g->admin.client, &arena, .timeout_ms = g->admin.timeout_ms};
        const struct admin_result *offsets = admin_fetch_offsets(admin, g->group);
        if (note_result(g, offsets, "read")) {
            FOR_EACH_ITEM(p, offsets->entries) {
                if (str_equal(p->name, g->topic) && p->partition >= 0 &&
                    p->partition < ACTION_MAX_PARTITIONS) {
                    store_offset(g, p->partition, p->offset);
                }
            }
            return true;
        }
    } while (await_retry(g, start_ns));
    return false;
}

bool group_position_open(struct group_position *g, const struct options *o, struct query *q)
{
    *g = (struct group_position){.options = o,
                                 .group = record_options_of(o)->group,
                                 .admin = admin_open(&o->target, o->timeout_ms),
                                 .topic = q->topic};
    if (g->admin.invalid_address != NULL) {
        return ERR_FAIL(&g->error, false, "%s", g->admin.invalid_address);
    }
    if (!read_offsets(g) ||
        !write_guard_allows(o, admin_client_cluster_id(g->admin.client), &g->error)) {
        return false;
    }
    q->start_offsets = g->offsets;
    q->start_offset_count = g->offset_count;
    q->is_continued = true;
    return true;
}

static bool commit(struct group_position *g, struct admin_partitions offsets, struct uuid topic_id)
{
    uint64_t start_ns = uv_hrtime();
    do {
        LOCAL_ARENA(arena);
        struct admin admin = {g->admin.client, &arena, .timeout_ms = g->admin.timeout_ms};
        if (note_result(g, admin_commit_offsets(admin, g->group, offsets, &topic_id), "commit")) {
            return true;
        }
    } while (await_retry(g, start_ns));
    return false;
}

bool group_position_commit(struct group_position *g, const struct scanner *scanner, int count)
{
    LOCAL_ARENA(arena);
    struct admin_partitions offsets = {0};
    for (int i = 0; i < count; i++) {
        struct admin_partition p = {.topic = g->topic};
        if (scanner_next_offset(scanner, i, &p.partition, &p.offset)) {
            *PUSH_ITEM(&arena, offsets) = p;
        }
    }
    if (offsets.count == 0) {
        return true;
    }
    if (g->journal == NULL) {
        struct unplanned_change change = {
            "consume", TEXT_FORMAT("Consume %s as group %s", g->topic, g->group),
            "use `group reset` to move the offsets back", scanner_client(scanner)->cluster_id,
            .bootstrap = g->options->target.bootstrap};
        g->journal = change_journal_begin_direct(&change, &g->error);
    }
    /* The id keeps these offsets from a new topic of the same name, whose first records the group
     * would skip. */
    return g->journal != NULL && commit(g, offsets, scanner_client(scanner)->topic_id);
}

void group_position_close(struct group_position *g)
{
    if (g->options != NULL) {
        change_journal_end_direct(g->journal,
                                  g->code == KAFKA_NONE            ? ACTION_DONE
                                  : kafka_error_retriable(g->code) ? ACTION_UNKNOWN
                                                                   : ACTION_PARTIAL,
                                  g->code == KAFKA_NONE ? "Committed the offsets" : g->error.text);
        admin_close(&g->admin);
    }
}
