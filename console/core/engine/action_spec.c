/* Builds the specs of actions from command arguments. */

#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/feature.h"

const struct action_ops *action_kind_named(const char *name)
{
    FEATURES_EACH(kinds, actions) {
        for (auto kind = kinds; *kind != NULL; kind++) {
            if (strcmp((*kind)->name, name) == 0) {
                return *kind;
            }
        }
    }
    return NULL;
}

void *action_spec_set_kind(struct action_spec *spec, const struct action_ops *ops)
{
    spec->ops = ops;
    size_t size = MAX(ops->data_size, parameter_struct_size(ops->parameters));
    spec->data = size == 0 ? NULL : arena_alloc(&spec->arena, size);
    return spec->data;
}

void action_spec_init(struct action_spec *spec, const struct action_ops *ops)
{
    *spec = (struct action_spec){.partition = -1, .broker = MODEL_NO_BROKER};
    action_spec_set_kind(spec, ops);
}

void action_spec_free(struct action_spec *spec)
{
    change_entry_free(spec->entry);
    arena_free(&spec->arena);
    memset(spec, 0, sizeof *spec);
}

static enum err read_arguments(struct action_spec *spec, struct action_arguments given,
                               struct err_text *text)
{
    const struct action_ops *ops = spec->ops;
    FOR_EACH(set, ops->arguments, ARRAY_LENGTH(ops->arguments)) {
        if (*set != NULL && given.count > 0) {
            given.count--;
            RETURN_IF_ERROR((*set)(spec, *given.words++, text));
        }
    }
    RETURN_IF_ERROR(parameter_store_arguments(ops->parameters, &given.words, &given.count,
                                              spec->data, &spec->arena, text));
    if (given.options != NULL) {
        parameter_copy_options(ops->parameters, given.options, spec->data, &spec->arena);
    }
    return ops->parse == NULL ? ERR_NONE : ops->parse(spec, text);
}

enum err action_parse_command(struct action_spec *spec, const struct action_ops *ops,
                              const struct action_arguments *arguments, int64_t now_ms,
                              struct change_journal *journal, struct err_text *text)
{
    action_spec_init(spec, ops);
    spec->now_ms = now_ms;
    spec->journal = journal;
    enum err e = read_arguments(spec, *arguments, text);
    spec->copy = arguments->copy;
    if (e != ERR_NONE) {
        action_spec_free(spec);
    }
    return e;
}

enum err action_parse(struct action_spec *spec, const struct action_ops *ops,
                      const char *const args[], int count, int64_t now_ms,
                      struct change_journal *journal, struct err_text *text)
{
    return action_parse_command(spec, ops, &(struct action_arguments){args, .count = count}, now_ms,
                                journal, text);
}

enum err action_replan(UNUSED struct action_spec *spec, UNUSED struct err_text *text)
{
    return ERR_NONE;
}

static enum err copy_name(char *to, size_t size, const char *name, const char *what,
                          struct err_text *text)
{
    if (name[0] == '\0' || strlen(name) >= size) {
        err_set(text, "invalid %s: it must have 1 to %zu bytes", what, size - 1);
        return ERR_INVALID;
    }
    memmove(to, name, strlen(name) + 1);
    return ERR_NONE;
}

enum err action_spec_set_topic(struct action_spec *spec, const char *topic, struct err_text *text)
{
    return copy_name(spec->topic, sizeof spec->topic, topic, "topic name", text);
}

enum err action_spec_set_group(struct action_spec *spec, const char *group, struct err_text *text)
{
    return copy_name(spec->group, sizeof spec->group, group, "group id", text);
}

enum err action_spec_set_partition(struct action_spec *spec, const char *topic_partition,
                                   struct err_text *text)
{
    if (!text_parse_partition(topic_partition, spec->topic, sizeof spec->topic, &spec->partition)) {
        err_set(text, "%.300s: expected TOPIC-PARTITION, such as orders-0", topic_partition);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

enum err action_spec_set_topic_or_partition(struct action_spec *spec, const char *word,
                                            struct err_text *text)
{
    bool may_be_topic = strlen(word) < sizeof spec->topic && strchr(word, ':') == NULL;
    return (may_be_topic ? action_spec_set_topic : action_spec_set_partition)(spec, word, text);
}

enum err action_parse_number(const char *word, const char *what, int32_t min, int32_t max,
                             int32_t *out, struct err_text *text)
{
    char *end = NULL;
    word += strspn(word, " "); /* It may be an item of a list such as "3, 2, 1". */
    long long n = strtoll(word, &end, 10);
    char digit = word[word[0] == '-' && min < 0];
    if (digit < '0' || digit > '9' || end[strspn(end, " ")] != '\0' || n < min || n > max) {
        if (min == 0 && max == INT32_MAX) {
            err_set(text, "%.300s: expected %s", word, what);
        } else {
            err_set(text, "%.300s: expected %s from %d to %d", word, what, (int)min, (int)max);
        }
        return ERR_INVALID;
    }
    *out = (int32_t)n;
    return ERR_NONE;
}

enum err action_spec_set_broker(struct action_spec *spec, const char *id, struct err_text *text)
{
    return action_parse_number(id, "a broker id", 0, INT32_MAX, &spec->broker, text);
}

char *action_spec_copy_dir(struct action_spec *spec, const char *word)
{
    char *path = arena_strdup(&spec->arena, word);
    for (size_t length = strlen(path); length > 1 && path[length - 1] == '/'; length--) {
        path[length - 1] = '\0';
    }
    return path;
}

bool action_parse_brokers(struct action_spec *spec, const char *word, struct action_brokers *out)
{
    int32_t *ids = arena_array(&spec->arena, strlen(word) + 1, sizeof *ids);
    *out = (struct action_brokers){ids, 0};
    for (char *rest = arena_strdup(&spec->arena, word); rest != NULL; out->count++) {
        int32_t *id = &ids[out->count];
        if (action_parse_number(strsep(&rest, ","), "", 0, INT32_MAX, id, NULL) != ERR_NONE ||
            action_brokers_contain(*out, *id)) {
            return false;
        }
    }
    return true;
}

bool action_spec_split_topic(struct action_spec *spec, const struct model *m)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition = 0;
    bool splits = spec->partition < 0 && model_find_topic(m, spec->topic) == NULL &&
                  text_parse_partition(spec->topic, topic, sizeof topic, &partition) &&
                  model_find_topic(m, topic) != NULL;
    if (splits) {
        memcpy(spec->topic, topic, strlen(topic) + 1);
        spec->partition = partition;
    }
    return spec->partition >= 0;
}

static void poll_offsets(struct poll_scope *scope, const char *topic, int32_t partition)
{
    if (partition >= 0) {
        poll_scope_add_partition(scope, topic, partition);
    }
}

void action_poll_group(const struct action_spec *spec, struct poll_scope *scope)
{
    scope->parts |= 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
    poll_scope_add_group(scope, spec->group);
    for (int i = 0; i < spec->mark_count; i++) {
        poll_offsets(scope, spec->marks[i].topic, spec->marks[i].number);
    }
    for (int i = 0; spec->entry != NULL && i < spec->entry->row_count; i++) {
        poll_offsets(scope, spec->entry->rows[i].topic, spec->entry->rows[i].partition);
    }
}

void action_spec_poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    if (spec->ops == NULL) {
        return;
    }
    scope->parts |= spec->ops->reads.needs.parts;
    scope->everything |= spec->ops->reads.needs.everything;
    scope->broker_settings |= spec->ops->reads.needs.broker_settings;
    scope->broken_links |= spec->ops->reads.needs.broken_links;
    scope->features |= spec->ops->reads.needs.features;
    scope->current_damage |= spec->ops->reads.needs.current_damage;
    if (spec->ops->reads.poll_scope != NULL) {
        spec->ops->reads.poll_scope(spec, scope);
    }
}

action_query_fn *action_spec_query(const struct action_spec *spec)
{
    return spec->query != NULL || spec->ops == NULL ? spec->query : spec->ops->reads.query;
}

int64_t action_spec_planning_ms(const struct action_spec *spec)
{
    return MAX(spec->planning_ms, spec->ops->reads.extra_timeout_ms);
}
