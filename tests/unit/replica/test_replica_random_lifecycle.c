/* A randomized test of one broker's replicas. It creates, deletes, reassigns and reconfigures
 * topics while the disk fills or fails and the broker stops or crashes. Every append and shutdown
 * must complete, acknowledged records must survive, and every partition must accept records once
 * the disk recovers.
 *
 * To run other seeds: test_replica_random_lifecycle FIRST COUNT */
#include <stdlib.h>

#include "common/base/mem.h"
#include "tests/support/test_main.h"
#include "tests/unit/replica/fixture.h"

enum { TOPICS = 4, PARTITIONS = 3, WAITS = 1000, RESTARTS = 5, STEPS = 150 };

static const int32_t here[] = {1};
static const int32_t elsewhere[] = {2};
static const char *const names[TOPICS] = {"any0", "soft1", "hard2", "hard3"};

struct topic {
    uint64_t id; /* The number from which the topic ID is built; 0 if the topic does not exist. */
    bool away[PARTITIONS];
    int64_t acked[PARTITIONS];
};

struct waiting {
    struct replica_append append;
    struct topic *topic;
    int32_t partition;
    uint64_t id;
    bool done;
    bool used;
};

struct scenario {
    struct fixture *w;
    struct rng rng;
    struct topic topics[TOPICS];
    struct waiting waits[WAITS];
    uint64_t last_id;
    bool full;
    bool broken;
};

static uint64_t random_below(struct scenario *s, uint64_t below)
{
    return rng_below(&s->rng, below);
}

static void on_appended(struct replica_append *append)
{
    struct waiting *pending = CONTAINER_OF(append, struct waiting, append);
    assert_false(pending->done);
    pending->done = true;
    int64_t *acked = &pending->topic->acked[pending->partition];
    if (append->error == 0 && pending->topic->id == pending->id && append->wait_offset > *acked) {
        *acked = append->wait_offset;
    }
}

static struct waiting *find_free_slot(struct scenario *s)
{
    int i = 0;
    while (i + 1 < WAITS && s->waits[i].used && !s->waits[i].done) {
        i++;
    }
    /* If every entry of `waits` is still in use, appends are not completing. */
    assert_true(i + 1 < WAITS);
    return &s->waits[i];
}

static struct replica *replica_of(struct scenario *s, int topic, int32_t partition)
{
    const struct topic *t = &s->topics[topic];
    return t->id == 0 || t->away[partition]
               ? NULL
               : fixture_replica(s->w, uuid_from_number(t->id), partition);
}

static struct waiting *produce(struct scenario *s, struct replica *replica, int topic,
                               int32_t partition)
{
    char value[300] = "";
    struct waiting *pending = find_free_slot(s);
    *pending = (struct waiting){.append.done = on_appended,
                                .topic = &s->topics[topic],
                                .partition = partition,
                                .id = s->topics[topic].id,
                                .used = true};
    memset(value, 'x', (size_t)random_below(s, sizeof value));
    value[sizeof value - 1] = '\0';
    struct buf *buf = fixture_batch(-1, -1, value);
    pending->done = replica_append(replica, buf, 0, buf->size, -1, &pending->append);
    buf_unref(buf);
    return pending;
}

static void expect_all_completed(const struct scenario *s)
{
    for (int i = 0; i < WAITS; i++) {
        assert_true(!s->waits[i].used || s->waits[i].done);
    }
}

static void put_new(struct scenario *s, int topic, struct record_list *list)
{
    struct uuid id = uuid_from_number(++s->last_id);
    s->topics[topic] = (struct topic){.id = s->last_id};
    put_topic(list, names[topic], id);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        put_partition(list, id, i, 1, here, 1);
    }
}

/* Creates, deletes or recreates a topic. */
static void create_or_delete_topic(struct scenario *s, int topic)
{
    struct record_list list = {0};
    bool was_there = s->topics[topic].id != 0;
    if (was_there) {
        put_remove(&list, uuid_from_number(s->topics[topic].id));
        s->topics[topic].id = 0;
    }
    if (!was_there || random_below(s, 2) == 0) {
        put_new(s, topic, &list);
    }
    fixture_apply(s->w, &list);
}

static void reassign(struct scenario *s, int topic, int32_t partition)
{
    struct topic *t = &s->topics[topic];
    struct record_list list = {0};
    if (t->id == 0) {
        return;
    }
    struct uuid id = uuid_from_number(t->id);
    t->away[partition] = !t->away[partition];
    const int32_t *to = t->away[partition] ? elsewhere : here;
    put_replicas(&list, id, partition, to, 1, 0, 0);
    put_isr(&list, id, partition, to, 1);
    put_leader(&list, id, partition, to[0]);
    fixture_apply(s->w, &list);
    t->acked[partition] = 0;
}

static void free_disk(struct scenario *s)
{
    sim_disk_limit(s->w->node, 1 << 30);
    sim_disk_heal(s->w->node);
    s->full = false;
}

static void fill_disk(struct scenario *s)
{
    static const enum sim_op ops[] = {SIM_WRITE,  SIM_TRUNCATE, SIM_MKDIR,
                                      SIM_RENAME, SIM_UNLINK,   SIM_RMDIR};
    s->full = true;
    if (random_below(s, 2) == 0) {
        sim_disk_limit(s->w->node, sim_disk_used(s->w->node) + (int64_t)random_below(s, 2000));
    } else {
        unsigned op = 1U << ops[random_below(s, 6)];
        uint64_t nth = 1 + random_below(s, 10);
        sim_disk_fail(s->w->node, op, NULL, nth, ERR_NO_SPACE, random_below(s, 3) != 0);
    }
}

static void break_disk(struct scenario *s)
{
    free_disk(s);
    s->broken = true;
    /* Each number is drawn in a statement of its own, because the order in which arguments are
     * evaluated differs between platforms. */
    unsigned ops = 1 + (unsigned)random_below(s, SIM_ANY_OP);
    uint64_t nth = 1 + random_below(s, 40);
    sim_disk_fail(s->w->node, ops, NULL, nth, ERR_IO, random_below(s, 2) == 0);
}

static void random_step(struct scenario *s)
{
    int topic = (int)random_below(s, TOPICS);
    int32_t partition = (int32_t)random_below(s, PARTITIONS);
    struct replica *replica = NULL;
    switch (random_below(s, 20)) {
    case 0:
    case 1:
        create_or_delete_topic(s, topic);
        break;
    case 2:
        reassign(s, topic, partition);
        break;
    case 3:
        s->w->flush_messages = random_below(s, 2) == 0 ? 1 : 50;
        replicas_reconfigure(s->w->replicas);
        break;
    case 4:
        if (!s->full && !s->broken && random_below(s, 4) == 0) {
            fill_disk(s);
        } else if (s->full && random_below(s, 3) == 0) {
            free_disk(s);
        }
        break;
    default:
        replica = replica_of(s, topic, partition);
        if (replica != NULL) {
            (void)produce(s, replica, topic, partition);
        }
    }
    if (random_below(s, 3) == 0) {
        fixture_run(s->w, (int64_t)random_below(s, random_below(s, 20) == 0 ? 70000 : 20));
    }
}

/* Frees disk space, then checks that every partition has its records and accepts new ones. */
static void check_all(struct scenario *s)
{
    free_disk(s);
    fixture_run(s->w, 70000);
    for (int i = 0; i < TOPICS * PARTITIONS; i++) {
        const struct topic *t = &s->topics[i / PARTITIONS];
        struct replica *replica = replica_of(s, i / PARTITIONS, i % PARTITIONS);
        if (replica != NULL) {
            assert_int_equal(replica_check(replica, -1, true), 0);
            assert_true(log_end(replica_log(replica)) >= t->acked[i % PARTITIONS]);
            struct waiting *pending = produce(s, replica, i / PARTITIONS, i % PARTITIONS);
            fixture_wait(s->w, &pending->done);
            assert_int_equal(pending->append.error, 0);
        }
    }
    expect_all_completed(s);
}

static void on_closed(void *ctx)
{
    *(bool *)ctx = true;
}

static void on_dir_closed(void *ctx, enum err error, const struct err_text *text)
{
    (void)error; /* Closing may fail on a full or broken disk. */
    (void)text;
    *(bool *)ctx = true;
}

static void stop(struct scenario *s)
{
    struct fixture *f = s->w;
    bool closed = false;
    replicas_close(f->replicas, on_closed, &closed);
    fixture_wait(f, &closed);
    expect_all_completed(s);
    replicas_free(f->replicas);
    closed = false;
    log_dir_close(f->dir, 1, on_dir_closed, &closed);
    fixture_wait(f, &closed);
    sim_node_crash(f->node, SIM_KILL); /* The process exits, and forgets its failed syncs. */
}

static void crash(struct scenario *s, enum sim_crash how)
{
    struct fixture *f = s->w;
    sim_node_crash(f->node, how);
    for (int i = 0; i < WAITS; i++) {
        if (s->waits[i].used && !s->waits[i].done) {
            replica_append_cancel(&s->waits[i].append);
        }
        s->waits[i].used = false;
    }
    replicas_free(f->replicas);
    /* The first two topics do not fsync every write, so a power loss may drop their records. */
    for (int i = 0; how == SIM_POWER && i < 2 * PARTITIONS; i++) {
        s->topics[i / PARTITIONS].acked[i % PARTITIONS] = 0;
    }
}

static void restart_broker(struct scenario *s)
{
    struct fixture *f = s->w;
    uint64_t how = random_below(s, 3);
    if (how == 0) {
        stop(s);
    } else {
        crash(s, how == 1 ? SIM_KILL : SIM_POWER);
    }
    f->replicas = NULL;
    log_dir_free(f->dir);
    f->dir = NULL;
    free_disk(s);
    s->broken = false;
    sim_node_restart(f->node);
    f->env = sim_node_env(f->node);
    fixture_open(f);
    if (random_below(s, 3) == 0) {
        fill_disk(s);
    }
    fixture_apply_all(f);
    replicas_rename_strays(f->replicas);
}

static void run_seed(uint64_t seed)
{
    struct scenario *s = mem_zalloc(sizeof *s);
    rng_seed(&s->rng, seed);
    s->w = fixture_new(seed);
    s->w->flush_messages = 1;
    for (int run = 0; run < RESTARTS; run++) {
        for (int step = 0; step < STEPS; step++) {
            random_step(s);
        }
        if (random_below(s, 3) == 0) {
            break_disk(s);
            for (int step = 0; step < STEPS / 4; step++) {
                random_step(s);
            }
        } else if (random_below(s, 2) == 0) {
            check_all(s);
        }
        restart_broker(s);
    }
    check_all(s);
    fixture_free(s->w);
    mem_free(s);
}

static uint64_t first_seed = 1;
static uint64_t seed_count = 20;

static void test_random_lifecycle(void **state)
{
    (void)state;
    for (uint64_t i = 0; i < seed_count; i++) {
        print_message("seed %d\n", (int)(first_seed + i));
        run_seed(first_seed + i);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_random_lifecycle)};
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        seed_count = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
