/* Polls configs, log directories and set-aside items. In a large cluster they are requested less
 * often than metadata and offsets. */
#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/state_topic.h"
#include "console/base/clock.h"
#include "console/client/admin_client.h"
#include "console/core/feature.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/set_aside.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/storage/dir_contents.h"

enum { TOPICS_PER_REQUEST = 500 };

static void on_configs(struct call *c, const void *response)
{
    const struct describe_configs_request *request = c->request;
    apply_health_configs(c->poll->draft, response, clock_ms());
    if (request->resources.items[0].configuration_keys.count < 0) {
        apply_topic_overrides(c->poll->draft, response, clock_ms());
    }
    poll_keep_error(c);
}

static void send_configs(struct poll *p, int first, int count)
{
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_CONFIGS, MODEL_CONFIGS, on_configs);
    struct describe_configs_request *r = c->request;
    struct wire_str names[] = {wire_str("min.insync.replicas"),
                               wire_str("leader.replication.throttled.replicas"),
                               wire_str("follower.replication.throttled.replicas"),
                               wire_str("unclean.leader.election.enable"),
                               wire_str("acks.one.early.response"),
                               wire_str("remote.storage.enable"),
                               wire_str(cleanup_setting_names[CLEANUP_POLICY]),
                               wire_str(cleanup_setting_names[CLEANUP_MS]),
                               wire_str(cleanup_setting_names[CLEANUP_BYTES])};
    LOCAL_BYTES(all);
    bytes_append(&all, names, sizeof names);
    FEATURES_EACH(polling, polling) {
        for (const char *const *key = polling->topic_settings; key != NULL && *key != NULL; key++) {
            struct wire_str name = wire_str(*key);
            bytes_append(&all, &name, sizeof name);
        }
    }
    struct wire_str *keys = arena_dup(&c->arena, all.data, all.size);
    int32_t key_count = (int32_t)(all.size / sizeof *keys);
    r->include_own_settings = p->scope.topic_settings;
    ITEMS_NEW(&c->arena, r->resources, count);
    for (int i = 0; i < count; i++) {
        const char *name = arena_strdup(&c->arena, p->draft->topics[first + i].name);
        r->resources.items[i].resource_type = CONFIG_RESOURCE_TOPIC;
        r->resources.items[i].resource_name = wire_str(name);
        r->resources.items[i].configuration_keys.items = keys;
        r->resources.items[i].configuration_keys.count = p->scope.topic_settings ? -1 : key_count;
    }
    poll_call_send(c, 1);
}

static bool is_due(struct poll *p, uint64_t *read_ms, uint64_t every_ms)
{
    uint64_t now = uv_now(p->loop);
    if (*read_ms != 0 && now - *read_ms < every_ms) {
        return false;
    }
    *read_ms = now == 0 ? 1 : now;
    return true;
}

/* Returns the interval for a category whose cost grows with the cluster, up to `limit_ms`. */
static uint64_t scaled_interval_ms(const struct poll *p, enum model_part_id part, uint64_t limit_ms)
{
    if (p->on_demand || (p->is_refresh && p->scope.restart_safety)) {
        return 0;
    }
    if (poll_is_unchanged(p, part)) {
        return POLL_UNCHANGED_EVERY_MS;
    }
    uint64_t interval_ms = limit_ms * (uint64_t)poll_partition_count(p) / POLL_LARGE_PARTITIONS;
    /* After a failure, retry soon so that the error does not outlive its cause. */
    limit_ms = p->draft->parts[part].state == MODEL_FAILED ? POLL_CLUSTER_MS : limit_ms;
    /* A small cluster is read in every poll. */
    enum { NEGLIGIBLE_MS = 250 };
    return interval_ms < NEGLIGIBLE_MS ? 0 : MIN(interval_ms, limit_ms);
}

void poll_request_configs(struct poll *p)
{
    int topics = p->draft->topic_count;
    bool unread =
        ARRAY_ANY(t, p->draft->topics, topics, t->min_insync == MODEL_UNKNOWN && t->error == NULL);
    /* Fetch the topic configs ahead of schedule if some topic's min.insync.replicas is still
     * unknown. Do so on an explicit refresh too, because the operator may be about to change a
     * config. */
    bool now = unread || (p->is_refresh && poll_part_in_scope(p, MODEL_SETTINGS));
    /* A replication throttle consists of broker configs and topic configs. While broker configs are
     * being polled, poll the topic configs equally often to keep the two consistent. */
    uint64_t every_ms = p->scope.broker_settings ? POLL_SETTINGS_EVERY_MS : POLL_CONFIGS_EVERY_MS;
    if (!is_due(p, &p->configs_read_ms, now ? 0 : scaled_interval_ms(p, MODEL_CONFIGS, every_ms))) {
        return;
    }
    p->statistics.changed_parts &= ~(1u << MODEL_CONFIGS);
    for (int i = 0; i < topics; i += TOPICS_PER_REQUEST) {
        send_configs(p, i, MIN(topics - i, TOPICS_PER_REQUEST));
    }
}

static void on_settings(struct call *c, const void *response)
{
    apply_all_configs(c->poll->draft, response, clock_ms());
    poll_keep_error(c);
}

static struct call *new_settings(struct poll *p, int32_t broker)
{
    struct call *c = poll_call_new(p, broker, WIRE_DESCRIBE_CONFIGS, MODEL_SETTINGS, on_settings);
    struct describe_configs_request *r = c->request;
    r->include_synonyms = r->include_own_settings = true;
    return c;
}

/* Returns `c`. */
static struct call *add_resource(struct call *c, int8_t type, const char *name)
{
    struct describe_configs_request *r = c->request;
    struct describe_configs_request_resource *to = PUSH_ITEM(&c->arena, r->resources);
    to->resource_type = type;
    to->resource_name = wire_str(arena_strdup(&c->arena, name));
    to->configuration_keys.count = -1; /* A null array requests all entries. */
    return c;
}

/* Requests all configs or log levels of a broker from that broker. */
static void send_broker_settings(struct poll *p, int32_t broker, int8_t type)
{
    poll_call_send(add_resource(new_settings(p, broker), type, TEXT_NUMBER(broker)), 1);
}

void poll_request_broker_configs(struct poll *p, int32_t broker,
                                 void (*handler)(struct call *c, const void *response))
{
    struct call *c = new_settings(p, broker);
    c->handler = handler;
    c->optional = true;
    poll_call_send(add_resource(c, CONFIG_RESOURCE_BROKER, TEXT_NUMBER(broker)), 1);
}

static void on_inherited_settings(struct call *c, const void *response)
{
    apply_inherited_configs(c->poll->draft, response, clock_ms());
}

/* Requests the configs of one broker, from which the topics inherit theirs. */
static void send_inherited_settings(struct poll *p)
{
    for (int i = 0; i < p->draft->broker_count; i++) {
        int32_t id = p->draft->brokers[i].id;
        if (model_broker_responds(p->draft, id) && !poll_has_overdue_call(p, id)) {
            poll_request_broker_configs(p, id, on_inherited_settings);
            return;
        }
    }
}

static bool wants_topic_settings(const struct poll *p, const struct model_topic *t)
{
    return ARRAY_ANY(setting, p->scope.settings, p->scope.setting_count,
                     model_topic_matches(t, setting->name));
}

static void send_topic_settings(struct poll *p)
{
    struct call *c = NULL;
    for (int i = 0, count = 0; i < p->draft->topic_count && count < POLL_MAX_TOPIC_SETTINGS; i++) {
        if (!wants_topic_settings(p, &p->draft->topics[i])) {
            continue;
        }
        c = c != NULL ? c : new_settings(p, ANY_BROKER);
        add_resource(c, CONFIG_RESOURCE_TOPIC, p->draft->topics[i].name);
        if (++count % TOPICS_PER_REQUEST == 0) {
            poll_call_send(c, 1);
            c = NULL;
        }
    }
    if (c != NULL) {
        poll_call_send(c, 1);
    }
}

/* Requests the configs of a group or a subscription, or the log levels of a broker. */
static void send_other_settings(struct poll *p, const struct poll_name *n)
{
    if (n->number < 0) {
        poll_call_send(add_resource(new_settings(p, ANY_BROKER), (int8_t)-n->number, n->name), 1);
    } else {
        send_broker_settings(p, (int32_t)n->number, CONFIG_RESOURCE_LOGGERS);
    }
}

static void on_features(struct call *c, const void *response)
{
    const struct api_versions_response *r = response;
    if (r->error_code == KAFKA_NONE) {
        apply_features(c->poll->draft, r, c->sent_ms);
    }
    apply_part_status(c->poll->draft, MODEL_SETTINGS, "ApiVersions", r->error_code, clock_ms());
}

static void send_features(struct poll *p)
{
    struct call *c = poll_call_new(p, ANY_BROKER, WIRE_API_VERSIONS, MODEL_SETTINGS, on_features);
    *(struct api_versions_request *)c->request = poll_versions_request();
    poll_call_send(c, 3);
}

void poll_request_settings(struct poll *p)
{
    int topics = 0;
    for (int i = 0; i < p->scope.other_setting_count; i++) {
        send_other_settings(p, &p->scope.other_settings[i]);
    }
    if (p->scope.features) {
        send_features(p);
    }
    if (!is_due(p, &p->settings_read_ms, p->is_refresh ? 0 : POLL_SETTINGS_EVERY_MS)) {
        return;
    }
    FOR_EACH(n, p->scope.settings, p->scope.setting_count) {
        topics += n->name[0] != '\0';
        if (n->name[0] == '\0') {
            send_broker_settings(p, (int32_t)n->number, CONFIG_RESOURCE_BROKER);
        }
    }
    if (topics > 0) {
        send_inherited_settings(p);
        send_topic_settings(p);
    }
    for (int i = 0; p->scope.broker_settings && i < p->draft->broker_count; i++) {
        if (poll_can_call(p, p->draft->brokers[i].id)) {
            send_broker_settings(p, p->draft->brokers[i].id, CONFIG_RESOURCE_BROKER);
        }
    }
}

static bool wants_dir_contents(const struct poll *p, int32_t broker)
{
    return p->scope.all_dir_contents ||
           ARRAY_CONTAINS(p->scope.dir_contents, p->scope.dir_contents_count, broker);
}

bool poll_watches_log_dirs(const struct poll *p, int32_t broker)
{
    return p->scope.current_damage || wants_dir_contents(p, broker);
}

static void on_log_dirs(struct call *c, const void *response)
{
    apply_log_dirs(c->poll->draft, c->broker, response, clock_ms());
    if (wants_dir_contents(c->poll, c->broker)) {
        apply_dir_contents(c->poll->draft, c->broker, response);
    }
    poll_keep_error(c);
}

/* Limits the request to the partitions that the snapshot has. */
static void name_partitions(struct call *c)
{
    struct describe_log_dirs_request *r = c->request;
    r->topics.count = 0;
    FOR_EACH(t, c->poll->draft->topics, c->poll->draft->topic_count) {
        struct describe_log_dirs_request_topic *named = PUSH_ITEM(&c->arena, r->topics);
        named->topic = wire_str(arena_strdup(&c->arena, t->name));
        FOR_EACH(partition, t->partitions, t->partition_count) {
            *PUSH_ITEM(&c->arena, named->partitions) = partition->partition;
        }
    }
}

void poll_request_log_dirs(struct poll *p)
{
    bool due = is_due(p, &p->log_dirs_read_ms,
                      scaled_interval_ms(p, MODEL_LOG_DIRS, POLL_LOG_DIRS_EVERY_MS));
    if (due) {
        p->statistics.changed_parts &= ~(1u << MODEL_LOG_DIRS);
        p->log_dirs_round = p->round;
    }
    FOR_EACH(b, p->draft->brokers, p->draft->broker_count) {
        int32_t id = b->id;
        /* DescribeLogDirs also shows whether the broker is reachable, so send it ahead of schedule
         * if the broker may be down. */
        bool maybe_down =
            b->unresponsive_since_ms != 0 || !admin_client_is_connected(p->client, id);
        enum { CONTENTS_EVERY_MS = 1000 };
        bool is_old = clock_ms() - b->dirs_read_ms >= CONTENTS_EVERY_MS;
        bool watched = (wants_dir_contents(p, id) && (!dir_contents_known(b) || is_old)) ||
                       (p->scope.current_damage && is_old);
        if (b->alive && (due || maybe_down || watched) && !poll_has_overdue_call(p, id)) {
            struct call *c =
                poll_call_new(p, id, WIRE_DESCRIBE_LOG_DIRS, MODEL_LOG_DIRS, on_log_dirs);
            struct describe_log_dirs_request *r = c->request;
            r->topics.count = -1; /* A null array requests all entries. */
            if (poll_only_topic(p) != NULL) {
                name_partitions(c);
            }
            r->include_integrity = true;
            poll_call_send(c, 1);
        }
    }
}

enum { SET_ASIDE_MAX_PAGES = 10, SET_ASIDE_EVERY_POLLS = 15 };

static void request_set_aside(struct poll *p, int32_t broker, struct wire_str cursor);

/* Returns NULL if the broker has left the cluster. */
static struct set_aside_report *report_of(const struct call *c)
{
    struct model_broker *b = model_find_broker(c->poll->draft, c->broker);
    if (b != NULL && b->set_aside == NULL) {
        b->set_aside = arena_alloc(&c->poll->draft->arena, sizeof *b->set_aside);
    }
    return b != NULL ? b->set_aside : NULL;
}

/* The tallies stay, so that a failure does not clear a warning. */
static void fail_report(const struct call *c, const char *error)
{
    struct set_aside_report *r = report_of(c);
    if (r != NULL) {
        *r = (struct set_aside_report){.unexplained = r->unexplained,
                                       .kept = r->kept,
                                       .requested_ms = c->sent_ms,
                                       .error = arena_strdup(&c->poll->draft->arena, error)};
    }
    /* Each broker's report has its own error. */
    apply_part_status(c->poll->draft, MODEL_SET_ASIDE, c->api->name, KAFKA_NONE, clock_ms());
}

static void on_set_aside_failed(struct call *c, enum err error)
{
    fail_report(c, error == ERR_UNSUPPORTED ? "lacks this feature, as Apache Kafka does"
                                            : "did not answer DescribeSetAside");
}

/* A page that arrives after its stage is not continued; the next poll starts again. */
static void on_set_aside(struct call *c, const void *response)
{
    const struct describe_set_aside_request *request = c->request;
    const struct describe_set_aside_response *page = response;
    struct set_aside_report *r = report_of(c);
    if (r == NULL || page->error_code != KAFKA_NONE) {
        fail_report(
            c, TEXT_FORMAT("refused DescribeSetAside: %s", kafka_error_name(page->error_code)));
        return;
    }
    apply_part_status(c->poll->draft, MODEL_SET_ASIDE, c->api->name, KAFKA_NONE, clock_ms());
    if (request->cursor.size == 0) {
        *r = (struct set_aside_report){.requested_ms = c->sent_ms, .is_measured = true};
    }
    apply_set_aside_page(c->poll->draft, c->broker, r, page);
    if (!r->is_truncated || r->page_count == SET_ASIDE_MAX_PAGES) {
        r->is_listed = !request->totals_only;
    } else if (poll_call_is_current(c)) {
        poll_extend_stage(c->poll);
        request_set_aside(c->poll, c->broker, page->next_cursor);
    }
}

static bool needs_items(const struct poll *p)
{
    return poll_part_in_scope(p, MODEL_SET_ASIDE) || p->set_aside_round == p->round;
}

static void request_set_aside(struct poll *p, int32_t broker, struct wire_str cursor)
{
    struct call *c =
        poll_call_new(p, broker, WIRE_DESCRIBE_SET_ASIDE, MODEL_SET_ASIDE, on_set_aside);
    struct describe_set_aside_request *request = c->request;
    request->totals_only = !needs_items(p);
    request->cursor = wire_str(wire_str_dup(&c->arena, cursor));
    c->optional = true;
    c->failed = on_set_aside_failed;
    poll_call_send(c, 0);
}

void poll_request_set_aside(struct poll *p)
{
    bool checks_health = (p->scope.parts & MODEL_HEALTH_PARTS) == MODEL_HEALTH_PARTS;
    FOR_EACH(b, p->draft->brokers, p->draft->broker_count) {
        const struct set_aside_report *r = set_aside_report_of(b);
        bool is_due = p->round % SET_ASIDE_EVERY_POLLS == 0 || p->on_demand ||
                      r->unexplained.count > 0 || (!r->is_measured && r->error == NULL);
        if ((needs_items(p) || (is_due && checks_health && b->reports_statistics)) &&
            poll_can_call(p, b->id)) {
            request_set_aside(p, b->id, wire_str(""));
        }
    }
}
