#include "console/features/security/policy_preview.h"

#include "common/wire/kafka_error.h"
#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/snapshot/fields.h"
#include "console/features/security/facts.h"
#include "console/features/security/policy_syntax.h"
#include "console/features/security/security_syntax.h"

enum { RULES_PER_PREVIEW = 500, LINE_END_BYTES = 32 };

struct preview_call {
    struct alter_policies_request body;
    struct policy_preview *out;
};

/* The preview counts the violators of each rule, even of one that is already set, and names up to
 * 20 for up to five rules. It needs Alter on the cluster; a listing needs only DescribeConfigs. */
static void describe_violators(struct arena *arena, const char *rule,
                               const struct alter_policies_response_preview *found, char *line)
{
    int listed = 0;
    text_add(line, " %d topic%s:", (int)found->violator_count, text_plural(found->violator_count));
    FOR_EACH_ITEM(v, found->violators) {
        const char *value = policy_format(arena, rule, v->value.data);
        if (strlen(line) + (size_t)v->topic.size + strlen(value) + LINE_END_BYTES < TEXT_MAX) {
            text_add(line, "%s %s (%s)", listed++ > 0 ? "," : "", v->topic.data, value);
        }
    }
    if (listed < found->violator_count) {
        text_add(line, " and %d more", (int)found->violator_count - listed);
    }
}

static void read_previews(struct action_query *q, const struct admin_result *result, void *item)
{
    const struct alter_policies_response *r = result->response;
    const struct preview_call *call = item;
    struct policy_preview *out = call->out;
    if (r->error_code != KAFKA_NONE) {
        out->error = r->error_code == KAFKA_CLUSTER_AUTHORIZATION_FAILED
                         ? "changing policies requires Alter on the cluster"
                         : admin_why(result);
    }
    for (int i = 0; i < MIN(r->previews.count, call->body.rules.count); i++) {
        const struct alter_policies_response_preview *found = &r->previews.items[i];
        const struct alter_policies_request_rule *rule = &call->body.rules.items[i];
        bool is_exceeded = found->used > 0 && found->used > strtoll(rule->value.data, NULL, 10);
        if ((!is_exceeded && found->violator_count <= 0) ||
            out->violated_count++ >= POLICY_PREVIEW_LINES) {
            continue;
        }
        char *line = out->lines[out->violated_count - 1];
        text_add(line, "%s* %s, by", rule->prefix.data, rule->name.data);
        if (is_exceeded) {
            text_add(line, " the current total of %s%s",
                     policy_format(&q->arena, rule->name.data,
                                   TEXT_FORMAT("%lld", (long long)found->used)),
                     found->violator_count > 0 ? " and" : "");
        }
        if (found->violator_count > 0) {
            describe_violators(&q->arena, rule->name.data, found, line);
        }
    }
}

void policy_preview_query(struct action_query *q, const struct model *m, struct security_list rules,
                          struct policy_preview *out)
{
    out->is_requested = m->parts[MODEL_POLICIES].state == MODEL_READ;
    for (int i = 0; out->is_requested && !action_is_running(q->action) && i < rules.count;) {
        struct preview_call *call = arena_alloc(&q->arena, sizeof *call);
        struct alter_policies_request *body = &call->body;
        *call = (struct preview_call){{.validate_only = true, .include_previews = true}, out};
        ITEMS_RESERVE(&q->arena, body->rules, RULES_PER_PREVIEW);
        for (; i < rules.count && body->rules.count < RULES_PER_PREVIEW; i++) {
            struct security_entry e = rules.items[i];
            if (e.kind == SECURITY_POLICY && e.quota != NULL) {
                fields_copy(&q->arena, &security_entry_fields, &e);
                body->rules.items[body->rules.count++] = (struct alter_policies_request_rule){
                    wire_str(e.prefix), wire_str(e.quota), wire_str(e.value)};
            }
        }
        admin_alter_policies(action_query_admin(q, read_previews, call), *body);
    }
}

void policy_preview_show(struct action_plan *plan, const struct policy_preview *preview)
{
    static const char *const labels[POLICY_PREVIEW_LINES] = {"violated", "violated 2", "violated 3",
                                                             "violated 4", "violated 5"};
    /* A tenant that keeps creating topics must not invalidate the operator's confirmation. */
    if (plan->previewed != NULL) {
        FOR_EACH(line, plan->previewed->details, plan->previewed->detail_count) {
            if (starts_with(line->label, labels[0]) || str_equal(line->label, "existing")) {
                PLAN_DETAIL(plan, line->label, "%s", line->text);
            }
        }
        return;
    }
    for (int i = 0; i < MIN(preview->violated_count, POLICY_PREVIEW_LINES); i++) {
        PLAN_DETAIL(plan, labels[i], "%s", TEXT_SAFE(preview->lines[i]));
    }
    if (preview->error != NULL) {
        PLAN_DETAIL(plan, "existing", "not checked: %s", TEXT_SAFE(preview->error));
    } else if (preview->violated_count > 0) {
        PLAN_DETAIL(plan, "existing",
                    "topics violate %d rule%s; they stay as they are, but cannot get worse",
                    preview->violated_count, text_plural(preview->violated_count));
    }
}
