#include "console/core/engine/record_loss.h"

#include "console/base/config_value.h"
#include "console/core/engine/consequences.h"
#include "console/core/feature.h"
#include "console/core/snapshot/storage/tiering.h"

static const char *const setting_names[RETENTION_SETTINGS] = {
    [RETENTION_MS] = "retention.ms",
    [RETENTION_BYTES] = "retention.bytes",
    [RETENTION_POLICY] = "cleanup.policy",
    [RETENTION_COMPACTION_LAG] = "min.compaction.lag.ms",
    [RETENTION_TIERING] = "remote.storage.enable",
    [RETENTION_HOLD_MS] = "deleted.topic.retention.ms",
    [RETENTION_LOCAL_MS] = "local.retention.ms",
    [RETENTION_LOCAL_BYTES] = "local.retention.bytes"};

/* Returns the topic config of which a broker config is the default, or else `key`. */
static const char *to_topic_config(const char *key)
{
    key += starts_with(key, "log.") ? strlen("log.") : 0;
    return key + (starts_with(key, "cleaner.") ? strlen("cleaner.") : 0);
}

static const struct copy_setting *find_copy_setting(const char *key)
{
    FEATURES_EACH(feature, consequences) {
        for (auto setting = feature->copy_settings; setting != NULL && setting->key != NULL;
             setting++) {
            if (str_equal(setting->key, to_topic_config(key))) {
                return setting;
            }
        }
    }
    return NULL;
}

static enum retention_setting find_retention_setting(const char *key)
{
    const char *name = to_topic_config(key);
    if (str_equal(name, "retention.hours") || str_equal(name, "retention.minutes")) {
        return RETENTION_MS;
    }
    int found = FIND_INDEX(i, RETENTION_SETTINGS, str_equal(name, setting_names[i]));
    return found >= 0                       ? (enum retention_setting)found
           : find_copy_setting(key) != NULL ? RETENTION_COPY
                                            : RETENTION_SETTINGS;
}

/* Returns INT64_MAX for a negative value, which sets no limit. */
static int64_t parse_limit(const char *key, const char *value)
{
    int64_t n = value == NULL ? MODEL_UNKNOWN : config_value_scale(key, strtoll(value, NULL, 10));
    return value != NULL && n < 0 ? INT64_MAX : n;
}

static bool adds_policy(const char *from, const char *to, const char *policy)
{
    return strstr(text_or(from, ""), policy) == NULL && strstr(text_or(to, policy), policy) != NULL;
}

enum retention_setting record_loss_classify(const char *key, const char *from, const char *to)
{
    enum retention_setting setting = find_retention_setting(key);
    bool is_stricter = parse_limit(key, text_or(to, "0")) < parse_limit(key, text_or(from, "-1"));
    if (setting == RETENTION_POLICY) {
        is_stricter = adds_policy(from, to, "compact") || adds_policy(from, to, "delete");
    } else if (setting == RETENTION_TIERING) {
        is_stricter = !config_value_equal(from, "false") && !config_value_equal(to, "true");
    } else if (setting == RETENTION_COPY && find_copy_setting(key)->ends_copy != NULL) {
        is_stricter = find_copy_setting(key)->ends_copy(from, to, NULL);
    }
    return is_stricter ? setting : RETENTION_SETTINGS;
}

bool record_loss_ends_copy(const struct copy_setting *setting, const struct effect *e,
                           const struct effect *effects)
{
    if (e->type != EFFECT_CHANGES_SETTING || find_copy_setting(e->key) != setting) {
        return false;
    }
    return setting->ends_copy != NULL
               ? setting->ends_copy(e->old_value, e->new_value, effects)
               : record_loss_classify(e->key, e->old_value, e->new_value) == RETENTION_COPY;
}

int64_t record_loss_sum(int64_t a, int64_t b)
{
    return model_known(a) && model_known(b) ? model_sum(a, b) : MODEL_UNKNOWN;
}

static int64_t count_offsets(int64_t from, int64_t to)
{
    return from < 0 || to < 0 ? MODEL_UNKNOWN : MAX(to - from, 0);
}

static int64_t later_offset(int64_t a, int64_t b)
{
    return a < 0 || b < 0 ? MODEL_UNKNOWN : MAX(a, b);
}

/* Returns amount * part / whole, but no more than `amount`. */
static int64_t prorate(int64_t amount, int64_t part, int64_t whole)
{
    if (part == 0 || whole == 0) {
        return 0;
    }
    return amount < 0 || part < 0 || whole < 0
               ? MODEL_UNKNOWN
               : model_from_double((double)amount * (double)MIN(part, whole) / (double)whole);
}

/* Adds the bytes below the two offsets, on the assumption that all records have the same size. */
static void add_bytes(struct record_loss *loss, const struct model_partition *p, int64_t local_end,
                      int64_t remote_end)
{
    const struct partition_tiering *tier = tiering_of(p);
    int64_t start = tiering_local_start(p);
    FOR_EACH(r, p->replicas, local_end == 0 ? 0 : p->replica_count) {
        int64_t bytes = prorate(r->size_bytes, count_offsets(start, local_end),
                                count_offsets(start, p->high_watermark));
        loss->local_bytes = record_loss_sum(loss->local_bytes, bytes);
    }
    if (p->topic->is_tiered && tier->remote_end_offset != MODEL_NONE) {
        int64_t bytes = prorate(tier->remote_bytes, count_offsets(p->log_start_offset, remote_end),
                                count_offsets(p->log_start_offset, tier->remote_end_offset));
        loss->remote_bytes = record_loss_sum(loss->remote_bytes, bytes);
    }
}

static void remove_range(struct record_loss *loss, struct topic_loss *topic,
                         const struct model_partition *p, struct offset_range range,
                         struct arena *arena)
{
    if (topic->removed == NULL) {
        topic->removed = arena_array(arena, (size_t)p->topic->partition_count, sizeof range);
    }
    topic->removed[p - p->topic->partitions] = range;
    loss->records = model_sum(loss->records, count_offsets(range.from, range.to));
    loss->unknown_partitions += range.from < 0 || range.to < 0;
}

/* The limits that a plan newly applies to a topic: INT64_MAX if none, or MODEL_UNKNOWN. */
struct new_retention {
    int64_t limits[RETENTION_SETTINGS];
    bool compacts;
    bool ends_tiering;
};

static bool is_stricter(const struct effect *e)
{
    return e != NULL &&
           record_loss_classify(e->key, e->old_value, e->new_value) != RETENTION_SETTINGS;
}

static const char *value_after(const struct topic_loss *topic, const struct model_settings *s,
                               enum retention_setting id)
{
    const struct model_setting *now = s == NULL ? NULL : model_find_setting(s, setting_names[id]);
    return topic->changes[id] != NULL ? topic->changes[id]->new_value
           : now != NULL              ? now->value
                                      : NULL;
}

static struct new_retention derive_retention(const struct topic_loss *topic,
                                             const struct model_settings *s)
{
    const struct effect *policy = topic->changes[RETENTION_POLICY];
    bool deletes = adds_policy(NULL, value_after(topic, s, RETENTION_POLICY), "delete");
    bool starts_deleting =
        policy != NULL && adds_policy(policy->old_value, policy->new_value, "delete");
    struct new_retention r = {
        .compacts = policy != NULL && adds_policy(policy->old_value, policy->new_value, "compact"),
        .ends_tiering = is_stricter(topic->changes[RETENTION_TIERING])};
    r.compacts |= is_stricter(topic->changes[RETENTION_COMPACTION_LAG]) &&
                  adds_policy(NULL, value_after(topic, s, RETENTION_POLICY), "compact");
    static const enum retention_setting limits[] = {RETENTION_MS, RETENTION_BYTES,
                                                    RETENTION_LOCAL_MS, RETENTION_LOCAL_BYTES};
    for (size_t i = 0; i < ARRAY_LENGTH(limits); i++) {
        enum retention_setting id = limits[i];
        const struct effect *e = topic->changes[id];
        r.limits[id] = starts_deleting || (deletes && is_stricter(e))
                           ? parse_limit(e != NULL ? e->key : "", value_after(topic, s, id))
                           : INT64_MAX;
    }
    return r;
}

/* These two return the first offset that a limit keeps, 0 if it keeps all, or MODEL_UNKNOWN. */
static int64_t find_start_by_time(const struct model_partition *p, int64_t limit_ms, int64_t now_ms)
{
    if (limit_ms >= now_ms) {
        return 0;
    }
    if (limit_ms < 0 || p->found_for_ms != now_ms - limit_ms) {
        return MODEL_UNKNOWN;
    }
    return p->found_offset < 0 ? p->high_watermark : MIN(p->found_offset, p->high_watermark);
}

static int64_t find_start_by_size(const struct model_partition *p, int64_t limit, bool is_local)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    int64_t start = is_local ? tiering_local_start(p) : p->log_start_offset;
    int64_t size = leader != NULL ? leader->size_bytes : MODEL_UNKNOWN;
    if (!is_local && p->topic->is_tiered) {
        size = record_loss_sum(tiering_of(p)->remote_bytes, tiering_of(p)->local_only_bytes);
    }
    int64_t excess =
        prorate(count_offsets(start, p->high_watermark), count_offsets(limit, size), size);
    return limit == INT64_MAX ? 0 : record_loss_sum(start, excess);
}

static void apply_retention(struct record_loss *loss, struct topic_loss *topic,
                            const struct model_partition *p, const struct new_retention *r,
                            int64_t now_ms, struct arena *arena)
{
    int64_t end = later_offset(find_start_by_time(p, r->limits[RETENTION_MS], now_ms),
                               find_start_by_size(p, r->limits[RETENTION_BYTES], false));
    int64_t local_end = 0;
    if (r->compacts) {
        end = p->high_watermark;
    } else if (r->ends_tiering) {
        end = later_offset(end, tiering_local_start(p));
    } else if (p->topic->is_tiered) {
        local_end = later_offset(find_start_by_time(p, r->limits[RETENTION_LOCAL_MS], now_ms),
                                 find_start_by_size(p, r->limits[RETENTION_LOCAL_BYTES], true));
    }
    if (end != 0) {
        remove_range(loss, topic, p, (struct offset_range){p->log_start_offset, end}, arena);
    }
    add_bytes(loss, p, later_offset(end, local_end), r->ends_tiering ? p->high_watermark : end);
}

/* Applies the topic's own changes, and those of the defaults that it inherits. */
static void apply_settings(struct record_loss *loss, const struct model *m,
                           const struct model_topic *t, const struct topic_loss *defaults,
                           int64_t now_ms, struct arena *arena)
{
    struct topic_loss *topic = &loss->topics[t - m->topics];
    if (!defaults->is_affected && !topic->is_affected) {
        return;
    }
    const struct model_settings *s = model_find_settings(m, t->name, MODEL_NO_BROKER);
    int32_t broker = MODEL_NO_BROKER;
    for (int id = 0; id < RETENTION_SETTINGS && !t->internal; id++) {
        const struct effect *e = defaults->changes[id];
        if (e == NULL || topic->changes[id] != NULL) {
            continue;
        }
        const char *name = text_or(setting_names[id], to_topic_config(e->key));
        const struct model_setting *own = s == NULL ? NULL : model_find_setting(s, name);
        if (own == NULL || !own->set) {
            topic->changes[id] = e;
            broker = e->broker;
        }
    }
    if (topic->removed != NULL ||
        !ARRAY_ANY(e, topic->changes, RETENTION_SETTINGS, is_stricter(*e))) {
        return;
    }
    struct new_retention r = derive_retention(topic, s);
    /* A partition has one lookup, and deleted records matter more than local bytes. */
    int64_t age_ms = r.limits[r.limits[RETENTION_MS] < now_ms ? RETENTION_MS : RETENTION_LOCAL_MS];
    topic->cutoff_ms = age_ms >= 0 && age_ms < now_ms ? now_ms - age_ms : 0;
    topic->lacks_settings = s == NULL;
    topic->is_affected = true;
    loss->compacts |= r.compacts;
    FOR_EACH(p, t->partitions, t->partition_count) {
        if (broker == MODEL_NO_BROKER || model_find_replica(p, broker) != NULL) {
            apply_retention(loss, topic, p, &r, now_ms, arena);
        }
    }
}

static void apply_effect(struct record_loss *loss, struct topic_loss *topic,
                         const struct model_topic *t, const struct effect *e, struct arena *arena)
{
    const struct model_partition *named = model_partition_of(t, e->partition);
    topic->is_affected = true;
    if (e->type == EFFECT_REMOVES_TOPIC) {
        FOR_EACH(p, t->partitions, t->partition_count) {
            struct offset_range all = {p->log_start_offset, p->high_watermark};
            remove_range(loss, topic, p, all, arena);
            add_bytes(loss, p, all.to, all.to);
        }
    } else if (e->type == EFFECT_REMOVES_RECORDS && named != NULL) {
        remove_range(loss, topic, named, (struct offset_range){e->from, e->to}, arena);
        add_bytes(loss, named, e->to, e->to);
    } else if (e->type == EFFECT_HIDES_RECORDS && named != NULL) {
        int64_t to = e->to == MODEL_NONE ? named->high_watermark : e->to;
        remove_range(loss, topic, named, (struct offset_range){e->from, to}, arena);
    }
}

struct record_loss record_loss_compute(const struct effect *effects, const struct model *m,
                                       int64_t now_ms, struct arena *arena)
{
    struct topic_loss defaults = {0};
    struct record_loss loss = {.topics =
                                   arena_array(arena, (size_t)m->topic_count + 1, sizeof defaults)};
    for (const struct effect *e = effects; e != NULL; e = e->next) {
        const struct model_topic *t = e->topic == NULL ? NULL : model_find_topic(m, e->topic);
        struct topic_loss *topic = t != NULL ? &loss.topics[t - m->topics] : &defaults;
        if (e->type == EFFECT_CHANGES_SETTING) {
            enum retention_setting id = find_retention_setting(e->key);
            bool matters = id == RETENTION_COPY ? is_stricter(e) : id != RETENTION_SETTINGS;
            if (matters && (t != NULL || e->topic == NULL)) {
                topic->changes[id] = e;
                topic->is_affected |= is_stricter(e);
            }
        } else if (t != NULL) {
            apply_effect(&loss, topic, t, e, arena);
        }
    }
    FOR_EACH(t, m->topics, m->topic_count) {
        apply_settings(&loss, m, t, &defaults, now_ms, arena);
    }
    if (defaults.is_affected && model_may_hide_names(&m->security)) {
        loss.may_omit_topics = true;
        loss.local_bytes = MODEL_UNKNOWN;
    }
    return loss;
}

int64_t record_loss_count_unread(const struct record_loss *loss, const struct model *m,
                                 const struct model_group *g)
{
    int64_t unread = MODEL_NONE;
    FOR_EACH(first, g->offsets, g->offset_count) {
        bool starts_topic = first == g->offsets || !str_equal(first->topic, first[-1].topic);
        const struct model_topic *t = starts_topic ? model_find_topic(m, first->topic) : NULL;
        if (t == NULL || !loss->topics[t - m->topics].is_affected) {
            continue;
        }
        const struct offset_range *removed = loss->topics[t - m->topics].removed;
        unread = MAX(unread, 0);
        for (int i = 0; removed != NULL && i < t->partition_count; i++) {
            const struct model_offset *o =
                model_find_offset(g, g->offset_count, t->name, t->partitions[i].partition);
            int64_t position = o == NULL ? MODEL_NONE : model_position(o);
            unread =
                model_sum(unread, count_offsets(MAX(position, removed[i].from), removed[i].to));
        }
    }
    return unread;
}
