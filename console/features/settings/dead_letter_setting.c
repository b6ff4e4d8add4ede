#include "console/features/settings/dead_letter_setting.h"

#include "console/base/advice.h"
#include "console/core/engine/action_ops.h"
#include "console/features/settings/config_list.h"

#define ENABLE_KEY "errors.deadletterqueue.group.enable"
#define PREFIX_KEY "errors.deadletterqueue.topic.name.prefix"
#define CREATE_KEY "errors.deadletterqueue.auto.create.topics.enable"
#define REFUSAL    "Cannot alter configs: dead letters would be dropped, because "

/* Returns NULL if the list names no topic. */
static const char *find_topic_name(const struct config_list *list)
{
    const char *name = config_list_value(list, "errors.deadletterqueue.topic.name");
    return str_equal(name, "") ? NULL : name;
}

void dead_letter_setting_poll_scope(const struct config_list *list, struct poll_scope *scope)
{
    if (find_topic_name(list) != NULL) {
        scope->broker_settings = true;
        poll_scope_add_settings(scope, find_topic_name(list), MODEL_NO_BROKER);
    }
}

static bool is_awaited(const struct model_settings *s)
{
    return s == NULL || (s->error == NULL && s->read_ms == 0);
}

/* Returns NULL if the value is unknown. */
static const char *find_value(const struct model_settings *s, const char *key)
{
    const struct model_setting *setting = model_find_setting(s, key);
    return setting == NULL ? NULL : setting->value;
}

bool dead_letter_setting_check(const struct config_list *list, const struct model *m,
                               struct action_plan *plan)
{
    const char *topic = find_topic_name(list);
    if (topic == NULL) {
        return true;
    }
    bool exists = model_find_topic(m, topic) != NULL;
    const struct model_settings *own = model_find_settings(m, topic, MODEL_NO_BROKER);
    const struct model_settings *broker = ARRAY_FIND(
        s, m->settings, m->settings_count, s->broker != MODEL_NO_BROKER && s->read_ms != 0);
    if (broker == NULL) {
        broker = ARRAY_FIND(s, m->settings, m->settings_count,
                            s->broker != MODEL_NO_BROKER && s->error != NULL);
    }
    if (broker == NULL || (exists && is_awaited(own))) {
        PLAN_WAIT(plan, "Waiting for the configs of the brokers and the dead-letter topic.");
        return false;
    }
    const char *prefix = find_value(broker, PREFIX_KEY);
    const char *is_usable = exists ? find_value(own, ENABLE_KEY) : find_value(broker, CREATE_KEY);
    if (prefix != NULL && !starts_with(topic, prefix)) {
        text_add(plan->notice,
                 REFUSAL "the topic's name does not start with \"%.100s\". Choose such a name, or "
                         "change the brokers' " PREFIX_KEY ".",
                 TEXT_SAFE(prefix));
        return false;
    }
    if (str_equal(is_usable, "false")) {
        text_add(plan->notice, REFUSAL "the topic %s.",
                 exists ? "does not accept them" : "does not exist");
        advice_add(plan->notice,
                   exists ? " First run: barnabas topic alter %s " ENABLE_KEY "=true"
                          : " First run: barnabas topic create %s " ENABLE_KEY "=true",
                   ADVICE_NAME(topic));
        return false;
    }
    if (prefix == NULL || is_usable == NULL) {
        PLAN_NOTE(plan, "Not checked: dead letters are dropped unless the topic has " ENABLE_KEY
                        "=true and the brokers' name prefix (dlq. by default).");
    }
    return true;
}
