/* Adds partitions to a topic (KIP-195). The spec's data is the new partition count. */
#include "console/client/admin/configs.h"
#include "console/client/admin/topics.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/selection.h"
#include "console/core/engine/undo.h"
#include "console/features/topics/kinds.h"

#define KEYS_WARNING                                                                               \
    "Keys will map to different partitions, and partitions cannot be removed later."

static enum err set_total(struct action_spec *spec, const char *word, struct err_text *text)
{
    return action_parse_number(word, "a partition count", 1, ACTION_MAX_PARTITIONS, spec->data,
                               text);
}

/* A key stays if its hash has the same remainder by both counts: gcd(before, after) in `after`. */
static int percent_of_keys_moved(int before, int after)
{
    int divisor = after;
    for (int rest = before; rest > 0;) {
        int next = divisor % rest;
        divisor = rest;
        rest = next;
    }
    return 100 - 100 * divisor / after;
}

static void add_selected_topic(struct action_plan *plan, const struct model_topic *t, int32_t total)
{
    if (t->internal || t->partition_count > total) {
        action_leave_out(plan, t->name, -1, "%s",
                         t->internal ? "it is internal" : "it has more partitions already");
    } else if (t->partition_count < total) {
        struct action_row *row = action_resource_row(
            plan, t->name,
            TEXT_FORMAT("%d partition%s", t->partition_count, text_plural(t->partition_count)),
            TEXT_FORMAT("%d partitions", (int)total));
        row->topic_id = t->id;
        row->consequence = arena_printf(&plan->arena, "about %d%% of its keys move",
                                        percent_of_keys_moved(t->partition_count, total));
        PLAN_EFFECT(plan, EFFECT_USES_TOPIC, .topic = t->name);
    }
}

static bool plan_selection(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text)
{
    int32_t total = *(const int32_t *)spec->data;
    struct selection s;
    if (!selection_resolve(spec, m, &plan->arena, &s, text)) {
        return false;
    }
    text_add(plan->title, "Add partitions to %s", selection_describe_topics(&s, TEXT_BUFFER));
    action_resource_begin(plan, s.topic_count);
    FOR_EACH(t, s.topics, s.topic_count) {
        add_selected_topic(plan, *t, total);
    }
    if (plan->row_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "the topics already have this many partitions.");
    } else {
        PLAN_ALLOW(plan, KEYS_WARNING);
        text_format(plan->confirm_name, "%s", s.topic_count == 1 ? s.topics[0]->name : "cluster");
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "%s -> %s", row->from_text, row->to_text);
}

static bool plan_partitions(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, struct err_text *text)
{
    int32_t total = *(const int32_t *)spec->data;
    const struct model_topic *t = action_find_topic(plan, spec, m, text);
    if (t == NULL) {
        return false;
    }
    action_resource_begin(plan, 1);
    char *before =
        TEXT_FORMAT("%d partition%s", t->partition_count, text_plural(t->partition_count));
    char *after = TEXT_FORMAT("%d partition%s", (int)total, text_plural(total));
    action_resource_row(plan, t->name, before, after)->topic_id = t->id;
    text_add(plan->title, "Add partitions to topic %s", TEXT_SAFE(spec->topic));
    PLAN_DETAIL(plan, "from", "%s", before);
    PLAN_DETAIL(plan, "to", "%s", after);
    plan->already_applied = total == t->partition_count;
    plan->possible = total > t->partition_count && !t->internal;
    text_add(plan->notice, "%s",
             plan->already_applied ? "Nothing to do: the topic already has this many partitions."
             : t->internal
                 ? "Cannot add partitions to an internal topic: its keys would map to different "
                   "partitions, where the brokers may not find their earlier records."
             : plan->possible ? KEYS_WARNING
                              : "The partition count of a topic cannot be reduced.");
    if (plan->possible) {
        int percent = percent_of_keys_moved(t->partition_count, total);
        PLAN_DETAIL(plan, "keys", "about %d%% move to another partition", percent);
        consequences_add_figure(plan, "moved_keys_percent", percent);
        PLAN_EFFECT(plan, EFFECT_USES_TOPIC, .topic = t->name);
    }
    text_format(plan->confirm_name, "%s", plan->possible ? spec->topic : "");
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        kafka_command_begin(out, a, "kafka-topics.sh");
        kafka_command_option(out, "--alter --topic", row->topic);
        bytes_printf(out, " --partitions %d", (int)*(const int32_t *)a->spec.data);
    }
}

static void send_request(struct admin_request *r, const struct action *a)
{
    int count = a->plan.row_count;
    struct resource_change *topics = arena_array(&r->arena, (size_t)count, sizeof *topics);
    for (int i = 0; i < count; i++) {
        topics[i] = (struct resource_change){a->plan.rows[i].topic,
                                             .partitions = *(const int32_t *)a->spec.data};
    }
    admin_add_partitions(admin_request_admin(r, count > 1 ? admin_request_read_rows : NULL), topics,
                         count);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    return action_verify_partition_count(m, a->spec.topic, *(const int32_t *)a->spec.data, now);
}

static bool verify_selection(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int32_t total = *(const int32_t *)a->spec.data;
    int grown = ARRAY_SUM(int, row, a->plan.rows, a->plan.row_count,
                          action_verify_partition_count(m, row->topic, total, TEXT_BUFFER));
    text_add(now, "%d of %d have %d partitions", grown, a->plan.row_count, (int)total);
    return grown == a->plan.row_count;
}

#define GROWTH_OPS                                                                                 \
    .name = "topic-grow", .sharing = SHARES_PLAN, .rights.on_topics = ACL_ALTER,                   \
    .preview.kafka_command = kafka_command, .preview.confirm_hint = "y: add partitions",           \
    .send = send_request, .can_validate = true, .outcome.failed = "Adding partitions failed",      \
    .replay.irreversible = "partitions cannot be removed"

static const struct action_ops grow_selection = {
    .plan = plan_selection,
    .preview.row = format_row,
    .verify = verify_selection,
    .outcome.state_label = "topics",
    GROWTH_OPS,
};

static enum err resolve(struct action_spec *spec, UNUSED const struct model *m,
                        UNUSED struct err_text *text)
{
    spec->ops = selection_is_many(spec) ? &grow_selection : spec->ops;
    return ERR_NONE;
}

const struct action_ops action_topic_grow = {
    .data_size = sizeof(int32_t),
    .arguments = {action_spec_set_topic, set_total},
    .resolve = resolve,
    .plan = plan_partitions,
    .verify = verify,
    .outcome.state_label = "topic",
    GROWTH_OPS,
};
