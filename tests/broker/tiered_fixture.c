#include "tests/broker/tiered_fixture.h"

#include "broker/backup/format/backup_objects.h"
#include "broker/metadata/store_lease.h"
#include "broker/replica/replica.h"
#include "broker/server/server_internal.h"

enum { SETTINGS_MAX = 32, POLL_MS = 100 };

struct three_brokers *tiered_brokers_new(uint64_t seed, int count, const char *const *overrides)
{
    const char *settings[SETTINGS_MAX + 1] = {
        "remote.log.storage.system.enable=true",
        "remote.log.manager.task.interval.ms=500",
        "remote.log.manager.task.retry.backoff.max.ms=2000",
        "log.retention.check.interval.ms=500",
        "deleted.topic.retention.ms=0",
        "rsm.config.storage.root=/remote",
        "rlmm.config.remote.log.metadata.topic.num.partitions=2",
        count == 1 ? "rlmm.config.remote.log.metadata.topic.replication.factor=1"
                   : "rlmm.config.remote.log.metadata.topic.replication.factor=3"};
    size_t used = 0;
    while (settings[used] != NULL) {
        used++;
    }
    for (size_t i = 0; overrides != NULL && overrides[i] != NULL; i++) {
        assert_true(used < SETTINGS_MAX);
        settings[used++] = overrides[i];
    }
    return three_brokers_new_with(seed, count, settings);
}

struct uuid tiered_create_topic(struct three_brokers *t, const char *name)
{
    struct uuid id = brokers_create_topic(t, name);
    brokers_set_topic_config(t, name, "internal.segment.bytes", "1000");
    brokers_set_topic_config(t, name, "local.retention.bytes", "1");
    brokers_set_topic_config(t, name, "remote.storage.enable", "true");
    brokers_run(t, 300);
    return id;
}

void tiered_await_local_start(struct three_brokers *t, int32_t id, const char *topic,
                              int64_t offset)
{
    int64_t start = -1;
    for (int64_t waited_ms = 0; waited_ms < 120000; waited_ms += POLL_MS) {
        const struct replica *replica = brokers_replica(t, id, topic);
        const struct log *log = replica != NULL ? replica_log(replica) : NULL;
        start = log != NULL ? log_local_start(log) : -1;
        if (start >= offset) {
            return;
        }
        brokers_run(t, POLL_MS);
    }
    fail_msg("the local log of broker %d starts at %lld, not at %lld", id, (long long)start,
             (long long)offset);
}

static void count_object(void *ctx, const char *key, struct bytes *content)
{
    *(size_t *)ctx += content != NULL && strstr(key, BACKUP_FOLDER) == NULL;
}

static void count_upload(void *ctx, const char *key, struct bytes *content)
{
    *(size_t *)ctx += content == NULL && strstr(key, BACKUP_FOLDER) == NULL;
}

size_t tiered_object_count(struct three_brokers *t)
{
    size_t count = 0;
    sim_store_walk(t->sim, count_object, &count);
    return count;
}

void tiered_await_objects(struct three_brokers *t, size_t count)
{
    struct sim_store_totals totals = {0};
    for (int64_t waited_ms = 0; waited_ms < 120000; waited_ms += POLL_MS) {
        totals = (struct sim_store_totals){.objects = tiered_object_count(t)};
        sim_store_walk(t->sim, count_upload, &totals.unfinished_uploads);
        if (totals.objects == count && totals.unfinished_uploads == 0) {
            return;
        }
        brokers_run(t, POLL_MS);
    }
    fail_msg("the store has %zu objects and %zu unfinished uploads, not %zu objects",
             totals.objects, totals.unfinished_uploads, count);
}

void tiered_set_outage(struct three_brokers *t, bool is_down)
{
    struct sim_store_fault outage = {.op_mask = SIM_STORE_ANY_OP, .error = ERR_UNREACHABLE};
    sim_store_set_fault(t->sim, is_down ? outage : (struct sim_store_fault){0});
}

struct object_search {
    const char *part;
    const char *suffix;
    const char *key;
};

static void match_object(void *ctx, const char *key, struct bytes *content)
{
    struct object_search *search = ctx;
    size_t length = strlen(key);
    size_t suffix_length = strlen(search->suffix);
    if (search->key == NULL && content != NULL && strstr(key, search->part) != NULL &&
        length >= suffix_length && strcmp(key + length - suffix_length, search->suffix) == 0) {
        search->key = key;
    }
}

const char *tiered_find_object(struct three_brokers *t, const char *part, const char *suffix)
{
    struct object_search search = {part, suffix, NULL};
    sim_store_walk(t->sim, match_object, &search);
    return search.key;
}

int64_t tiered_lease_sequence(struct three_brokers *t)
{
    return stored_table_number(brokers_get(t, 1)->broker->image, STORED_STORE_LEASE,
                               STORE_LEASE_KEY);
}
