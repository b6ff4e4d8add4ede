/* Preferred leader elections: for one partition, or for those of a topic, a broker, the marked rows
 * or the whole cluster. Partitions whose preferred leader is unavailable are skipped.
 *
 * Known limit: Redpanda cannot elect leaders. */

#include "console/core/engine/kafka_command.h"
#include "console/core/engine/marked.h"
#include "console/core/prediction/leader_choice.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/links.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/partition_replay.h"
#include "console/core/engine/json_file.h"

/* Returns true if the preferred replica is marked, and the current leader is a better one. */
static bool is_passed_over(const struct model *m, const struct model_partition *p)
{
    const struct model_replica *leader = model_find_replica(p, p->leader);
    return leader_choice_rank(m, p, p->replicas) == LEADER_EVACUATED && leader != NULL &&
           leader_choice_rank(m, p, leader) < LEADER_EVACUATED;
}

const char *partition_elect_find_obstacle(const struct model *m, const struct model_partition *p)
{
    ASSERT(p->replica_count > 0);
    return !model_broker_is_alive(m, p->replicas[0].broker) ? "the preferred leader is down"
           : !p->replicas[0].in_sync                        ? "preferred leader is not in sync"
           : is_passed_over(m, p)                           ? "preferred leader is evacuated"
                                                            : NULL;
}

static void validate(struct action_plan *plan, const struct model *m,
                     const struct model_partition *p, int to)
{
    char *notice = plan->notice;
    if (to == MODEL_NO_BROKER) {
        text_add(notice, "Cannot elect: the partition has no replicas.");
    } else if (model_leader_is_preferred(p)) {
        PLAN_NOTHING_TO_DO(plan, "broker %d is the preferred leader and already leads.", to);
    } else if (!model_broker_is_alive(m, to)) {
        text_add(notice,
                 "Cannot elect: broker %d is down or fenced. Retry when it has rejoined the ISR.",
                 to);
    } else if (!p->replicas[0].in_sync) {
        text_add(notice,
                 "Cannot elect: broker %d is not in the ISR. Check its follower lag, and retry "
                 "when it has caught up.",
                 to);
    } else if (model_is_evacuated(m, to) && is_passed_over(m, p)) {
        text_add(notice,
                 "Cannot elect: broker %d is evacuated. To end that, run: barnabas broker "
                 "return-leaders %d",
                 to, to);
    } else {
        plan->possible = true;
    }
}

static bool plan_election(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    char safe[TEXT_MAX];
    char word[TEXT_MAX];
    text_add(plan->title, "Elect the preferred leader of %s-%d", text_sanitize(spec->topic, safe),
             (int)spec->partition);
    const struct model_partition *p = action_find_partition(spec, m, text);
    if (p == NULL) {
        return false;
    }
    bool any = p->replica_count > 0 && p->replicas[0].broker >= 0;
    int32_t to = any ? p->replicas[0].broker : MODEL_NO_BROKER;
    char *object = action_add_detail(plan, "partition");
    text_add(object, "%s-%d, epoch %s, replicas ", safe, (int)p->partition,
             text_number(p->leader_epoch, word));
    action_brokers_list(object, action_replicas_of(plan, p));
    text_add(object, ", ISR ");
    action_format_isr(object, p, "empty");
    char *from = action_add_detail(plan, "from");
    action_leader_text(m, p, from);
    text_add(from, "%s", p->leader == MODEL_NO_BROKER ? "" : ", the current leader");
    action_broker_text(m, to, word);
    PLAN_DETAIL(plan, "to", "%s%s", any ? word : "none",
                any ? ", the preferred leader (first replica)" : "");
    validate(plan, m, p, to);
    plan->phases = 1u << ACTION_PHASE_LEADERS;
    action_add_single_row(plan, p, to);
    return true;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Elected: broker %d leads %s-%d.", (int)a->plan.rows[0].after,
             TEXT_SAFE(a->spec.topic), (int)a->spec.partition);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_partition *p = model_find_partition(m, a->spec.topic, a->spec.partition);
    if (p == NULL) {
        return false;
    }
    action_leader_text(m, p, now);
    text_add(now, ", epoch %s", TEXT_NUMBER(p->leader_epoch));
    return p->leader == a->plan.rows[0].after;
}

static void add_row(struct action_plan *plan, const struct model *m,
                    const struct model_partition *p)
{
    const struct model_replica *r = &p->replicas[0];
    const struct model_broker *b = model_find_broker(m, r->broker);
    struct action_row *row = action_add_partition(plan, p);
    if (is_passed_over(m, p)) {
        row->skip_reason = arena_printf(&plan->arena, "broker %d is evacuated", (int)r->broker);
    } else if (b != NULL && b->alive && r->in_sync) {
        row->after = r->broker;
        plan->change_count++;
    } else {
        row->skip_reason = arena_printf(&plan->arena, "broker %d is %s", (int)r->broker,
                                        b != NULL && b->alive ? "not in the ISR" : "down");
    }
}

static bool is_marked(const struct action_spec *spec, const struct model_partition *p)
{
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        if (mark->topic[0] == '\0' ? mark->number == p->replicas[0].broker
                                   : (mark->number < 0 || mark->number == p->partition) &&
                                         strcmp(mark->topic, p->topic->name) == 0) {
            return true;
        }
    }
    return spec->marks == NULL;
}

static bool is_selected(const struct action_spec *spec, const struct model_partition *p)
{
    return p->replica_count > 0 && !model_leader_is_preferred(p) &&
           (spec->topic[0] == '\0' || strcmp(spec->topic, p->topic->name) == 0) &&
           (spec->broker == MODEL_NO_BROKER || spec->broker == p->replicas[0].broker) &&
           is_marked(spec, p);
}

/* Adds a preview line that names the first few topics, partitions or brokers that the operator
 * selected. The rest of the preview lists only the partitions that need an election. */
static void describe_marks(struct action_plan *plan, const struct action_spec *spec)
{
    enum { NAMED = 5 };
    char *text = action_add_detail(plan, "marked");
    const struct action_mark *marks = spec->marks;
    for (int i = 0; i < spec->mark_count && i < NAMED; i++) {
        text_add(text, "%s%s", i == 0 ? "" : ", ",
                 marks[i].topic[0] == '\0' ? "broker " : TEXT_SAFE(marks[i].topic));
        if (marks[i].number >= 0) {
            text_add(text, "%s%d", marks[i].topic[0] == '\0' ? "" : "-", (int)marks[i].number);
        }
    }
    if (spec->mark_count > NAMED) {
        text_add(text, " and %d more", spec->mark_count - NAMED);
    }
}

static bool plan_elections(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text)
{
    const struct json_file *file = spec->data; /* See election_file.c. */
    if (file != NULL) {
        text_add(plan->title, "Elect the preferred leaders of the partitions in ");
        action_add_path(plan, file->path);
    } else if (spec->marks != NULL) {
        text_add(plan->title, "Elect the preferred leaders of the marked rows");
        describe_marks(plan, spec);
    } else if (spec->topic[0] != '\0') {
        text_add(plan->title, "Elect the preferred leaders of topic %s", TEXT_SAFE(spec->topic));
        if (action_find_topic(plan, spec, m, text) == NULL) {
            return false;
        }
    } else if (spec->broker != MODEL_NO_BROKER) {
        text_add(plan->title, "Elect broker %d wherever it is the preferred leader",
                 (int)spec->broker);
        if (action_find_broker(spec, m, text) == NULL) {
            return false;
        }
    } else {
        text_add(plan->title, "Elect the preferred leaders");
    }
    plan->phases = 1u << ACTION_PHASE_LEADERS;
    action_reserve_rows(plan, m);
    int cut_count = 0; /* The engine will skip these rows. */
    FOR_EACH_PARTITION(p, m) {
        if (is_selected(spec, p)) {
            add_row(plan, m, p);
            cut_count += plan->rows[plan->row_count - 1].skip_reason == NULL &&
                         p->leader != MODEL_NO_BROKER &&
                         links_find_cut_follower(m, p, p->replicas[0].broker) != NULL;
        }
    }
    PLAN_DETAIL(plan, "partitions", "%d not on the preferred leader, %d eligible for election",
                plan->row_count, plan->change_count - cut_count);
    if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "every partition is on its preferred leader.");
    } else if (plan->change_count == 0) {
        text_add(plan->notice, "Cannot elect: wait for the preferred leaders to rejoin the ISR%s.",
                 model_healing_of(m)->mark_count + model_healing_of(m)->evacuation_count > 0
                     ? ", or end their evacuation"
                     : "");
    }
    plan->possible = plan->change_count > 0;
    return true;
}

static void format_count(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Elected: %d leader%s.", a->plan.change_count,
             text_plural(a->plan.change_count));
}

static bool verify_all(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        matching += row->skip_reason == NULL && p != NULL && p->leader == row->after;
    }
    text_add(now, "%d of %d partition%s on the preferred leader", matching, a->plan.change_count,
             text_plural(a->plan.change_count));
    return matching == a->plan.change_count;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct action_spec *spec = &a->spec;
    if (a->plan.row_count > 1 && spec->topic[0] == '\0' && spec->broker == MODEL_NO_BROKER &&
        spec->marks == NULL) {
        kafka_command_begin(out, a, "kafka-leader-election.sh");
        bytes_printf(out, " --election-type preferred --all-topic-partitions");
    } else {
        kafka_command_partitions(a, out);
    }
}

#define ELECTION_OPS                                                                               \
    .preview.confirm_hint = "y: elect", .outcome.failed = "Election failed",                       \
    .outcome.unknown =                                                                             \
        "The election may have succeeded and will not be retried. Check the current leader.",      \
    .rights.on_cluster = ACL_ALTER, .reads.needs.broken_links = true,                              \
    .outcome.advice = action_elect_advice, .replay.resume = partition_replay_begin,                \
    .replay.undo = partition_replay_begin

const struct action_ops action_elect_one = {
    .name = "elect",
    .sharing = SHARES_PLAN,
    .plan = plan_election,
    .verify = verify,
    .outcome.state_label = "leader",
    .outcome.done = format_success,
    ELECTION_OPS,
};

static enum err set_target(struct action_spec *spec, const char *word, struct err_text *text)
{
    /* No topic name has an equals sign. */
    if (starts_with(word, "broker=")) {
        return action_spec_set_broker(spec, word + strlen("broker="), text);
    }
    RETURN_IF_ERROR(action_spec_set_topic_or_partition(spec, word, text));
    if (spec->partition >= 0) {
        action_spec_set_kind(spec, &action_elect_one);
    }
    return ERR_NONE;
}

static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    if (spec->marks != NULL && str_equal(spec->topic, MARKED_ARGUMENT)) {
        spec->topic[0] = '\0';
    }
    if (action_spec_split_topic(spec, m)) {
        action_spec_set_kind(spec, &action_elect_one);
    }
    return ERR_NONE;
}

const struct action_ops action_elect = {
    .name = "elect-many",
    .sharing = SHARES_PLAN,
    .arguments = {set_target},
    .resolve = resolve,
    .plan = plan_elections,
    .preview.row = action_format_leader_row,
    .preview.kafka_command = kafka_command,
    .verify = verify_all,
    .outcome.state_label = "leaders",
    .outcome.done = format_count,
    ELECTION_OPS,
};
