/* The `throttle` command, and the config changes that it shares with running reassignments. */
#include "console/actions/engine/replication_throttle.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/buf.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"
#include "console/model/units.h"

enum { MIN_RATE = 1000, LOW_RATE = 1000 * 1000 };

enum err action_spec_throttle(struct action_spec *spec, const char *word, struct err_text *text)
{
    char size[32];
    size_t length = strlen(word);
    *spec = (struct action_spec){.id = ACTION_THROTTLE, .partition = -1, .broker = MODEL_NO_BROKER};
    if (strcmp(word, "off") == 0) {
        return ERR_NONE;
    }
    length -= length > 2 && strcmp(word + length - 2, "/s") == 0 ? 2 : 0;
    snprintf(size, sizeof size, "%.*s", (int)length, word);
    if (length >= sizeof size || !text_parse_size(size, &spec->offset) || spec->offset < MIN_RATE) {
        err_set(text,
                "throttle %.40s: expected a rate with a unit (1KB or more), such as 20MB, or off",
                word);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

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
    row->end = 1;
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
    for (int i = 0; i < p->replica_count; i++) {
        const struct model_replica *r = &p->replicas[i];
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
    for (int i = 0; i < change->starting_count; i++) {
        const struct action_row *row = &change->starting[i];
        int index = index_in_topic(t, row);
        if (index >= 0 && row->state == ACTION_ROW_PENDING && action_row_copies(row) > 0) {
            partitions[index].starting = row;
        }
    }
    for (int i = 0; i < t->partition_count && change->enabled; i++) {
        if (partitions[i].starting != NULL || model_is_reassigning(&t->partitions[i])) {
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
        action_resource_row(plan, t->name, t->throttled ? "throttled" : NULL, leaders)
            ->to_followers = followers;
    }
    return listed;
}

/* Returns true if both of the broker's rates equal `rate`, where 0 stands for none. */
static bool has_rate(const struct model *m, int32_t broker, int64_t rate)
{
    int64_t wanted = rate > 0 ? rate : MODEL_NONE;
    return throttle_rate_of(m, broker, THROTTLE_LEADER) == wanted &&
           throttle_rate_of(m, broker, THROTTLE_FOLLOWER) == wanted;
}

/* Plans setting the throttle rate of every live broker to `rate` (0 removes the throttle). Returns
 * false if some broker's current configs have not been fetched. */
static bool add_brokers(struct action_plan *plan, const struct model *m, int64_t rate)
{
    for (int i = 0; i < m->broker_count; i++) {
        char id[16];
        char resource[32];
        const struct model_settings *s = model_find_settings(m, NULL, m->brokers[i].id);
        if (!m->brokers[i].alive) {
            continue;
        }
        snprintf(id, sizeof id, "%d", (int)m->brokers[i].id);
        if (s == NULL || s->read_ms == 0) {
            snprintf(resource, sizeof resource, "broker %s", id);
            action_await_settings(plan, s, resource);
            return false;
        }
        if (!has_rate(m, m->brokers[i].id, rate)) {
            throttle_add_broker(plan, m, m->brokers[i].id, rate);
        }
    }
    return true;
}

/* Warns that brokers that are down will keep their old throttle rate, because a broker config
 * change must be sent to that broker. */
static void warn_down_brokers(struct action_plan *plan, const struct model *m)
{
    int count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        if (!m->brokers[i].alive) {
            text_add(plan->notice, "%s%d",
                     count++ > 0 ? ","
                     : plan->notice[0] == '\0'
                         ? "Brokers that are down keep their current throttle: "
                         : " Brokers that are down keep their current throttle: ",
                     (int)m->brokers[i].id);
        }
    }
    text_add(plan->notice, "%s", count > 0 ? "." : "");
}

static bool plan_throttle(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, const struct action_plan *previewed,
                          struct err_text *text)
{
    char size[TEXT_MAX];
    bool off = spec->offset == 0;
    (void)previewed;
    (void)text;
    action_resource_begin(plan, m->broker_count + m->topic_count + 1);
    text_add(plan->title, "%s",
             off ? "Remove all replication throttles" : "Set a replication throttle");
    text_add(action_add_detail(plan, "rate"), "%s%s", off ? "none" : text_size(spec->offset, size),
             off ? "" : "/s per broker, for both leader and follower traffic");
    if (!off) {
        text_add(
            action_add_detail(plan, "applies to"),
            "partitions that are being reassigned, now or later, until `cluster throttle off`");
    }
    if (!off && spec->offset < LOW_RATE) {
        text_add(action_add_detail(plan, "warning"),
                 "a partition that is written faster than this will never finish moving");
    }
    int throttled = 0;
    bool read = add_brokers(plan, m, spec->offset);
    for (int i = 0; read && i < m->topic_count; i++) {
        const struct model_topic *t = &m->topics[i];
        throttled += t->throttled;
        if (!off) {
            throttle_change_lists(plan, t, &(struct throttle_list_change){.enabled = true});
        } else if (t->throttled) {
            action_resource_row(plan, t->name, "throttled", NULL);
        }
    }
    if (!off && throttled > 0) {
        text_add(action_add_detail(plan, "note"),
                 "the rate also applies to the replicas already listed as throttled in %d topic%s",
                 throttled, action_plural(throttled));
    }
    plan->possible = read && plan->change_count > 0;
    plan->already_applied = read && plan->change_count == 0;
    text_add(plan->notice, "%s",
             plan->already_applied ? "Nothing to do: the throttles are already set as requested."
                                   : "");
    if (read) {
        warn_down_brokers(plan, m);
    }
    return true;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    if (!action_cluster_fresh(spec, m, since_ms, why) ||
        m->parts[MODEL_CONFIGS].read_ms < since_ms) {
        return false;
    }
    for (int i = 0; i < m->broker_count; i++) {
        const struct model_settings *s = model_find_settings(m, NULL, m->brokers[i].id);
        if (m->brokers[i].alive && (s == NULL || s->read_ms < since_ms)) {
            return false;
        }
    }
    return true;
}

static void add_rate(char out[TEXT_MAX], const char *rate)
{
    char size[TEXT_MAX];
    if (rate == NULL) {
        text_add(out, "not throttled");
    } else {
        text_add(out, "%s/s", text_size(strtoll(rate, NULL, 10), size));
    }
}

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    if (r->end == 0) {
        text_add(out, "%s",
                 r->to_text == NULL ? "throttled -> not throttled"
                                    : "throttle the partitions that are moving");
        return;
    }
    out[0] = '\0';
    text_add(out, "broker %s  ", r->topic);
    add_rate(out, r->from_text);
    text_add(out, " -> ");
    add_rate(out, r->to_text);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "%s: updated %d broker or topic resource%s.",
             a->spec.offset == 0 ? "Throttles removed" : "Throttle set", a->plan.change_count,
             action_plural(a->plan.change_count));
}

static const char *error_advice(int16_t code)
{
    if (code == KAFKA_CLUSTER_AUTHORIZATION_FAILED || code == KAFKA_TOPIC_AUTHORIZATION_FAILED) {
        return "Changing throttles requires the ALTER_CONFIGS permission.";
    }
    return action_resource_advice(code);
}

static const char unknown_advice[] =
    "The request may have succeeded and will not be retried. Repeating the command is safe.";

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool applied = true;
    int brokers = 0;
    int topics = 0;
    for (int i = 0; i < m->broker_count; i++) {
        brokers += model_known(throttle_rate_of(m, m->brokers[i].id, THROTTLE_LEADER));
        applied =
            applied && (!m->brokers[i].alive || has_rate(m, m->brokers[i].id, a->spec.offset));
    }
    for (int i = 0; i < m->topic_count; i++) {
        topics += m->topics[i].throttled;
    }
    text_add(now, "%d broker%s and %d topic%s are throttled", brokers, action_plural(brokers),
             topics, action_plural(topics));
    return applied && (a->spec.offset > 0 || topics == 0);
}

const struct action_ops action_throttle = {
    .name = "throttle",
    .plan = plan_throttle,
    .is_fresh = is_fresh,
    .confirm_hint = "y: apply",
    .failed = "Throttle change failed",
    .api = "IncrementalAlterConfigs",
    .state_label = "throttles",
    .row = format_row,
    .done = format_success,
    .unknown = unknown_advice,
    .advice = error_advice,
    .verify = verify,
};
