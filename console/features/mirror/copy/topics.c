/* The topic job: finds the topics, and reads their settings on both clusters.
 *
 * Happy path: list both clusters' topics, and read the settings of those that are new or due.
 * topic_changes.c then creates or alters what differs.
 *
 * Failure modes: a topic keeps its state while a cluster does not answer. Settings that cannot be
 * read become the topic's problem, and are read again. Nothing is ever deleted. */
#include <fnmatch.h>

#include "common/wire/message_keys.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/offset_fetch.h"
#include "console/features/mirror/copy/topic_changes.h"
#include "common/wire/kafka_constants.h"

enum {
    SETTINGS_INTERVAL_MS = 15000,
    SETTINGS_RETRY_MS = 1000,
    /* These keep a request within the controller's limits. The next pass follows at once. */
    TOPICS_PER_PASS = 200,
    NEW_PARTITIONS_PER_PASS = 2000,
    CONFIG_SOURCE_TOPIC = 1,
    CONFIG_SOURCE_DEFAULT = 5,
    LAST_OFFSET_FETCH_OF_ONE_GROUP = 7
};

void mirror_topic_free(struct topic *topic)
{
    for (size_t i = 0; i < topic->partition_count; i++) {
        mem_free(topic->partitions[i]->failure);
        mem_free(topic->partitions[i]->stop);
        mem_free(topic->partitions[i]->notice);
        mem_free(topic->partitions[i]);
    }
    mem_free(topic->partitions);
    mem_free(topic->problem);
    topic_changes_forget(topic);
    mem_free(topic->left_out);
    mem_free(topic->own_offsets);
    mem_free(topic->name);
    mem_free(topic);
}

static bool is_marked_for_source(const struct mirror *m, const struct topic *t)
{
    return str_equal(t->mark.cluster_id, admin_client_cluster_id(m->clusters[SOURCE].control));
}

/* Judges a topic that only the source has. */
static enum mirror_topic_state judge_new_topic(const struct mirror *m, const struct topic *t,
                                               char problem[TEXT_MAX])
{
    if (t->was_promoted) {
        /* An operator may want to undelete it, which a new topic of that name would prevent. */
        text_format(problem, "it was promoted and then deleted on the destination; to copy it "
                             "again, restart the mirror");
        return MIRROR_TOPIC_REFUSED;
    }
    /* MirrorMaker's "payroll.*" keeps payroll_2026 on the source, which may be a legal duty. */
    FOR_EACH_ITEM(exclusion, m->unused_exclusions) {
        struct err_text advice;
        if (mirror_selection_is_ambiguous(*exclusion, t->name, &advice)) {
            text_format(problem, "%s", advice.text);
            return MIRROR_TOPIC_REFUSED;
        }
    }
    return MIRROR_TOPIC_NEW;
}

/* Returns the state, and sets `problem` for the states that have one. */
static enum mirror_topic_state judge_topic(const struct mirror *m, const struct topic *t,
                                           char problem[TEXT_MAX])
{
    bool is_on_source = t->sides[SOURCE].exists;
    if (!t->sides[DESTINATION].exists) {
        return is_on_source ? judge_new_topic(m, t, problem) : MIRROR_TOPIC_ABSENT;
    }
    if (!t->knows_mark || m->is_own_source) {
        return MIRROR_TOPIC_UNKNOWN;
    }
    if (!t->has_mark) {
        text_format(problem, "the destination has an ordinary topic of this name; leave it out "
                             "with --exclude, or delete it there if it is not in use");
        return t->was_mirrored ? MIRROR_TOPIC_PROMOTED
               : is_on_source  ? MIRROR_TOPIC_REFUSED
                               : MIRROR_TOPIC_ABSENT;
    }
    if (!is_marked_for_source(m, t)) {
        text_format(
            problem,
            "it is a mirror of cluster %s, but --source leads to cluster %s. If the former is "
            "lost, the copy may be the only one; to use it, run `barnabas mirror failover`",
            t->mark.cluster_id, admin_client_cluster_id(m->clusters[SOURCE].control));
        return t->was_own     ? MIRROR_TOPIC_ORPHANED
               : is_on_source ? MIRROR_TOPIC_REFUSED
                              : MIRROR_TOPIC_ABSENT;
    }
    const struct uuid *id = &t->sides[SOURCE].id;
    bool is_replaced =
        !uuid_is_zero(id) && !uuid_is_zero(&t->mark.topic_id) && !uuid_equal(id, &t->mark.topic_id);
    if (!is_on_source || is_replaced) {
        text_format(problem,
                    "the source %s. The copy is kept; to use it, run `barnabas mirror failover`, "
                    "and otherwise delete the topic on the destination",
                    is_on_source ? "has deleted the topic and created it again"
                                 : "shows no topic of this name, as when it is deleted or the "
                                   "mirror may not describe it");
        return MIRROR_TOPIC_ORPHANED;
    }
    return MIRROR_TOPIC_MIRRORED;
}

static void update_state(struct mirror *m, struct topic *t)
{
    char problem[TEXT_MAX] = "";
    enum mirror_topic_state state = judge_topic(m, t, problem);
    bool has_problem = state == MIRROR_TOPIC_REFUSED || state == MIRROR_TOPIC_ORPHANED;
    if (state == t->state) {
        if (has_problem) {
            topic_changes_set_problem(m, t, problem);
        }
        return;
    }
    if (state == MIRROR_TOPIC_PROMOTED && !m->options.is_for_promotion) {
        mirror_log(m, false, "topic %s has been promoted, and is no longer copied", t->name);
    }
    t->state = state;
    t->failing_since_ms = 0;
    if (state != MIRROR_TOPIC_MIRRORED && state != MIRROR_TOPIC_UNKNOWN &&
        state != MIRROR_TOPIC_PROMOTED) {
        topic_changes_forget(t);
    }
    t->was_promoted |= state == MIRROR_TOPIC_PROMOTED;
    topic_changes_set_problem(m, t, has_problem ? problem : NULL);
    for (size_t i = 0; i < t->partition_count; i++) {
        mirror_partition_restart(t->partitions[i]);
    }
    if (state == MIRROR_TOPIC_NEW || state == MIRROR_TOPIC_UNKNOWN) {
        mirror_refresh_topic(m, t);
    }
}

static void forget_destination(struct mirror *m, struct topic *t)
{
    if (t->was_mirrored) {
        m->is_sample_outdated = true;
    }
    t->knows_mark = t->has_mark = t->was_mirrored = t->was_own = false;
    topic_changes_forget(t);
    MEM_FREE_AND_NULL(t->own_offsets);
    for (size_t i = 0; i < t->partition_count; i++) {
        t->partitions[i]->leaders[DESTINATION].id = -1;
        mirror_partition_reset(m, t->partitions[i]);
    }
}

static struct topic *find_or_add_topic(struct mirror *m, struct wire_str name)
{
    struct topic *t = mirror_find_topic(m, name);
    AUTO_FREE char *text =
        t == NULL && name.size > 0 ? str_from_bytes(name.data, (size_t)name.size) : NULL;
    if (text != NULL && mirror_selection_includes(m->options.patterns, m->options.pattern_count,
                                                  &m->exclusions, text)) {
        t = MEM_NEW(struct topic, .name = mem_strdup(text), .state = MIRROR_TOPIC_ABSENT,
                    .chosen_settings = -1);
        HASH_ADD_KEYPTR(hh, m->topics, t->name, strlen(t->name), t);
    }
    return t;
}

static void add_partition(struct mirror *m, struct topic *t)
{
    struct partition *p =
        MEM_NEW(struct partition, .topic = t, .index = (int32_t)t->partition_count,
                .slot = m->partition_count, .leaders = {{-1, -1}, {-1, -1}});
    mirror_partition_reset(m, p);
    *MEM_PUSH(t->partitions, t->partition_count, t->partition_capacity) = p;
    *MEM_PUSH(m->partitions, m->partition_count, m->partition_capacity) = p;
}

/* A partition that is being moved lists its old and its new replicas, so the fewest count. One
 * partition that was left with a single replica must not decide for the others, though. */
static int32_t count_source_replicas(int32_t fewest, int32_t most)
{
    enum { USUAL_REPLICAS = 3 };
    return MAX(fewest, MIN(most, USUAL_REPLICAS));
}

static int32_t count_replicas(enum side side, const struct metadata_response_topic *in)
{
    int32_t fewest = INT32_MAX;
    int32_t most = 0;
    FOR_EACH_ITEM(item, in->partitions) {
        fewest = MIN(fewest, MAX(item->replica_nodes.count, 0));
        most = MAX(most, item->replica_nodes.count);
    }
    return side == SOURCE ? count_source_replicas(fewest, most) : fewest;
}

static void take_listed_topic(struct mirror *m, enum side side, struct topic *t,
                              const struct metadata_response_topic *in)
{
    t->sides[side].listing = m->clusters[side].listing_count;
    if (in->error_code != KAFKA_NONE || in->partitions.count <= 0) {
        return;
    }
    if (side == DESTINATION && t->sides[side].exists &&
        !uuid_equal(&t->sides[side].id, &in->topic_id)) {
        forget_destination(m, t);
    }
    if (side == SOURCE && in->partitions.count > t->sides[side].partition_count) {
        mirror_refresh_topic(m, t);
    }
    t->sides[side].exists = true;
    t->sides[side].id = in->topic_id;
    t->sides[side].partition_count = in->partitions.count;
    t->sides[side].replica_count = count_replicas(side, in);
    while (t->partition_count < (size_t)in->partitions.count) {
        add_partition(m, t);
    }
    FOR_EACH_ITEM(item, in->partitions) {
        if (item->partition_index < 0 || item->partition_index >= in->partitions.count) {
            continue;
        }
        struct partition *p = t->partitions[item->partition_index];
        struct leader leader = {MAX(item->leader_id, -1), item->leader_epoch};
        if (side == SOURCE && memcmp(&leader, &p->leaders[side], sizeof leader) != 0) {
            mirror_partition_restart(p);
        }
        if (leader.id != p->leaders[side].id && p->stop == NULL) {
            p->retry_ms = 0;
        }
        p->leaders[side] = leader;
    }
}

/* An unused exclusion is no error, because its topic may be created later. One that is used is
 * taken for a shell pattern: beside shop.orders, "shop.*" is not meant to match shopping. */
static void check_exclusions(struct mirror *m, const struct metadata_response *response,
                             struct arena *arena)
{
    struct mirror_patterns names = {0};
    FOR_EACH_ITEM(in, response->topics) {
        *PUSH_ITEM(arena, names) = text_or(wire_str_dup(arena, in->name), "");
    }
    FOR_EACH_ITEM(pattern, m->exclusions) {
        if (!ARRAY_ANY(name, names.items, names.count, fnmatch(*pattern, *name, 0) == 0)) {
            mirror_log(m, true, "--exclude %s matches no topic of the source%s", *pattern,
                       strchr(*pattern, '.') != NULL ? "; a dot matches only a dot" : "");
            *PUSH_ITEM(&m->exclusion_arena, m->unused_exclusions) = *pattern;
            continue;
        }
        HASH_FOREACH(t, m->topics) {
            struct err_text advice;
            if (mirror_selection_is_ambiguous(*pattern, t->name, &advice)) {
                mirror_log(m, true, "topic %s is selected, because %s", t->name, advice.text);
                break;
            }
        }
    }
}

/* Notes the topics that the listing lacks, and updates all states. */
static void finish_listing(struct mirror *m, enum side side)
{
    HASH_FOREACH(t, m->topics) {
        if (t->sides[side].exists && t->sides[side].listing != m->clusters[side].listing_count) {
            t->sides[side].exists = false;
            t->sides[side].partition_count = 0;
            if (side == DESTINATION) {
                forget_destination(m, t);
            }
        }
        if (m->clusters[SOURCE].listing_count > 0 && m->clusters[DESTINATION].listing_count > 0) {
            update_state(m, t);
        }
    }
}

static void on_listed(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    struct mirror_cluster *c = &m->clusters[call->side];
    const struct metadata_response *response = result->response;
    c->listings_in_flight--;
    if (response == NULL || response->error_code != KAFKA_NONE || response->cluster_id.size <= 0) {
        const char *text = TEXT_FORMAT(
            "cannot reach the %s: %s", mirror_side_name(call->side),
            response != NULL && response->error_code == KAFKA_NONE
                ? "it reports no cluster id"
                : MIRROR_ERROR_TEXT(result, response != NULL ? response->error_code : KAFKA_NONE));
        if (c->failure == NULL) {
            mirror_log(m, true, "%s", text);
        }
        (void)mirror_set_text(&c->failure, text);
        return;
    }
    if (c->failure != NULL) {
        mirror_log(m, false, "the %s answers again", mirror_side_name(call->side));
        MEM_FREE_AND_NULL(c->failure);
    }
    c->listing_count++;
    c->broker_count = (size_t)MAX(response->brokers.count, 0);
    c->brokers = mem_realloc(c->brokers, (c->broker_count + 1) * sizeof *c->brokers);
    for (size_t i = 0; i < c->broker_count; i++) {
        c->brokers[i] = response->brokers.items[i].node_id;
    }
    FOR_EACH_ITEM(in, response->topics) {
        struct topic *t = in->is_internal ? NULL : find_or_add_topic(m, in->name);
        if (t != NULL) {
            take_listed_topic(m, call->side, t, in);
        }
    }
    if (c->listing_count == 1 && call->side == SOURCE) {
        check_exclusions(m, response, &call->arena);
    }
    finish_listing(m, call->side);
}

void mirror_list_topics(struct mirror *m, enum side side, struct job *job)
{
    struct mirror_cluster *c = &m->clusters[side];
    struct call *call = mirror_call_new(m, side, job, on_listed);
    MIRROR_CALL_BODY(call, metadata_request)->topics.count = -1;
    c->listings_in_flight++;
    c->needs_listing = false;
    c->listed_ms = mirror_now_ms(m);
    /* Version 2 has the cluster id. */
    mirror_call_send(call, c->control, cluster_any(), WIRE_METADATA,
                     (struct call_versions){2, INT16_MAX});
}

static enum step_result list_topics(struct mirror *m)
{
    mirror_list_topics(m, SOURCE, &m->topic_job);
    mirror_list_topics(m, DESTINATION, &m->topic_job);
    return STEP_NEXT;
}

static const struct mirror_settings *
copy_settings(const struct describe_configs_response_result *in, struct arena *arena)
{
    struct mirror_settings *settings = arena_alloc(arena, sizeof *settings);
    FOR_EACH_ITEM(config, in->configs) {
        if (config->value.size >= 0 && config->name.size > 0) {
            *PUSH_ITEM(arena, *settings) = (struct mirror_setting){
                wire_str_dup(arena, config->name), wire_str_dup(arena, config->value),
                config->config_source == CONFIG_SOURCE_TOPIC     ? MIRROR_SETTING_OWN
                : config->config_source == CONFIG_SOURCE_DEFAULT ? MIRROR_SETTING_DEFAULT
                                                                 : MIRROR_SETTING_INHERITED};
        }
    }
    return settings;
}

static void note_unread_settings(struct mirror *m, struct topic *t, enum side side,
                                 enum kafka_error error, const char *why)
{
    const char *text = TEXT_FORMAT(
        "cannot read its settings on the %s: %.300s%s", mirror_side_name(side), why,
        error == KAFKA_TOPIC_AUTHORIZATION_FAILED ? "; grant the mirror DescribeConfigs there"
                                                  : "");
    if (kafka_error_retriable(error)) {
        topic_changes_note_failure(m, t, text);
    } else {
        t->settings_due_ms = mirror_now_ms(m) + SETTINGS_INTERVAL_MS;
        t->awaits_settings = false;
        topic_changes_set_problem(m, t, text);
    }
}

static void on_settings(struct call *call, const struct client_result *result)
{
    static const struct mirror_settings undescribed = {0};
    struct mirror *m = call->mirror;
    const struct describe_configs_request *body = call->body;
    const struct describe_configs_response *response = result->response;
    FOR_EACH_ITEM(asked, body->resources) {
        struct topic *t = mirror_find_topic(m, asked->resource_name);
        const struct describe_configs_response_result *in =
            response == NULL
                ? NULL
                : ARRAY_FIND(item, response->results.items, response->results.count,
                             wire_str_equal(item->resource_name, asked->resource_name));
        enum kafka_error error = in != NULL ? in->error_code : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
        if (error == KAFKA_NONE) {
            t->sides[call->side].settings = copy_settings(in, &m->topic_job.arena);
        } else if (call->side == SOURCE && result->error == ERR_UNSUPPORTED &&
                   !admin_client_auth_failed(m->clusters[SOURCE].control)) {
            t->sides[SOURCE].settings = &undescribed; /* Azure Event Hubs may lack the API. */
        } else {
            note_unread_settings(m, t, call->side, error,
                                 mirror_error_text(result, error,
                                                   in != NULL ? in->error_message : WIRE_STR_NULL,
                                                   TEXT_BUFFER));
        }
    }
}

/* A topic moves from cluster A to B, and fails over to C. For a mirror from C back to B, it is then
 * an ordinary topic with old records, and not one that this mirror has finished. */
static bool is_report_of_source(const struct mirror *m, const struct mirror_report *report)
{
    const char *cluster_id = admin_client_cluster_id(m->clusters[SOURCE].control);
    return report->source_checksum == 0 ||
           report->source_checksum == mirror_checksum_cluster_id(text_or(cluster_id, ""));
}

/* Reports are loaded once for each topic, before the mirror writes its own. */
static void on_reports(struct call *call, const struct client_result *result)
{
    struct mirror *m = call->mirror;
    const struct offset_fetch_response *response = result->response;
    enum kafka_error error = response != NULL ? response->error_code : KAFKA_NONE;
    if (response == NULL || error != KAFKA_NONE) {
        bool is_passing = kafka_error_retriable(response != NULL ? error : result->kafka_error);
        if (!is_passing && mirror_set_text(&m->report_problem,
                                           TEXT_FORMAT("cannot read the group " MIRROR_REPORT_GROUP
                                                       " on the destination: %s",
                                                       MIRROR_ERROR_TEXT(result, error)))) {
            mirror_log(m, true, "%s", m->report_problem);
        }
        /* On a new cluster, the first request only makes the brokers create __consumer_offsets. */
        HASH_FOREACH(t, m->topics) {
            if (is_passing && t->needs_reports) {
                mirror_refresh_topic(m, t);
            }
        }
        return;
    }
    m->has_read_reports = true;
    FOR_EACH_ITEM(in, response->topics) {
        struct topic *t = mirror_find_topic(m, in->name);
        for (int32_t i = 0; t != NULL && t->needs_reports && i < in->partitions.count; i++) {
            const struct offset_fetch_response_partition *item = &in->partitions.items[i];
            struct mirror_report report;
            if (item->partition_index >= 0 && (size_t)item->partition_index < t->partition_count &&
                mirror_report_parse(wire_str_dup(&call->arena, item->metadata), &report) &&
                is_report_of_source(m, &report)) {
                t->was_mirrored = true;
                mirror_partition_load_report(m, t->partitions[item->partition_index], &report);
            }
        }
    }
}

static void read_reports(struct mirror *m)
{
    struct call *call = mirror_call_new(m, DESTINATION, &m->topic_job, on_reports);
    struct offset_fetch_request *body = MIRROR_CALL_BODY(call, offset_fetch_request);
    body->group_id = wire_str(MIRROR_REPORT_GROUP);
    body->topics.count = -1;
    mirror_call_send(call, m->clusters[DESTINATION].control,
                     cluster_coordinator(MIRROR_REPORT_GROUP), WIRE_OFFSET_FETCH,
                     (struct call_versions){2, LAST_OFFSET_FETCH_OF_ONE_GROUP});
}

static void send_describe_configs(struct mirror *m, enum side side)
{
    struct call *call = mirror_call_new(m, side, &m->topic_job, on_settings);
    struct describe_configs_request *body = MIRROR_CALL_BODY(call, describe_configs_request);
    body->include_own_settings = true;
    HASH_FOREACH(t, m->topics) {
        /* Nothing follows from the source's settings of a topic that is not being copied. */
        bool is_needed = side == DESTINATION || t->state == MIRROR_TOPIC_UNKNOWN ||
                         t->state == MIRROR_TOPIC_NEW || t->state == MIRROR_TOPIC_MIRRORED;
        if (t->is_in_pass && t->sides[side].exists && is_needed) {
            *PUSH_ITEM(&call->arena, body->resources) = (struct describe_configs_request_resource){
                CONFIG_RESOURCE_TOPIC, wire_str(t->name), {NULL, -1}};
        }
    }
    if (body->resources.count > 0) {
        mirror_call_send(call, m->clusters[side].control, cluster_any(), WIRE_DESCRIBE_CONFIGS,
                         ANY_VERSION);
    } else {
        mirror_call_free(call);
    }
}

/* Takes the topics that are due, up to the limits of one pass. The next pass begins with the first
 * one that was left out. Otherwise 200 topics that stay due, such as new ones before the mirror may
 * write, would keep all later topics out for ever. */
static void choose_topics(struct mirror *m)
{
    int topic_count = 0;
    int64_t new_partitions = 0;
    struct topic *t = m->next_topic != NULL ? m->next_topic : m->topics;
    m->next_topic = NULL;
    for (unsigned i = 0; i < HASH_COUNT(m->topics); i++) {
        bool is_due = t->settings_due_ms <= mirror_now_ms(m) &&
                      (t->sides[SOURCE].exists || t->sides[DESTINATION].exists);
        t->is_in_pass =
            is_due && topic_count < TOPICS_PER_PASS && new_partitions < NEW_PARTITIONS_PER_PASS;
        if (t->is_in_pass) {
            t->settings_due_ms = mirror_now_ms(m) + SETTINGS_RETRY_MS;
            t->pass_ms = mirror_now_ms(m);
            topic_count++;
            new_partitions +=
                MAX(t->sides[SOURCE].partition_count - t->sides[DESTINATION].partition_count, 0);
        } else if (is_due && m->next_topic == NULL) {
            m->next_topic = t;
            m->topic_job.is_urgent = true;
        }
        t = t->hh.next != NULL ? t->hh.next : m->topics;
    }
}

static enum step_result read_settings(struct mirror *m)
{
    if (m->clusters[SOURCE].listing_count == 0 || m->clusters[DESTINATION].listing_count == 0) {
        return STEP_END;
    }
    choose_topics(m);
    bool needs_reports = false;
    HASH_FOREACH(t, m->topics) {
        t->sides[SOURCE].settings = t->sides[DESTINATION].settings = NULL;
        t->needs_reports = t->is_in_pass && t->state == MIRROR_TOPIC_UNKNOWN;
        t->described_id = t->sides[DESTINATION].id;
        /* An outage of the source is reported as such. */
        t->failing_since_ms = m->clusters[SOURCE].failure == NULL ? t->failing_since_ms : 0;
        needs_reports |= t->needs_reports;
        m->is_own_source |= t->sides[SOURCE].exists && t->sides[DESTINATION].exists &&
                            uuid_equal(&t->sides[SOURCE].id, &t->sides[DESTINATION].id);
    }
    m->has_read_reports = false;
    if (needs_reports) {
        read_reports(m);
    }
    /* A source that does not answer would delay each pass by a timeout. */
    if (m->clusters[SOURCE].failure == NULL) {
        send_describe_configs(m, SOURCE);
    }
    send_describe_configs(m, DESTINATION);
    return STEP_NEXT;
}

/* A topic is promoted at offset 10, and a producer then writes 10 to 19 on the source. A mirror
 * that fetches those before it learns of the promotion would take 20 for the source's last end, and
 * never warn of them. The reports end with the promotion, so the mirror reads them again. */
static void reload_reports(struct mirror *m, struct topic *t)
{
    t->knows_mark = false;
    for (size_t i = 0; i < t->partition_count; i++) {
        mirror_partition_reset(m, t->partitions[i]);
    }
    update_state(m, t);
}

/* Notes what the copy needs to know about compaction on either cluster. */
static void take_cleanup(struct topic *t)
{
    LOCAL_ARENA(arena);
    const struct mirror_settings *source = t->sides[SOURCE].settings;
    struct cleanup copy = cleanup_from_settings(t->sides[DESTINATION].settings);
    struct cleanup cleanup = copy;
    if (source != NULL) {
        struct mirror_settings translated = setting_rules_translate(source, &arena);
        cleanup = cleanup_from_settings(&translated);
    }
    t->delete_retention_ms = cleanup.limits[CLEANUP_TOMBSTONE_MS];
    /* Unless the source has said otherwise, it may be compacted. So may its older records while a
     * change of its policy is held back, which leaves the copy without one. */
    bool may_be_compacted =
        source != NULL ? mirror_settings_get(source, SETTING_POLICY) == NULL : t->is_compacted;
    t->is_compacted = may_be_compacted || copy.policy == 0 ||
                      ((cleanup.policy | copy.policy) & POLICY_COMPACT) != 0;
}

static void follow_source(struct mirror *m, struct topic *t)
{
    bool follows = t->state == MIRROR_TOPIC_MIRRORED ||
                   (t->state == MIRROR_TOPIC_NEW && !m->options.is_for_promotion);
    if (!follows) {
        t->settings_due_ms = mirror_now_ms(m) + SETTINGS_INTERVAL_MS;
        t->is_settled = true;
        t->failing_since_ms = 0;
    } else if (t->sides[SOURCE].settings != NULL) {
        t->settings_due_ms = mirror_now_ms(m) + SETTINGS_INTERVAL_MS;
        topic_changes_start(m, t);
    } else if (t->problem == NULL) {
        /* The source may have refused, but a change of the topic's state has cleared that. */
        t->settings_due_ms = MIN(t->settings_due_ms, mirror_now_ms(m) + SETTINGS_RETRY_MS);
    }
    if (t->state == MIRROR_TOPIC_PROMOTED || t->state == MIRROR_TOPIC_ABSENT) {
        topic_changes_set_problem(m, t, NULL);
    }
}

static void take_settings(struct mirror *m, struct topic *t)
{
    const struct mirror_settings *destination = t->sides[DESTINATION].settings;
    bool exists = t->sides[DESTINATION].exists;
    if (exists &&
        (destination == NULL || !uuid_equal(&t->described_id, &t->sides[DESTINATION].id) ||
         (!t->knows_mark && !(t->needs_reports && m->has_read_reports)))) {
        return;
    }
    if (exists) {
        take_cleanup(t);
        t->has_mark =
            mirror_source_parse(mirror_settings_find(destination, MIRROR_SOURCE_SETTING), &t->mark);
        t->was_own |= t->has_mark && is_marked_for_source(m, t);
        t->was_mirrored |= t->was_own;
        if (!t->has_mark && t->state == MIRROR_TOPIC_MIRRORED && !m->options.is_for_promotion) {
            reload_reports(m, t);
            return;
        }
        t->knows_mark = true;
        update_state(m, t);
    }
    follow_source(m, t);
}

static enum step_result apply_settings(struct mirror *m)
{
    HASH_FOREACH(t, m->topics) {
        if (t->is_in_pass) {
            take_settings(m, t);
        }
    }
    return STEP_NEXT;
}

static enum step_result finish_pass(struct mirror *m)
{
    bool knows_all = true;
    HASH_FOREACH(t, m->topics) {
        knows_all &= t->state == MIRROR_TOPIC_ABSENT || t->problem != NULL ||
                     (t->is_settled && t->state != MIRROR_TOPIC_UNKNOWN);
    }
    m->knows_topics |= knows_all;
    return STEP_NEXT;
}

job_step_fn *const mirror_topic_steps[] = {list_topics, read_settings, apply_settings, finish_pass,
                                           NULL};
