#include "tests/unit/placement/cluster_fixture.h"

int fixture_between(struct fixture *f, int low, int high)
{
    return low + (int)rng_below(&f->rng, (uint64_t)(high - low) + 1);
}

static void place_partition(struct fixture *f, struct shape s, int index)
{
    struct placement_replica *r = f->replicas[index];
    int64_t bytes = (int64_t)fixture_between(f, 1000000, 1100000)
                    << fixture_between(f, 0, s.size_doublings);
    int modulus = s.ignores_racks || s.racks < s.factor ? s.brokers : s.racks;
    for (int count = 0; count < s.factor;) {
        int b = fixture_between(f, 0, s.brokers - s.empty_brokers - 1);
        bool taken = false;
        for (int i = 0; i < count; i++) {
            taken |= r[i].broker % modulus == b % modulus;
        }
        if (!taken) {
            int16_t dir = (int16_t)fixture_between(f, 0, s.dirs - 1);
            r[count++] = (struct placement_replica){b, dir, .in_sync = true};
            f->dirs[b][dir].account.free_bytes -= bytes;
        }
    }
    f->partitions[index] = (struct placement_partition){index / s.topic_size, r[0].broker, bytes,
                                                        .replicas = r, .replica_count = s.factor};
}

void fixture_build(struct fixture *f, struct shape s)
{
    arena_free(&f->arena);
    *f = (struct fixture){.rng = f->rng};
    f->partitions = arena_array(&f->arena, (size_t)s.partitions + 1, sizeof *f->partitions);
    f->replicas = arena_array(&f->arena, (size_t)s.partitions + 1, sizeof *f->replicas);
    f->cluster = (struct placement_cluster){f->brokers,   s.brokers, f->partitions,
                                            s.partitions, THRESHOLD, RESERVE};
    for (int b = 0; b < s.brokers; b++) {
        const char *rack = s.racks == 0 ? NULL : arena_printf(&f->arena, "r%d", b % s.racks);
        f->brokers[b] = (struct placement_broker){b, rack, .alive = true, .dirs = f->dirs[b],
                                                  .dir_count = s.dirs};
    }
    for (int i = 0; i < s.partitions; i++) {
        place_partition(f, s, i);
    }
}

void fixture_resize_dir(struct placement_dir *d, int64_t total_bytes)
{
    d->account.free_bytes += total_bytes - d->account.total_bytes;
    d->account.total_bytes = total_bytes;
}

void fixture_kill(struct fixture *f, int broker)
{
    f->brokers[broker].alive = false;
    for (int i = 0; i < f->cluster.partition_count; i++) {
        f->partitions[i].leader = -1;
        for (int k = f->partitions[i].replica_count - 1; k >= 0; k--) {
            struct placement_replica *r = &f->replicas[i][k];
            r->in_sync &= r->broker != broker;
            f->partitions[i].leader = r->in_sync ? r->broker : f->partitions[i].leader;
        }
    }
}
