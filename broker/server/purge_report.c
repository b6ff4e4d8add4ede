/* Happy path: one pass runs at a time. The first one starts the erasure, and a later one finds
 * nothing. The controller then removes this broker from the purge's row.
 *
 * Failure modes: the row is the only lasting state, so a lost heartbeat, a restart or a failover
 * merely repeats a pass. Rounds become rarer while something remains, until the next request.
 *
 * A disk that is restored from a copy brings back purged records. The broker erases those in its
 * logs by their topic id, but keeps a damaged journal, which may have the only copy of other
 * records. Each directory therefore stores how far it has followed the purges. If one has such a
 * journal, the broker reports it for every later purge, which the controller then reopens. */
#include "broker/server/purge_report.h"

#include "broker/history/node_activity.h"
#include "broker/log/set_aside/set_aside.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/remote_data.h"
#include "broker/server/disk_recency.h"
#include "broker/server/server_internal.h"
#include "broker/tier/tier.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/stored_values.h"

enum { PASS_POLL_MS = 50, ROUND_PAUSE_MIN_MS = 100, ROUND_PAUSE_MAX_MS = 10000 };

static bool covers_namesake(const struct purge_pass *pass, const struct uuid *id)
{
    const struct broker *broker = pass->ctx;
    return broker->purge.covers_name && image_topic_by_id(broker->image, id) == NULL &&
           !remote_data_is_kept(broker->image, id);
}

static bool is_name_claimed(const struct purge_pass *pass, const char *name, int32_t partition)
{
    const struct broker *broker = pass->ctx;
    const struct image_topic *topic = image_topic_by_name(broker->image, name);
    const struct replica *replica =
        topic != NULL ? replicas_find(broker->replicas, &topic->id, partition) : NULL;
    return replica != NULL && replica_log(replica) == NULL;
}

static void start_pass(struct broker *broker, const struct uuid *id,
                       const struct stored_topic_purge *purge)
{
    struct purge_report *self = &broker->purge;
    ASSERT(self->pass.running_jobs == 0);
    self->pass = (struct purge_pass){
        .topic_id = *id, .covers = covers_namesake, .is_claimed = is_name_claimed, .ctx = broker};
    snprintf(self->pass.topic, sizeof self->pass.topic, "%.*s", purge->name.size, purge->name.data);
    self->is_running = true;
    self->covers_name = purge->covers_name;
    self->request_offset = purge->request_offset;
    self->started_ms = env_now_ms(broker->env);
    if (!held_topic_was_purged(broker->image, id)) {
        PURGE_PASS_NOTE(&self->pass, "the topic has been brought back; delete and purge it again");
        return;
    }
    if (broker->tier != NULL) {
        tier_purge_topic(broker->tier, &self->pass, purge);
    }
    for (int i = 0; i < broker->dir_count; i++) {
        purge_pass_start(&self->pass, broker->dirs[i]);
    }
}

static bool has_damaged_journal(const struct log_dir *dir)
{
    return set_aside_totals(dir)->count[SET_ASIDE_JOURNAL] > 0;
}

/* Returns the metadata offset after which a damaged journal may have missed purges, or INT64_MAX.
 */
static int64_t find_journal_offset(const struct broker *broker)
{
    int64_t offset = INT64_MAX;
    for (int i = 0; i < broker->dir_count; i++) {
        if (!log_dir_failed(broker->dirs[i]) && has_damaged_journal(broker->dirs[i])) {
            offset = MIN(offset, disk_recency_purged_offset(broker, i));
        }
    }
    return offset;
}

static bool awaits_broker(const struct stored_topic_purge *purge, int32_t broker_id)
{
    return ARRAY_ANY(one, purge->pending.items, purge->pending.count, one->id == broker_id);
}

/* Once no purge waits for this broker, stores that in each directory without a damaged journal. */
static void store_progress(struct broker *broker)
{
    int64_t offset = 0;
    FOR_EACH_ROW(row, broker->image, STORED_TOPIC_PURGES, "") {
        LOCAL_ARENA(arena);
        struct stored_topic_purge purge = {0};
        /* The number is the offset at which the purge finished, and so follows its request. */
        if (row->number == 0 &&
            (!stored_row_read(row, &arena, &purge) || awaits_broker(&purge, broker->node_id))) {
            return;
        }
        offset = MAX(offset, row->number > 0 ? row->number : purge.request_offset);
    }
    for (int i = 0; i < broker->dir_count; i++) {
        if (offset != disk_recency_purged_offset(broker, i) && !log_dir_failed(broker->dirs[i]) &&
            !has_damaged_journal(broker->dirs[i])) {
            disk_recency_set_purged_offset(broker, i, offset);
        }
    }
}

/* Starts a pass for the first purge that is due and whose key follows `after`. */
static void start_next_pass(struct broker *broker, int64_t applied_offset, const char *after)
{
    struct purge_report *self = &broker->purge;
    int64_t journal_offset = find_journal_offset(broker);
    FOR_EACH_ROW(row, broker->image, STORED_TOPIC_PURGES, after) {
        LOCAL_ARENA(arena);
        struct stored_topic_purge purge;
        if ((row->number != 0 && row->number <= journal_offset) || strcmp(row->key, after) == 0 ||
            !stored_row_read(row, &arena, &purge) || purge.request_offset > applied_offset) {
            continue;
        }
        bool was_missed = purge.request_offset > journal_offset &&
                          held_topic_was_purged(broker->image, &row->parts.topic_id);
        if (!was_missed && !awaits_broker(&purge, broker->node_id)) {
            continue;
        }
        if (purge.request_offset > self->newest_offset) {
            self->newest_offset = purge.request_offset;
            self->pause_ms = self->next_round_ms = 0;
        }
        if (env_now_ms(broker->env) >= self->next_round_ms) {
            start_pass(broker, &row->parts.topic_id, &purge);
            return;
        }
    }
}

/* Returns false while the erasure is in progress. */
static bool erase_activity(struct broker *broker)
{
    struct purge_pass *pass = &broker->purge.pass;
    if (image_topic_by_id(broker->image, &pass->topic_id) != NULL) {
        return true;
    }
    enum activity_erasure erasure =
        node_activity_erase_topic(broker->api.activity, &pass->topic_id);
    if (erasure == ACTIVITY_ERASURE_FAILS) {
        PURGE_PASS_NOTE(pass, "its write rates and writers cannot be erased; check the disk of "
                              "the metadata directory");
    }
    return erasure != ACTIVITY_ERASING;
}

void purge_report_fill(struct broker *broker, struct broker_heartbeat_request *request)
{
    struct purge_report *self = &broker->purge;
    struct arena *arena = &broker->registration.request.arena;
    if (!broker->has_all_replicas || broker->registration.shutting_down) {
        return;
    }
    if (!self->is_running) {
        store_progress(broker);
        start_next_pass(broker, request->current_metadata_offset, "");
        return;
    }
    if (!ARRAY_ALL(dir, broker->dirs, broker->dir_count, purge_pass_poll(&self->pass, *dir))) {
        return;
    }
    if (!erase_activity(broker)) {
        return;
    }
    *ITEMS_NEW(arena, request->purges, 1) = (struct broker_heartbeat_request_purge){
        .topic_id = self->pass.topic_id,
        .request_offset = self->request_offset,
        .remains = wire_str(arena_strdup(arena, self->pass.remains.text))};
    self->is_running = false;
    start_next_pass(broker, request->current_metadata_offset, UUID_TEXT(&self->pass.topic_id));
    if (!self->is_running) {
        self->pause_ms = MIN(self->pause_ms * 3 / 2 + ROUND_PAUSE_MIN_MS, ROUND_PAUSE_MAX_MS);
        self->next_round_ms = env_now_ms(broker->env) + self->pause_ms;
    }
}

int64_t purge_report_delay_ms(const struct broker *broker, int64_t delay_ms)
{
    const struct purge_report *self = &broker->purge;
    int64_t now_ms = env_now_ms(broker->env);
    int64_t due_ms = self->is_running ? MAX(now_ms - self->started_ms, PASS_POLL_MS)
                                      : self->next_round_ms - now_ms;
    return due_ms > 0 ? MIN(due_ms, delay_ms) : delay_ms;
}
