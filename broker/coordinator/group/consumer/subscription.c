/* Subscribed topics: lists of names, and the resolution of regular expressions. */
#include <stdlib.h>

#include "broker/coordinator/group/consumer/consumer_group.h"
#include "broker/regex/regex.h"

enum { REGEX_REFRESH_MIN_MS = 10000 };

int topic_names_compare(const void *left, const void *right)
{
    const struct wire_str *a = left;
    const struct wire_str *b = right;
    int32_t common = a->size < b->size ? a->size : b->size;
    int order = common > 0 ? memcmp(a->data, b->data, (size_t)common) : 0;
    return order != 0 ? order : a->size - b->size;
}

int32_t topic_names_sort(struct wire_str *names, int32_t count)
{
    if (count <= 0) {
        return 0;
    }
    qsort(names, (size_t)count, sizeof *names, topic_names_compare);
    int32_t kept = 1;
    for (int32_t i = 1; i < count; i++) {
        if (!wire_str_equal(names[kept - 1], names[i])) {
            names[kept++] = names[i];
        }
    }
    return kept;
}

bool topic_names_equal(const struct wire_str *a, int32_t a_count, const struct wire_str *b,
                       int32_t b_count)
{
    bool equal = a_count == b_count;
    for (int32_t i = 0; equal && a != b && i < a_count; i++) {
        equal = wire_str_equal(a[i], b[i]);
    }
    return equal;
}

static bool contains(const struct wire_str *names, int32_t count, struct wire_str name)
{
    return count > 0 &&
           bsearch(&name, names, (size_t)count, sizeof name, topic_names_compare) != NULL;
}

struct resolved_regex *consumer_regex_find(const struct consumer_group *group,
                                           struct wire_str pattern)
{
    struct resolved_regex *regex = NULL;
    if (group != NULL && pattern.size > 0) {
        HASH_FIND(hh, group->regexes, pattern.data, (unsigned)pattern.size, regex);
    }
    return regex;
}

bool consumer_member_subscribes_to(const struct consumer_member *member,
                                   const struct uuid *topic_id)
{
    const struct image_topic *topic = image_topic_by_id(member->group->service->image, topic_id);
    if (topic == NULL) {
        return false;
    }
    const member_metadata *metadata = &member->metadata;
    const struct resolved_regex *regex =
        consumer_regex_find(member->group, metadata->subscribed_topic_regex);
    struct wire_str name = wire_str(topic->name);
    return contains(metadata->subscribed_topic_names.items, metadata->subscribed_topic_names.count,
                    name) ||
           (regex != NULL && contains(regex->value.topics.items, regex->value.topics.count, name));
}

struct resolution {
    struct regex *regex;
    struct env *env;
    int64_t deadline_us; /* In CPU time. */
    bool timed_out;
    struct coordinator_call *call;
    struct wire_str *names;
    size_t count;
    size_t capacity;
};

static bool add_if_matching(void *ctx, const struct image_topic *topic)
{
    struct resolution *r = ctx;
    struct wire_str name = wire_str(topic->name);
    if (!r->call->may_describe_topic(r->call, name)) {
        return true;
    }
    if (regex_matches(r->regex, name.data, (size_t)name.size)) {
        *MEM_PUSH(r->names, r->count, r->capacity) = name;
    }
    r->timed_out = env_thread_cpu_us(r->env) > r->deadline_us;
    return !r->timed_out;
}

static bool is_outdated(const struct groups *service, const struct resolved_regex *regex)
{
    /* A timestamp in the future comes from a coordinator whose clock was ahead. */
    int64_t now_ms = env_wall_ms(service->env);
    int64_t interval_ms = regex->value.version < service->visible_topics_offset
                              ? REGEX_REFRESH_MIN_MS
                              : service->config.consumer.regex_refresh_interval_ms;
    return regex->value.timestamp < now_ms - interval_ms || regex->value.timestamp > now_ms;
}

int16_t consumer_member_resolve_regex(struct consumer_member *member, struct coordinator_call *call)
{
    struct consumer_group *group = member->group;
    const struct groups *service = group->service;
    struct wire_str pattern = member->metadata.subscribed_topic_regex;
    const struct resolved_regex *old = consumer_regex_find(group, pattern);
    if (pattern.size <= 0 || (old != NULL && !is_outdated(service, old))) {
        return KAFKA_NONE;
    }
    struct resolution r = {.regex = regex_compile(pattern.data, (size_t)pattern.size, NULL, 0),
                           .env = service->env,
                           .deadline_us = env_thread_cpu_us(service->env) + REGEX_CPU_MAX_US,
                           .call = call};
    if (r.regex == NULL) {
        return KAFKA_INVALID_REGULAR_EXPRESSION; /* A coordinator with other limits accepted it. */
    }
    image_each_topic(service->image, add_if_matching, &r);
    regex_free(r.regex);
    if (r.timed_out) {
        mem_free(r.names);
        return KAFKA_INVALID_REGULAR_EXPRESSION;
    }
    struct consumer_group_regular_expression_value value = {
        {r.names, (int32_t)r.count}, image_offset(service->image), env_wall_ms(service->env)};
    bool changed = old == NULL
                       ? r.count > 0
                       : !topic_names_equal(old->value.topics.items, old->value.topics.count,
                                            r.names, value.topics.count);
    struct consumer_batch batch = consumer_batch_of(group);
    consumer_write_regex(&batch, pattern, &value);
    mem_free(r.names);
    if (changed) {
        consumer_write_epoch(&batch, group->epoch + 1, group->metadata_hash);
    }
    int16_t error = consumer_append(&batch);
    return error != KAFKA_NONE ? error : consumer_group_check_topics(group, changed);
}
