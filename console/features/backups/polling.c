/* Reads the backups from the brokers' statistics and the topics' settings, and polls the restores.
 */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_restores.h"
#include "common/wire/messages/describe_statistics.h"
#include "common/wire/restore.h"
#include "common/wire/statistics.h"
#include "console/base/clock.h"
#include "console/core/poller/extension.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/broker_status.h"
#include "console/features/backups/facts.h"

enum { SOURCE_DEFAULT = 5 }; /* Kafka's ConfigSource.DEFAULT_CONFIG. */

static enum backup_choice read_backup_choice(const struct describe_configs_response_result *from)
{
    enum backup_choice choice =
        from->error_code == KAFKA_NONE ? BACKUP_CHOICE_UNSET : BACKUP_CHOICE_UNREAD;
    FOR_EACH_ITEM(c, from->configs) {
        if (wire_str_is(c->name, "remote.backup.target.ms") && c->config_source != SOURCE_DEFAULT) {
            return configs_parse_number(c->value) > 0 ? BACKUP_CHOICE_ON : BACKUP_CHOICE_OFF;
        }
        /* An operator confirms the removal of a target with this setting. */
        if (wire_str_is(c->name, "remote.log.delete.on.disable") && wire_str_is(c->value, "true")) {
            choice = BACKUP_CHOICE_OFF;
        }
    }
    return choice;
}

static void read_topic_settings(struct model_topic *t,
                                const struct describe_configs_response_result *from)
{
    backup_facts_of_topic(t)->choice = (int)read_backup_choice(from);
}

/* The state of a backup depends on the broker that writes the cluster's description. */
static int32_t choose_sections(const struct poll *p, int32_t sections)
{
    bool is_shown =
        poll_part_in_scope(p, MODEL_RESTORES) && (sections & STATISTICS_PARTITIONS) != 0;
    return is_shown ? STATISTICS_BROKER : 0;
}

static void read_statistics(const struct statistics_page *page,
                            const struct describe_statistics_response *r)
{
    if (r->broker == NULL) {
        return;
    }
    const struct describe_statistics_response_remote_storage *from = r->broker->remote_storage;
    struct arena *arena = &page->draft->arena;
    *backup_facts_of_broker(broker_status_set(page->draft, page->broker)) =
        from == NULL ? (struct backup_broker_facts){}
                     : (struct backup_broker_facts){wire_str_dup(arena, from->foreign_owner),
                                                    wire_str_dup(arena, from->description_error)};
}

static struct partition_backup_health *
read_backup_health(struct arena *arena, const struct describe_statistics_response_backup *from,
                   int64_t uptime_ms, int64_t now_ms)
{
    bool is_known = from->check_state >= 0 && from->check_state <= BACKUP_STATE_DAMAGED;
    bool is_checked = from->checked_ms >= 0 && from->checked_ms <= uptime_ms;
    struct partition_backup_health health = {
        .state = is_known ? (enum backup_check_state)from->check_state : BACKUP_STATE_PENDING,
        .checked_ms = is_checked ? MAX(now_ms - (uptime_ms - from->checked_ms), 1) : 0,
        .message = wire_str_dup(arena, from->check_message),
        .purge_before_ms = untrusted_quantity(from->purge_before_ms),
        .unknown_objects = MAX(from->unknown_objects, 0),
        .loss_point_ms = untrusted_quantity(from->loss_point_ms),
        .loss_start_offset = model_or_unknown(from->loss_start_offset),
        .loss_end_offset = model_or_unknown(from->loss_end_offset),
        .is_history_at_risk = from->is_history_at_risk};
    return arena_dup(arena, &health, sizeof health);
}

static void read_partition(const struct statistics_page *page, struct model_partition *p,
                           const struct describe_statistics_response_partition *report)
{
    const struct describe_statistics_response_backup *from = report->backup;
    struct arena *arena = &page->draft->arena;
    backup_facts_of_partition(p)->backup = NULL;
    if (from == NULL) {
        return;
    }
    double age_ms = MAX((double)page->uptime_ms - (double)from->exposed_since_ms, 0);
    struct partition_backup backup = {
        from->target_ms < 0 ? MODEL_NONE : MIN(from->target_ms, FIELD_MAX_QUANTITY),
        model_or_unknown(from->end_offset),
        from->is_exposed ? (int64_t)MAX((double)page->now_ms - age_ms, 1) : 0,
        wire_str_dup(arena, from->error_message),
        read_backup_health(arena, from, page->uptime_ms, page->now_ms)};
    backup_facts_of_partition(p)->backup = arena_dup(arena, &backup, sizeof backup);
    p->needs_attention |= from->is_exposed || !backup_health_is_quiet(p);
}

enum { MAX_RESTORE_NOTES = 100 };

static void add_restore_note(struct arena *arena, struct model_restore *r, const char *text)
{
    r->notes =
        r->notes != NULL ? r->notes : arena_array(arena, MAX_RESTORE_NOTES, sizeof *r->notes);
    if (r->note_count < MAX_RESTORE_NOTES) {
        r->notes[r->note_count++].text = arena_strdup(arena, text);
    }
}

static void add_quantity(int64_t *sum, int64_t part)
{
    *sum += MAX(0, MIN(part, FIELD_MAX_QUANTITY - *sum));
}

static struct model_restore read_restore(struct arena *arena,
                                         const struct describe_restores_response_topic *t)
{
    struct model_restore r = {
        wire_str_dup(arena, t->name),
        wire_str_dup(arena, t->key_prefix),
        wire_str_dup(arena, t->cluster_id),
        t->source_topic_id,
        t->state == RESTORE_DONE,
        t->is_taking_over,
        .at_ms = MAX(t->at_ms, 0),
        .error = t->error_message.size > 0 ? wire_str_dup(arena, t->error_message) : NULL};
    FOR_EACH_ITEM(p, t->partitions) {
        r.partitions_done += p->is_done;
        add_quantity(&r.total_bytes, p->total_bytes);
        add_quantity(&r.restored_bytes, p->restored_bytes);
        add_quantity(&r.borrowed_segments, p->borrowed_segment_count);
        add_quantity(&r.aborted_count, p->aborted_count);
        if (r.error == NULL && p->error_message.size > 0) {
            r.error = arena_printf(arena, "partition %d: %.*s", (int)p->partition,
                                   p->error_message.size, p->error_message.data);
        }
        if (p->omission.size > 0) {
            r.has_omission = true;
            add_restore_note(arena, &r,
                             TEXT_FORMAT("partition %d: %.*s", (int)p->partition, p->omission.size,
                                         p->omission.data));
        }
    }
    /* These notes come last, so that they cannot displace an omission. */
    if (t->clamped_offset_count > 0 || t->kept_offset_count > 0) {
        add_restore_note(
            arena, &r,
            TEXT_FORMAT("group offsets: %d lowered to the restored end, %d already set",
                        (int)t->clamped_offset_count, (int)t->kept_offset_count));
    }
    FOR_EACH_ITEM(p, t->partitions) {
        FOR_EACH_ITEM(txn, p->aborted) {
            add_restore_note(
                arena, &r,
                TEXT_FORMAT(
                    "partition %d: aborted the transaction of producer %lld from offset %lld",
                    (int)p->partition, (long long)txn->producer_id, (long long)txn->first_offset));
        }
    }
    return r;
}

static void on_restores(struct call *c, const void *response)
{
    const struct describe_restores_response *r = response;
    struct model *draft = c->poll->draft;
    struct backup_restores *all = backup_restores(draft);
    apply_part_status(draft, MODEL_RESTORES, c->api->name, r->error_code, clock_ms());
    all->count = r->topics.count;
    all->items = arena_array(&draft->arena, (size_t)r->topics.count, sizeof *all->items);
    for (int i = 0; i < r->topics.count; i++) {
        all->items[i] = read_restore(&draft->arena, &r->topics.items[i]);
    }
    ARRAY_SORT(all->items, all->count, backup_compare_restores);
}

static void on_restores_failed(struct call *c, enum err error)
{
    c->poll->draft->parts[MODEL_RESTORES] =
        error == ERR_UNSUPPORTED
            ? (struct model_part){.error = "Apache Kafka cannot restore or undelete topics",
                                  .is_unsupported = true}
            : (struct model_part){MODEL_FAILED, .error = "DescribeRestores: no response"};
}

/* The health needs the restores only now and then. A broker answers from its own metadata. */
static void request_restores(struct poll *p, enum stage stage)
{
    enum { EVERY_POLLS = 15 };
    if (stage != STAGE_LEADERS) {
        return;
    }
    const struct model_part *part = &p->draft->parts[MODEL_RESTORES];
    bool is_due = p->round % EVERY_POLLS == 0 || (part->read_ms == 0 && part->error == NULL);
    if (poll_part_in_scope(p, MODEL_RESTORES) ||
        (is_due && poll_part_in_scope(p, MODEL_QUORUM) && !p->scope.standard_apis)) {
        struct call *c =
            poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_RESTORES, MODEL_RESTORES, on_restores);
        c->optional = true;
        c->failed = on_restores_failed;
        c->destination = p->forwarder;
        poll_call_send(c, 0);
    }
}

const struct feature_polling backup_polling = {
    .request = request_restores,
    .choose_sections = choose_sections,
    .read_statistics = read_statistics,
    .read_partition = read_partition,
    .topic_settings =
        (const char *const[]){"remote.backup.target.ms", "remote.log.delete.on.disable", NULL},
    .read_topic_settings = read_topic_settings,
};
