/* Deletes a topic. */
#include "console/actions/engine/action_ops.h"
#include "console/actions/kinds/resource_requests.h"

static enum err parse(struct action_spec *spec, const char *const args[], int count,
                      struct err_text *text)
{
    (void)count;
    return action_spec_set_topic(spec, args[0], text);
}

static bool plan_deletion(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, const struct action_plan *previewed,
                          struct err_text *text)
{
    char before[64];
    const struct model_topic *t = action_find_topic(plan, spec, m, text);
    (void)previewed;
    if (t == NULL) {
        return false;
    }
    action_resource_begin(plan, 1);
    snprintf(before, sizeof before, "%d partition%s", t->partition_count,
             action_plural(t->partition_count));
    action_resource_row(plan, t->name, before, NULL)->topic_id = t->id;
    text_add(plan->title, "Delete topic %s", TEXT_SAFE(spec->topic));
    text_add(action_add_detail(plan, "with"), "%s and all records%s", before,
             t->is_tiered ? ", including those in remote storage" : "");
    plan->possible = !t->internal;
    text_add(plan->notice, "%s",
             plan->possible ? "The topic's records will be deleted permanently."
                            : "Cannot delete an internal topic.");
    snprintf(plan->confirm_name, sizeof plan->confirm_name, "%s",
             plan->possible ? spec->topic : "");
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    kafka_command_begin(out, a, "kafka-topics.sh");
    kafka_command_option(out, "--delete --topic", a->spec.topic);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    resource_requests_delete_topics(r, &(struct resource_change){.name = a->spec.topic}, 1);
}

static void read_response(struct admin_request *r, const void *body)
{
    const struct delete_topics_response *response = body;
    if (response->responses.count == 1) {
        admin_request_set_result(r, response->responses.items[0].error_code,
                                 response->responses.items[0].error_message);
    }
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    bool exists = model_find_topic(m, a->spec.topic) != NULL;
    text_add(now, "%s", exists ? "the topic still exists" : "the topic does not exist");
    return !exists;
}

const struct action_ops action_topic_delete = {
    .name = "topic-delete",
    .parse = parse,
    .plan = plan_deletion,
    .kafka_command = kafka_command,
    .confirm_hint = "y: delete",
    .send = send_request,
    .read_response = read_response,
    .verify = verify,
    .state_label = "topic",
    .failed = "Deletion failed",
    .api = "DeleteTopics",
    .irreversible = "deleted records cannot be restored",
};
ACTION_REGISTER(action_topic_delete);
