/* Resolves a topic's effective settings. A topic-level override takes precedence over the
 * corresponding broker setting, which takes precedence over the built-in default. */
#include "broker/config/config_internal.h"
#include "broker/config/cordoned_dirs.h"
#include "broker/config/memory_plan.h"

enum { MS_PER_MINUTE = 60 * 1000, MS_PER_HOUR = 60 * MS_PER_MINUTE };

/* Returns the definition of the row's first synonym. */
static struct setting_def synonym_def(const struct topic_setting_row *row)
{
    struct setting_def def = row->def;
    def.name = row->synonyms[0];
    def.flags |= SETTING_DYNAMIC_BROKER | SETTING_DYNAMIC_CLUSTER;
    def.doc = row->broker_doc != NULL ? row->broker_doc : def.doc;
    /* A default would hide the synonyms that follow. */
    def.default_text = row->synonyms[1] == NULL ? def.default_text : NULL;
    return def;
}

void topic_defs_create(struct broker_settings *bs)
{
    bs->topic_defs = mem_array(topic_setting_count + 1, sizeof *bs->topic_defs);
    bs->synonym_defs = mem_array(topic_setting_count + 1, sizeof *bs->synonym_defs);
    size_t synonym_count = 0;
    for (size_t i = 0; i < topic_setting_count; i++) {
        const struct topic_setting_row *row = &topic_setting_rows[i];
        bs->topic_defs[i] = row->def;
        if (row->synonyms[0] != NULL && !row->has_broker_row) {
            bs->synonym_defs[synonym_count++] = synonym_def(row);
        }
    }
}

const char *const *topic_synonyms(const char *name)
{
    int at = FIND_INDEX(i, topic_setting_count, strcmp(topic_setting_rows[i].def.name, name) == 0);
    ASSERT(at >= 0);
    return topic_setting_rows[at].synonyms;
}

const char *const *broker_synonyms(const char *name)
{
    FOR_EACH(row, topic_setting_rows, topic_setting_count) {
        for (const char *const *synonym = row->synonyms; *synonym != NULL; synonym++) {
            if (strcmp(*synonym, name) == 0) {
                return synonym;
            }
        }
    }
    return NULL;
}

/* Returns a broker setting's value as a newly allocated string, with minutes and hours converted to
 * milliseconds. Any negative retention time becomes -1 (unlimited). */
static char *synonym_text(const struct broker_settings *bs, const char *name)
{
    struct setting_info info;
    bool found = settings_info_of(bs->values, name, &info);
    ASSERT(found && info.effective_text != NULL);
    int64_t scale = strcmp(info.def->unit, "hours") == 0     ? MS_PER_HOUR
                    : strcmp(info.def->unit, "minutes") == 0 ? MS_PER_MINUTE
                                                             : 1;
    if (scale == 1 && strcmp(name, "log.retention.ms") != 0) {
        return mem_strdup(info.effective_text);
    }
    int64_t value = settings_long(bs->values, name);
    char text[24];
    snprintf(text, sizeof text, "%" PRId64, value < 0 ? -1 : value * scale);
    return mem_strdup(text);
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
        const char *const *synonym = topic_synonyms(def->name);
        while (*synonym != NULL && !settings_has_value(bs->values, *synonym)) {
            synonym++;
        }
        if (*synonym != NULL) {
            bs->topic_defaults[i] = synonym_text(bs, *synonym);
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

struct topic_settings topic_settings_resolve(const struct broker_settings *bs,
                                             config_override_of override_of, void *ctx)
{
    struct topic_settings out = {0};
    FOR_EACH(row, topic_setting_rows, topic_setting_count) {
        if (!row->has_field) {
            continue;
        }
        const char *own = override_of != NULL ? override_of(ctx, row->def.name) : NULL;
        /* The first valid text applies. A broker setting may accept more than the topic's does. */
        bool is_set = topic_settings_set(&out, row, own) ||
                      (own != NULL && topic_settings_set(&out, row, row->if_unreadable)) ||
                      topic_settings_set(&out, row, topic_setting_default(bs, row->def.name)) ||
                      topic_settings_set(&out, row, row->def.default_text);
        ASSERT(is_set || row->def.default_text == NULL);
    }
    if (out.internal_segment_bytes > 0) {
        out.segment_bytes = out.internal_segment_bytes;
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
