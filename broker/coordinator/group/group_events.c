#include "broker/coordinator/group/group_events.h"

#include "broker/coordinator/group/group_internal.h"
#include "broker/env/history_event.h"
#include "common/base/crc32c.h"
#include "common/base/utf8.h"
#include "common/wire/messages/describe_statistics.h"

enum { WARNING_INTERVAL_MS = 10000, HISTORY_INTERVAL_MS = 10 * 60 * 1000 };
/* Enough for three runs of an hourly job. Older ones would only take memory in idle groups. */
enum { LOADED_RUNS_MAX_AGE_MS = 4 * 3600 * 1000 };
enum { REPORT_TEXT_MAX_BYTES = 64 << 10 /* One more member ID may exceed it. */ };

struct kept_trigger {
    struct list node; /* Entry in group_events.triggers. */
    struct group_trigger trigger;
    int64_t at_ms;
    int64_t returned_ms;
    uint32_t id_hash; /* Of the whole member ID, because long IDs differ only at the end. */
    int32_t charged_bytes;
    char text[]; /* Holds the trigger's strings. */
};

static void mark_changed(struct group *group)
{
    group->events.changed_at = group->offsets.changes->clock;
    change_table_mark(group->offsets.changes, group->offsets.change_slot);
}

static struct wire_str truncate_text(struct wire_str text)
{
    if (text.size <= 0) {
        return wire_str("");
    }
    text.size = (int32_t)utf8_prefix_size(text.data, (size_t)text.size, TRIGGER_TEXT_MAX_BYTES);
    return text;
}

const char *group_events_format_reason(struct arena *arena, struct wire_str reason)
{
    reason = truncate_text(reason);
    return reason.size > 0 ? arena_printf(arena, "; client reason: %.*s", reason.size, reason.data)
                           : "";
}

static void add_to_history(struct group *group, enum group_event_class event_class,
                           const char *text)
{
    struct env *env = group->shard->service->env;
    int64_t *next_ms = &group->events.next_history_ms[event_class];
    if (env_now_ms(env) >= *next_ms) {
        *next_ms = env_now_ms(env) + HISTORY_INTERVAL_MS;
        struct history_event event = {.kind = event_class == GROUP_EVENT_REFUSAL
                                                  ? HISTORY_CLIENT_PROBLEM
                                                  : HISTORY_GROUP_REBALANCED,
                                      .object_type = HISTORY_OBJECT_GROUP,
                                      .name = group->id};
        /* A summary of several groups keeps the text of the first, so that names its group. */
        history_record(env, &event, "%s (group %s)", text, group->id);
    }
}

static void add_trigger_to_history(struct group *group, const struct kept_trigger *kept)
{
    static const char *const causes[TRIGGER_KIND_COUNT] = {
        [TRIGGER_OTHER] = "the coordinator needed a new assignment",
        [TRIGGER_TOPICS_CHANGED] = "its topics changed",
        [TRIGGER_JOINED] = "joined",
        [TRIGGER_REJOINED] = "rejoined",
        [TRIGGER_LEFT] = "left",
        [TRIGGER_SESSION_EXPIRED] = "exceeded its session timeout",
        [TRIGGER_REBALANCE_EXPIRED] = "exceeded its rebalance timeout"};
    const struct group_trigger *t = &kept->trigger;
    LOCAL_ARENA(arena);
    const char *member = t->member_id.size > 0
                             ? arena_printf(&arena, "%s@%s ", t->client_id.data,
                                            t->host.data + (t->host.data[0] == '/'))
                             : "";
    long long count = group->events.rebalance_count;
    const char *total = count > 1 ? arena_printf(&arena, "; %lld rebalances so far", count) : "";
    bool has_returned = kept->returned_ms != 0;
    add_to_history(group,
                   has_returned || t->kind > TRIGGER_LEFT ? GROUP_EVENT_MEMBER_FAILURE
                                                          : GROUP_EVENT_ROUTINE,
                   arena_printf(&arena, "rebalance: %s%s%s%s%s", member, causes[t->kind],
                                has_returned ? " and returned without a restart" : "", total,
                                group_events_format_reason(&arena, t->reason)));
}

/* The strings of the copy end with NUL. */
static struct kept_trigger *copy_trigger(struct group_trigger trigger, int64_t now_ms)
{
    struct wire_str id = trigger.member_id;
    struct wire_str *texts[] = {&trigger.member_id, &trigger.client_id, &trigger.host,
                                &trigger.reason};
    size_t size = sizeof(struct kept_trigger);
    for (size_t i = 0; i < ARRAY_LENGTH(texts); i++) {
        *texts[i] = truncate_text(*texts[i]);
        size += (size_t)texts[i]->size + 1;
    }
    struct kept_trigger *kept = mem_zalloc(size);
    char *next = kept->text;
    for (size_t i = 0; i < ARRAY_LENGTH(texts); i++) {
        texts[i]->data = memcpy(next, texts[i]->data, (size_t)texts[i]->size);
        next += texts[i]->size + 1;
    }
    kept->trigger = trigger;
    kept->at_ms = now_ms;
    kept->id_hash = id.size > 0 ? crc32c(id.data, (size_t)id.size) : 0;
    kept->charged_bytes = (int32_t)memory_block_bytes(size);
    return kept;
}

static void free_trigger(struct group *group, struct kept_trigger *kept)
{
    coordinator_charge_add(&group->charge, -kept->charged_bytes);
    list_remove(&kept->node);
    mem_free(kept);
}

/* A classic consumer gets a new member ID after it has left, but keeps its connection. */
static bool is_same_consumer(const struct kept_trigger *a, const struct kept_trigger *b)
{
    return wire_str_equal(a->trigger.client_id, b->trigger.client_id) &&
           (a->id_hash == b->id_hash ||
            (a->trigger.port != 0 && a->trigger.port == b->trigger.port &&
             wire_str_equal(a->trigger.host, b->trigger.host)));
}

static void note_return(struct group *group, const struct kept_trigger *join)
{
    LIST_FOREACH_ENTRY(kept, &group->events.triggers, struct kept_trigger, node) {
        if (trigger_is_departure(kept->trigger.kind) && kept->returned_ms == 0 &&
            is_same_consumer(kept, join)) {
            kept->returned_ms = join->at_ms;
            add_trigger_to_history(group, kept);
        }
    }
}

/* A group keeps its last TRIGGERS_KEPT departures, and as many other triggers. Departures have
 * their own limit, because the joins that follow one must not displace it. */
static void make_room(struct group *group, bool is_departure)
{
    struct kept_trigger *oldest = NULL;
    int count = 0;
    LIST_FOREACH_ENTRY(kept, &group->events.triggers, struct kept_trigger, node) {
        if (trigger_is_departure(kept->trigger.kind) == is_departure && count++ == 0) {
            oldest = kept;
        }
    }
    ASSERT(count <= TRIGGERS_KEPT);
    if (count == TRIGGERS_KEPT) {
        free_trigger(group, oldest);
    }
}

/* Takes ownership of `kept`. */
static void keep_trigger(struct group *group, struct kept_trigger *kept)
{
    make_room(group, trigger_is_departure(kept->trigger.kind));
    mark_changed(group);
    if (memory_has_room(group->charge.owned.account, MEMORY_GROUPS, kept->charged_bytes)) {
        coordinator_charge_add(&group->charge, kept->charged_bytes);
        list_push(&group->events.triggers, &kept->node);
    } else {
        mem_free(kept);
    }
}

void group_events_add(struct group *group, struct group_trigger trigger)
{
    if (trigger.joined_ms == 0) {
        trigger.joined_ms = group->events.loaded_run_began_ms;
    }
    struct kept_trigger *kept = copy_trigger(trigger, env_now_ms(group->shard->service->env));
    if (trigger.kind == TRIGGER_JOINED) {
        note_return(group, kept);
    }
    add_trigger_to_history(group, kept);
    keep_trigger(group, kept);
}

void group_events_load_membership(struct group *group, bool has_members, int64_t timestamp_ms)
{
    const struct env *env = group->shard->service->env;
    int64_t *began_ms = &group->events.loaded_run_began_ms;
    int64_t age_ms = MAX(env_timestamp_ms(env) - MAX(timestamp_ms, 0), 0);
    int64_t at_ms = env_now_ms(env) - age_ms;
    ASSERT(group->shard->base.state == SHARD_LOADING);
    if (has_members) {
        *began_ms = *began_ms != 0 ? *began_ms : at_ms;
        return;
    }
    if (*began_ms != 0 && *began_ms <= at_ms && age_ms < LOADED_RUNS_MAX_AGE_MS) {
        struct group_trigger left = {.kind = TRIGGER_LEFT, .joined_ms = *began_ms};
        keep_trigger(group, copy_trigger(left, at_ms));
    }
    *began_ms = 0;
}

void group_events_note_restore(struct group *group)
{
    group->events.restore_advanced_ms = env_now_ms(group->shard->service->env);
    mark_changed(group);
}

void group_events_free(struct group *group)
{
    LIST_FOREACH_ENTRY(kept, &group->events.triggers, struct kept_trigger, node) {
        free_trigger(group, kept);
    }
}

/* Returns NULL for an error that needs no operator, such as a change of leader or a fenced
 * producer. */
static const char *find_remedy(enum kafka_error error)
{
    switch (error) {
    case KAFKA_MESSAGE_TOO_LARGE:
        return "raise max.message.bytes of __consumer_offsets";
    case KAFKA_RECORD_LIST_TOO_LARGE:
        return "raise segment.bytes of __consumer_offsets";
    case KAFKA_NOT_ENOUGH_REPLICAS:
        return "restore its replicas, of which fewer than min.insync.replicas are in sync";
    case KAFKA_KAFKA_STORAGE_ERROR:
        return "check the disk of its log directory";
    default:
        return NULL;
    }
}

void group_events_refuse(struct coordinator_shard *shard, struct group *group,
                         struct wire_str group_id, struct refused_write write)
{
    struct groups *service = group_shard_of(shard)->service;
    char text[256];
    snprintf(text, sizeof text, "cannot store %s of %lld bytes in __consumer_offsets-%d: %s; %s",
             write.kind == WRITE_COMMIT ? "an offset commit" : "group metadata",
             (long long)write.bytes, shard->partition, kafka_error_name(write.error),
             find_remedy(write.error));
    write.at_ms = env_now_ms(service->env);
    service->refused_write_count++;
    if (logger_limit_is_first(&service->refusal_warnings, write.at_ms, WARNING_INTERVAL_MS)) {
        env_warn(service->env, "group %.*s: %s", group_id.size, group_id.data, text);
    }
    if (group != NULL) {
        group->events.refused = write;
        mark_changed(group);
        add_to_history(group, GROUP_EVENT_REFUSAL, text);
    }
}

void group_events_note_failed_append(struct coordinator_shard *shard, struct group *group,
                                     struct wire_str group_id, enum group_write_kind kind)
{
    if (shard->state == SHARD_ACTIVE && find_remedy(shard->append_error) != NULL) {
        group_events_refuse(
            shard, group, group_id,
            (struct refused_write){kind, shard->append_error, .bytes = shard->append_bytes});
    }
}

/* Java's consumers leave on this error, and the smaller group that remains can be stored. */
static bool is_still_too_large(const struct group *group, const struct coordinator_batch *batch)
{
    const struct refused_write *refused = &group->events.refused;
    return refused->kind != WRITE_COMMIT && refused->error == KAFKA_MESSAGE_TOO_LARGE &&
           batch->shard->state == SHARD_ACTIVE &&
           refused->bytes > (int64_t)coordinator_max_batch_bytes(batch->shard);
}

enum kafka_error group_events_append(struct coordinator_batch *batch, struct group *group,
                                     struct wire_str group_id, enum group_write_kind kind)
{
    /* The refusal is cleared first, because the records may delete the group. */
    if (group != NULL && group->events.refused.error != KAFKA_NONE &&
        group->events.refused.kind == kind && batch->builder.count > 0 &&
        !is_still_too_large(group, batch)) {
        group->events.refused = (struct refused_write){0};
        mark_changed(group);
    }
    enum kafka_error error = coordinator_append(batch);
    if (error != KAFKA_NONE) {
        group_events_note_failed_append(batch->shard, group, group_id, kind);
    }
    return error;
}

static int64_t age_of(const struct activity_report *report, int64_t at_ms)
{
    return at_ms != 0 ? report->now_ms - at_ms : -1;
}

static struct wire_str report_text(struct activity_report *report, struct wire_str text)
{
    report->text_bytes += (size_t)text.size;
    return wire_str(wire_str_dup(report->arena, text));
}

void group_events_report_awaited(struct activity_report *report, const char *member_id,
                                 int64_t since_ms)
{
    struct describe_statistics_response_activity *out = report->out;
    out->wait_age_ms = MAX(out->wait_age_ms, age_of(report, since_ms));
    if (out->awaited_members.count < AWAITED_MEMBERS_MAX &&
        report->text_bytes < REPORT_TEXT_MAX_BYTES) {
        *PUSH_ITEM(report->arena, out->awaited_members) = report_text(report, wire_str(member_id));
    }
}

void group_events_report(const struct group *group, struct activity_report *report)
{
    const struct refused_write *refused = &group->events.refused;
    *report->out = (struct describe_statistics_response_activity){
        .rebalance_count = group->events.rebalance_count,
        .wait_age_ms = -1,
        .refusal_age_ms = age_of(report, refused->at_ms),
        .refused_commit = refused->kind == WRITE_COMMIT,
        .refused_error = refused->error,
        .refused_bytes = refused->bytes,
        .load_age_ms = age_of(report, group->shard->loaded_ms),
        .restore_age_ms = age_of(report, group->events.restore_advanced_ms)};
    LIST_FOREACH_ENTRY(kept, &group->events.triggers, const struct kept_trigger, node) {
        const struct group_trigger *t = &kept->trigger;
        bool is_departure = trigger_is_departure(t->kind);
        *PUSH_ITEM(report->arena, report->out->triggers) =
            (struct describe_statistics_response_trigger){
                .kind = (int8_t)t->kind,
                .age_ms = age_of(report, kept->at_ms),
                .member_id = report_text(report, t->member_id),
                .client_id = report_text(report, t->client_id),
                .host = report_text(report, t->host),
                .reason = report_text(report, t->reason),
                .join_age_ms = is_departure ? age_of(report, t->joined_ms) : -1,
                .return_age_ms = age_of(report, kept->returned_ms),
                .rebalance_timeout_ms = is_departure ? t->rebalance_timeout_ms : 0};
    }
    if (group->type->report_awaited != NULL) {
        group->type->report_awaited(group, report);
    }
}
