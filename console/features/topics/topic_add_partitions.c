/* Adds partitions to a topic (KIP-195). The spec's data is the new partition count. */
#include "console/client/admin/configs.h"
#include "console/client/admin/topics.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/topics/kinds.h"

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
             : plan->possible
                 ? "Keys will map to different partitions, and partitions cannot be removed later."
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
    kafka_command_begin(out, a, "kafka-topics.sh");
    kafka_command_option(out, "--alter --topic", a->spec.topic);
    bytes_printf(out, " --partitions %d", (int)*(const int32_t *)a->spec.data);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    struct resource_change topic = {a->spec.topic, .partitions = *(const int32_t *)a->spec.data};
    admin_add_partitions(admin_request_admin(r, NULL), &topic, 1);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    return action_verify_partition_count(m, a->spec.topic, *(const int32_t *)a->spec.data, now);
}

const struct action_ops action_topic_grow = {
    .name = "topic-grow",
    .data_size = sizeof(int32_t),
    .arguments = {action_spec_set_topic, set_total},
    .plan = plan_partitions,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: add partitions",
    .send = send_request,
    .can_validate = true,
    .verify = verify,
    .outcome.state_label = "topic",
    .outcome.failed = "Adding partitions failed",
    .replay.irreversible = "partitions cannot be removed",
};
