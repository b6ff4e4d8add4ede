/* Requests the past of the suspects (suspects.h): their stored week, and then the time index.
 *
 * Happy path: the week arrives after the leaders' stage. The watermarks' stage sends the first
 * probes of each lookup. If they leave a suspicion, the others follow, a dozen at a time. A lookup
 * that outlasts its stage continues in the last stage, and then in the next poll.
 * Failure modes: no request is needed for anything else, so a failure only leaves a topic unjudged
 * until its lookup is repeated.
 */
#include "common/wire/kafka_error.h"
#include "console/core/poller/extension.h"
#include "console/core/poller/poll_past.h"
#include "console/core/poller/responses/list_offsets_builder.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/past.h"
#include "console/features/traffic/suspects.h"

/* A broker may read from disk for each partition of each probe. */
enum { PARTITIONS_PER_POLL = 256, FIRST_TIMESTAMP_VERSION = 1 };
enum { PROBES_IN_FLIGHT = 12, FIRST_POLL_PATIENCE_MS = 5000 };

static struct time_lookup *lookup_of(const struct model_topic *t)
{
    const struct traffic_memory *memory = t != nullptr ? traffic_facts_of(t)->memory : nullptr;
    return memory != nullptr ? memory->lookup : nullptr;
}

/* A broker answers a connection's requests in order. If 90 probes of 0.1 s each were sent at once,
 * the later ones would time out, and the console would call the broker unresponsive. */
static int count_due_probes(const struct time_lookup *lookup)
{
    bool is_answered = ARRAY_ALL(probe, lookup->probes, lookup->sent, probe->missing_count == 0);
    return is_answered ? MIN(time_index_count_wanted(lookup) - lookup->sent, PROBES_IN_FLIGHT) : 0;
}

static void send_due_probes(struct poll *p);

/* The call's at_ms is the index of the probe. A lookup that was planned later has other times. */
static void on_probe(struct call *c, const void *response)
{
    const struct list_offsets_response *r = response;
    bool is_due = false;
    FOR_EACH_ITEM(from, r->topics) {
        const struct model_topic *t = untrusted_find_topic(c->poll->draft, from->name);
        struct time_lookup *lookup = lookup_of(t);
        if (lookup == nullptr || c->at_ms >= lookup->sent || lookup->planned_ms > c->sent_ms) {
            continue;
        }
        FOR_EACH_ITEM(found, from->partitions) {
            const struct model_partition *p = model_partition_of(t, found->partition_index);
            if (found->error_code == KAFKA_NONE && p != nullptr && p->leader == c->broker) {
                time_index_add_answer(&lookup->probes[c->at_ms], p, found->offset,
                                      found->timestamp);
            }
        }
        is_due |= count_due_probes(lookup) > 0;
        /* A slow broker needs seconds for a lookup. Without it, the first frame would say `ok`. */
        if (c->poll->round == 1 && poll_call_is_current(c) &&
            c->sent_ms - lookup->planned_ms < FIRST_POLL_PATIENCE_MS) {
            poll_extend_stage(c->poll);
        }
    }
    if (is_due && poll_call_is_current(c)) {
        send_due_probes(c->poll);
    }
}

static void send_batch(struct poll *p, const struct list_offsets_batch *batch, int index)
{
    struct call *c = poll_call_new(p, batch->broker, WIRE_LIST_OFFSETS, MODEL_OFFSETS, on_probe);
    struct list_offsets_request *r = list_offsets_build(batch, REPLICA_ID_CONSUMER, 0, &c->arena);
    FOR_EACH_ITEM(topic, r->topics) {
        const struct time_lookup *lookup = lookup_of(untrusted_find_topic(p->draft, topic->name));
        for (int32_t i = 0; lookup != nullptr && i < topic->partitions.count; i++) {
            topic->partitions.items[i].timestamp = lookup->probes[index].at_ms;
        }
    }
    c->request = r;
    c->at_ms = index;
    c->optional = true;
    poll_call_send(c, FIRST_TIMESTAMP_VERSION);
}

struct due_lookup {
    const struct model_topic *topic;
    int first; /* The probes to send. */
    int end;
};

/* The probes with one index share a request, whatever their topics. */
static void send_probe(struct poll *p, const struct due_lookup *all, size_t count, int index)
{
    struct list_offsets_builder b = {};
    FOR_EACH(due, all, count) {
        bool has_probe = index >= due->first && index < due->end;
        FOR_EACH(part, due->topic->partitions, has_probe ? due->topic->partition_count : 0) {
            list_offsets_builder_add(&b, part->leader, due->topic->name, part->partition);
        }
    }
    FOR_EACH(batch, b.requests, b.count) {
        if (poll_can_call(p, batch->broker)) {
            send_batch(p, batch, index);
        }
    }
    list_offsets_builder_free(&b);
}

static void send_due_probes(struct poll *p)
{
    AUTO_FREE struct due_lookup *all = nullptr;
    size_t count = 0;
    size_t capacity = 0;
    FOR_EACH(t, p->draft->topics, p->draft->topic_count) {
        struct time_lookup *lookup = lookup_of(t);
        if (lookup != nullptr && count_due_probes(lookup) > 0) {
            struct due_lookup *due = MEM_PUSH(all, count, capacity);
            *due = (struct due_lookup){t, lookup->sent, lookup->sent + count_due_probes(lookup)};
            lookup->sent = due->end;
        }
    }
    for (int index = 0; count > 0 && index < TIME_INDEX_MAX_PROBES; index++) {
        send_probe(p, all, count, index);
    }
}

static void request_weeks(struct poll *p)
{
    struct model_topic *suspects[ACTIVITY_NAMES_MAX];
    int count = suspects_list(p->draft, suspects, ARRAY_LENGTH(suspects));
    for (int i = 0; i < count; i++) {
        poll_past_want_topic(p, suspects[i]);
    }
}

static void request(struct poll *p, enum stage stage)
{
    if ((p->scope.parts & POLL_MONITORED_PARTS) != POLL_MONITORED_PARTS) {
        return;
    }
    if (stage == STAGE_LEADERS) {
        request_weeks(p);
    } else if (stage == STAGE_WATERMARKS) {
        suspects_plan_lookups(p->draft, PARTITIONS_PER_POLL);
        send_due_probes(p);
    } else if (stage == STAGE_BACKLOGS) {
        send_due_probes(p);
        poll_request_newest_records(p, suspects_need_newest_record);
    }
}

const struct feature_polling traffic_polling = {.request = request};
