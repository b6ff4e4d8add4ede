/* Formats the Apache Kafka command line that is equivalent to an action. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "console/actions/engine/action_ops.h"
#include "console/model/time_format.h"
#include "console/model/security_syntax.h"

void action_add_shell_word(char out[TEXT_MAX], const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:,/=@%+";
    char safe[TEXT_MAX];
    text_sanitize(word, safe);
    if (safe[strspn(safe, plain)] == '\0' && safe[0] != '\0') {
        text_add(out, "%s", safe);
        return;
    }
    text_add(out, "'");
    for (const char *c = safe; *c != '\0'; c++) {
        text_add(out, "%s", *c == '\'' ? "'\\''" : (char[]){*c, '\0'});
    }
    text_add(out, "'");
}

/* Formats the --bootstrap-server and --command-config options. */
static const char *server(const struct action *a, char out[TEXT_MAX])
{
    out[0] = '\0';
    text_add(out, "--bootstrap-server ");
    action_add_shell_word(out, a->bootstrap);
    if (a->command_config != NULL) {
        text_add(out, " --command-config ");
        action_add_shell_word(out, a->command_config);
    }
    return out;
}

static void add_reset(char out[TEXT_MAX], const struct action *a)
{
    const struct action_spec *spec = &a->spec;
    char safe[TEXT_MAX];
    text_add(out, "kafka-consumer-groups.sh %s --group ", server(a, safe));
    action_add_shell_word(out, spec->group);
    text_add(out, "%s",
             spec->reset_target == ACTION_TO_NOTHING ? " --delete-offsets" : " --reset-offsets ");
    switch (spec->reset_target) {
    case ACTION_TO_NOTHING:
        break;
    case ACTION_TO_EARLIEST:
        text_add(out, "--to-earliest");
        break;
    case ACTION_TO_LATEST:
        text_add(out, "--to-latest");
        break;
    case ACTION_TO_OFFSET:
        text_add(out, "--to-offset %" PRId64, spec->offset);
        break;
    case ACTION_TO_SHIFT:
        text_add(out, "--shift-by %" PRId64, spec->offset);
        break;
    case ACTION_TO_TIME:
        text_add(out, "--to-datetime %s", time_format_utc(spec->offset, safe));
        break;
    case ACTION_TO_FILE:
    case ACTION_TO_JOURNAL:
        text_add(out, "--from-file FILE");
        break;
    }
    if (spec->reset_target != ACTION_TO_FILE && spec->selection != NULL) {
        text_add(out, " --topic TOPIC:PARTITION ...");
    } else if (spec->topic[0] == '\0') {
        text_add(out, " --all-topics");
    } else {
        text_add(out, " --topic %s", text_sanitize(spec->topic, safe));
    }
    if (spec->partition >= 0) {
        text_add(out, ":%d", (int)spec->partition);
    }
    text_add(out, "%s", spec->reset_target == ACTION_TO_NOTHING ? "" : " --execute");
}

static void add_topic(char out[TEXT_MAX], const struct action *a)
{
    char safe[TEXT_MAX];
    const char *verb = a->spec.id == ACTION_TOPIC_CREATE ? "--create"
                       : a->spec.id == ACTION_TOPIC_GROW ? "--alter"
                                                         : "--delete";
    text_add(out, "kafka-topics.sh %s ", server(a, safe));
    text_add(out, "%s --topic %s", verb, text_sanitize(a->spec.topic, safe));
    if (a->spec.count > 0) {
        text_add(out, " --partitions %d", (int)a->spec.count);
    }
    if (a->spec.id == ACTION_TOPIC_CREATE && a->spec.replication_factor > 0) {
        text_add(out, " --replication-factor %d", (int)a->spec.replication_factor);
    }
    char configs[ACTION_CONFIGS_BYTES];
    char *rest = NULL;
    memcpy(configs, a->spec.configs, sizeof configs);
    for (char *c = strtok_r(configs, "\n", &rest); c != NULL; c = strtok_r(NULL, "\n", &rest)) {
        text_add(out, " --config ");
        action_add_shell_word(out, c);
    }
}

/* Appends `option` with a comma-separated list of the configs to set or, if !set, to delete. */
static void add_settings(char out[TEXT_MAX], const struct action *a, bool set, const char *option)
{
    char all[TEXT_MAX] = "";
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        if (row->skip_reason == NULL && (row->to_text != NULL) == set) {
            bool list = set && strchr(row->to_text, ',') != NULL;
            text_add(all, "%s%s", all[0] == '\0' ? "" : ",",
                     row->security != NULL ? row->security->quota : row->topic);
            text_add(all, "%s%s%s%s", set ? "=" : "", list ? "[" : "", set ? row->to_text : "",
                     list ? "]" : "");
        }
    }
    if (all[0] != '\0') {
        text_add(out, "%s", option);
        action_add_shell_word(out, all);
    }
}

static void add_config(char out[TEXT_MAX], const struct action *a)
{
    char safe[TEXT_MAX];
    text_add(out, "kafka-configs.sh %s --alter --entity-type ", server(a, safe));
    if (a->spec.topic[0] != '\0') {
        text_add(out, "topics --entity-name %s", text_sanitize(a->spec.topic, safe));
    } else if (a->spec.broker == MODEL_NO_BROKER) {
        text_add(out, "brokers --entity-default");
    } else {
        text_add(out, "brokers --entity-name %d", (int)a->spec.broker);
    }
    add_settings(out, a, true, " --add-config ");
    add_settings(out, a, false, " --delete-config ");
}

static void add_group(char out[TEXT_MAX], const struct action *a)
{
    char safe[TEXT_MAX];
    text_add(out, "kafka-consumer-groups.sh %s --delete --group ", server(a, safe));
    action_add_shell_word(out, a->spec.group);
}

static void add_unregister(char out[TEXT_MAX], const struct action *a)
{
    char safe[TEXT_MAX];
    text_add(out, "kafka-cluster.sh unregister %s --id %d", server(a, safe), (int)a->spec.broker);
}

static void add_credential(char out[TEXT_MAX], const struct action *a, const struct action_row *row)
{
    char safe[TEXT_MAX];
    const char *mechanism = sasl_mechanism_name(row->security->mechanism);
    text_add(out, "kafka-configs.sh %s --alter --user ", server(a, safe));
    action_add_shell_word(out, security_user_name(row->security->principal));
    if (row->to_text == NULL) {
        text_add(out, " --delete-config %s", mechanism);
    } else {
        text_add(out, " --add-config \"%s=[iterations=%s,password=$PASSWORD]\"", mechanism,
                 row->to_text);
    }
}

/* Appends a kafka-acls.sh command without its operations. */
static void add_acl(char out[TEXT_MAX], const struct action *a, const struct action_row *row)
{
    char safe[TEXT_MAX];
    const struct acl *acl = &row->security->acl;
    const char *permission = acl->permission_type == ACL_ALLOW ? "allow" : "deny";
    text_add(out, "kafka-acls.sh %s %s --%s-principal ", server(a, safe),
             row->to_text == NULL ? "--remove --force" : "--add", permission);
    action_add_shell_word(out, acl->principal);
    if (strcmp(acl->host, "*") != 0) {
        text_add(out, " --%s-host ", permission);
        action_add_shell_word(out, acl->host);
    }
    text_add(out, " --%s", security_resource_type_word(acl->resource_type));
    if (acl->resource_type != ACL_CLUSTER) {
        text_add(out, " ");
        action_add_shell_word(out, acl->resource_name);
    }
    text_add(out, "%s",
             acl->pattern_type == ACL_PREFIXED ? " --resource-pattern-type prefixed" : "");
}

static void add_quotas(char out[TEXT_MAX], const struct action *a, const struct action_row *row)
{
    char safe[TEXT_MAX];
    struct arena arena = {0};
    text_add(out, "kafka-configs.sh %s --alter", server(a, safe));
    for (int i = 0; i < QUOTA_ENTITIES; i++) {
        const char *name = row->security->entity[i];
        if (action_same_text(name, "*")) {
            text_add(out, " --entity-type %s --entity-default", quota_entities[i].cli_type);
        } else if (name != NULL) {
            text_add(out, " --entity-type %s --entity-name ", quota_entities[i].cli_type);
            action_add_shell_word(out, security_unescape(&arena, name));
        }
    }
    arena_free(&arena);
    add_settings(out, a, true, " --add-config ");
    add_settings(out, a, false, " --delete-config ");
}

/* Adjacent rows that yield the same command share it. */
static void add_security(char out[TEXT_MAX], const struct action *a)
{
    static void (*const formatters[SECURITY_KINDS])(
        char[TEXT_MAX], const struct action *, const struct action_row *) = {add_credential,
                                                                             add_acl, add_quotas};
    char last[TEXT_MAX] = "";
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        char command[TEXT_MAX] = "";
        if (row->skip_reason != NULL) {
            continue;
        }
        formatters[row->security->kind](command, a, row);
        if (strcmp(command, last) != 0) {
            text_add(out, "%s%s", last[0] == '\0' ? "" : "; ", command);
            memcpy(last, command, sizeof last);
        }
        if (row->security->kind == SECURITY_ACL) {
            text_add(out, " --operation %s", acl_operation_name(row->security->acl.operation));
        }
    }
}

static void add_abort(char out[TEXT_MAX], const struct action *a)
{
    char safe[TEXT_MAX];
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct abort_step *step = a->plan.rows[i].abort;
        text_add(out, "%skafka-transactions.sh %s %s ", i == 0 ? "" : " && ", server(a, safe),
                 step->topic == NULL ? "forceTerminateTransaction --transactionalId"
                                     : "abort --topic");
        action_add_shell_word(out, step->topic == NULL ? a->plan.rows[i].topic : step->topic);
        if (step->topic != NULL) {
            text_add(out, " --partition %d --start-offset %lld", (int)step->partition,
                     (long long)step->first_offset);
        }
    }
}

static void add_command(char out[TEXT_MAX], const struct action *a)
{
    switch (a->spec.id) {
    case ACTION_RESET:
        add_reset(out, a);
        break;
    case ACTION_TOPIC_CREATE:
    case ACTION_TOPIC_GROW:
        add_topic(out, a);
        break;
    case ACTION_CONFIG:
        add_config(out, a);
        break;
    case ACTION_SECURITY:
        add_security(out, a);
        break;
    case ACTION_ABORT_TRANSACTION:
        add_abort(out, a);
        break;
    case ACTION_GROUP_DELETE:
        add_group(out, a);
        break;
    case ACTION_SKIP_DAMAGE:
        text_add(out, "(none)");
        break;
    case ACTION_UNREGISTER:
        add_unregister(out, a);
        break;
    default:
        break;
    }
}

/* Writes the equivalent kafka-*.sh command to `out`. If it does not fit, writes a placeholder
 * instead, because running a truncated command could have a different effect. */
void action_format_kafka_cli(const struct action *a, char out[TEXT_MAX])
{
    enum { WIDEST = 4 }; /* The longest UTF-8 sequence, in bytes. */
    out[0] = '\0';
    add_command(out, a);
    if (strlen(out) >= TEXT_MAX - WIDEST) {
        out[0] = '\0';
        text_add(out, "(the command is too long to display)");
    }
}
