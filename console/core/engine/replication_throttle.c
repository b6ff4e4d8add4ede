#include "console/core/engine/replication_throttle.h"

#include "console/client/admin/configs.h"
#include "console/core/engine/action_ops.h"
#include "console/core/snapshot/healing.h"

/* The data of a broker's row. The replication rate is in to_text, and the other in detail. */
struct broker_change {
    int32_t broker;
    bool sets_rates;
    bool sets_dir_rate;
};

int64_t throttle_rate_of(const struct model *m, int32_t broker, enum throttle_side side)
{
    const struct model_settings *s = model_find_settings(m, NULL, broker);
    if (s == NULL || s->read_ms == 0) {
        return MODEL_UNKNOWN;
    }
    /* Apache Kafka lists these configs only if they are set. */
    const struct model_setting *rate =
        model_find_setting(s, side == THROTTLE_LEADER ? "leader.replication.throttled.rate"
                                                      : "follower.replication.throttled.rate");
    if (rate == NULL || !rate->set) {
        return MODEL_NONE;
    }
    return rate->value == NULL ? MODEL_DENIED : strtoll(rate->value, NULL, 10);
}

bool throttle_has_rate(const struct model *m, int32_t broker, int64_t rate)
{
    int64_t wanted = rate > 0 ? rate : MODEL_NONE;
    return throttle_rate_of(m, broker, THROTTLE_LEADER) == wanted &&
           throttle_rate_of(m, broker, THROTTLE_FOLLOWER) == wanted;
}

/* Returns true if the broker has its own limit for moves between its log directories. */
static bool has_dir_rate(const struct model *m, int32_t broker)
{
    const struct model_setting *rate = model_broker_setting(m, broker, DIR_MOVE_THROTTLE_CONFIG);
    return rate != NULL && rate->set;
}

void throttle_add_broker(struct action_plan *plan, const struct model *m, int32_t broker,
                         int64_t rate)
{
    struct arena *arena = &plan->arena;
    int64_t old = throttle_rate_of(m, broker, THROTTLE_LEADER);
    old = model_known(old) ? old : throttle_rate_of(m, broker, THROTTLE_FOLLOWER);
    struct action_row *row =
        action_resource_row(plan, arena_printf(arena, "%d", (int)broker),
                            model_known(old) ? arena_printf(arena, "%" PRId64, old) : NULL,
                            rate > 0 ? arena_printf(arena, "%" PRId64, rate) : NULL);
    struct broker_change change = {broker, .sets_rates = true};
    row->data = arena_dup(arena, &change, sizeof change);
}

void throttle_add_dir_rate(struct action_plan *plan, int32_t broker, int64_t rate)
{
    const char *name = TEXT_FORMAT("%d", (int)broker);
    bool has_row = plan->row_count > 0 && strcmp(plan->rows[plan->row_count - 1].topic, name) == 0;
    struct broker_change change = {broker, .sets_rates = has_row, .sets_dir_rate = true};
    struct action_row *row =
        has_row ? &plan->rows[plan->row_count - 1] : action_resource_row(plan, name, NULL, NULL);
    row->detail = rate > 0 ? arena_printf(&plan->arena, "%" PRId64, rate) : NULL;
    row->data = arena_dup(&plan->arena, &change, sizeof change);
}

bool throttle_add_brokers(struct action_plan *plan, const struct model *m, int64_t rate)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct model_settings *s = model_find_settings(m, NULL, b->id);
        if (!b->alive) {
            continue;
        }
        if (s == NULL || s->read_ms == 0) {
            action_await_settings(plan, s, TEXT_FORMAT("broker %d", (int)b->id));
            return false;
        }
        if (!throttle_has_rate(m, b->id, rate)) {
            throttle_add_broker(plan, m, b->id, rate);
        }
        if (rate == 0 && has_dir_rate(m, b->id)) {
            throttle_add_dir_rate(plan, b->id, 0);
        }
    }
    return true;
}

void throttle_warn_down_brokers(struct action_plan *plan, const struct model *m)
{
    char ids[TEXT_MAX] = "";
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (!b->alive) {
            text_add(ids, "%s%d", ids[0] == '\0' ? "" : ",", (int)b->id);
        }
    }
    if (ids[0] != '\0') {
        PLAN_NOTE(plan, "Brokers that are down keep their current throttle: %s.", ids);
    }
}

bool throttle_row_is_broker(const struct action_row *row)
{
    return row->data != NULL;
}

/* Appends a PARTITION:BROKER entry to a list. */
static void list_replica(struct bytes *list, int32_t partition, int32_t broker)
{
    bytes_printf(list, "%s%d:%d", list->size == 0 ? "" : ",", (int)partition, (int)broker);
}

/* Any existing replica may become the source of the copy, so all are listed as leaders. Only new
 * replicas are listed as followers. `row` is the partition's planned change, or NULL. */
static void list_partition(struct bytes lists[THROTTLE_SIDES], const struct model_partition *p,
                           const struct action_row *row)
{
    FOR_EACH(r, p->replicas, p->replica_count) {
        bool is_new = r->adding || (row != NULL && action_row_adds(row, r->broker));
        list_replica(&lists[is_new ? THROTTLE_FOLLOWER : THROTTLE_LEADER], p->partition, r->broker);
    }
    for (int i = 0; row != NULL && i < row->to_replicas.count; i++) {
        if (model_find_replica(p, row->to_replicas.ids[i]) == NULL) {
            list_replica(&lists[THROTTLE_FOLLOWER], p->partition, row->to_replicas.ids[i]);
        }
    }
}

static const char *take_list(struct arena *arena, struct bytes *list)
{
    const char *text = list->size == 0
                           ? NULL
                           : arena_printf(arena, "%.*s", (int)list->size, (const char *)list->data);
    bytes_free(list);
    return text;
}

struct listed_partition {
    bool replaced; /* The partition's existing entries are dropped. */
    bool is_healing;
    const struct action_row *starting;
};

/* Returns the index of the row's partition in `t`, or -1 if it is not one of the topic's. */
static int index_in_topic(const struct model_topic *t, const struct action_row *row)
{
    const struct model_partition *p =
        strcmp(row->topic, t->name) == 0 ? model_partition_of(t, row->partition) : NULL;
    return p == NULL ? -1 : (int)(p - t->partitions);
}

/* Appends the entries of `existing` (which may be NULL) that are not replaced. Returns true if it
 * dropped any. */
static bool keep_entries(struct bytes *list, const char *existing, const struct model_topic *t,
                         const struct listed_partition *partitions)
{
    bool dropped = false;
    if (existing != NULL && strchr(existing, '*') != NULL) {
        list->size = 0; /* The wildcard covers every replica and must stand alone. */
        bytes_append(list, "*", 1);
        return false;
    }
    for (const char *at = existing; at != NULL && *at != '\0'; at += strspn(at, ", ")) {
        int size = (int)strcspn(at, ", ");
        const struct model_partition *p = model_partition_of(t, (int32_t)strtol(at, NULL, 10));
        if (p != NULL && partitions[p - t->partitions].replaced) {
            dropped = true;
        } else if (size > 0) {
            bytes_printf(list, "%s%.*s", list->size == 0 ? "" : ",", size, at);
        }
        at += size;
    }
    return dropped;
}

static void mark_healing(struct listed_partition *partitions, const struct model_topic *t,
                         const struct model_goal *g)
{
    FOR_EACH(move, g->moves, g->move_count) {
        int index = index_in_topic(
            t, &(struct action_row){.topic = move->topic, .partition = move->partition});
        if (index >= 0 && move->running) {
            partitions[index].is_healing = true;
        }
    }
}

bool throttle_change_lists(struct action_plan *plan, const struct model_topic *t,
                           const struct throttle_list_change *change)
{
    struct bytes lists[THROTTLE_SIDES] = {{0}};
    struct listed_partition *partitions =
        mem_array((size_t)t->partition_count + 1, sizeof *partitions);
    for (int i = 0; i < change->unlisted_count; i++) {
        int index = index_in_topic(t, &change->unlisted[i]);
        if (index >= 0) {
            partitions[index].replaced = true;
        }
    }
    FOR_EACH(row, change->starting, change->starting_count) {
        int index = index_in_topic(t, row);
        if (index >= 0 && row->state == ACTION_ROW_PENDING && action_row_copies(row) > 0) {
            partitions[index].starting = row;
        }
    }
    for (int i = 0; change->healing != NULL && i < change->healing->goal_count; i++) {
        mark_healing(partitions, t, &change->healing->goals[i]);
    }
    for (int i = 0; i < t->partition_count && change->enabled; i++) {
        if (partitions[i].starting != NULL ||
            (model_is_reassigning(&t->partitions[i]) && !partitions[i].is_healing)) {
            list_partition(lists, &t->partitions[i], partitions[i].starting);
            partitions[i].replaced = true;
        }
    }
    bool listed = lists[THROTTLE_FOLLOWER].size > 0;
    bool dropped = change->force;
    lists[THROTTLE_LEADER].size = listed ? lists[THROTTLE_LEADER].size : 0;
    for (int side = 0; side < THROTTLE_SIDES; side++) {
        dropped |= keep_entries(&lists[side], t->throttled_replicas[side], t, partitions);
    }
    mem_free(partitions);
    const char *leaders = take_list(&plan->arena, &lists[THROTTLE_LEADER]);
    const char *followers = take_list(&plan->arena, &lists[THROTTLE_FOLLOWER]);
    if (listed || dropped) {
        action_resource_row(plan, t->name, t->throttled ? "throttled" : NULL, leaders)->detail =
            followers;
    }
    return listed;
}

static void read_results(struct admin_request *r, const struct admin_result *result, bool of_broker)
{
    FOR_EACH_ITEM(entry, result->entries) {
        for (int k = 0; k < r->plan->row_count; k++) {
            const struct action_row *row = &r->plan->rows[k];
            if (of_broker == throttle_row_is_broker(row) && str_equal(entry->name, row->topic)) {
                admin_request_add_row_result(r, k, entry->code, entry->message);
            }
        }
    }
}

/* A topic may be named like a broker. */
static void read_broker(struct admin_request *r, const struct admin_result *result)
{
    read_results(r, result, true);
}

static void read_topics(struct admin_request *r, const struct admin_result *result)
{
    read_results(r, result, false);
}

/* Sends the leader and follower configs of `count` rows, which are one broker or all topics. */
static void send_rows(struct admin_request *r, const struct action_row *rows, int count)
{
    static const char *const names[2][THROTTLE_SIDES] = {
        {"leader.replication.throttled.replicas", "follower.replication.throttled.replicas"},
        {"leader.replication.throttled.rate", "follower.replication.throttled.rate"}};
    bool broker = throttle_row_is_broker(rows);
    const struct broker_change *change = rows->data;
    struct resource_change *resources = arena_array(&r->arena, (size_t)count, sizeof *resources);
    for (int i = 0; i < count; i++) {
        resources[i].name = rows[i].topic;
        for (int side = 0; side < THROTTLE_SIDES && (!broker || change->sets_rates); side++) {
            *PUSH_ITEM(&r->arena, resources[i].configs) = (struct config_change){
                names[broker][side],
                broker || side == THROTTLE_LEADER ? rows[i].to_text : rows[i].detail};
        }
        if (broker && change->sets_dir_rate) {
            *PUSH_ITEM(&r->arena, resources[i].configs) =
                (struct config_change){DIR_MOVE_THROTTLE_CONFIG, rows[i].detail};
        }
    }
    admin_alter_configs(admin_request_admin(r, broker ? read_broker : read_topics),
                        broker ? CONFIG_RESOURCE_BROKER : CONFIG_RESOURCE_TOPIC, resources, count);
}

void throttle_send(struct admin_request *r, UNUSED const struct action *a)
{
    int i = 0;
    for (; i < r->plan->row_count && throttle_row_is_broker(&r->plan->rows[i]); i++) {
        send_rows(r, &r->plan->rows[i], 1);
    }
    if (i < r->plan->row_count) {
        send_rows(r, &r->plan->rows[i], r->plan->row_count - i);
    }
}
