#include "tests/sim/checkers/activity.h"

#include "broker/history/node_activity.h"
#include "broker/server/server_internal.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"

struct counted_write {
    int64_t at_ms; /* On the store's clock. */
    int64_t records;
    int64_t sim_us;
};

/* What one broker has counted of one topic. */
struct ledger {
    struct counted_write *writes; /* Those that its store must have. */
    size_t count;
    size_t capacity;
    int64_t total;
};

struct counted_topic {
    struct uuid id;
    int64_t high_watermarks[PARTS_MAX];
    struct ledger ledgers[SERVERS_MAX];
};

struct activity_checker {
    struct list node;
    struct simulation *run;
    struct counted_topic topics[TOPICS_MAX];
    int checked_incarnations[SERVERS_MAX];
    int64_t checked_offsets_ms[SERVERS_MAX]; /* Of the store's clock, which a reload sets. */
};

static struct list checkers = {&checkers, &checkers}; /* A run may have several clusters. */

struct activity_checker *activity_checker_new(struct simulation *run)
{
    struct activity_checker *checker = mem_zalloc(sizeof *checker);
    checker->run = run;
    list_push(&checkers, &checker->node);
    return checker;
}

static void forget_topic(struct counted_topic *topic)
{
    FOR_EACH(ledger, topic->ledgers, SERVERS_MAX) {
        mem_free(ledger->writes);
    }
    *topic = (struct counted_topic){};
}

void activity_checker_free(struct activity_checker *checker)
{
    FOR_EACH_MUTABLE(topic, checker->topics, TOPICS_MAX) {
        forget_topic(topic);
    }
    list_remove(&checker->node);
    mem_free(checker);
}

static int64_t count_stored(const struct activity_store *store, const struct uuid *id,
                            int64_t now_ms)
{
    LOCAL_ARENA(arena);
    struct activity_record record = {};
    int64_t sum = 0;
    (void)activity_store_describe(store, activity_store_find_topic(store, id),
                                  1 << ACTIVITY_RECORDS_WEEK, now_ms, &arena, &record);
    FOR_EACH_ITEM(series, record.series) {
        for (int32_t i = 0; i < series->points.size; i += 2) {
            sum += activity_point_value((uint16_t)wire_load_be(series->points.data + i, 2));
        }
    }
    return sum;
}

/* A clock that was set back can put the lost writes after the end of the last gap. */
static bool is_marked(const struct activity_coverage *coverage, int64_t at_ms)
{
    const struct activity_coverage_gap *gaps = coverage->gaps.items;
    int32_t count = coverage->gaps.count;
    return count == 0 || at_ms < coverage->begins_ms || at_ms <= coverage->dropped_until_ms ||
           at_ms < coverage->now_ms - ACTIVITY_KEPT_MS ||
           ARRAY_ANY(gap, gaps, count,
                     !gap->is_stop && at_ms >= gap->from_ms &&
                         (at_ms <= gap->until_ms || gap == &gaps[count - 1]));
}

static void check_ledger(const struct server *server, const char *name, const struct uuid *id,
                         struct ledger *ledger)
{
    enum { ROUNDING_DIVISOR = 100 }; /* Each load may round an hour's count down by 0.1 %. */
    const struct node_activity *activity = server->broker->api.activity;
    int64_t now_ms = node_activity_now_ms(activity);
    struct activity_coverage coverage =
        activity_store_coverage(node_activity_store(activity), now_ms);
    int64_t required = 0;
    size_t kept = 0;
    FOR_EACH(write, ledger->writes, ledger->count) {
        if (!is_marked(&coverage, write->at_ms)) {
            required += write->records;
            ledger->writes[kept++] = *write;
        }
    }
    ledger->count = kept;
    int64_t stored = count_stored(node_activity_store(activity), id, now_ms);
    bool lacks_some = stored < required - (required >= 2048 ? required / ROUNDING_DIVISOR : 0);
    if (stored > ledger->total || lacks_some) {
        report_violation(&server->simulation->status,
                         "server %d remembers %" PRId64 " records of %s, but has counted %" PRId64
                         ", and %" PRId64 " outside its gaps",
                         server->id, stored, name, ledger->total, required);
    }
}

void activity_check(struct activity_checker *checker, const struct server *server)
{
    ptrdiff_t index = server - checker->run->servers;
    if (server->broker == nullptr || node_activity_store(server->broker->api.activity) == nullptr) {
        return;
    }
    int64_t offset_ms =
        node_activity_now_ms(server->broker->api.activity) - env_now_ms(server->broker->env);
    if (checker->checked_incarnations[index] == server->incarnation &&
        checker->checked_offsets_ms[index] == offset_ms) {
        return;
    }
    checker->checked_offsets_ms[index] = offset_ms;
    checker->checked_incarnations[index] = server->incarnation;
    for (int i = 0; i < checker->run->topic_count; i++) {
        struct counted_topic *topic = &checker->topics[i];
        check_ledger(server, checker->run->topics[i].name, &topic->id, &topic->ledgers[index]);
    }
}

void activity_excuse_restore(const struct server *server, int64_t copied_us)
{
    LIST_FOREACH_ENTRY(checker, &checkers, struct activity_checker, node) {
        FOR_EACH_MUTABLE(topic, checker->topics,
                         checker->run == server->simulation ? TOPICS_MAX : 0) {
            struct ledger *ledger = &topic->ledgers[server - checker->run->servers];
            while (ledger->count > 0 &&
                   exempt(EXEMPT_ACTIVITY_OF_OLD_DISK,
                          ledger->writes[ledger->count - 1].sim_us >= copied_us)) {
                ledger->count--;
            }
        }
    }
}

static void check_total(struct counted_topic *topic, const struct topic_plan *plan,
                        const struct server *server)
{
    struct simulation *run = server->simulation;
    int64_t committed = 0;
    for (int32_t i = 0; i < plan->partitions; i++) {
        const struct replica *replica = replicas_find(server->broker->replicas, &topic->id, i);
        if (replica != nullptr && replica_log(replica) != nullptr) {
            topic->high_watermarks[i] =
                MAX(topic->high_watermarks[i], replica_high_watermark(replica));
        }
        committed += topic->high_watermarks[i];
    }
    int64_t counted = ARRAY_SUM(int64_t, ledger, topic->ledgers, SERVERS_MAX, ledger->total);
    if (counted > committed &&
        !exempt(EXEMPT_ACTIVITY_OF_LOST_RECORDS,
                plan->responds_early || excused_losses_affect_topic(run, plan->name))) {
        report_violation(&run->status,
                         "the brokers have counted %" PRId64 " records of %s, which has %" PRId64,
                         counted, plan->name, committed);
    }
}

static void note_write(struct activity_checker *checker, const struct server *server,
                       const struct activity_write *write)
{
    const struct simulation *run = checker->run;
    const struct image_topic *written = image_topic_by_id(server->broker->image, &write->topic_id);
    int index = FIND_INDEX(i, run->topic_count,
                           written != nullptr && str_equal(written->name, run->topics[i].name));
    if (index < 0) {
        return;
    }
    activity_check(checker, server);
    struct counted_topic *topic = &checker->topics[index];
    if (!uuid_equal(&topic->id, &write->topic_id)) {
        forget_topic(topic);
        topic->id = write->topic_id;
    }
    struct ledger *ledger = &topic->ledgers[server - run->servers];
    const struct node_activity *activity = server->broker->api.activity;
    ledger->total += write->records;
    if (node_activity_store(activity) != nullptr) {
        *MEM_PUSH(ledger->writes, ledger->count, ledger->capacity) = (struct counted_write){
            node_activity_now_ms(activity), write->records, sim_now_us(run->sim)};
    }
    check_total(topic, &run->topics[index], server);
}

/* NOLINTBEGIN(*-reserved-identifier, cert-dcl*): the linker's --wrap defines these names. */
void __real_node_activity_add_write(struct node_activity *self, const struct activity_write *write);
void __wrap_node_activity_add_write(struct node_activity *self, const struct activity_write *write);

void __wrap_node_activity_add_write(struct node_activity *self, const struct activity_write *write)
{
    LIST_FOREACH_ENTRY(checker, &checkers, struct activity_checker, node) {
        FOR_EACH(server, checker->run->servers, checker->run->server_count) {
            if (server->broker != nullptr && server->broker->api.activity == self) {
                note_write(checker, server, write);
            }
        }
    }
    __real_node_activity_add_write(self, write);
}
/* NOLINTEND(*-reserved-identifier, cert-dcl*) */
