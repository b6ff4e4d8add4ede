/* Actions that take a single request: create, grow or delete a topic, delete a group, and
 * unregister a broker. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/journal_entry.h"

static bool parse_number(const char *word, int64_t max, int32_t *out)
{
    char *end = NULL;
    long long n = strtoll(word, &end, 10);
    if (word[0] < '0' || word[0] > '9' || *end != '\0' || n > max) {
        return false;
    }
    *out = (int32_t)n;
    return true;
}

/* Parses a positive count. As in CreateTopics, -1 selects the cluster's default. */
static bool parse_count(const char *word, int64_t max, int32_t *out)
{
    *out = -1;
    return strcmp(word, "-1") == 0 || (parse_number(word, max, out) && *out > 0);
}

static bool copy_name(char *to, size_t size, const char *word)
{
    return word != NULL && word[0] != '\0' && snprintf(to, size, "%s", word) < (int)size;
}

static bool parse_topic_command(struct action_spec *spec, const char *const words[], int count)
{
    if (count < 3 || !copy_name(spec->topic, sizeof spec->topic, words[2])) {
        return false;
    }
    spec->replication_factor = -1;
    if (strcmp(words[1], "delete") == 0) {
        action_spec_set_kind(spec, &action_topic_delete);
        return count == 3;
    }
    if (strcmp(words[1], "grow") == 0) {
        spec->id = ACTION_TOPIC_GROW;
        return count == 4 && parse_number(words[3], 1000000, &spec->count) && spec->count > 0;
    }
    spec->id = ACTION_TOPIC_CREATE;
    spec->count = -1;
    return strcmp(words[1], "create") == 0 && count <= 5 &&
           (count < 4 || parse_count(words[3], 1000000, &spec->count)) &&
           (count < 5 || parse_count(words[4], 100, &spec->replication_factor));
}

/* Returns the index of the command's first config argument, or `count` if it has none. */
static int find_first_config(const char *const words[], int count)
{
    if (count > 2 && strcmp(words[0], "config") == 0) {
        return strcmp(words[1], "cluster") == 0 ? 2 : 3;
    }
    for (int i = 3; i < count && strcmp(words[1], "create") == 0; i++) {
        if (strchr(words[i], '=') != NULL) {
            return i;
        }
    }
    return count;
}

static bool parse_config_target(struct action_spec *spec, const char *const words[])
{
    spec->id = ACTION_CONFIG;
    if (strcmp(words[1], "cluster") == 0) {
        return true;
    }
    if (strcmp(words[1], "broker") == 0) {
        return parse_number(words[2], INT32_MAX, &spec->broker);
    }
    return strcmp(words[1], "topic") == 0 && copy_name(spec->topic, sizeof spec->topic, words[2]);
}

enum err action_spec_resource(struct action_spec *spec, const char *const words[], int count,
                              struct err_text *text)
{
    bool good = false;
    int first_config = find_first_config(words, count);
    *spec = (struct action_spec){.partition = -1, .broker = MODEL_NO_BROKER};
    if (strcmp(words[0], "topic") == 0) {
        good = parse_topic_command(spec, words, first_config);
    } else if (strcmp(words[0], "config") == 0) {
        good = first_config < count && parse_config_target(spec, words);
    } else if (strcmp(words[0], "group") == 0) {
        spec->id = ACTION_GROUP_DELETE;
        good = count == 3 && strcmp(words[1], "delete") == 0 &&
               copy_name(spec->group, sizeof spec->group, words[2]);
    } else {
        spec->id = ACTION_UNREGISTER;
        good = count == 2 && parse_number(words[1], INT32_MAX, &spec->broker);
    }
    if (!good) {
        return ERR_INVALID;
    }
    enum err e = ERR_NONE;
    for (int i = first_config; e == ERR_NONE && i < count; i++) {
        e = action_spec_add_config(spec, words[i], text);
    }
    return e;
}

static bool is_legal(const char *topic)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    return topic[strspn(topic, letters)] == '\0' && strcmp(topic, ".") != 0 &&
           strcmp(topic, "..") != 0;
}

static int count_live_brokers(const struct model *m)
{
    int count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        count += m->brokers[i].alive;
    }
    return count;
}

static bool plan_create(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, const struct action_plan *previewed,
                        struct err_text *text)
{
    char safe[TEXT_MAX];
    char after[64];
    (void)previewed;
    (void)text;
    action_resource_begin(plan, 1);
    text_add(plan->title, "Create topic %s", text_sanitize(spec->topic, safe));
    text_add(action_add_detail(plan, "partitions"), "%s",
             spec->count > 0 ? text_number(spec->count, safe) : "the cluster's num.partitions");
    char *replicas = action_add_detail(plan, "replicas");
    if (spec->replication_factor > 0) {
        text_add(replicas, "%d per partition", (int)spec->replication_factor);
    } else {
        text_add(replicas, "the cluster's default.replication.factor");
    }
    snprintf(after, sizeof after, "%d partition%s", (int)spec->count, action_plural(spec->count));
    action_resource_row(plan, spec->topic, NULL, spec->count > 0 ? after : "default partitions");
    if (spec->configs[0] != '\0') {
        char *list = arena_strdup(&plan->arena, spec->configs);
        for (char *c = list; (c = strchr(c, '\n')) != NULL;) {
            *c = ' ';
        }
        text_sanitize(list, action_add_detail(plan, "configs"));
    }
    if (!is_legal(spec->topic)) {
        text_add(plan->notice, "Invalid topic name: use only letters, digits, '.', '_' and '-'.");
    } else if (model_find_topic(m, spec->topic) != NULL) {
        text_add(plan->notice, "Cannot create the topic: it already exists.");
    } else if (spec->replication_factor > count_live_brokers(m)) {
        text_add(plan->notice,
                 "Cannot create the topic: the replication factor exceeds the %d live broker%s.",
                 count_live_brokers(m), action_plural(count_live_brokers(m)));
    } else {
        plan->possible = true;
        action_warn_min_isr(plan->notice, spec, spec->replication_factor);
    }
    return true;
}

static bool plan_grow(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, const struct action_plan *previewed,
                      struct err_text *text)
{
    char safe[TEXT_MAX];
    char before[64];
    char after[64];
    const struct model_topic *t = action_find_topic(plan, spec, m, text);
    (void)previewed;
    if (t == NULL) {
        return false;
    }
    action_resource_begin(plan, 1);
    snprintf(before, sizeof before, "%d partition%s", t->partition_count,
             action_plural(t->partition_count));
    snprintf(after, sizeof after, "%d partition%s", (int)spec->count, action_plural(spec->count));
    action_resource_row(plan, t->name, before, after)->topic_id = t->id;
    text_add(plan->title, "Add partitions to topic %s", text_sanitize(spec->topic, safe));
    text_add(action_add_detail(plan, "from"), "%s", before);
    text_add(action_add_detail(plan, "to"), "%s", after);
    plan->already_applied = spec->count == t->partition_count;
    plan->possible = spec->count > t->partition_count;
    text_add(plan->notice, "%s",
             plan->already_applied ? "Nothing to do: the topic already has this many partitions."
             : plan->possible
                 ? "Keys will map to different partitions, and partitions cannot be removed later."
                 : "The partition count of a topic cannot be reduced.");
    snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s",
             plan->possible ? spec->topic : "");
    return true;
}

static bool plan_group(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, const struct action_plan *previewed,
                       struct err_text *text)
{
    char safe[TEXT_MAX];
    char before[64];
    const struct model_group *g = model_find_group(m, spec->group);
    (void)previewed;
    if (g == NULL) {
        action_set_missing_group_error(m, spec->group, text);
        return false;
    }
    action_resource_begin(plan, 1);
    snprintf(before, sizeof before, "%d committed offset%s", g->offset_count,
             action_plural(g->offset_count));
    action_resource_row(plan, g->group, before, NULL);
    text_add(plan->title, "Delete group %s", text_sanitize(spec->group, safe));
    text_add(action_add_detail(plan, "state"), "%s, %d member%s",
             g->state == NULL ? "unknown" : text_sanitize(g->state, safe), g->member_count,
             action_plural(g->member_count));
    text_add(action_add_detail(plan, "with"), "%s", before);
    if (g->members_state == MODEL_UNREAD) {
        plan->pending = true;
        text_add(plan->notice, "Waiting for the members of the group.");
    } else if (g->members_state != MODEL_READ) {
        text_add(plan->notice, "Cannot delete the group: failed to read its members%s%s.",
                 g->error == NULL ? "" : ": ",
                 g->error == NULL ? "" : text_sanitize(g->error, safe));
    } else if (g->member_count > 0) {
        text_add(plan->notice,
                 "Cannot delete the group: it has active members. Stop its consumers first.");
    } else {
        plan->possible = true;
        text_add(plan->notice, "The group's committed offsets will be deleted permanently.");
        snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s", spec->group);
    }
    return true;
}

static bool plan_unregister(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, const struct action_plan *previewed,
                            struct err_text *text)
{
    char id[16];
    char word[TEXT_MAX];
    const struct model_broker *b = model_find_broker(m, spec->broker);
    (void)previewed;
    if (b == NULL) {
        err_set(text, "broker %d does not exist", (int)spec->broker);
        return false;
    }
    action_resource_begin(plan, 1);
    snprintf(id, sizeof id, "%d", (int)spec->broker);
    action_resource_row(plan, id, "registered", NULL);
    text_add(plan->title, "Unregister broker %d", (int)spec->broker);
    action_broker_text(m, spec->broker, word);
    text_add(action_add_detail(plan, "broker"), "%s", word);
    text_add(action_add_detail(plan, "replicas"), "%" PRId64, b->replicas);
    if (b->alive) {
        text_add(plan->notice, "Cannot unregister a running broker. Stop it first.");
    } else if (b->replicas > 0) {
        text_add(plan->notice,
                 "Cannot unregister a broker that still has replicas. Drain it first.");
    } else {
        plan->possible = true;
        text_add(plan->notice, "The broker will register again if it is restarted.");
        snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s", id);
    }
    return true;
}

static bool verify_topic(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_topic *t = model_find_topic(m, a->spec.topic);
    if (t == NULL) {
        text_add(now, "the topic does not exist");
    } else {
        text_add(now, "%d partition%s", t->partition_count, action_plural(t->partition_count));
    }
    return t != NULL && (a->spec.count < 0 || t->partition_count == a->spec.count);
}

static bool verify_group(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool exists = model_find_group(m, a->spec.group) != NULL;
    text_add(now, "%s", exists ? "the group still exists" : "the group no longer exists");
    return !exists;
}

static bool verify_broker(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool exists = model_find_broker(m, a->spec.broker) != NULL;
    text_add(now, "%s", exists ? "the broker is still registered" : "the broker is not registered");
    return !exists;
}

const struct action_ops action_topic_create = {
    .name = "topic-create",
    .plan = plan_create,
    .is_fresh = action_cluster_fresh,
    .confirm_hint = "y: create",
    .failed = "Topic creation failed",
    .api = "CreateTopics",
    .state_label = "topic",
    .verify = verify_topic,
    .done = action_resource_done,
    .unknown = action_resource_unknown,
    .advice = action_resource_advice,
};
const struct action_ops action_topic_grow = {
    .name = "topic-grow",
    .plan = plan_grow,
    .is_fresh = action_cluster_fresh,
    .confirm_hint = "y: add partitions",
    .failed = "Adding partitions failed",
    .api = "CreatePartitions",
    .state_label = "topic",
    .verify = verify_topic,
    .done = action_resource_done,
    .unknown = action_resource_unknown,
    .advice = action_resource_advice,
};
const struct action_ops action_group_delete = {
    .name = "group-delete",
    .plan = plan_group,
    .is_fresh = action_group_fresh,
    .confirm_hint = "y: delete",
    .failed = "Deletion failed",
    .api = "DeleteGroups",
    .state_label = "group",
    .verify = verify_group,
    .done = action_resource_done,
    .unknown = action_resource_unknown,
    .advice = action_resource_advice,
};
const struct action_ops action_unregister = {
    .name = "unregister",
    .plan = plan_unregister,
    .is_fresh = action_cluster_fresh,
    .confirm_hint = "y: unregister",
    .failed = "Unregistration failed",
    .api = "UnregisterBroker",
    .state_label = "broker",
    .verify = verify_broker,
    .done = action_resource_done,
    .unknown = action_resource_unknown,
    .advice = action_resource_advice,
};
