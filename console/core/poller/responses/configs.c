/* Applies DescribeConfigs and DescribeLogDirs responses. */

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "console/core/feature.h"
#include "console/core/poller/responses/numbers.h"
#include "console/core/poller/responses/polling.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/poller/responses/tiering.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/state_topics.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/dir_contents.h"

int64_t configs_parse_number(struct wire_str text)
{
    char digits[32];
    char *end = NULL;
    if (text.size <= 0 || (size_t)text.size >= sizeof digits) {
        return MODEL_UNKNOWN;
    }
    memcpy(digits, text.data, (size_t)text.size);
    digits[text.size] = '\0';
    long long value = strtoll(digits, &end, 10);
    return *end == '\0' && value >= 0 ? value : MODEL_UNKNOWN;
}

/* The wire values of Kafka's ConfigEntry.ConfigSource. */
enum { SOURCE_TOPIC = 1, SOURCE_BROKER = 2, SOURCE_CLUSTER = 3, SOURCE_FILE = 4 };
enum { SOURCE_DEFAULT = 5, SOURCE_LOGGER = 6, SOURCE_GROUP = 8 };

static void read_cleanup(struct model *draft, struct model_topic *t,
                         const struct describe_configs_response_config *c)
{
    int id = FIND_INDEX(i, CLEANUP_SETTINGS, wire_str_is(c->name, cleanup_setting_names[i]));
    if (id >= 0 && state_topics_needs_cleanup(draft, t)) {
        t->cleanup[id] = wire_str_dup(&draft->arena, c->value);
        t->inherited_cleanup &= ~(1 << id);
        t->inherited_cleanup |= (c->config_source != SOURCE_TOPIC) << id;
    }
}

static void read_retention(struct model_topic *t,
                           const struct describe_configs_response_result *from)
{
    bool is_only_compacted =
        ARRAY_ANY(c, from->configs.items, from->configs.count,
                  wire_str_is(c->name, cleanup_setting_names[CLEANUP_POLICY]) &&
                      wire_str_is(c->value, "compact"));
    FOR_EACH_ITEM(c, from->configs) {
        bool is_time = wire_str_is(c->name, cleanup_setting_names[CLEANUP_MS]);
        if (is_time || wire_str_is(c->name, cleanup_setting_names[CLEANUP_BYTES])) {
            int64_t limit = configs_parse_number(c->value);
            *(is_time ? &t->retention_ms : &t->retention_bytes) =
                model_known(limit) && !is_only_compacted ? limit : MODEL_NONE;
        }
    }
}

static void read_facts(struct model_topic *t, const struct describe_configs_response_result *from)
{
    FEATURES_EACH(polling, polling) {
        if (polling->read_topic_settings != NULL) {
            polling->read_topic_settings(t, from);
        }
    }
}

void apply_health_configs(struct model *draft, const struct describe_configs_response *r,
                          int64_t now_ms)
{
    enum kafka_error error = KAFKA_NONE;
    FOR_EACH_ITEM(from, r->results) {
        struct model_topic *t = untrusted_find_topic(draft, from->resource_name);
        if (t == NULL || from->error_code == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
            continue; /* The topic was deleted; the next Metadata response will remove it. */
        }
        if (from->error_code != KAFKA_NONE) {
            t->min_insync = is_authorization_error(from->error_code) ? MODEL_DENIED : MODEL_UNKNOWN;
            error = from->error_code;
        } else {
            t->min_insync = MODEL_NONE; /* Redpanda, for one, has no such setting. */
        }
        t->throttled = t->throttled && from->error_code != KAFKA_NONE;
        t->responds_early &= from->error_code != KAFKA_NONE; /* A full list omits the default. */
        read_retention(t, from);
        read_facts(t, from);
        FOR_EACH_ITEM(c, from->configs) {
            read_cleanup(draft, t, c);
            bool is_follower = wire_str_is(c->name, "follower.replication.throttled.replicas");
            if (wire_str_is(c->name, "min.insync.replicas")) {
                t->min_insync = configs_parse_number(c->value);
            } else if (wire_str_is(c->name, "unclean.leader.election.enable")) {
                t->unclean_election = wire_str_is(c->value, "true");
            } else if (wire_str_is(c->name, "acks.one.early.response")) {
                t->responds_early = wire_str_is(c->value, "true");
            } else if (wire_str_is(c->name, "remote.storage.enable")) {
                apply_topic_tiering(t, wire_str_is(c->value, "true"));
            } else if (wire_str_is(c->name, "leader.replication.throttled.replicas") ||
                       is_follower) {
                t->throttled_replicas[is_follower] =
                    c->value.size > 0 ? wire_str_dup(&draft->arena, c->value) : NULL;
                t->throttled = t->throttled || c->value.size > 0;
            }
        }
    }
    apply_part_status(draft, MODEL_CONFIGS, "DescribeConfigs", error, now_ms);
}

/* Parses "ID@HOST:PORT,...". */
static void read_static_voters(struct model *draft, char *list)
{
    struct model_quorum *q = &draft->quorum;
    char *rest = NULL;
    q->nodes = arena_array(&draft->arena, strlen(list) / 2 + 1, sizeof *q->nodes);
    for (char *voter = strtok_r(list, ", ", &rest); voter != NULL;
         voter = strtok_r(NULL, ", ", &rest)) {
        voter[strcspn(voter, "@")] = '\0';
        int64_t id = configs_parse_number(wire_str(voter));
        if (model_known(id) && id <= INT32_MAX) {
            q->nodes[q->node_count++] = (struct model_voter){.node = (int32_t)id,
                                                             .voter = true,
                                                             .end_offset = MODEL_UNKNOWN,
                                                             .last_fetch_ms = MODEL_UNKNOWN,
                                                             .last_caught_ms = MODEL_UNKNOWN};
        }
    }
    model_sort(draft);
}

void apply_static_voters(struct model *draft, const struct describe_configs_response *r)
{
    for (int32_t i = 0; r->results.count > 0 && i < r->results.items[0].configs.count; i++) {
        const struct describe_configs_response_config *c = &r->results.items[0].configs.items[i];
        if (draft->quorum.node_count == 0 && c->value.size > 0 &&
            wire_str_is(c->name, "controller.quorum.voters")) {
            read_static_voters(draft, wire_str_dup(&draft->arena, c->value));
        }
    }
}

static const char *source_name(int8_t source)
{
    static const char *const names[] = {"unknown", "topic",   "broker",         "cluster", "file",
                                        "default", "logging", "client metrics", "group"};
    return source < 0 || (size_t)source >= sizeof names / sizeof *names ? names[0] : names[source];
}

static bool has_suffix(struct wire_str s, const char *end)
{
    int32_t size = (int32_t)strlen(end);
    return s.size >= size && memcmp(s.data + s.size - size, end, (size_t)size) == 0;
}

/* Converts a synonym's value to the config's unit. For retention.ms, log.retention.hours=168
 * becomes 604800000. */
static const char *convert_synonym(struct arena *arena, struct wire_str name,
                                   struct wire_str synonym, struct wire_str text)
{
    int64_t unit_ms = !has_suffix(name, ".ms")          ? 1
                      : has_suffix(synonym, ".hours")   ? 3600000
                      : has_suffix(synonym, ".minutes") ? 60000
                                                        : 1;
    int64_t value = unit_ms == 1 ? MODEL_UNKNOWN : configs_parse_number(text);
    if (!model_known(value) || value > INT64_MAX / unit_ms) {
        return wire_str_dup(arena, text);
    }
    return arena_printf(arena, "%lld", (long long)(value * unit_ms));
}

/* Copies one DescribeConfigs entry. Its synonyms are in precedence order, so the first one from a
 * different source is the value that would apply if the current one were removed. */
static void read_setting(struct arena *arena, struct model_setting *to, bool is_broker,
                         const struct describe_configs_response_config *from)
{
    to->name = wire_str_dup(arena, from->name);
    to->value = from->is_sensitive ? NULL : wire_str_dup(arena, from->value);
    to->source = source_name(from->config_source);
    to->set = is_broker
                  ? from->config_source >= SOURCE_BROKER && from->config_source <= SOURCE_FILE
                  : from->config_source == SOURCE_TOPIC || (from->config_source >= SOURCE_LOGGER &&
                                                            from->config_source <= SOURCE_GROUP);
    to->sensitive = from->is_sensitive;
    to->read_only = from->read_only;
    FOR_EACH(synonym, from->synonyms.items, is_broker ? from->synonyms.count : 0) {
        if (synonym->source == SOURCE_CLUSTER && wire_str_is(synonym->name, to->name)) {
            to->cluster_value = wire_str_dup(arena, synonym->value);
        }
    }
    FOR_EACH_ITEM(synonym, from->synonyms) {
        if (synonym->source != from->config_source) {
            to->fallback = convert_synonym(arena, from->name, synonym->name, synonym->value);
            return;
        }
    }
}

/* Returns the config list of the resource that `key` names, creating it if necessary. */
static struct model_settings *settings_of(struct model *draft, const struct model_settings *key)
{
    struct model_settings *known = model_find_settings_of(draft, key);
    if (known != NULL) {
        return known;
    }
    /* Grow geometrically, because there may be thousands of topics. */
    if (draft->settings_count >= draft->settings_capacity) {
        draft->settings_capacity = 2 * draft->settings_count + 8;
        DRAFT_RESERVE(draft, draft->settings, draft->settings_count, draft->settings_capacity);
    }
    known = &draft->settings[draft->settings_count++];
    *known = *key;
    return known;
}

static void read_resource(struct model *draft, const struct describe_configs_response_result *from,
                          int64_t now_ms)
{
    const char *name = wire_str_dup(&draft->arena, from->resource_name);
    struct model_settings key = {.broker = MODEL_NO_BROKER,
                                 .loggers = from->resource_type == CONFIG_RESOURCE_LOGGERS,
                                 .subscription =
                                     from->resource_type == CONFIG_RESOURCE_SUBSCRIPTION};
    bool is_broker = from->resource_type == CONFIG_RESOURCE_BROKER;
    if (name == NULL) {
        return;
    }
    if (from->resource_type == CONFIG_RESOURCE_TOPIC) {
        key.topic = name;
    } else if (from->resource_type == CONFIG_RESOURCE_GROUP || key.subscription) {
        key.group = name;
    } else if (is_broker || key.loggers) {
        key.broker = (int32_t)strtol(name, NULL, 10);
    } else {
        return;
    }
    read_resource_configs(&draft->arena, from, NULL, now_ms, settings_of(draft, &key));
}

/* DescribeConfigs lists no broker synonyms for these topic configs unless the first of them is
 * set, although the others apply (Kafka 4.4.0, ConfigHelper.createTopicConfigEntry). */
static const struct {
    const char *name;
    const char *synonyms[4]; /* In order of precedence, ended by NULL. */
} unlisted_fallbacks[] = {
    {"flush.ms", {"log.flush.interval.ms", "log.flush.scheduler.interval.ms"}},
    {"retention.ms", {"log.retention.ms", "log.retention.minutes", "log.retention.hours"}},
    {"segment.jitter.ms", {"log.roll.jitter.ms", "log.roll.jitter.hours"}},
    {"segment.ms", {"log.roll.ms", "log.roll.hours"}},
};

static void inherit_fallbacks(struct arena *arena, const struct model_settings *topic,
                              const struct model_settings *broker)
{
    for (size_t i = 0; i < sizeof unlisted_fallbacks / sizeof *unlisted_fallbacks; i++) {
        struct model_setting *s = model_find_setting(topic, unlisted_fallbacks[i].name);
        for (const char *const *name = unlisted_fallbacks[i].synonyms;
             s != NULL && s->set && s->fallback == NULL && *name != NULL; name++) {
            const struct model_setting *from = model_find_setting(broker, *name);
            if (from != NULL && from->value != NULL) {
                s->fallback = convert_synonym(arena, wire_str(s->name), wire_str(*name),
                                              wire_str(from->value));
            }
        }
    }
}

void read_resource_configs(struct arena *arena, const struct describe_configs_response_result *from,
                           const struct model_settings *broker, int64_t now_ms,
                           struct model_settings *s)
{
    bool is_broker = from->resource_type == CONFIG_RESOURCE_BROKER;
    if (from->error_code != KAFKA_NONE) {
        s->error =
            arena_printf(arena, "DescribeConfigs %s: %s", wire_str_dup(arena, from->resource_name),
                         kafka_error_name(from->error_code));
        return;
    }
    int32_t count = MAX(from->configs.count, 0);
    s->error = NULL;
    s->read_ms = now_ms;
    s->settings = arena_array(arena, (size_t)count + 1, sizeof *s->settings);
    s->count = 0;
    for (int32_t i = 0; i < count; i++) {
        if (from->configs.items[i].name.size > 0) {
            read_setting(arena, &s->settings[s->count++], is_broker, &from->configs.items[i]);
        }
    }
    model_sort_settings(s);
    if (broker != NULL) {
        inherit_fallbacks(arena, s, broker);
    }
}

/* Takes the fallbacks that the topics lack from the broker whose configs were read last. */
static void complete_fallbacks(struct model *draft)
{
    const struct model_settings *broker = NULL;
    FOR_EACH(s, draft->settings, draft->settings_count) {
        if (s->broker != MODEL_NO_BROKER && !s->loggers && s->count > 0 &&
            (broker == NULL || s->read_ms > broker->read_ms)) {
            broker = s;
        }
    }
    for (int i = 0; broker != NULL && i < draft->settings_count; i++) {
        if (draft->settings[i].topic != NULL) {
            inherit_fallbacks(&draft->arena, &draft->settings[i], broker);
        }
    }
}

void apply_inherited_configs(struct model *draft, const struct describe_configs_response *r,
                             int64_t now_ms)
{
    for (int32_t i = 0; i < r->results.count; i++) {
        if (r->results.items[i].error_code == KAFKA_NONE) {
            read_resource(draft, &r->results.items[i], now_ms);
        }
    }
    complete_fallbacks(draft);
}

void apply_all_configs(struct model *draft, const struct describe_configs_response *r,
                       int64_t now_ms)
{
    enum kafka_error error = KAFKA_NONE;
    FOR_EACH_ITEM(from, r->results) {
        read_resource(draft, from, now_ms);
        error = from->error_code != KAFKA_NONE ? from->error_code : error;
    }
    complete_fallbacks(draft);
    apply_part_status(draft, MODEL_SETTINGS, "DescribeConfigs", error, now_ms);
}

void apply_topic_overrides(struct model *draft, const struct describe_configs_response *r,
                           int64_t now_ms)
{
    FOR_EACH_ITEM(from, r->results) {
        struct model_topic *t = untrusted_find_topic(draft, from->resource_name);
        if (t == NULL || from->error_code != KAFKA_NONE) {
            continue;
        }
        size_t count = ARRAY_SUM(size_t, config, from->configs.items, from->configs.count,
                                 config->config_source == SOURCE_TOPIC);
        struct model_settings *s = t->overrides = arena_alloc(&draft->arena, sizeof *s);
        *s = (struct model_settings){
            .broker = MODEL_NO_BROKER,
            .read_ms = now_ms,
            .settings = arena_array(&draft->arena, count + 1, sizeof *s->settings)};
        FOR_EACH_ITEM(c, from->configs) {
            if (c->config_source == SOURCE_TOPIC && c->name.size > 0) {
                read_setting(&draft->arena, &s->settings[s->count++], false, c);
            }
        }
        model_sort_settings(s);
    }
}

static void summarize_dir(struct model *draft, struct model_dir *to,
                          const struct describe_log_dirs_response_result *dir)
{
    bool read = dir->error_code == KAFKA_NONE;
    to->path = text_or(wire_str_dup(&draft->arena, dir->log_dir), "");
    to->error = read ? NULL : kafka_error_name(dir->error_code);
    to->cordoned = dir->is_cordoned;
    to->total_bytes = model_or_unknown(dir->total_bytes);
    to->usable_bytes = model_or_unknown(dir->usable_bytes);
    to->size_bytes = to->replicas = to->future = read ? 0 : MODEL_UNKNOWN;
    for (int32_t i = 0; read && i < dir->topics.count; i++) {
        FOR_EACH_ITEM(p, dir->topics.items[i].partitions) {
            to->replicas++;
            to->future += p->is_future_key;
            to->size_bytes = model_sum(to->size_bytes, model_or_unknown(p->partition_size));
        }
    }
}

static struct log_conflicts read_conflicts(struct model *draft,
                                           const struct describe_log_dirs_response_integrity *from)
{
    if (from->conflict_count <= 0) {
        return (struct log_conflicts){0};
    }
    int64_t first_offset = MAX(from->conflict_first_offset, 0);
    return (struct log_conflicts){
        .count = from->conflict_count,
        .topic = text_or(wire_str_dup(&draft->arena, from->conflict_topic), ""),
        .partition = from->conflict_partition,
        .first_offset = first_offset,
        .next_offset = MAX(from->conflict_next_offset, first_offset)};
}

static struct dir_integrity *read_integrity(struct model *draft, int32_t broker,
                                            const struct describe_log_dirs_response_integrity *from)
{
    struct dir_integrity *to = fields_new(&draft->arena, &integrity_fields, 1);
    to->unlisted_count = model_or_unknown(from->unlisted_count);
    to->scrub_enabled = from->scrub_enabled;
    to->scrub_checked_bytes = model_or_unknown(from->scrub_checked_bytes);
    to->scrub_total_bytes = model_or_unknown(from->scrub_total_bytes);
    to->scrub_completed_ms = MAX(from->scrub_completed_ms, 0);
    to->conflicts = read_conflicts(draft, from);
    to->ranges =
        arena_array(&draft->arena, (size_t)from->damaged_ranges.count + 1, sizeof *to->ranges);
    FOR_EACH_ITEM(r, from->damaged_ranges) {
        int64_t first_offset = MAX(r->first_offset, 0);
        /* A state from a newer broker must neither pass as harmless nor invite a skip. */
        bool is_known_state = r->state >= 0 && r->state < DAMAGE_STATES;
        to->ranges[to->range_count++] = (struct damaged_range){
            .topic = text_or(wire_str_dup(&draft->arena, r->topic), ""),
            .partition = r->partition,
            .broker = broker,
            .state = is_known_state ? (enum damage_state)r->state : DAMAGE_SOURCE_UNAVAILABLE,
            .first_offset = first_offset,
            .next_offset = MAX(r->next_offset, first_offset),
            .segment_offset = r->segment_offset,
            .size_bytes = model_or_unknown(r->size_bytes),
            .found_ms = model_or_unknown(r->found_ms)};
    }
    return to;
}

/* `dir_number` is 0 if the response does not list all directories. */
static void read_replica_sizes(struct model *draft, int32_t broker, int dir_number,
                               const struct describe_log_dirs_response_result *dir, int64_t now_ms)
{
    FOR_EACH_ITEM(t, dir->topics) {
        const struct model_topic *topic = untrusted_find_topic(draft, t->name);
        FOR_EACH(from, t->partitions.items, topic == NULL ? 0 : t->partitions.count) {
            struct model_partition *p = model_partition_of(topic, from->partition_index);
            struct model_replica *replica = p == NULL ? NULL : model_find_replica(p, broker);
            if (replica != NULL && from->partition_size >= 0 && !from->is_future_key) {
                replica->size_bytes = from->partition_size;
                if (dir_number > 0 && dir_number <= BROKER_MAX_DIRS) {
                    replica->dir_number = (uint8_t)dir_number;
                }
                if (replica->adding) {
                    model_set_replica_progress(draft, replica)->size_ms = now_ms;
                }
            }
        }
    }
}

void apply_log_dirs(struct model *draft, int32_t broker, const struct describe_log_dirs_response *r,
                    int64_t now_ms)
{
    struct model_broker *b = model_find_broker(draft, broker);
    if (b == NULL) {
        return;
    }
    bool denied = is_authorization_error(r->error_code);
    b->total_bytes = denied ? MODEL_DENIED : MODEL_UNKNOWN;
    b->usable_bytes = denied ? MODEL_DENIED : MODEL_UNKNOWN;
    b->size_bytes = denied ? MODEL_DENIED : r->error_code == KAFKA_NONE ? 0 : MODEL_UNKNOWN;
    b->dirs = fields_new(&draft->arena, &dir_fields, MAX(r->results.count, 1));
    b->dir_count = 0;
    b->dirs_read_ms = now_ms;
    FOR_EACH(from, r->results.items, r->error_code == KAFKA_NONE ? r->results.count : 0) {
        struct model_dir *d = &b->dirs[b->dir_count++];
        summarize_dir(draft, d, from);
        b->size_bytes = model_sum(b->size_bytes, d->size_bytes);
        if (from->integrity != NULL) {
            d->integrity = read_integrity(draft, broker, from->integrity);
        }
        if (from->error_code == KAFKA_NONE) {
            apply_dir_numbers(draft, d, from->numbers);
            read_replica_sizes(draft, broker, b->dir_count, from, now_ms);
        }
    }
    if (!denied) {
        model_broker_sum_disks(b);
    }
    apply_part_status(draft, MODEL_LOG_DIRS, "DescribeLogDirs", r->error_code, now_ms);
}

void apply_dir_contents(struct model *draft, int32_t broker,
                        const struct describe_log_dirs_response *r)
{
    const struct model_broker *b = model_find_broker(draft, broker);
    for (int i = 0; b != NULL && i < b->dir_count; i++) {
        struct model_dir *d = &b->dirs[i];
        d->contents = arena_array(&draft->arena, (d->error == NULL ? (size_t)d->replicas : 0) + 1,
                                  sizeof *d->contents);
        FOR_EACH(t, r->results.items[i].topics.items,
                 d->error == NULL ? r->results.items[i].topics.count : 0) {
            const char *name = wire_str_dup(&draft->arena, t->name);
            FOR_EACH(p, t->partitions.items, name == NULL ? 0 : t->partitions.count) {
                d->contents[d->content_count++] = (struct model_dir_replica){
                    name, p->partition_index, p->is_future_key, model_or_unknown(p->partition_size),
                    model_or_unknown(p->offset_lag)};
            }
        }
        dir_contents_sort(d);
    }
}

void apply_replica_sizes(struct model *draft, int32_t broker,
                         const struct describe_log_dirs_response *r, int64_t now_ms)
{
    FOR_EACH_ITEM(dir, r->results) {
        read_replica_sizes(draft, broker, 0, dir, now_ms);
    }
}
