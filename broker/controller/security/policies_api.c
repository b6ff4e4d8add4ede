/* DescribePolicies and AlterPolicies, two private APIs (see their schemas).
 *
 * AlterPolicies validates and previews its rules in slices, between which other requests run, and
 * writes all of them in the last slice. */
#include "broker/controller/mixed_cluster.h"
#include "broker/controller/security/policies.h"
#include "broker/metadata/stored_tables.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_policies.h"
#include "common/wire/messages/describe_policies.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/topic_name.h"

enum { RULES_PER_REQUEST_MAX = 1000, RULE_TEXT_BYTES_MAX = 249 };

static int64_t reported_use(const struct policy_rule *rule)
{
    return rule->subject < POLICY_TOTAL_TOPICS ? -1 : (int64_t)MIN(rule->used, INT64_MAX);
}

DEFINE_REJECT(describe_policies)

void describe_policies_handle(struct controller *controller, struct api_call *call,
                              UNUSED struct record_list *records)
{
    struct describe_policies_response *response = call->response;
    const struct policies *all = controller->policies;
    struct arena *arena = call->arena;
    int32_t kafka_id = mixed_cluster_find_kafka_node(controller);
    if (kafka_id >= 0) {
        response->warning =
            wire_str(arena_printf(arena,
                                  "node %d has not registered, or runs Apache Kafka; policies are "
                                  "off while such a node is the active controller",
                                  (int)kafka_id));
    } else if (all->warning != NULL) {
        response->warning = wire_str(arena_strdup(arena, all->warning));
    }
    ITEMS_RESERVE(arena, response->rules, all->count);
    FOR_EACH_ITEM(rule, *all) {
        response->rules.items[response->rules.count++] = (struct describe_policies_response_rule){
            wire_str(arena_strdup(arena, rule->prefix)), wire_str(arena_strdup(arena, rule->name)),
            wire_str(arena_strdup(arena, rule->value)), reported_use(rule)};
    }
}

void alter_policies_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    *(struct alter_policies_response *)call->response =
        (struct alter_policies_response){.error_code = error, .error_message = wire_str(message)};
}

struct policy_alteration {
    struct name_set seen;
    const char *keys[RULES_PER_REQUEST_MAX];
    int32_t handled;
    struct policy_rule rule; /* the one at index `handled` */
    struct policy_scan scan;
    struct err_text text;
};

static void release_alteration(void *state)
{
    struct policy_alteration *self = state;
    name_set_free(&self->seen);
    policy_rule_free(&self->rule);
}

static bool read_requested_rule(struct policy_alteration *self, const struct controller *controller,
                                const struct alter_policies_request_rule *wanted,
                                struct arena *arena)
{
    struct policy_rule *rule = &self->rule;
    if (MAX(wanted->prefix.size, MAX(wanted->name.size, wanted->value.size)) >
            RULE_TEXT_BYTES_MAX ||
        wanted->value.size == 0) {
        return ERR_FAIL(&self->text, false, "a rule is empty, or has a part of more than %d bytes",
                        RULE_TEXT_BYTES_MAX);
    }
    policy_rule_free(rule);
    *rule =
        (struct policy_rule){wire_str_dup(arena, wanted->prefix), wire_str_dup(arena, wanted->name),
                             .value = wire_str_dup(arena, wanted->value)};
    const char *key = arena_printf(arena, "%s %s", rule->prefix, rule->name);
    self->keys[self->handled] = key;
    if (!name_set_add(&self->seen, key, strlen(key))) {
        err_set(&self->text, "the request contains the rule %s more than once", rule->name);
    } else if (rule->value == NULL ||
               ((rule->prefix[0] == '\0' || topic_name_valid(wanted->prefix, &self->text)) &&
                policy_rule_parse(rule, controller->config.settings, arena, &self->text))) {
        return true;
    }
    err_wrap(&self->text, "policy %s*", rule->prefix);
    return false;
}

/* Returns false, and sets `text`, if the request would leave rules that contradict each other. */
static bool check_agreement(const struct policy_alteration *self,
                            const struct controller *controller, const struct api_call *call,
                            struct err_text *text)
{
    const struct alter_policies_request *request = call->request;
    struct image *changed = image_clone(controller->image);
    for (int32_t i = 0; i < request->rules.count; i++) {
        struct stored_text value = {request->rules.items[i].value};
        stored_table_apply(
            changed, STORED_POLICIES, self->keys[i],
            value.text.size < 0 ? NULL : stored_row_encode(STORED_POLICIES, &value, call->arena));
    }
    bool agrees = ARRAY_ALL(rule, request->rules.items, request->rules.count,
                            policies_agree(changed, controller->config.settings,
                                           wire_str_dup(call->arena, rule->prefix),
                                           wire_str_dup(call->arena, rule->name), text));
    image_free(changed);
    return agrees;
}

static void write_rules(const struct policy_alteration *self, struct controller *controller,
                        struct api_call *call, struct record_list *records)
{
    const struct alter_policies_request *request = call->request;
    int64_t room = (int64_t)stored_table_room(controller->image, STORED_POLICIES);
    for (int32_t i = 0; i < request->rules.count; i++) {
        room += stored_table_has(controller->image, STORED_POLICIES, self->keys[i]);
        room -= request->rules.items[i].value.size >= 0;
    }
    if (room < 0) {
        task_reject(call, KAFKA_INVALID_REQUEST, "the cluster has too many rules; delete some");
        return;
    }
    for (int32_t i = 0; !request->validate_only && i < request->rules.count; i++) {
        const struct alter_policies_request_rule *rule = &request->rules.items[i];
        const char *value = wire_str_dup(call->arena, rule->value);
        struct stored_text text = {rule->value};
        if (!stored_table_holds(controller->image, STORED_POLICIES, self->keys[i],
                                value != NULL ? &text : NULL)) {
            if (value != NULL) {
                stored_table_put(records, STORED_POLICIES, self->keys[i], &text);
            } else {
                stored_table_delete(records, STORED_POLICIES, self->keys[i]);
            }
            struct stored_text old;
            bool has_old = stored_row_read(
                stored_table_find(controller->image, STORED_POLICIES, self->keys[i]), call->arena,
                &old);
            controller_audit(controller, call, "%s the rule %s%s%s of the policy %s* (was %s)",
                             value != NULL ? "set" : "deleted",
                             wire_str_dup(call->arena, rule->name), value != NULL ? "=" : "",
                             value != NULL ? value : "", wire_str_dup(call->arena, rule->prefix),
                             has_old ? wire_str_dup(call->arena, old.text) : "not set");
            policies_reset(controller);
        }
    }
}

void alter_policies_handle(struct controller *controller, struct api_call *call,
                           struct record_list *records)
{
    const struct alter_policies_request *request = call->request;
    struct alter_policies_response *response = call->response;
    struct policy_alteration *self = task_state(controller, sizeof *self, release_alteration);
    if (request->rules.count > RULES_PER_REQUEST_MAX) {
        task_reject(call, KAFKA_INVALID_REQUEST, "the request has more than 1000 rules; split it");
        return;
    }
    if (request->include_previews && response->previews.count == 0) {
        ITEMS_NEW(call->arena, response->previews, request->rules.count);
    }
    while (self->handled < request->rules.count) {
        if (!task_may_continue(controller, 0)) {
            return;
        }
        if (self->keys[self->handled] == NULL &&
            !read_requested_rule(self, controller, &request->rules.items[self->handled],
                                 call->arena)) {
            task_reject(call, KAFKA_INVALID_REQUEST, arena_strdup(call->arena, self->text.text));
            return;
        }
        int64_t items_left = controller_slice_items(controller);
        bool is_done = true;
        if (request->include_previews) {
            self->scan.preview = &response->previews.items[self->handled];
            self->scan.arena = call->arena;
            is_done = self->rule.value == NULL ||
                      policies_scan(controller->image, &self->rule, &self->scan, &items_left);
            self->scan.preview->used = reported_use(&self->rule);
        }
        self->handled += is_done;
        task_count_items(controller,
                         POLICY_PARSE_ITEMS + controller_slice_items(controller) - items_left);
    }
    if (check_agreement(self, controller, call, &self->text)) {
        write_rules(self, controller, call, records);
    } else {
        task_reject(call, KAFKA_INVALID_REQUEST, arena_strdup(call->arena, self->text.text));
    }
}
