/* Builds the list of data that a poll reads; see struct poll_scope. */

#include "console/core/poller/poller.h"

static void add_name(struct poll_scope *w, struct poll_name **names, int *count, const char *name,
                     int64_t number)
{
    *ARENA_PUSH(&w->arena, *names, *count) =
        (struct poll_name){arena_strdup(&w->arena, name), number};
}

void poll_scope_add_partition(struct poll_scope *w, const char *topic, int32_t partition)
{
    add_name(w, &w->partitions, &w->partition_count, topic, partition);
}

void poll_scope_add_lookup(struct poll_scope *w, const char *topic, int64_t at_ms)
{
    add_name(w, &w->lookups, &w->lookup_count, topic, at_ms);
}

void poll_scope_add_group(struct poll_scope *w, const char *group)
{
    add_name(w, &w->groups, &w->group_count, group, 0);
}

void poll_scope_add_settings(struct poll_scope *w, const char *topic, int32_t broker)
{
    const char *name = text_or(topic, "");
    w->parts |= 1u << MODEL_SETTINGS;
    if (name[0] == '\0' && broker == MODEL_NO_BROKER) {
        w->broker_settings = true;
        return;
    }
    /* Skip duplicates: brokers reject a request that names a resource twice. */
    if (!ARRAY_ANY(s, w->settings, w->setting_count,
                   s->number == broker && strcmp(s->name, name) == 0)) {
        add_name(w, &w->settings, &w->setting_count, name, broker);
    }
}

void poll_scope_add_named_settings(struct poll_scope *w, enum config_resource type,
                                   const char *name)
{
    w->parts |= 1u << MODEL_SETTINGS;
    /* The number is the negated type, where that of a broker's loggers is its id. */
    add_name(w, &w->other_settings, &w->other_setting_count, name, -(int)type);
}

void poll_scope_add_loggers(struct poll_scope *w, int32_t broker)
{
    w->parts |= 1u << MODEL_SETTINGS;
    add_name(w, &w->other_settings, &w->other_setting_count, "", broker);
}

void poll_scope_free(struct poll_scope *w)
{
    arena_free(&w->arena);
    mem_free(w->service_subject);
    memset(w, 0, sizeof *w);
}
