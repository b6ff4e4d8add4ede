/* Raises or lowers the cluster's feature levels (KIP-584, KIP-778). The controller checks that all
 * nodes support a level, and refuses a downgrade that would lose metadata. */

#include "common/wire/kafka_error.h"
#include "console/client/admin/cluster.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/undo.h"
#include "console/features/settings/kinds.h"

struct feature_update {
    bool upgrades;
    struct word_list levels; /* FEATURE=LEVEL. An undo has none. */
};

static const char *check_level(UNUSED void *member, const char *word)
{
    const char *equals = strchr(word, '=');
    bool is_valid =
        equals != NULL && equals != word &&
        action_parse_number(equals + 1, "", 0, INT16_MAX, &(int32_t){0}, NULL) == ERR_NONE;
    return is_valid ? NULL : "FEATURE=LEVEL, such as group.version=1";
}

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct feature_update, levels), .parse = check_level},
    {.name = nullptr},
};

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct feature_update *u = spec->data;
    u->upgrades = spec->ops == &action_upgrade_feature;
    spec->ops = &action_update_features;
    FOR_EACH_ITEM(word, u->levels) {
        size_t size = strcspn(*word, "=");
        bool is_repeated = ARRAY_ANY(earlier, u->levels.items, word - u->levels.items,
                                     strncmp(*earlier, *word, size + 1) == 0);
        if (is_repeated) {
            return ERR_FAIL(text, ERR_INVALID, "feature %.*s is given twice", (int)MIN(size, 300),
                            *word);
        }
    }
    return ERR_NONE;
}

static int32_t level_of(const char *text)
{
    return text == NULL ? 0 : (int32_t)strtol(text, NULL, 10);
}

static enum err undo(struct action_spec *spec, UNUSED struct err_text *text)
{
    ((struct feature_update *)spec->data)->upgrades =
        ARRAY_ANY(row, spec->entry->rows, spec->entry->row_count,
                  level_of(row->from_text) > level_of(row->to_text));
    return ERR_NONE;
}

static bool is_fresh(const struct action_spec *spec, const struct model *m, int64_t since_ms,
                     char why[TEXT_MAX])
{
    return action_cluster_fresh(spec, m, since_ms, why) && m->features_read_ms >= MAX(since_ms, 1);
}

static int32_t current_level(const struct model *m, const char *name)
{
    const struct model_feature *f = model_find_feature(m, name);
    return f == NULL ? 0 : f->level;
}

/* Adds a row, and explains in the plan's notice if the level cannot be set. */
static void add_feature(struct action_plan *plan, const struct model *m, bool upgrades,
                        const char *feature, int32_t wanted)
{
    const struct model_feature *f = model_find_feature(m, feature);
    int32_t level = current_level(m, feature);
    struct action_row *row =
        action_resource_row(plan, feature, arena_printf(&plan->arena, "%d", (int)level),
                            arena_printf(&plan->arena, "%d", (int)wanted));
    char *name = TEXT_SAFE(feature);
    if (f == NULL) {
        PLAN_NOTE(plan,
                  "Cannot change %s: the brokers do not have this feature; see `barnabas cluster "
                  "describe --features`.",
                  name);
    } else if (level == wanted) {
        row->skip_reason = "unchanged";
        plan->change_count--;
    } else if (wanted < f->min_level || wanted > f->max_level) {
        PLAN_NOTE(plan, "Cannot change %s: the brokers support levels %d to %d.", name,
                  (int)f->min_level, (int)f->max_level);
    } else if ((wanted > level) != upgrades) {
        PLAN_NOTE(plan, "Cannot change %s: its level is %d, so use %s.", name, (int)level,
                  upgrades ? "`cluster alter --downgrade-feature`"
                           : "`cluster alter --upgrade-feature`");
    }
}

static void add_warnings(struct action_plan *plan, bool upgrades)
{
    for (int i = 0; upgrades && i < plan->row_count; i++) {
        const char *name = plan->rows[i].topic;
        if (plan->rows[i].skip_reason == NULL &&
            (strcmp(name, "metadata.version") == 0 || strcmp(name, "kraft.version") == 0)) {
            plan->irreversible = "the controller does not lower metadata.version or kraft.version";
            PLAN_NOTE(plan, "Nodes whose version does not support this %s will no longer start.",
                      name);
        }
    }
    if (!upgrades) {
        text_add(plan->notice, "Clients that depend on the current levels will fail.");
    }
    if (!upgrades || plan->irreversible != NULL) {
        text_format(plan->confirm_name, "cluster");
    }
}

static bool plan_update(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, UNUSED struct err_text *text)
{
    const struct feature_update *u = spec->data;
    text_add(plan->title, "%s features", u->upgrades ? "Upgrade" : "Downgrade");
    if (m->features_read_ms == 0) {
        PLAN_WAIT(plan, "Waiting for the feature levels.");
        return true;
    }
    action_resource_begin(plan, spec->undo ? spec->entry->row_count + 1 : u->levels.count);
    FOR_EACH_ITEM(word, u->levels) {
        char *level = arena_strdup(&plan->arena, *word);
        const char *feature = strsep(&level, "=");
        add_feature(plan, m, u->upgrades, feature, level_of(level));
    }
    for (int i = 0; spec->undo && i < spec->entry->row_count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        if (undo_restores_text(plan, row, TEXT_NUMBER(current_level(m, row->topic)))) {
            add_feature(plan, m, u->upgrades, row->topic, level_of(row->from_text));
        }
    }
    if (plan->notice[0] == '\0' && plan->change_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "the features already have these levels.");
    } else if (plan->notice[0] == '\0') {
        plan->possible = true;
        add_warnings(plan, u->upgrades);
    }
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "level %s %s%s", row->from_text, row->skip_reason != NULL ? "(unchanged)" : "-> ",
             row->skip_reason != NULL ? "" : row->to_text);
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct feature_update *u = a->spec.data;
    kafka_command_begin(out, a, "kafka-features.sh");
    bytes_printf(out, " %s", u->upgrades ? "upgrade" : "downgrade");
    for (int i = 0; i < a->plan.row_count; i++) {
        if (a->plan.rows[i].skip_reason == NULL) {
            kafka_command_option(out, "--feature", a->plan.rows[i].topic);
            bytes_printf(out, "=%s", a->plan.rows[i].to_text);
        }
    }
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct feature_update *u = a->spec.data;
    struct admin_features features = {0};
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        if (row->skip_reason == NULL) {
            *PUSH_ITEM(&r->arena, features) =
                (struct admin_feature){row->topic, (int16_t)level_of(row->to_text)};
        }
    }
    admin_update_features(admin_request_admin(r, admin_request_read_rows), features, u->upgrades);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    for (int i = 0; i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        int32_t level = current_level(m, row->topic);
        text_add(now, "%s%s=%d", i == 0 ? "" : ", ", TEXT_SAFE(row->topic), (int)level);
        matching += level == level_of(row->to_text);
    }
    return matching == a->plan.row_count;
}

const struct action_ops action_update_features = {
    .name = "features",
    .sharing = SHARES_PLAN,
    .data_size = sizeof(struct feature_update),
    .reads.needs = {.parts = 1u << MODEL_SETTINGS, .features = true},
    .reads.is_fresh = is_fresh,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_update,
    .preview.row = format_row,
    .preview.kafka_command = kafka_command,
    .send = send_request,
    .can_validate = true,
    .verify = verify,
    .outcome.state_label = "levels",
    .outcome.failed = "The feature update failed",
    .replay.undo = undo,
};

#define COMMAND_OPS                                                                                \
    .data_size = sizeof(struct feature_update), .parameters = parameters, .parse = parse
const struct action_ops action_upgrade_feature = {COMMAND_OPS, .rights.on_cluster = ACL_ALTER};
const struct action_ops action_downgrade_feature = {COMMAND_OPS, .rights.on_cluster = ACL_ALTER};
