/* Creates and deletes SCRAM credentials, and changes their passwords (KIP-554). */
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/features/security/kinds.h"
#include "console/features/security/security_internal.h"

static void add_title(struct action_plan *plan, enum security_verb verb,
                      const struct security_entry *e)
{
    text_add(plan->title, "%s %s",
             verb == SECURITY_SET        ? "Create user"
             : verb == SECURITY_PASSWORD ? "Change the password of"
                                         : "Delete SCRAM credentials of",
             TEXT_SAFE(security_user_name(e->principal)));
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    if (alter_security_format_skipped(row, out)) {
        return;
    }
    if (row->to_text != NULL) {
        text_add(out, "(new password, %s iterations)", row->to_text);
    } else {
        text_add(out, "(delete)");
    }
}

static void review_users(struct action_plan *plan, const struct model *m)
{
    const struct action_row *row = &plan->rows[0];
    const char *principal = alter_security_entry(row)->principal;
    if (row->from_text == NULL && row->to_text != NULL) {
        if (security_of_principal(m->security.entries[SECURITY_ACL], principal).count > 0) {
            alter_security_warn(
                plan, "ACLs for this name already exist, and will apply to the new user.");
        }
        return;
    }
    plan->irreversible = "brokers never reveal a credential, so the old one cannot be restored";
    if (str_equal(principal, m->security.principal)) {
        alter_security_warn(plan,
                            "This console logs in as this user, and may be unable to reconnect.");
    }
    PLAN_EFFECT(plan, EFFECT_USES_PRINCIPAL, .name = principal);
    bool removes_user =
        row->to_text == NULL &&
        plan->row_count ==
            security_of_principal(m->security.entries[SECURITY_USER], principal).count;
    alter_security_warn(
        plan, removes_user ? "Barnabas closes the user's connections; Apache Kafka does not."
                           : "Open connections stay authenticated. `user block` closes them.");
    if (row->to_text == NULL) {
        alter_security_warn(plan, "The user's ACLs and quotas are kept.");
        text_format(plan->confirm_name, "%s", security_user_name(principal));
    }
}

static void add_credential(struct bytes *out, const struct action *a, const struct action_row *row)
{
    const char *mechanism = sasl_mechanism_name(alter_security_entry(row)->mechanism);
    kafka_command_begin(out, a, "kafka-configs.sh");
    kafka_command_option(out, "--alter --user",
                         security_user_name(alter_security_entry(row)->principal));
    if (row->to_text == NULL) {
        bytes_printf(out, " --delete-config %s", mechanism);
    } else {
        bytes_printf(out, " --add-config \"%s=[iterations=%s,password=$PASSWORD]\"", mechanism,
                     row->to_text);
    }
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (row->skip_reason == NULL) {
            add_credential(out, a, row);
        }
    }
}

static const struct action_ops alter_users = {
    .reads.needs.parts = SECURITY_ENTRY_PARTS,
    .reads.topics = READS_NO_TOPICS,
    .rights.on_cluster = ACL_ALTER,
    .plan = alter_security_plan,
    .preview.kafka_command = kafka_command,
    .preview.row = format_row,
    ALTER_SECURITY_OPS,
};

const struct security_planner alter_users_planner = {
    .kind = SECURITY_USER,
    .ops = &alter_users,
    .title = add_title,
    .review = review_users,
};

ALTER_SECURITY_COMMAND(user_create, alter_users_planner, SECURITY_SET, ACL_ALTER);
ALTER_SECURITY_COMMAND(user_set_password, alter_users_planner, SECURITY_PASSWORD, ACL_ALTER);
ALTER_SECURITY_COMMAND(user_delete, alter_users_planner, SECURITY_DELETE, ACL_ALTER);
