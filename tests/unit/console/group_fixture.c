#include "tests/unit/console/group_fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topology.h"

const struct cluster_state defaults = {
    .read_ms = BEFORE_MS, .topics = 2, .partitions = 2, .start = 10};

static void add_group(struct model *m, const struct cluster_state *s)
{
    static char names[26][2];
    struct model_group *g = model_set_groups(m, 1);
    g->group = "readers";
    g->state = s->members > 0 ? "Stable" : "Empty";
    g->type = s->type;
    g->coordinator = 1;
    g->members_state = MODEL_READ;
    g->offsets_state = MODEL_READ;
    g->members_read_ms = s->read_ms;
    g->offsets_read_ms = s->read_ms;
    g->error = s->error;
    g->members = arena_array(&m->arena, (size_t)s->members + 1, sizeof *g->members);
    g->member_count = s->members;
    g->offset_count = s->topics * s->partitions;
    g->offsets = arena_array(&m->arena, (size_t)g->offset_count + 1, sizeof *g->offsets);
    for (int i = 0; i < g->offset_count; i++) {
        int t = i / s->partitions;
        names[t][0] = (char)('a' + t);
        g->offsets[i] = (struct model_offset){.topic = names[t], .partition = i % s->partitions};
        g->offsets[i].committed = 50 + i % s->partitions + s->moved;
        g->offsets[i].member = -1;
    }
    if (group_type_of(g)->has_topology) {
        static struct topology_topic topics[] = {{"a", TOPIC_SOURCE, 0, 0},
                                                 {"b", TOPIC_REPARTITION_SOURCE, 0, 0}};
        static struct subtopology subtopology = {"0", topics, 2};
        static struct model_topology topology = {.subtopologies = &subtopology, 1};
        g->topology = &topology;
    }
}

static void add_topic(struct model *m, struct model_topic *t, const struct cluster_state *s,
                      int number)
{
    char name[2] = {(char)('a' + number), '\0'};
    t->name = arena_strdup(&m->arena, name);
    t->id = uuid_from_number((uint64_t)number + 1);
    struct model_partition *p = model_set_partitions(m, t, s->partitions);
    for (int i = 0; i < s->partitions; i++) {
        p[i].partition = i;
        p[i].leader = 1;
        p[i].log_start_offset = s->ends_unread ? MODEL_UNKNOWN : s->start;
        p[i].high_watermark = 100 + i + s->written;
        p[i].found_for_ms = s->found_for_ms;
        p[i].found_offset = i == 0 ? 60 : MODEL_NONE;
    }
}

const struct model *model_of(struct cluster_state s)
{
    struct model *m = model_new();
    m->cluster_id = "5L6g3nShT-eMCtK--X86sw";
    m->parts[MODEL_CLUSTER].state = m->parts[MODEL_GROUPS].state = MODEL_READ;
    m->parts[MODEL_CLUSTER].read_ms = m->parts[MODEL_GROUPS].read_ms = s.read_ms;
    struct model_topic *t = model_set_topics(m, s.topics - s.topic_gone);
    for (int i = s.topic_gone; i < s.topics; i++) {
        add_topic(m, &t[i - s.topic_gone], &s, i);
    }
    if (!s.gone) {
        add_group(m, &s);
    }
    model_sort(m);
    model_freeze(m);
    return m;
}

void deliver_snapshot(struct action *a, struct cluster_state s)
{
    const struct model *m = model_of(s);
    action_on_snapshot(a, m);
    model_unref(m);
}

enum err parse_reset(struct action_spec *spec, const char *words, struct err_text *why)
{
    char line[TEXT_MAX] = "";
    text_add(line, "group reset readers %s", words);
    return parse_command(spec, line, NOW_MS, why);
}

void open_with(struct action *a, struct cluster_state s, const char *words)
{
    struct action_spec spec;
    struct err_text why;
    const struct model *m = model_of(s);
    assert_int_equal(parse_reset(&spec, words, &why), ERR_NONE);
    assert_int_equal(action_open(a, m, "127.0.0.1:9092", &spec, &why), ERR_NONE);
    model_unref(m);
}

void confirm(struct action *a)
{
    action_mark_drawn(a, true, a->plan.row_count);
    assert_true(action_handle_key(a, 'y', CONFIRMED_MS));
    assert_int_equal(a->state, ACTION_CHECKING);
}

/* Previews and confirms an offset reset with the arguments `words`, and marks its request as
 * sent. */
void in_flight(struct action *a, const char *words)
{
    struct cluster_state s = defaults;
    open_with(a, defaults, words);
    confirm(a);
    s.read_ms = AFTER_MS;
    deliver_snapshot(a, s);
    assert_int_equal(a->state, ACTION_READY);
    action_sent(a);
}
