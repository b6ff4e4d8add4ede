/* Creates mirror topics, and keeps their settings and partitions like the source's.
 *
 * Happy path: one request makes all changes of a topic's settings, and another adds its partitions.
 *
 * Failure modes: the destination accepts or refuses a request as a whole, so a policy against one
 * value would also keep a longer retention out. After a refusal, the changes are therefore made one
 * at a time, and planned again after each. The next pass tries the refused ones again. A mirror
 * that may not write, as in a preview, has the same changes validated. */
#include "console/features/mirror/copy/topic_changes.h"

#include "common/base/quantity.h"
#include "common/wire/message_keys.h"
#include "common/wire/messages/create_partitions.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "console/base/clock.h"
#include "common/wire/kafka_constants.h"

enum {
    LASTING_FAILURE_MS = 15000,
    OLD_RECORDS_INTERVAL_MS = 15000, /* A stream of old records pauses at most this often. */
    SETTINGS_DELAY_MS = 30000        /* A change reaches the copy within this time. */
};

/* One topic's changes in one pass. It lies in the job's arena. */
struct update {
    struct topic *topic;
    enum mirror_topic_state state; /* The update ends if the topic leaves this state. */
    struct mirror_topic_facts facts;
    struct mirror_settings overrides;
    struct mirror_settings copy;    /* With the changes that the destination has accepted. */
    struct mirror_settings refused; /* Each value is a text such as "retention.ms=5: ERROR". */
    struct mirror_settings sent;    /* The changes of the outstanding request. */
    bool is_one_by_one;
    bool only_validates;
    struct mirror_settings validated; /* Part of `copy`, but not in effect on the destination. */
    int16_t replicas;                 /* Of the outstanding CreateTopics request. */
    bool has_problem;
};

enum outcome { OUTCOME_ACCEPTED, OUTCOME_REFUSED, OUTCOME_ENDED };

void topic_changes_set_problem(struct mirror *m, struct topic *t, const char *problem)
{
    if (mirror_set_text(&t->problem, problem)) {
        mirror_log(m, true, "topic %s is not mirrored%s: %s", t->name,
                   t->state == MIRROR_TOPIC_MIRRORED ? " completely" : "", t->problem);
    }
}

void topic_changes_note_failure(struct mirror *m, struct topic *t, const char *failure)
{
    t->awaits_settings = false;
    t->failing_since_ms = t->failing_since_ms != 0 ? t->failing_since_ms : t->pass_ms;
    /* The problem of an orphaned or refused topic is the graver one. */
    if (mirror_now_ms(m) - t->failing_since_ms >= LASTING_FAILURE_MS &&
        t->state != MIRROR_TOPIC_ORPHANED && t->state != MIRROR_TOPIC_REFUSED) {
        topic_changes_set_problem(m, t, failure);
    }
}

void topic_changes_forget(struct topic *t)
{
    arena_free(&t->comparison_arena);
    t->comparison = NULL;
    t->awaits_settings = false;
    MEM_FREE_AND_NULL(t->held);
}

static bool begins_before(const struct bytes *records, int64_t time_ms)
{
    struct batch batch;
    for (size_t at = 0; at < records->size; at += batch.size) {
        enum err parsed = batch_parse_header(records->data + at, records->size - at, &batch, NULL);
        ASSERT(parsed == ERR_NONE);
        if (batch.records_count > 0 && !(batch.attributes & BATCH_CONTROL)) {
            return batch.max_timestamp >= 0 && batch.max_timestamp < time_ms;
        }
    }
    return false;
}

/* An operator lifts the source's retention of 7 days, and at once loads last year's records. They
 * would reach the copy before the setting does, and its next retention check would delete them. */
bool topic_changes_admit_records(struct mirror *m, struct topic *t, const struct bytes *records)
{
    int64_t now_ms = mirror_now_ms(m);
    int64_t retention_ms = t->comparison != NULL ? t->comparison->copy_retention_ms : INT64_MAX;
    bool may_wait =
        t->problem == NULL && t->failing_since_ms == 0 &&
        (t->old_records_ms == 0 || now_ms - t->old_records_ms >= OLD_RECORDS_INTERVAL_MS);
    if (may_wait && retention_ms < INT64_MAX &&
        begins_before(records,
                      clock_ms() - retention_ms + MIN(retention_ms / 2, SETTINGS_DELAY_MS))) {
        t->old_records_ms = now_ms;
        t->awaits_settings = true;
        mirror_refresh_topic(m, t);
    }
    return !t->awaits_settings;
}

static void store_comparison(const struct update *u)
{
    struct topic *t = u->topic;
    arena_free(&t->comparison_arena);
    struct mirror_settings_comparison result =
        mirror_settings_compare(&u->facts, &t->comparison_arena);
    t->comparison = arena_dup(&t->comparison_arena, &result, sizeof result);
}

static void assume_changes(struct mirror *m, struct update *u,
                           const struct mirror_settings *changes)
{
    FOR_EACH_ITEM(change, *changes) {
        mirror_settings_put(&u->copy, *change, &m->topic_job.arena);
    }
}

static const char *format_changes(const struct mirror_settings *changes, char out[TEXT_MAX])
{
    out[0] = '\0';
    FOR_EACH_ITEM(change, *changes) {
        text_add(out, "%s%s=%s", out[0] != '\0' ? " " : "", change->name, change->value);
    }
    return out;
}

static struct call *new_call(struct mirror *m, struct update *u,
                             void (*done)(struct call *call, const struct client_result *result))
{
    struct call *call = mirror_call_new(m, DESTINATION, &m->topic_job, done);
    call->ctx = u;
    return call;
}

static void send_call(struct call *call, int16_t api_key)
{
    mirror_call_send(call, call->mirror->clusters[DESTINATION].control, cluster_any(), api_key,
                     ANY_VERSION);
}

/* Judges the answer for the call's topic. `action` follows "cannot". Unless the change is accepted,
 * `why` gets the error. */
static enum outcome judge_answer(const struct call *call, const struct client_result *result,
                                 enum kafka_error error, struct wire_str message,
                                 const char *action, char why[TEXT_MAX])
{
    const struct update *u = call->ctx;
    struct topic *t = u->topic;
    if (t->state != u->state) {
        return OUTCOME_ENDED;
    }
    if (result->response != NULL && error == KAFKA_NONE) {
        return OUTCOME_ACCEPTED;
    }
    mirror_error_text(result, error, message, why);
    if (error == KAFKA_TOPIC_ALREADY_EXISTS || error == KAFKA_THROTTLING_QUOTA_EXCEEDED) {
        t->settings_due_ms = 0;
        return OUTCOME_ENDED;
    }
    if (result->response == NULL || kafka_error_retriable(error)) {
        t->settings_due_ms = 0;
        topic_changes_note_failure(call->mirror, t,
                                   TEXT_FORMAT("cannot %s on the destination: %s", action, why));
        return OUTCOME_ENDED;
    }
    return OUTCOME_REFUSED;
}

/* `response` lists the call's only topic in `results`. */
#define JUDGE_ANSWER(call, result, response, results, action, why)                                 \
    ((response) != NULL && (response)->results.count > 0                                           \
         ? judge_answer(call, result, (response)->results.items->error_code,                       \
                        (response)->results.items->error_message, action, why)                     \
         : judge_answer(call, result, KAFKA_REQUEST_TIMED_OUT, WIRE_STR_NULL, action, why))

static void end_update(struct mirror *m, const struct update *u, const char *problem)
{
    u->topic->failing_since_ms = 0;
    u->topic->is_settled = true;
    if (!u->has_problem) {
        topic_changes_set_problem(m, u->topic, problem);
    }
}

static void send_create(struct mirror *m, struct update *u, int32_t replicas,
                        void (*done)(struct call *call, const struct client_result *result),
                        bool is_probe)
{
    const struct topic *t = u->topic;
    struct call *call = new_call(m, u, done);
    struct create_topics_request *body = MIRROR_CALL_BODY(call, create_topics_request);
    struct mirror_source source = {.topic_id = t->sides[SOURCE].id};
    snprintf(source.cluster_id, sizeof source.cluster_id, "%s",
             admin_client_cluster_id(m->clusters[SOURCE].control));
    body->timeout_ms = MIRROR_TIMEOUT_MS / 2;
    body->validate_only = is_probe || !m->may_write;
    struct create_topics_request_topic *out = PUSH_ITEM(&call->arena, body->topics);
    out->name = wire_str(t->name);
    out->num_partitions = t->sides[SOURCE].partition_count;
    out->replication_factor = u->replicas = (int16_t)MIN(replicas, INT16_MAX);
    /* The controller then lowers the number to its brokers, of which Metadata shows only the live
     * ones, and to what its policies allow. */
    out->has_default_factor = replicas > 0 && !u->facts.are_replicas_chosen;
    *PUSH_ITEM(&call->arena, out->configs) = (struct create_topics_request_config){
        wire_str(MIRROR_SOURCE_SETTING), wire_str(mirror_source_format(&source, &call->arena))};
    FOR_EACH_ITEM(setting, u->sent) {
        *PUSH_ITEM(&call->arena, out->configs) = (struct create_topics_request_config){
            wire_str(setting->name), wire_str(setting->value)};
    }
    send_call(call, WIRE_CREATE_TOPICS);
}

/* The response has the settings that the topic has got, or would get. */
static void compare_new_topic(struct mirror *m, struct update *u,
                              const struct create_topics_response_topic *in)
{
    struct arena *arena = &m->topic_job.arena;
    FOR_EACH_ITEM(config, in->configs) {
        if (config->name.size > 0 && config->value.size >= 0) {
            *PUSH_ITEM(arena, u->copy) =
                (struct mirror_setting){.name = wire_str_dup(arena, config->name),
                                        .value = wire_str_dup(arena, config->value)};
        }
    }
    assume_changes(m, u, &u->sent);
    u->facts.copy = &u->copy;
    u->facts.copy_replicas = u->topic->sides[DESTINATION].replica_count = in->replication_factor;
    store_comparison(u);
}

static void on_created(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    struct update *u = call->ctx;
    struct topic *t = u->topic;
    const struct create_topics_response *response = result->response;
    int32_t broker_count = (int32_t)m->clusters[DESTINATION].broker_count;
    char why[TEXT_MAX];
    enum outcome outcome = JUDGE_ANSWER(call, result, response, topics, "create it", why);
    if (outcome == OUTCOME_ENDED) {
        return;
    }
    const struct create_topics_response_topic *in = response->topics.items;
    if (in->error_code == KAFKA_INVALID_REPLICATION_FACTOR && !u->facts.are_replicas_chosen &&
        broker_count > 0 && u->replicas > broker_count) {
        /* A controller of 0.13.0 does not lower the number. */
        send_create(m, u, broker_count, on_created, false);
    } else if (outcome == OUTCOME_REFUSED) {
        bool is_about_value =
            in->error_code == KAFKA_POLICY_VIOLATION || in->error_code == KAFKA_INVALID_CONFIG;
        end_update(m, u,
                   TEXT_FORMAT("cannot create it on the destination: %s%s", why,
                               is_about_value ? "; --config can replace a setting" : ""));
    } else {
        compare_new_topic(m, u, in);
        end_update(m, u, NULL);
    }
    if (outcome == OUTCOME_ACCEPTED &&
        !((const struct create_topics_request *)call->body)->validate_only) {
        mirror_log(m, false, "topic %s: created with %d partition%s and %d replica%s%s%s", t->name,
                   QUANTITY(in->num_partitions), QUANTITY(in->replication_factor),
                   t->left_out != NULL ? "; settings that are not copied: " : "",
                   text_or(t->left_out, ""));
        mirror_refresh_topic(m, t);
    }
}

/* The default number of replicas depends on the controller's file, the brokers and the policies, so
 * only a validation reveals it. A topic that gets the default also grows with the cluster. */
static void on_default_probed(struct call *call, const struct client_result *result)
{
    struct update *u = call->ctx;
    const struct create_topics_response *response = result->response;
    enum outcome outcome = JUDGE_ANSWER(call, result, response, topics, "create it", TEXT_BUFFER);
    if (outcome == OUTCOME_ENDED) {
        return;
    }
    const struct create_topics_response_topic *in = response->topics.items;
    int32_t replicas = u->facts.source_replicas > 0 ? u->facts.source_replicas : -1;
    if (outcome == OUTCOME_ACCEPTED && in->replication_factor >= replicas) {
        replicas = -1;
    } else if (in->error_code == KAFKA_INVALID_REPLICATION_FACTOR) {
        /* The default exceeds the number of brokers. */
        replicas = MAX(replicas, (int32_t)call->mirror->clusters[DESTINATION].broker_count);
    }
    send_create(call->mirror, u, replicas, on_created, false);
}

static void on_partitions_added(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    const struct update *u = call->ctx;
    const struct create_partitions_response *response = result->response;
    const struct create_partitions_request *body = call->body;
    char why[TEXT_MAX];
    enum outcome outcome = JUDGE_ANSWER(call, result, response, results, "add partitions", why);
    if (outcome == OUTCOME_ACCEPTED) {
        mirror_log(m, false, "topic %s: now has %d partitions", u->topic->name,
                   body->topics.items->count);
        end_update(m, u, NULL);
        mirror_refresh_topic(m, u->topic);
    } else if (outcome == OUTCOME_REFUSED) {
        end_update(m, u, TEXT_FORMAT("cannot add partitions on the destination: %s", why));
    }
}

static void add_partitions(struct mirror *m, struct update *u)
{
    struct call *call = new_call(m, u, on_partitions_added);
    struct create_partitions_request *body = MIRROR_CALL_BODY(call, create_partitions_request);
    body->timeout_ms = MIRROR_TIMEOUT_MS / 2;
    *PUSH_ITEM(&call->arena, body->topics) = (struct create_partitions_request_topic){
        wire_str(u->topic->name), u->topic->sides[SOURCE].partition_count, {NULL, -1}, true};
    send_call(call, WIRE_CREATE_PARTITIONS);
}

/* Returns true if neither the source nor the operator has said how long records are kept. */
static bool lacks_retention(const struct mirror_topic_facts *facts)
{
    static const char *const names[] = {SETTING_POLICY, "retention.ms", "retention.bytes"};
    const char *policy = mirror_settings_find(facts->source, SETTING_POLICY);
    bool is_described =
        policy != NULL && (setting_rules_parse_policy(policy) == POLICY_COMPACT ||
                           mirror_settings_get(facts->source, "retention.ms") != NULL);
    return !is_described && !ARRAY_ANY(name, names, ARRAY_LENGTH(names),
                                       mirror_settings_get(facts->overrides, *name) != NULL);
}

/* Returns what an operator should know of a copy that lacks nothing, or NULL. */
static const char *describe_notice(const struct mirror *m, const struct update *u,
                                   const struct mirror_settings_plan *plan, char out[TEXT_MAX])
{
    const struct mirror_topic_facts *facts = &u->facts;
    const char *name = u->topic->name;
    int32_t replicas = MIN(facts->source_replicas, (int32_t)m->clusters[DESTINATION].broker_count);
    if (strstr(plan->held, SETTING_POLICY "=compact") != NULL &&
        str_equal(mirror_settings_find(facts->copy, SETTING_TIERING), "true")) {
        return "the source's cleanup.policy has gained compact, but the copy is tiered, and cannot "
               "be compacted; for a compacted copy, delete the topic on the destination, and it is "
               "copied again";
    }
    if (plan->held[0] != '\0') {
        return text_format(out,
                           "a changed setting would remove records, and is not applied; to confirm "
                           "it, run `barnabas topic alter %s %s` on the destination",
                           name, plan->held);
    }
    if (u->refused.count > 0) {
        return text_format(out,
                           "the destination refuses %s; allow the value there, or replace it with "
                           "--config",
                           u->refused.items->value);
    }
    if (facts->copy != NULL && !facts->are_replicas_chosen && facts->copy_replicas < replicas) {
        return text_format(out,
                           "the copy has %d replica%s, and its source has %d; run `barnabas topic "
                           "alter %s --replication-factor %d` on the destination",
                           QUANTITY(facts->copy_replicas), facts->source_replicas, name, replicas);
    }
    if (lacks_retention(facts)) {
        return "the source does not describe the topic's retention, so the copy keeps all records; "
               "to limit that, give the mirror an option such as --config retention.ms=7d";
    }
    return NULL;
}

static void update_notice(struct mirror *m, const struct update *u,
                          const struct mirror_settings_plan *plan)
{
    struct topic *t = u->topic;
    (void)mirror_set_text(&t->left_out, plan->left_out);
    /* While an obstacle lasts, the mirror would undo a confirmation. */
    if (mirror_set_text(&t->held,
                        plan->obstacle == NULL ? describe_notice(m, u, plan, TEXT_BUFFER) : NULL) &&
        t->state != MIRROR_TOPIC_NEW) {
        mirror_log(m, true, "topic %s: %s", t->name, t->held);
    }
}

static const char *describe_problem(const struct update *u, const struct mirror_settings_plan *plan,
                                    char out[TEXT_MAX])
{
    if (plan->obstacle != NULL) {
        return text_format(out,
                           "the copy %s, because the destination refuses %.250s; allow the value "
                           "there, or replace it with --config",
                           plan->keeps_less ? "removes records that the source keeps"
                                            : "has its cleanup turned off, and grows",
                           plan->obstacle->value);
    }
    if (u->topic->comparison->keeps_less) {
        return text_format(out,
                           "the copy removes records that the source keeps, and lacks %.250s; run "
                           "this release's `barnabas mirror run`, which sets that unless --config "
                           "replaces it",
                           format_changes(&plan->changes, TEXT_BUFFER));
    }
    return NULL;
}

/* Runs when no further setting can be changed in this pass. */
static void finish_settings(struct mirror *m, struct update *u,
                            const struct mirror_settings_plan *plan)
{
    struct topic *t = u->topic;
    store_comparison(u);
    update_notice(m, u, plan);
    const char *problem = describe_problem(u, plan, TEXT_BUFFER);
    if (problem != NULL) {
        topic_changes_set_problem(m, t, problem);
        u->has_problem = true;
    }
    bool lacks_partitions =
        t->sides[DESTINATION].partition_count < t->sides[SOURCE].partition_count;
    /* This pass may have read the source's settings before the old records were written. */
    bool is_outdated = t->pass_ms < t->old_records_ms;
    bool lacks_changes = u->validated.count > 0;
    t->awaits_settings = is_outdated || (t->awaits_settings && lacks_changes);
    if (is_outdated) {
        mirror_refresh_topic(m, t);
    } else if (lacks_changes) {
        t->settings_due_ms = 0;
    }
    t->matches_source = !lacks_partitions && !lacks_changes;
    if (!lacks_partitions) {
        end_update(m, u, NULL);
    } else if (m->may_write) {
        add_partitions(m, u);
    } else {
        t->is_settled = true;
        t->settings_due_ms = 0;
    }
}

static void change_settings(struct mirror *m, struct update *u);

static void on_settings_changed(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    struct update *u = call->ctx;
    const struct incremental_alter_configs_response *response = result->response;
    char why[TEXT_MAX];
    enum outcome outcome =
        JUDGE_ANSWER(call, result, response, responses, "change its settings", why);
    if (outcome == OUTCOME_ENDED) {
        return;
    }
    const char *changes = format_changes(&u->sent, TEXT_BUFFER);
    if (outcome == OUTCOME_ACCEPTED && u->only_validates) {
        FOR_EACH_ITEM(change, u->sent) {
            mirror_settings_put(&u->validated, *change, &m->topic_job.arena);
        }
        assume_changes(m, u, &u->sent);
    } else if (outcome == OUTCOME_ACCEPTED) {
        mirror_log(m, false, "topic %s: set %s", u->topic->name, changes);
        assume_changes(m, u, &u->sent);
    } else if (strstr(why, MIRROR_SOURCE_SETTING) != NULL) {
        mirror_refresh_topic(m, u->topic); /* It has been promoted. */
        return;
    } else if (u->sent.count > 1) {
        u->is_one_by_one = true;
    } else {
        *PUSH_ITEM(&m->topic_job.arena, u->refused) = (struct mirror_setting){
            .name = u->sent.items->name,
            .value = arena_printf(&m->topic_job.arena, "%s: %s", changes, why)};
    }
    change_settings(m, u);
}

static void change_settings(struct mirror *m, struct update *u)
{
    struct topic *t = u->topic;
    struct mirror_settings_plan plan = mirror_settings_plan(&u->facts, &m->topic_job.arena);
    /* A promotion that does not know the running mirror's overrides must not undo them. */
    if (plan.changes.count == 0 || t->chosen_settings < 0) {
        finish_settings(m, u, &plan);
        return;
    }
    /* After an outage, the source may have gone from compact to delete, and have many values for
     * each key. The copy must stop compacting before they arrive. */
    t->awaits_settings |= plan.keeps_less && u->refused.count == 0;
    t->matches_source = false;
    u->sent =
        (struct mirror_settings){plan.changes.items, u->is_one_by_one ? 1 : plan.changes.count};
    struct call *call = new_call(m, u, on_settings_changed);
    struct incremental_alter_configs_request *body =
        MIRROR_CALL_BODY(call, incremental_alter_configs_request);
    struct incremental_alter_configs_request_resource *out =
        PUSH_ITEM(&call->arena, body->resources);
    body->validate_only = u->only_validates;
    out->resource_type = CONFIG_RESOURCE_TOPIC;
    out->resource_name = wire_str(t->name);
    /* The controller refuses this, and so the whole change, once the topic is promoted. */
    *PUSH_ITEM(&call->arena, out->configs) = (struct incremental_alter_configs_request_config){
        .name = wire_str(MIRROR_SOURCE_SETTING),
        .value = wire_str(mirror_source_format(&t->mark, &call->arena))};
    /* A change may depend on an earlier one, as min.compaction.lag.ms does on its maximum. */
    struct mirror_settings changes = {0};
    FOR_EACH_ITEM(setting, u->validated) {
        mirror_settings_put(&changes, *setting, &call->arena);
    }
    FOR_EACH_ITEM(setting, u->sent) {
        mirror_settings_put(&changes, *setting, &call->arena);
    }
    FOR_EACH_ITEM(setting, changes) {
        *PUSH_ITEM(&call->arena, out->configs) = (struct incremental_alter_configs_request_config){
            .name = wire_str(setting->name), .value = wire_str(setting->value)};
    }
    send_call(call, WIRE_INCREMENTAL_ALTER_CONFIGS);
}

static void create_topic(struct mirror *m, struct update *u)
{
    struct mirror_settings_plan plan = mirror_settings_plan(&u->facts, &m->topic_job.arena);
    update_notice(m, u, &plan);
    u->sent = plan.changes;
    u->topic->matches_source = false;
    if (!m->may_write && !m->options.is_preview) {
        u->topic->is_settled = true;
        u->topic->settings_due_ms = 0;
    } else if (u->facts.are_replicas_chosen) {
        send_create(m, u, m->options.replication_factor, on_created, false);
    } else {
        send_create(m, u, -1, on_default_probed, true);
    }
}

void topic_changes_start(struct mirror *m, struct topic *t)
{
    struct arena *arena = &m->topic_job.arena;
    struct update *u = arena_alloc(arena, sizeof *u);
    const struct mirror_settings *copy = t->sides[DESTINATION].settings;
    *u = (struct update){t, t->state, .overrides = m->options.overrides,
                         .only_validates = !m->may_write};
    if (!m->options.is_for_promotion) {
        t->chosen_settings =
            mirror_settings_to_mask(&u->overrides, m->options.replication_factor > 0);
    } else if (t->chosen_settings >= 0) {
        u->overrides = mirror_settings_from_mask(t->chosen_settings, copy, arena);
    }
    u->facts = (struct mirror_topic_facts){
        .source = t->sides[SOURCE].settings,
        .overrides = &u->overrides,
        .refused = &u->refused,
        .source_replicas = t->sides[SOURCE].replica_count,
        .copy_replicas = t->sides[DESTINATION].replica_count,
        .are_replicas_chosen = (MAX(t->chosen_settings, 0) & MIRROR_CHOSEN_REPLICAS) != 0};
    if (t->state == MIRROR_TOPIC_NEW) {
        create_topic(m, u);
    } else {
        assume_changes(m, u, copy);
        u->facts.copy = &u->copy;
        change_settings(m, u);
    }
}
