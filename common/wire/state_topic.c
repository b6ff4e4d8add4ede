#include "common/wire/state_topic.h"

const char *const cleanup_setting_names[CLEANUP_SETTINGS] = {"cleanup.policy", "retention.ms",
                                                             "retention.bytes"};

/* The last two are logs of changes, of which compaction would keep only the last for each key. */
static const struct state_topic topics[] = {
    {"__consumer_offsets", "committed offsets", {"compact"}},
    {"__transaction_state", "the state of transactions", {"compact"}},
    {"__share_group_state", "the progress of share groups", {"delete", "-1", "-1"}},
    {"__remote_log_metadata", "the metadata of remote segments", {"delete", "-1", "-1"}},
};

const struct state_topic *state_topic_find(const char *name)
{
    return ARRAY_FIND(topic, topics, ARRAY_LENGTH(topics), str_equal(topic->name, name));
}

const char *state_topic_safe_value(const char *topic, const char *setting)
{
    const struct state_topic *found = state_topic_find(topic);
    int id = FIND_INDEX(i, CLEANUP_SETTINGS, str_equal(setting, cleanup_setting_names[i]));
    ASSERT(found != NULL && id >= 0 && found->safe_values[id] != NULL);
    return found->safe_values[id];
}

bool state_topic_is_unsafe(const struct state_topic *topic, enum cleanup_setting id,
                           const char *value)
{
    const char *safe = topic->safe_values[id];
    if (safe == NULL || value == NULL) {
        return safe != NULL;
    }
    return id == CLEANUP_POLICY
               ? strstr(value, str_equal(safe, "compact") ? "delete" : "compact") != NULL
               : strtoll(value, NULL, 10) >= 0;
}
