/* Fills the disks of all brokers with tiered records during an outage of the object store. The
 * scenario never frees or enlarges a disk, so only uploads can free space for further writes. */
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/faults/store_scenario.h"

/* Unrelated files fill each disk, except for the space of the upload backlog. */
enum { SMALL_DISK_BYTES = 16 << 20, BACKLOG_BYTES = 1200 << 10, DRAINED_BYTES = 200 << 10 };
/* On the large disk, a follower needs REJOIN_BYTES beyond the 16 MiB of reserved space to rejoin
 * the ISR. A small backlog frees less than that. */
enum { SMALL_BACKLOG_MIN_BYTES = 100 << 10, REJOIN_BYTES = 400 << 10, REJOIN_DIVISOR = 40 };
enum { LARGE_DISK_BYTES = REJOIN_DIVISOR * ((16 << 20) + REJOIN_BYTES) };
enum { BEFORE_MAX_MS = 6000, FILL_MAX_MS = 40000, FULL_MAX_MS = 12000, AFTER_MAX_MS = 8000 };
enum { POLL_MS = 100, LEFT_MAX_BYTES = 20000, RESTART_PERCENT = 40 };

static void add_segment(void *bytes, const char *path, UNUSED const uint8_t *data, size_t size)
{
    if (strstr(path, "/" STORED_TOPIC_PREFIX) != NULL && ends_with(path, ".log")) {
        *(int64_t *)bytes += (int64_t)size;
    }
}

static int64_t tiered_bytes(const struct server *server)
{
    int64_t bytes = 0;
    sim_disk_walk(server->node, "/data", add_segment, &bytes);
    return bytes;
}

static void count_segment(void *count, const char *path, UNUSED const uint8_t *data,
                          UNUSED size_t size)
{
    *(int *)count += strstr(path, "/" STORED_TOPIC_PREFIX) != NULL && ends_with(path, ".log");
}

static bool has_only_active_segments(const struct server *server)
{
    int count = 0;
    sim_disk_walk(server->node, "/data", count_segment, &count);
    return count <= STORED_PARTITIONS;
}

static int64_t free_bytes(const struct server *server)
{
    return server->disk.capacity_bytes - sim_disk_used(server->node);
}

static bool is_full(const struct server *server)
{
    return server->disk.capacity_bytes > 0 &&
           free_bytes(server) < log_reserved_bytes(server->disk.capacity_bytes) + LARGE_VALUE_BYTES;
}

/* Leaves each broker space for `backlog_bytes` of tiered records, including those that it has. */
static void limit_disks(struct simulation *run, int64_t capacity_bytes, int64_t backlog_bytes,
                        int64_t left_max_bytes)
{
    FOR_EACH_MUTABLE(server, run->servers, run->broker_count) {
        int64_t usable_bytes = MAX(backlog_bytes - tiered_bytes(server), 0);
        usable_bytes += random_below(run, left_max_bytes);
        server->disk.capacity_bytes = capacity_bytes;
        server->disk.was_full = true;
        sim_disk_limit(server->node, capacity_bytes);
        sim_disk_fill(server->node, log_reserved_bytes(capacity_bytes) + usable_bytes);
    }
}

static void begin_outage(struct simulation *run)
{
    static const struct sim_store_fault outages[] = {
        {.op_mask = SIM_STORE_ANY_OP, .error = ERR_UNREACHABLE},
        {.op_mask = SIM_STORE_ANY_OP, .hangs = true},
        {.op_mask = 1U << SIM_STORE_PUT, .error = ERR_ACCESS},
        {.op_mask = 1U << SIM_STORE_PUT, .error = ERR_IO}};
    sim_note(run->sim, "the outage of the object store begins");
    run->scenario->is_in_outage = true;
    sim_store_set_fault(run->sim, outages[random_below(run, ARRAY_LENGTH(outages))]);
}

static void restart_all(void *ctx)
{
    (random_chance(ctx, 50) ? faults_rolling_restart : faults_blackout)(ctx);
}

void full_disks_run(struct simulation *run, bool (*check_invariants)(void *run))
{
    int64_t capacity_bytes = random_chance(run, 50) ? SMALL_DISK_BYTES : LARGE_DISK_BYTES;
    FOR_EACH(server, run->servers, run->broker_count) {
        sim_disk_limit(server->node, capacity_bytes);
    }
    store_scenario_begin_faults(run);
    if (sim_run_until(run->sim, check_invariants, run, random_below(run, BEFORE_MAX_MS), 0)) {
        return;
    }
    int64_t backlog_bytes = random_chance(run, 50)
                                ? BACKLOG_BYTES
                                : SMALL_BACKLOG_MIN_BYTES + random_below(run, REJOIN_BYTES);
    /* Otherwise the disks fill suddenly, when the brokers have just measured plenty of space. */
    if (random_chance(run, 50)) {
        limit_disks(run, capacity_bytes, 2 * backlog_bytes, 0);
    }
    begin_outage(run);
    for (int ms = 0; ms < FILL_MAX_MS && !ARRAY_ANY(server, run->servers, run->broker_count,
                                                    tiered_bytes(server) >= backlog_bytes);
         ms += POLL_MS) {
        if (sim_run_until(run->sim, check_invariants, run, POLL_MS, 0)) {
            return;
        }
    }
    limit_disks(run, capacity_bytes, backlog_bytes * 3 / 4,
                random_chance(run, 50) ? 0 : LEFT_MAX_BYTES);
    if (random_chance(run, RESTART_PERCENT)) {
        sim_at(run->sim, sim_now_us(run->sim) + random_below(run, 1000000), restart_all, run);
    }
    if (sim_run_until(run->sim, check_invariants, run, 1000 + random_below(run, FULL_MAX_MS), 0)) {
        return;
    }
    int full_count = ARRAY_SUM(int, server, run->servers, run->broker_count, is_full(server));
    sim_note(run->sim, "the outage of the object store ends with %d full disks", full_count);
    run->stats->tiering.full_disks += (uint64_t)full_count;
    run->stats->tiering.full_clusters += full_count == run->broker_count;
    run->scenario->is_in_outage = false;
    sim_store_set_fault(run->sim, (struct sim_store_fault){0});
    sim_run_until(run->sim, check_invariants, run, random_below(run, AFTER_MAX_MS), 0);
}

bool full_disks_are_drained(const struct simulation *run, struct err_text *why)
{
    FOR_EACH(server, run->servers, run->broker_count) {
        if (tiered_bytes(server) > DRAINED_BYTES ||
            (is_full(server) &&
             !exempt(EXEMPT_FULL_WITHOUT_BACKLOG, has_only_active_segments(server)))) {
            return ERR_FAIL(why, false,
                            "the %sdisk of server %d still has %" PRId64 " bytes of tiered records",
                            is_full(server) ? "full " : "", server->id, tiered_bytes(server));
        }
    }
    return true;
}

static bool has_caught_up(const struct server *server, const struct image_topic *topic,
                          const struct image_partition *partition)
{
    const struct replica *follower = server_find_replica(server, topic->name, partition->partition);
    const struct replica *leader = server_find_replica(
        &server->simulation->servers[partition->leader - 1], topic->name, partition->partition);
    return follower != NULL && leader != NULL &&
           replica_high_watermark(follower) == replica_high_watermark(leader);
}

bool full_disks_explain_isr(const struct simulation *run, const struct image_topic *topic,
                            const struct image_partition *partition)
{
    bool is_explained = run->scenario != NULL && run->scenario->kind == SCENARIO_FULL_DISKS &&
                        starts_with(topic->name, STORED_TOPIC_PREFIX) &&
                        partition->isr.count >= run->config.min_insync;
    for (int32_t i = 0; is_explained && i < partition->replicas.count; i++) {
        const struct server *server = &run->servers[partition->replicas.ids[i] - 1];
        /* The small disk reserves a sixteenth, so it can be full and still have a fortieth free. */
        bool is_kept_out = free_bytes(server) < server->disk.capacity_bytes / REJOIN_DIVISOR &&
                           has_caught_up(server, topic, partition);
        is_explained = ids_contain(partition->isr, server->id) ||
                       (has_only_active_segments(server) &&
                        (is_kept_out || exempt(EXEMPT_FULL_WITHOUT_BACKLOG, is_full(server))));
    }
    return exempt(EXEMPT_NO_SPACE_TO_REJOIN, is_explained);
}
