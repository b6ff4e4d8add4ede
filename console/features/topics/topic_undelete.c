/* Brings back deleted topics whose data the cluster holds. Each row has the name that its topic
 * will get. */
#include <fnmatch.h>

#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/undo.h"
#include "console/core/text/topic_access.h"
#include "console/features/topics/held_topics.h"
#include "console/features/topics/kinds.h"

typedef struct list_deleted_topics_response_topic deleted_topic;

struct undeletion {
    struct word_list words; /* Names, topic ids and patterns. */
    const char *new_name;
    bool replaces;
    bool allows_loss;
};

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, .value = "HELD-TOPIC...", STORED_IN(struct undeletion, words)},
    {OPTION_AS, STORED_IN(struct undeletion, new_name)},
    {"replace", 0, nullptr, "delete a topic that has taken the name",
     STORED_IN(struct undeletion, replaces), .position = 700},
    {OPTION_ALLOW_LOSS, STORED_IN(struct undeletion, allows_loss)},
    {.name = nullptr},
};

static const struct undeletion *undeletion_of(const struct action_spec *spec)
{
    return spec->data;
}

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    const struct word_list *words = &undeletion_of(spec)->words;
    bool is_one_topic = words->count == 1 && strpbrk(words->items[0], "*?[") == NULL;
    return is_one_topic ? action_spec_set_topic(spec, words->items[0], text) : ERR_NONE;
}

static void describe_new_readers(struct action_plan *plan, const struct model *m,
                                 const char *old_name, const char *name)
{
    struct topic_access before = {old_name, .acls = {m->security.entries[SECURITY_ACL]}};
    struct topic_access after = {name, .acls = {before.acls[0]}};
    char *names = TEXT_BUFFER;
    char *by_default = TEXT_BUFFER;
    if (topic_access_format_gains(&before, &after, ACL_READ, names)) {
        PLAN_NOTE(plan, "The new name grants Read to %s.", TEXT_SAFE(names));
        text_format(plan->confirm_name, TOPIC_ACCESS_CONFIRMATION);
    }
    before.default_access = after.default_access = BACKUP_ACCESS_ALLOWED;
    if (topic_access_format_gains(&before, &after, ACL_READ, by_default) &&
        strcmp(by_default, names) != 0) {
        PLAN_NOTE(plan, "With allow.everyone.if.no.acl.found=true, the new name grants Read to %s.",
                  TEXT_SAFE(by_default));
    }
    if (m->parts[MODEL_ACLS].state != MODEL_READ && !m->security.no_authorizer) {
        PLAN_NOTE(plan,
                  "The ACLs cannot be read, so check which principals may read the new name.");
    }
}

/* Returns why the options do not allow the undelete, with the remedy, or NULL. */
static const char *find_obstacle(const struct action_spec *spec, const deleted_topic *t,
                                 bool is_taken)
{
    if (is_taken && !undeletion_of(spec)->replaces) {
        return "another topic has taken the name; use `topic undelete` with --as NAME to keep "
               "both, or with --replace to delete it";
    }
    return t->lost_partition_count > 0 && !undeletion_of(spec)->allows_loss
               ? "to do without the lost partitions, use `topic undelete` with --allow-loss"
               : NULL;
}

static void add_topic(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, const deleted_topic *t, bool is_only_topic)
{
    const char *old_name = arena_strdup(&plan->arena, t->name.data);
    const char *name = text_or(undeletion_of(spec)->new_name, old_name);
    bool is_taken = model_find_topic(m, name) != NULL;
    const char *obstacle = find_obstacle(spec, t, is_taken);
    if (obstacle != NULL && !is_only_topic) {
        action_leave_out(plan, name, -1, "%s", obstacle);
        return;
    }
    char *line = held_topics_describe(t, TEXT_BUFFER);
    plan->possible = obstacle == NULL;
    if (obstacle != NULL) {
        PLAN_NOTE(plan, "Cannot undelete: %s.", obstacle);
    } else if (is_taken) {
        const char *word = plan->confirm_name[0] == '\0' ? name : "cluster";
        text_format(plan->confirm_name, "%s", word);
        text_add(line, "; replaces a newer topic");
        PLAN_EFFECT(plan, EFFECT_REMOVES_TOPIC, .topic = name);
    }
    /* Nothing records the ACLs at the deletion, so the preview names all current readers. */
    struct topic_access now = {name, .acls = {m->security.entries[SECURITY_ACL]}};
    char *readers = TEXT_BUFFER;
    if (topic_access_format_gains(&(struct topic_access){.topic = name}, &now, ACL_READ, readers)) {
        text_add(is_only_topic ? action_add_detail(plan, "readers") : line,
                 "%sby the current ACLs: %s", is_only_topic ? "" : "; readers ",
                 TEXT_SAFE(readers));
    }
    if (strcmp(name, old_name) != 0) {
        text_add(plan->title, " as %s", TEXT_SAFE(name));
        describe_new_readers(plan, m, old_name, name);
    }
    plan->created = arena_strdup(&plan->arena, name);
    action_resource_row(plan, name, line, "undeleted")->topic_id = t->topic_id;
}

struct chosen_topics {
    deleted_topic *items;
    int count;
    const deleted_topic *passed_over; /* The first match whose name was already chosen, or NULL. */
};

/* Adds the newest held topic of each name that `word` matches. Returns false if there is none. */
static bool choose_topics(struct chosen_topics *chosen,
                          const struct list_deleted_topics_response *held, const char *word,
                          struct err_text *text)
{
    bool is_found = false;
    err_set(text, "the cluster holds no deleted topic %s; see `barnabas topic list --deleted`",
            word);
    FOR_EACH_ITEM(t, held->topics) {
        if (fnmatch(word, t->name.data, 0) != 0 && strcmp(UUID_TEXT(&t->topic_id), word) != 0) {
            continue;
        }
        if (t->expires_ms == 0) {
            err_set(text, "topic %s is no longer held; use `barnabas backup restore`", word);
            continue;
        }
        const deleted_topic *same =
            ARRAY_FIND(other, chosen->items, chosen->count, wire_str_equal(other->name, t->name));
        if (same == NULL) {
            chosen->items[chosen->count++] = *t;
        } else if (chosen->passed_over == NULL && !uuid_equal(&same->topic_id, &t->topic_id)) {
            chosen->passed_over = t;
        }
        is_found = true;
    }
    return is_found;
}

/* Adds the topics that the change entry has deleted. Returns false if none of them is held. */
static bool choose_journaled(struct chosen_topics *chosen, struct action_plan *plan,
                             const struct action_spec *spec, struct err_text *text)
{
    err_set(text, "the change has deleted no topic");
    FOR_EACH(row, spec->entry->rows, spec->entry->row_count) {
        if (row->skip_reason == NULL && row->state != ACTION_ROW_FAILED &&
            !choose_topics(chosen, spec->queried, UUID_TEXT(&row->topic_id), text)) {
            action_leave_out(plan, row->topic, -1, "the topic is not held");
        }
    }
    return chosen->count > 0;
}

static void conclude(struct action_plan *plan, const struct action_spec *spec,
                     const struct chosen_topics *chosen)
{
    if (plan->row_count == 0) {
        PLAN_NOTE(plan, "Cannot undelete any of these topics without --replace or --allow-loss.");
    }
    if (plan->confirm_name[0] != '\0') {
        PLAN_NOTE(plan, "A topic that has taken the name will be deleted and held. To keep both, "
                        "use --as NAME instead.");
    }
    if (undeletion_of(spec)->allows_loss &&
        ARRAY_ANY(t, chosen->items, chosen->count, t->lost_partition_count > 0)) {
        PLAN_NOTE(plan,
                  "The lost partitions stay offline until you run `partition elect --unclean`.");
    }
    if (chosen->passed_over != NULL) {
        PLAN_NOTE(plan, "Another topic named %s stays held; its id %s selects it.",
                  TEXT_SAFE(chosen->passed_over->name.data),
                  UUID_TEXT(&chosen->passed_over->topic_id));
    }
}

static bool plan_undelete(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    const struct list_deleted_topics_response *held = spec->queried;
    const struct word_list *words = &undeletion_of(spec)->words;
    struct chosen_topics chosen = {0};
    ITEMS_RESERVE(&plan->arena, chosen, held->topics.count);
    if (spec->undo ? !choose_journaled(&chosen, plan, spec, text)
                   : !ARRAY_ALL(word, words->items, words->count,
                                choose_topics(&chosen, held, *word, text))) {
        return false;
    }
    if (chosen.count == 1) {
        text_add(plan->title, "Undelete topic %s", TEXT_SAFE(chosen.items->name.data));
    } else if (undeletion_of(spec)->new_name == NULL) {
        text_add(plan->title, "Undelete %d topics", chosen.count);
    } else {
        return ERR_FAIL(text, false, "--as needs one topic, but %d match; name one", chosen.count);
    }
    action_resource_begin(plan, chosen.count);
    FOR_EACH_ITEM(t, chosen) {
        add_topic(plan, spec, m, t, chosen.count == 1);
    }
    conclude(plan, spec, &chosen);
    return true;
}

static void send_undeletes(struct admin_request *r, const struct action *a)
{
    const struct undeletion *options = a->spec.data;
    struct alter_deleted_topic_request body = {.replace = options->replaces,
                                               .allow_lost = options->allows_loss,
                                               .new_name =
                                                   wire_str(text_or(options->new_name, ""))};
    held_topics_send(r, body);
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int online = 0;
    int total = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_topic *t = model_find_topic(m, row->topic);
        if (t == NULL || !uuid_equal(&t->id, &row->topic_id)) {
            return false;
        }
        online +=
            ARRAY_SUM(int, p, t->partitions, t->partition_count, p->leader != MODEL_NO_BROKER);
        total += t->partition_count;
    }
    text_add(now, "%d of %d partitions online", online, total);
    return online == total;
}

const struct action_ops action_topic_undelete = {
    .name = "topic-undelete",
    .sharing = SHARES_PLAN,
    .parameters = parameters,
    .parse = parse,
    .reads.needs.parts = 1u << MODEL_ACLS,
    .reads.query = held_topics_query,
    .rights.on_cluster = ACL_ALTER,
    .plan = plan_undelete,
    .preview.row = held_topics_format_row,
    .send = send_undeletes,
    .can_validate = true,
    .verify = verify,
    .outcome.state_label = "topic",
    .replay.irreversible = "use `topic delete` instead",
    .replay.checks_topic_ids = true,
};
