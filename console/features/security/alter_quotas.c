/* Sets and deletes the client quotas of one entity (KIP-546). */
#include "console/core/engine/kafka_command.h"
#include "console/features/security/kinds.h"
#include "console/features/security/quota_syntax.h"
#include "console/features/security/security_internal.h"
#include "console/features/settings/settings.h"

static void add_title(struct action_plan *plan, enum security_verb verb,
                      const struct security_entry *e)
{
    text_add(plan->title, "%s", verb == SECURITY_SET ? "Set quotas of" : "Delete quotas of");
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (e->entity[i] != NULL) {
            text_add(plan->title, " %s=%s", quota_entities[i].word, TEXT_SAFE(e->entity[i]));
        }
    }
}

static void add_limit(const struct action_row *row, const char *value, char out[TEXT_MAX])
{
    if (value == NULL) {
        text_add(out, "not set");
    } else {
        quota_format(alter_security_entry(row)->quota, value, out);
    }
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (alter_security_format_skipped(row, out)) {
        return;
    }
    add_limit(row, row->from_text, out);
    text_add(out, " -> ");
    add_limit(row, row->to_text, out);
}

static void review_quotas(struct action_plan *plan, UNUSED const struct model *m)
{
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        if (str_equal(alter_security_entry(&plan->rows[0])->entity[i], "*")) {
            alter_security_warn(
                plan, "A default applies to every client that has no more specific quota.");
        }
    }
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    LOCAL_ARENA(arena);
    struct config_list list = {0};
    if (a->plan.row_count == 0) {
        return;
    }
    kafka_command_begin(out, a, "kafka-configs.sh");
    bytes_printf(out, " --alter");
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = alter_security_entry(a->plan.rows)->entity[i];
        if (str_equal(name, "*")) {
            bytes_printf(out, " --entity-type %s --entity-default", quota_entities[i].cli_type);
        } else if (name != NULL) {
            kafka_command_option(out, "--entity-type", quota_entities[i].cli_type);
            kafka_command_option(out, "--entity-name", security_unescape(&arena, name));
        }
    }
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (row->skip_reason == NULL) {
            *PUSH_ITEM(&arena, list) =
                (struct config_change){alter_security_entry(row)->quota, row->to_text};
        }
    }
    config_list_add_options(&list, out);
}

static const struct action_ops alter_quotas = {
    .reads.needs.parts = SECURITY_ENTRY_PARTS,
    .reads.topics = READS_NO_TOPICS,
    .rights.on_cluster = ACL_ALTER_CONFIGS,
    .plan = alter_security_plan,
    .preview.kafka_command = kafka_command,
    .can_validate = true,
    .preview.row = format_row,
    ALTER_SECURITY_OPS,
};

const struct security_planner alter_quotas_planner = {
    .kind = SECURITY_QUOTA,
    .ops = &alter_quotas,
    .title = add_title,
    .review = review_quotas,
};

ALTER_SECURITY_COMMAND(quota_set, alter_quotas_planner, SECURITY_SET, ACL_ALTER_CONFIGS);
ALTER_SECURITY_COMMAND(quota_delete, alter_quotas_planner, SECURITY_DELETE, ACL_ALTER_CONFIGS);
