/* Creates a topic. */

#include "common/wire/topic_name.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/topics.h"
#include "console/core/app/options.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/early_response.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/snapshot/state_topics.h"
#include "console/core/text/shared_options.h"
#include "console/features/settings/settings.h"
#include "console/features/topics/commands.h"
#include "console/features/topics/kinds.h"

struct creation {
    struct resource_change topic; /* It comes first, because the other operations read only it. */
    const char *partitions;       /* These two are NULL for the cluster's default. */
    const char *replicas;
    struct word_list words; /* The counts that are given as arguments, and then all configs. */
};

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct creation, words)},
    {"partitions", 'p', "COUNT", "the number of partitions", STORED_IN(struct creation, partitions),
     .at_prompt = true, .position = 930},
    {OPTION_REPLICATION_FACTOR, STORED_IN(struct creation, replicas)},
    {OPTION_CONFIG, STORED_IN(struct creation, words)},
    {.name = nullptr},
};

/* Returns the number of arguments before the first KEY=VALUE, at most 2. */
static int count_numbers(const char *const words[], int count)
{
    int numbers = 0;
    while (numbers < MIN(count, 2) && strchr(words[numbers], '=') == NULL) {
        numbers++;
    }
    return numbers;
}

enum err topic_create_prepare(struct options *o, struct err_text *text)
{
    const struct creation *c = o->own;
    int numbers = count_numbers(o->words + 1, o->word_count - 1);
    const char *repeated = numbers > 0 && c->partitions != NULL ? "partitions"
                           : numbers > 1 && c->replicas != NULL ? "replicas"
                                                                : NULL;
    return repeated == NULL ? ERR_NONE
                            : ERR_FAIL(text, ERR_INVALID,
                                       "topic create: the number of %s is given twice", repeated);
}

static bool parse_count(const char *word, const char *what, int32_t max, int32_t *out,
                        struct err_text *text)
{
    *out = -1;
    return word == NULL || strcmp(word, "-1") == 0 ||
           action_parse_number(word, what, 1, max, out, text) == ERR_NONE;
}

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct creation *c = spec->data;
    struct resource_change *t = &c->topic;
    const char **words = c->words.items;
    int numbers = count_numbers(words, c->words.count);
    if (!parse_count(numbers > 0 ? words[0] : c->partitions, "a partition count",
                     ACTION_MAX_PARTITIONS, &t->partitions, text) ||
        !parse_count(numbers > 1 ? words[1] : c->replicas, "a replication factor", 100,
                     &t->replicas, text)) {
        return ERR_INVALID;
    }
    t->name = arena_strdup(&spec->arena, spec->topic);
    return config_list_parse(&t->configs, &spec->arena, words + numbers, c->words.count - numbers,
                             false, text);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    config_list_poll_scope(&((const struct resource_change *)spec->data)->configs, scope);
}

/* The controller validates the creation, and reports the counts that the topic would get, or that
 * it exists. A broker's num.partitions would not do, because a dedicated controller has a value of
 * its own. */
static void query_defaults(struct action_query *q, const struct action_spec *spec,
                           UNUSED const struct model *m)
{
    struct admin admin = action_query_admin(q, NULL, NULL);
    admin.validate_only = true;
    q->is_optional = true; /* The creation itself reports what is wrong. */
    q->data = admin_create_topics(admin, spec->data, 1);
}

/* Adds a count that was given, or else the controller's default, and returns it or 0. */
static int32_t add_count(struct action_plan *plan, const char *label, const char *unit,
                         int32_t given, int32_t fallback)
{
    int32_t count = given > 0 ? given : fallback;
    if (count > 0) {
        PLAN_DETAIL(plan, label, "%d%s%s", (int)count, unit, given > 0 ? "" : " (the default)");
    } else {
        PLAN_DETAIL(plan, label, "the default, which the cluster has not reported");
    }
    return count;
}

static bool plan_create(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, UNUSED struct err_text *text)
{
    const struct resource_change *t = spec->data;
    action_resource_begin(plan, 1);
    text_add(plan->title, "Create topic %s", TEXT_SAFE(spec->topic));
    plan->created = arena_strdup(&plan->arena, spec->topic);
    static const struct admin_creation unknown;
    const struct admin_creation *defaults = spec->queried != NULL ? spec->queried : &unknown;
    int32_t partitions = add_count(plan, "partitions", "", t->partitions, defaults->partitions);
    int32_t replicas =
        add_count(plan, "replicas", " per partition", t->replicas, defaults->replicas);
    char *after = TEXT_FORMAT("%d partition%s", (int)partitions, text_plural(partitions));
    action_resource_row(plan, spec->topic, NULL, partitions > 0 ? after : "default partitions");
    char *list = t->configs.count > 0 ? action_add_detail(plan, "configs") : NULL;
    for (int i = 0; i < t->configs.count; i++) {
        text_add(list, "%s%s=", i == 0 ? "" : " ", TEXT_SAFE(t->configs.items[i].key));
        text_add(list, "%s", TEXT_SAFE(t->configs.items[i].value));
    }
    if (!topic_name_valid(wire_str(spec->topic), NULL)) {
        text_add(plan->notice, "Invalid topic name: use only letters, digits, '.', '_' and '-'.");
    } else if (defaults->exists || model_find_topic(m, spec->topic) != NULL) {
        text_add(plan->notice, "Cannot create the topic: it already exists.");
    } else if (state_topic_find(spec->topic) != NULL) {
        text_add(plan->notice, "Cannot create the topic: the brokers create it on first use, with "
                               "the configs that keep its records.");
    } else if (t->replicas > model_live_broker_count(m)) {
        text_add(plan->notice,
                 "Cannot create the topic: the replication factor exceeds the %d live broker%s.",
                 model_live_broker_count(m), text_plural(model_live_broker_count(m)));
    } else if (config_list_check_tiering(&t->configs, m, plan)) {
        plan->possible = true;
        config_list_warn_min_isr(&t->configs, replicas, plan->notice);
        if (ARRAY_ANY(c, t->configs.items, t->configs.count,
                      early_response_is_enabled_by(c->key, c->value))) {
            PLAN_NOTE(plan, EARLY_RESPONSE_WARNING);
        }
    }
    return true;
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct resource_change *t = a->spec.data;
    LOCAL_ARENA(scratch);
    kafka_command_begin(out, a, "kafka-topics.sh");
    kafka_command_option(out, "--create --topic", a->spec.topic);
    if (t->partitions > 0) {
        bytes_printf(out, " --partitions %d", (int)t->partitions);
    }
    if (t->replicas > 0) {
        bytes_printf(out, " --replication-factor %d", (int)t->replicas);
    }
    FOR_EACH_ITEM(c, t->configs) {
        kafka_command_option(out, "--config", arena_printf(&scratch, "%s=%s", c->key, c->value));
    }
}

static void send_request(struct admin_request *r, const struct action *a)
{
    admin_create_topics(admin_request_admin(r, NULL), a->spec.data, 1);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct resource_change *t = a->spec.data;
    return action_verify_partition_count(m, a->spec.topic, t->partitions, now);
}

/* A command that omits a count first asks the controller for it. */
static enum err resolve(struct action_spec *spec, UNUSED const struct model *m,
                        UNUSED struct err_text *text)
{
    const struct resource_change *t = spec->data;
    if (t->partitions < 0 || t->replicas < 0) {
        spec->query = query_defaults;
    }
    return ERR_NONE;
}

const struct action_ops action_topic_create = {
    .name = "topic-create",
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_topic},
    .parameters = parameters,
    .parse = parse,
    .resolve = resolve,
    .reads.poll_scope = poll_scope,
    .reads.topics = READS_NEW_TOPIC,
    .rights.on_topics = ACL_CREATE,
    .plan = plan_create,
    .preview.kafka_command = kafka_command,
    .preview.confirm_hint = "y: create",
    .send = send_request,
    .can_validate = true,
    .verify = verify,
    .outcome.state_label = "topic",
    .outcome.failed = "Topic creation failed",
    .replay.irreversible = "the topic may already hold records; remove it with `topic delete`",
};
