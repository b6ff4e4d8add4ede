/* Resolves a topic's effective settings. A topic-level override takes precedence over the
 * corresponding broker setting, which takes precedence over the built-in default. */
#include "broker/config/config_internal.h"
#include "broker/config/cordoned_dirs.h"
#include "broker/config/memory_plan.h"

enum { MS_PER_MINUTE = 60 * 1000, MS_PER_HOUR = 60 * MS_PER_MINUTE };

/* Maps each topic setting to the broker settings that provide its default, sorted by the topic
 * setting's name. Source: Kafka's ServerTopicConfigSynonyms. */
static const struct {
    const char *topic;
    struct topic_synonym broker[TOPIC_SYNONYMS_MAX + 1];
} SYNONYMS[] = {
    {"cleanup.policy", {{"log.cleanup.policy", 1}}},
    {"compression.gzip.level", {{"compression.gzip.level", 1}}},
    {"compression.lz4.level", {{"compression.lz4.level", 1}}},
    {"compression.type", {{"compression.type", 1}}},
    {"compression.zstd.level", {{"compression.zstd.level", 1}}},
    {"delete.retention.ms", {{"log.cleaner.delete.retention.ms", 1}}},
    {"deleted.topic.retention.ms", {{"deleted.topic.retention.ms", 1}}},
    {"file.delete.delay.ms", {{"log.segment.delete.delay.ms", 1}}},
    {"flush.messages", {{"log.flush.interval.messages", 1}}},
    {"flush.ms", {{"log.flush.interval.ms", 1}, {"log.flush.scheduler.interval.ms", 1}}},
    {"index.interval.bytes", {{"log.index.interval.bytes", 1}}},
    {"local.retention.bytes", {{"log.local.retention.bytes", 1}}},
    {"local.retention.ms", {{"log.local.retention.ms", 1}}},
    {"max.compaction.lag.ms", {{"log.cleaner.max.compaction.lag.ms", 1}}},
    {"max.decompressed.message.bytes", {{"max.decompressed.message.bytes", 1}}},
    {"max.message.bytes", {{"message.max.bytes", 1}}},
    {"message.timestamp.after.max.ms", {{"log.message.timestamp.after.max.ms", 1}}},
    {"message.timestamp.before.max.ms", {{"log.message.timestamp.before.max.ms", 1}}},
    {"message.timestamp.type", {{"log.message.timestamp.type", 1}}},
    {"min.cleanable.dirty.ratio", {{"log.cleaner.min.cleanable.ratio", 1}}},
    {"min.compaction.lag.ms", {{"log.cleaner.min.compaction.lag.ms", 1}}},
    {"min.insync.replicas", {{"min.insync.replicas", 1}}},
    {"preallocate", {{"log.preallocate", 1}}},
    {"remote.backup.history.ms", {{"remote.backup.history.ms", 1}}},
    {"remote.backup.target.ms", {{"remote.backup.target.ms", 1}}},
    {"remote.copy.lag.bytes", {{"log.remote.copy.lag.bytes", 1}}},
    {"remote.copy.lag.ms", {{"log.remote.copy.lag.ms", 1}}},
    {"retention.bytes", {{"log.retention.bytes", 1}}},
    {"retention.ms",
     {{"log.retention.ms", 1},
      {"log.retention.minutes", MS_PER_MINUTE},
      {"log.retention.hours", MS_PER_HOUR}}},
    {"segment.bytes", {{"log.segment.bytes", 1}}},
    {"segment.index.bytes", {{"log.index.size.max.bytes", 1}}},
    {"segment.jitter.ms", {{"log.roll.jitter.ms", 1}, {"log.roll.jitter.hours", MS_PER_HOUR}}},
    {"segment.ms", {{"log.roll.ms", 1}, {"log.roll.hours", MS_PER_HOUR}}},
    {"unclean.leader.election.enable", {{"unclean.leader.election.enable", 1}}},
};

const struct topic_synonym *topic_synonyms(const char *name)
{
    int at = FIND_INDEX(i, ARRAY_LENGTH(SYNONYMS), strcmp(SYNONYMS[i].topic, name) == 0);
    return at >= 0 ? SYNONYMS[at].broker : NULL;
}

const struct topic_synonym *broker_synonyms(const char *name)
{
    for (size_t i = 0; i < ARRAY_LENGTH(SYNONYMS); i++) {
        for (const struct topic_synonym *s = SYNONYMS[i].broker; s->name != NULL; s++) {
            if (strcmp(s->name, name) == 0) {
                return s;
            }
        }
    }
    return NULL;
}

/* Returns a broker setting's value as a newly allocated string, converted to the unit of the
 * corresponding topic setting. Any negative retention time becomes -1 (unlimited). */
static char *synonym_text(const struct broker_settings *bs, const struct topic_synonym *synonym)
{
    if (synonym->scale != 1 || strcmp(synonym->name, "log.retention.ms") == 0) {
        int64_t value = settings_long(bs->values, synonym->name);
        char text[24];
        snprintf(text, sizeof text, "%" PRId64, value < 0 ? -1 : value * synonym->scale);
        return mem_strdup(text);
    }
    struct setting_info info;
    bool found = settings_info_of(bs->values, synonym->name, &info);
    ASSERT(found && info.effective_text != NULL);
    return mem_strdup(info.effective_text);
}

void broker_settings_refresh(struct broker_settings *bs)
{
    memory_plan_refresh(bs);
    cordoned_dirs_refresh(bs);
    topic_defaults_free(bs);
    size_t count = settings_table_count(bs->topic_table);
    bs->topic_defaults = mem_array(count, sizeof *bs->topic_defaults);
    for (size_t i = 0; i < count; i++) {
        const struct setting_def *def = settings_table_at(bs->topic_table, i);
        const struct topic_synonym *synonym = topic_synonyms(def->name);
        while (synonym != NULL && synonym->name != NULL &&
               !settings_has_value(bs->values, synonym->name)) {
            synonym++;
        }
        if (synonym != NULL && synonym->name != NULL) {
            bs->topic_defaults[i] = synonym_text(bs, synonym);
        } else if (def->default_text != NULL) {
            bs->topic_defaults[i] = mem_strdup(def->default_text);
        }
    }
}

void topic_defaults_free(struct broker_settings *bs)
{
    for (size_t i = 0; bs->topic_defaults != NULL && i < settings_table_count(bs->topic_table);
         i++) {
        mem_free(bs->topic_defaults[i]);
    }
    MEM_FREE_AND_NULL(bs->topic_defaults);
}

struct resolving {
    const struct broker_settings *bs;
    config_override_of override_of;
    void *ctx;
};

/* Other software may have stored an override that this release cannot read. The default could then
 * delete what the override keeps, so these values apply instead. */
static const struct {
    const char *name;
    const char *text;
} KEEPING_VALUES[] = {{"cleanup.policy", ""},
                      {"delete.retention.ms", "4611686018427387903"},
                      {"min.compaction.lag.ms", "4611686018427387903"},
                      {"remote.storage.enable", "true"},
                      {"retention.bytes", "-1"},
                      {"retention.ms", "-1"}};

/* Returns the effective value of topic setting `name`, or a zeroed struct if it has no value. The
 * caller frees the result with setting_value_free(). */
static struct setting_value resolve(const struct resolving *r, const char *name,
                                    enum setting_type type)
{
    size_t index;
    bool found = settings_table_index_of(r->bs->topic_table, name, &index);
    ASSERT(found);
    const struct setting_def *def = settings_table_at(r->bs->topic_table, index);
    ASSERT(def->type == type);
    struct setting_value value;
    const char *own = r->override_of != NULL ? r->override_of(r->ctx, name) : NULL;
    if (own != NULL && setting_parse(def, own, &value, NULL) == ERR_NONE) {
        return value;
    }
    int keeping = own == NULL ? -1
                              : FIND_INDEX(i, ARRAY_LENGTH(KEEPING_VALUES),
                                           strcmp(KEEPING_VALUES[i].name, name) == 0);
    if (keeping >= 0) {
        enum err error = setting_parse(def, KEEPING_VALUES[keeping].text, &value, NULL);
        ASSERT(error == ERR_NONE);
        return value;
    }
    if (r->bs->topic_defaults[index] == NULL) {
        return (struct setting_value){0};
    }
    if (setting_parse(def, r->bs->topic_defaults[index], &value, NULL) != ERR_NONE) {
        enum err error = setting_parse(def, def->default_text, &value, NULL);
        ASSERT(error == ERR_NONE);
    }
    return value;
}

static int64_t long_of(const struct resolving *r, const char *name)
{
    return resolve(r, name, SETTING_LONG).number;
}

static int32_t int_of(const struct resolving *r, const char *name)
{
    return (int32_t)resolve(r, name, SETTING_INT).number;
}

static void resolve_choices(const struct resolving *r, struct topic_settings *out)
{
    struct setting_value policy = resolve(r, "cleanup.policy", SETTING_LIST);
    for (size_t i = 0; i < policy.list.count; i++) {
        out->cleanup_delete |= strcmp(policy.list.items[i], "delete") == 0;
        out->cleanup_compact |= strcmp(policy.list.items[i], "compact") == 0;
    }
    setting_value_free(&policy);
    struct setting_value type = resolve(r, "message.timestamp.type", SETTING_STRING);
    out->log_append_time = strcmp(type.string, "LogAppendTime") == 0;
    setting_value_free(&type);
}

static enum topic_compression resolve_compression(const struct resolving *r)
{
    static const char *const CODECS[] = {"uncompressed", "gzip", "snappy", "lz4", "zstd"};
    struct setting_value type = resolve(r, "compression.type", SETTING_STRING);
    int codec = FIND_INDEX(i, ARRAY_LENGTH(CODECS), strcmp(type.string, CODECS[i]) == 0);
    setting_value_free(&type);
    return codec >= 0 ? (enum topic_compression)codec : TOPIC_COMPRESSION_PRODUCER;
}

struct topic_settings topic_settings_resolve(const struct broker_settings *bs,
                                             config_override_of override_of, void *ctx)
{
    const struct resolving r = {.bs = bs, .override_of = override_of, .ctx = ctx};
    struct topic_settings out = {
        .compression_type = resolve_compression(&r),
        .compression_gzip_level = int_of(&r, "compression.gzip.level"),
        .compression_lz4_level = int_of(&r, "compression.lz4.level"),
        .compression_zstd_level = int_of(&r, "compression.zstd.level"),
        .delete_retention_ms = long_of(&r, "delete.retention.ms"),
        .file_delete_delay_ms = long_of(&r, "file.delete.delay.ms"),
        .flush_messages = long_of(&r, "flush.messages"),
        .flush_ms = long_of(&r, "flush.ms"),
        .index_interval_bytes = int_of(&r, "index.interval.bytes"),
        .max_compaction_lag_ms = long_of(&r, "max.compaction.lag.ms"),
        .max_decompressed_message_bytes = int_of(&r, "max.decompressed.message.bytes"),
        .max_message_bytes = int_of(&r, "max.message.bytes"),
        .message_timestamp_after_max_ms = long_of(&r, "message.timestamp.after.max.ms"),
        .message_timestamp_before_max_ms = long_of(&r, "message.timestamp.before.max.ms"),
        .min_cleanable_dirty_ratio = resolve(&r, "min.cleanable.dirty.ratio", SETTING_DOUBLE).real,
        .min_compaction_lag_ms = long_of(&r, "min.compaction.lag.ms"),
        .min_insync_replicas = int_of(&r, "min.insync.replicas"),
        .unclean_leader_election_enable =
            resolve(&r, "unclean.leader.election.enable", SETTING_BOOL).flag,
        .remote_storage_enable = resolve(&r, "remote.storage.enable", SETTING_BOOL).flag,
        .remote_log_copy_disable = resolve(&r, "remote.log.copy.disable", SETTING_BOOL).flag,
        .remote_log_delete_on_disable =
            resolve(&r, "remote.log.delete.on.disable", SETTING_BOOL).flag,
        .backup_target_ms = long_of(&r, "remote.backup.target.ms"),
        .remote_copy_lag_bytes = long_of(&r, "remote.copy.lag.bytes"),
        .remote_copy_lag_ms = long_of(&r, "remote.copy.lag.ms"),
        .local_retention_bytes = long_of(&r, "local.retention.bytes"),
        .local_retention_ms = long_of(&r, "local.retention.ms"),
        .retention_bytes = long_of(&r, "retention.bytes"),
        .retention_ms = long_of(&r, "retention.ms"),
        .segment_bytes = int_of(&r, "segment.bytes"),
        .segment_index_bytes = int_of(&r, "segment.index.bytes"),
        .segment_jitter_ms = long_of(&r, "segment.jitter.ms"),
        .segment_ms = long_of(&r, "segment.ms"),
    };
    resolve_choices(&r, &out);
    int32_t internal_segment_bytes = int_of(&r, "internal.segment.bytes");
    if (internal_segment_bytes > 0) {
        out.segment_bytes = internal_segment_bytes;
    }
    return out;
}

enum err topic_settings_check(const struct topic_settings *settings, struct err_text *text)
{
    if (settings->min_compaction_lag_ms > settings->max_compaction_lag_ms) {
        err_set(text,
                "min.compaction.lag.ms (%" PRId64 ") is more than max.compaction.lag.ms (%" PRId64
                "): lower the minimum or raise the maximum",
                settings->min_compaction_lag_ms, settings->max_compaction_lag_ms);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

const char *topic_setting_default(const struct broker_settings *bs, const char *name)
{
    size_t index;
    return settings_table_index_of(bs->topic_table, name, &index) ? bs->topic_defaults[index]
                                                                  : NULL;
}
