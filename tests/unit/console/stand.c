#include "tests/unit/console/stand.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "tests/unit/console/acting.h"

void stand_make(struct stand *s, int count)
{
    assert_true(count <= STAND_MAX);
    memset(s, 0, sizeof *s);
    s->read_ms = BEFORE_MS;
    s->count = count;
    s->remade = 7;
    for (int i = 0; i < count; i++) {
        for (int k = 0; k < 3; k++) {
            s->p[i].replicas[k] = (i + k) % 3 + 1;
        }
        s->p[i].leader = s->p[i].replicas[0];
    }
}

static void add_replicas(struct model *m, struct model_partition *p, const struct stand *s,
                         const struct stand_partition *from)
{
    int count = 0;
    while (count < 3 && from->replicas[count] != 0) {
        count++;
    }
    struct model_replica *r = model_set_replicas(m, p, count);
    for (int k = 0; k < count; k++) {
        r[k].broker = from->replicas[k];
        r[k].in_sync = r[k].broker != from->out_of_sync && r[k].broker != s->down;
        r[k].size_bytes = r[k].broker == s->untold ? MODEL_UNKNOWN : 1 << 20;
        r[k].adding = from->moving && k == count - 1;
        r[k].removing = r[k].broker == from->leaving;
    }
}

const struct model *stand_model(const struct stand *s)
{
    struct model *m = model_new();
    m->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    m->taken_ms = s->read_ms;
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){MODEL_READ, s->read_ms, NULL};
    }
    m->parts[MODEL_MOVES].state = s->no_controller ? MODEL_FAILED : MODEL_READ;
    m->quorum.leader = 1;
    struct model_broker *b = model_set_brokers(m, STAND_BROKERS);
    for (int i = 0; i < STAND_BROKERS; i++) {
        b[i] = (struct model_broker){.id = i + 1, .host = "127.0.0.1", .alive = s->down != i + 1};
        b[i].silent_ms = i + 1 == s->silent ? 1 : 0;
        b[i].size_bytes = i + 1 == s->untold ? MODEL_UNKNOWN : 12 << 20;
        b[i].usable_bytes = i + 1 == s->full ? 2 << 20 : 1 << 30;
    }
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "orders";
    t->id = uuid_from_number((uint64_t)s->remade);
    t->min_insync = 2;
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

bool stand_show(struct stand *s, struct action *a, int64_t read_ms)
{
    s->read_ms = read_ms;
    const struct model *m = stand_model(s);
    bool shown = action_show(a, m);
    model_unref(m);
    return shown;
}

void stand_agree(struct stand *s, struct action *a, const struct action_wish *wish)
{
    struct err_text why = {""};
    const struct model *m = stand_model(s);
    enum err e = action_open(a, m, "127.0.0.1:9092", wish, &why);
    model_unref(m);
    assert_string_equal(why.text, "");
    assert_int_equal(e, ERR_NONE);
    action_drawn(a, true, action_row_count(a));
    assert_true(action_key(a, 'y', AGREED_MS));
    stand_show(s, a, AFTER_MS);
    assert_int_equal(a->state, ACTION_READY);
}

void stand_obey(struct stand *s, struct action *a)
{
    assert_int_equal(a->state, ACTION_READY);
    for (int i = a->batch.from; i < a->batch.to; i++) {
        const struct action_row *row = &a->plan.rows[i];
        struct stand_partition *p = &s->p[row->partition];
        if (!action_row_needs(&a->plan, row, a->batch.phase)) {
            continue;
        }
        if (a->batch.phase == ACTION_PHASE_LEADERS) {
            assert_int_equal(p->replicas[0], row->after);
            p->leader = (int32_t)row->after;
        } else if (row->moving) { /* A cancellation keeps the current replica order. */
            int count = 0;
            for (int k = 0; k < 3; k++) {
                for (int n = 0; n < row->to_replicas.count; n++) {
                    if (row->to_replicas.ids[n] == p->replicas[k]) {
                        p->replicas[count++] = p->replicas[k];
                    }
                }
            }
            memset(p->replicas + count, 0, (size_t)(3 - count) * sizeof *p->replicas);
            p->leaving = 0;
        } else {
            memset(p->replicas, 0, sizeof p->replicas);
            memcpy(p->replicas, row->to_replicas.ids,
                   (size_t)row->to_replicas.count * sizeof *p->replicas);
            p->leaving = 0;
        }
    }
    action_sent(a);
}

void stand_run(struct stand *s, struct action *a)
{
    int64_t now = ANSWERED_MS;
    while (a->state != ACTION_OUTCOME) {
        stand_obey(s, a);
        action_answered(a, &(struct action_answer){.why = ""}, now);
        now += 100;
        stand_show(s, a, now);
    }
}
