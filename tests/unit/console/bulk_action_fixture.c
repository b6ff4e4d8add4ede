#include "tests/unit/console/bulk_action_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "tests/unit/console/action_fixture.h"

void bulk_init(struct cluster_state *s, int count)
{
    assert_true(count <= BULK_MAX_PARTITIONS);
    memset(s, 0, sizeof *s);
    s->read_ms = BEFORE_MS;
    s->count = count;
    s->recreated = 7;
    s->min_isr = 2;
    for (int i = 0; i < count; i++) {
        for (int k = 0; k < 3; k++) {
            s->p[i].replicas[k] = (i + k) % 3 + 1;
        }
        s->p[i].leader = s->p[i].replicas[0];
    }
}

static void add_replicas(struct model *m, struct model_partition *p, const struct cluster_state *s,
                         const struct bulk_partition *from)
{
    int count = 0;
    while (count < 3 && from->replicas[count] != 0) {
        count++;
    }
    struct model_replica *r = model_set_replicas(m, p, count);
    for (int k = 0; k < count; k++) {
        r[k].broker = from->replicas[k];
        r[k].in_sync = r[k].broker != from->out_of_sync && r[k].broker != s->down;
        r[k].size_bytes = r[k].broker == s->size_unknown ? MODEL_UNKNOWN : 1 << 20;
        r[k].adding = (from->moving && k == count - 1) || r[k].broker == from->joining;
        r[k].removing = r[k].broker == from->leaving;
    }
}

static void add_rates(struct model *m, const char *rate)
{
    struct model_setting rates[] = {
        {.name = "follower.replication.throttled.rate", .value = rate, .set = true},
        {.name = "leader.replication.throttled.rate", .value = rate, .set = true}};
    m->settings = arena_array(&m->arena, BULK_BROKERS, sizeof *m->settings);
    m->settings_count = BULK_BROKERS;
    for (int i = 0; i < BULK_BROKERS; i++) {
        m->settings[i] =
            (struct model_settings){.broker = i + 1,
                                    .read_ms = m->taken_ms,
                                    .settings = arena_dup(&m->arena, rates, sizeof rates),
                                    .count = rate == NULL ? 0 : 2};
    }
}

const struct model *bulk_snapshot(const struct cluster_state *s)
{
    struct model *m = model_new();
    m->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    m->taken_ms = s->read_ms;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){MODEL_READ, s->read_ms, .error = NULL};
    }
    m->parts[MODEL_REASSIGNMENTS].state = s->no_controller ? MODEL_FAILED : MODEL_READ;
    m->parts[MODEL_QUORUM].state = s->health_unknown ? MODEL_FAILED : MODEL_READ;
    m->quorum.leader = 1;
    struct model_broker *b = model_set_brokers(m, BULK_BROKERS);
    for (int i = 0; i < BULK_BROKERS; i++) {
        b[i] = (struct model_broker){.id = i + 1, .host = "127.0.0.1", .alive = s->down != i + 1};
        b[i].unresponsive_since_ms = i + 1 == s->unresponsive ? 1 : 0;
        b[i].size_bytes = i + 1 == s->size_unknown ? MODEL_UNKNOWN : 12 << 20;
        b[i].usable_bytes = i + 1 == s->full ? 2 << 20 : 1 << 30;
    }
    if (s->absent != 0) {
        b[s->absent - 1] = b[--m->broker_count];
    }
    add_rates(m, s->rate);
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "orders";
    t->id = uuid_from_number((uint64_t)s->recreated);
    t->min_insync = s->min_isr;
    memcpy(t->throttled_replicas, s->throttled_replicas, sizeof t->throttled_replicas);
    struct model_partition *p = model_set_partitions(m, t, s->count);
    for (int i = 0; i < s->count; i++) {
        p[i].partition = i;
        p[i].leader = s->p[i].leader;
        add_replicas(m, &p[i], s, &s->p[i]);
    }
    model_sort(m);
    model_freeze(m);
    return m;
}

bool bulk_deliver_snapshot(struct cluster_state *s, struct action *a, int64_t read_ms)
{
    s->read_ms = read_ms;
    const struct model *m = bulk_snapshot(s);
    action_on_snapshot(a, m);
    model_unref(m);
    return !ends_in_background(a);
}

void bulk_confirm(struct cluster_state *s, struct action *a, const struct action_spec *spec)
{
    struct err_text why = {""};
    const struct model *m = bulk_snapshot(s);
    enum err e = action_open(a, m, "127.0.0.1:9092", spec, &why);
    model_unref(m);
    assert_string_equal(why.text, "");
    assert_int_equal(e, ERR_NONE);
    action_mark_drawn(a, true, action_row_count(a));
    assert_true(action_handle_key(a, 'y', CONFIRMED_MS));
    if (a->state == ACTION_TYPING) {
        assert_true(action_submit_name(a, "orders", CONFIRMED_MS));
    }
    bulk_deliver_snapshot(s, a, AFTER_MS);
    assert_int_equal(a->state, ACTION_READY);
}

void bulk_apply_batch(struct cluster_state *s, struct action *a)
{
    assert_int_equal(a->state, ACTION_READY);
    for (int i = a->batch.from; i < a->batch.to; i++) {
        const struct action_row *row = &a->plan.rows[i];
        struct bulk_partition *p = &s->p[row->partition];
        if (!action_row_needs(&a->plan, row, a->batch.phase)) {
            continue;
        }
        if (a->batch.phase == ACTION_PHASE_LEADERS) {
            assert_int_equal(p->replicas[0], row->after);
            p->leader = (int32_t)row->after;
        } else if (row->cancel_first) {
            /* Cancelling a reassignment does not restore the original replica order. */
            int count = 0;
            for (int k = 0; k < 3; k++) {
                for (int n = 0; n < row->to_replicas.count; n++) {
                    if (row->to_replicas.ids[n] == p->replicas[k]) {
                        p->replicas[count++] = p->replicas[k];
                    }
                }
            }
            memset(p->replicas + count, 0, (size_t)(3 - count) * sizeof *p->replicas);
            p->leaving = p->joining = 0;
        } else {
            memset(p->replicas, 0, sizeof p->replicas);
            for (int k = 0; k < row->to_replicas.count; k++) {
                p->replicas[k] = action_row_assignment(row, a->batch.phase).ids[k];
            }
            /* The controller replaces a leader that is no longer a replica. */
            p->leader =
                p->leader == MODEL_NO_BROKER || action_brokers_contain(row->to_replicas, p->leader)
                    ? p->leader
                    : p->replicas[0];
            p->leaving = p->joining = 0;
        }
    }
    action_sent(a);
}

void bulk_run(struct cluster_state *s, struct action *a)
{
    int64_t now = RESPONSE_MS;
    while (a->state != ACTION_OUTCOME) {
        bulk_apply_batch(s, a);
        action_on_response(a, &(struct action_response){.why = ""}, now);
        now += 100;
        bulk_deliver_snapshot(s, a, now);
    }
}
