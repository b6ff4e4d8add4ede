/* The share coordinator's state machine, and the keys that select its partitions. */
#include "broker/coordinator/share/share_coordinator.h"

#include "broker/coordinator/share/share_internal.h"
#include "common/wire/kafka_error.h"

enum { WARNING_INTERVAL_MS = 10000 };

struct wire_str share_coordinator_key(struct arena *arena, struct wire_str group_id,
                                      const struct uuid *topic_id, int32_t partition)
{
    return wire_str(arena_printf(arena, "%.*s:%s:%d", group_id.size, group_id.data,
                                 UUID_TEXT(topic_id), partition));
}

/* Ends `text` at its last colon, and returns what follows. Returns "" if it has none. */
static const char *cut_last_field(char *text)
{
    char *colon = strrchr(text, ':');
    if (colon == NULL) {
        return "";
    }
    *colon = '\0';
    return colon + 1;
}

static bool is_blank(const char *text)
{
    while (*text != '\0' && (unsigned char)*text <= ' ') {
        text++;
    }
    return *text == '\0';
}

struct wire_str share_coordinator_parse_key(struct arena *arena, struct wire_str key)
{
    char *group_id = arena_printf(arena, "%.*s", key.size > 0 ? key.size : 0, key.data);
    const char *number = cut_last_field(group_id);
    const char *id = cut_last_field(group_id);
    char *end;
    errno = 0;
    long long partition = strtoll(number, &end, 10);
    struct uuid topic_id;
    if ((unsigned char)number[0] <= ' ' || *end != '\0' || errno != 0 || partition < INT32_MIN ||
        partition > INT32_MAX || !uuid_parse(id, &topic_id) || is_blank(group_id)) {
        return WIRE_STR_NULL;
    }
    return share_coordinator_key(arena, wire_str(group_id), &topic_id, (int32_t)partition);
}

enum kafka_error share_shard_append(struct coordinator_batch *batch)
{
    struct share_shard *shard = share_shard_of(batch->shard);
    struct env *env = shard->base.coordinator->env;
    enum kafka_error error = coordinator_append(batch);
    if (error != KAFKA_NONE &&
        logger_limit_is_first(&shard->service->warning, env_now_ms(env), WARNING_INTERVAL_MS)) {
        env_warn(env,
                 "cannot write share-group state to %s-%d: %s; check the partition's in-sync "
                 "replicas and max.message.bytes",
                 shard->base.coordinator->machine->topic, shard->base.partition,
                 kafka_error_name(error));
    }
    return error;
}

static struct coordinator_shard *create_shard(void *ctx)
{
    struct share_shard *shard = MEM_NEW(struct share_shard, .service = ctx);
    return &shard->base;
}

static void *first_state(struct coordinator_shard *base)
{
    return share_shard_of(base)->states;
}

static void free_state(void *state, enum kafka_error error)
{
    (void)error; /* Requests wait only for commits. */
    stored_state_free(state);
}

static void destroy_shard(struct coordinator_shard *base)
{
    mem_free(share_shard_of(base));
}

static const struct coordinator_machine machine = {
    .topic = "__share_group_state",
    .first_item = first_state,
    .handle_offset = offsetof(struct stored_state, hh),
    .create = create_shard,
    .replay = stored_state_replay,
    .loaded = sweep_start_timers,
    .free_item = free_state,
    .destroy = destroy_shard,
};

struct share_coordinator *share_coordinator_new(struct env *env,
                                                const struct share_coordinator_config *config)
{
    struct share_coordinator *service = mem_zalloc(sizeof *service);
    service->config = *config;
    service->runtime = (struct coordinator){.env = env,
                                            .machine = &machine,
                                            .ctx = service,
                                            .commit_timeout_ms = config->write_timeout_ms,
                                            .codec = config->codec,
                                            .load_buffer_bytes = config->load_buffer_bytes};
    return service;
}

void share_coordinator_free(struct share_coordinator *service)
{
    if (service != NULL) {
        coordinator_close(&service->runtime);
        mem_free(service);
    }
}

struct coordinator *share_coordinator_runtime(struct share_coordinator *service)
{
    return &service->runtime;
}

void share_coordinator_set_image(struct share_coordinator *service, const struct image *image,
                                 const struct image_delta *delta)
{
    const struct image_topic *topic = image_topic_by_name(image, machine.topic);
    service->image = image;
    service->runtime.partition_count = topic != NULL ? topic->partition_count : 0;
    bool has_deletion = delta->released_topics;
    for (size_t i = 0; topic != NULL && !has_deletion && i < delta->topic_count; i++) {
        has_deletion = delta->topics[i]->deleted;
    }
    for (struct coordinator_shard *base = service->runtime.shards; has_deletion && base != NULL;
         base = base->hh.next) {
        if (base->state == SHARD_ACTIVE) {
            sweep_request(share_shard_of(base), SWEEP_DELETED_TOPICS);
        }
    }
}

struct share_coordinator_metrics share_coordinator_metrics(const struct share_coordinator *service)
{
    struct share_coordinator_metrics metrics = service->metrics;
    for (struct coordinator_shard *base = service->runtime.shards; base != NULL;
         base = base->hh.next) {
        metrics.partition_count += HASH_COUNT(share_shard_of(base)->states);
    }
    return metrics;
}

bool share_coordinator_scan(struct share_coordinator *service, int32_t *next_shard,
                            struct wire_str *group_id, const struct share_state **state)
{
    enum kafka_error error;
    struct coordinator_shard *base =
        coordinator_shard_at(&service->runtime, *next_shard - 1, &error);
    const struct stored_state *found =
        base != NULL ? shard_scan_next(&share_shard_of(base)->metrics_scan) : NULL;
    if (found != NULL) {
        *group_id = stored_state_group_id(found);
        *state = &found->value;
        return true;
    }
    base = coordinator_shard_at(&service->runtime, (*next_shard)++, &error);
    if (base != NULL) {
        shard_scan_begin(base, &share_shard_of(base)->metrics_scan);
    }
    return *next_shard <= service->runtime.partition_count;
}
