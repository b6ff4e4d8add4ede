#include "console/core/engine/consequences.h"

#include "common/acl/acl_groups.h"
#include "console/base/config_value.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/leader_moves.h"
#include "console/core/engine/marked.h"
#include "console/core/engine/record_loss.h"
#include "console/core/feature.h"
#include "console/core/poller/services.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/snapshot/totals.h"

/* What the survey must read besides the groups and the other users of topics. */
struct survey_needs {
    unsigned parts;
    struct surveyed_topic {
        const char *name;
        int64_t cutoff_ms;
        bool lacks_settings;
    } * topics;
    int topic_count;
};

struct review {
    struct action_plan *plan;
    const struct model *model;
    struct record_loss loss;
    unsigned types;    /* The plan's effects, with one bit per enum effect_type. */
    unsigned stricter; /* One bit per enum retention_setting that the plan makes stricter. */
};

void consequences_declare(struct action_plan *plan, struct effect effect)
{
    const char **strings[] = {&effect.topic, &effect.name, &effect.key, &effect.old_value,
                              &effect.new_value};
    for (size_t i = 0; i < ARRAY_LENGTH(strings); i++) {
        *strings[i] = arena_strdup_or_null(&plan->arena, *strings[i]);
    }
    effect.next = plan->effects;
    plan->effects = arena_dup(&plan->arena, &effect, sizeof effect);
}

char *consequences_add_line(struct action_plan *plan, const char *label)
{
    ASSERT(plan->consequence_count < ACTION_MAX_CONSEQUENCES);
    struct action_detail *line = &plan->consequences[plan->consequence_count++];
    line->label = label;
    return line->text;
}

void consequences_add_figure(struct action_plan *plan, const char *name, int64_t value)
{
    ASSERT(plan->figure_count < ACTION_MAX_FIGURES);
    plan->figures[plan->figure_count++] = (struct action_figure){name, value};
}

void consequences_require_confirmation(struct action_plan *plan, const struct action_spec *spec)
{
    if (plan->confirm_name[0] == '\0') {
        text_format(plan->confirm_name, "%s",
                    str_equal(spec->topic, MARKED_ARGUMENT) ? "cluster"
                    : spec->topic[0] != '\0'                ? spec->topic
                    : spec->group[0] != '\0'                ? spec->group
                    : spec->broker != MODEL_NO_BROKER       ? TEXT_NUMBER(spec->broker)
                                                            : "cluster");
    }
}

static bool has_effect(const struct review *r, enum effect_type type)
{
    return (r->types >> type & 1) != 0;
}

void consequences_show_names(struct action_plan *plan, char line[TEXT_MAX], const char *plural,
                             const struct name_list *list, bool is_complete)
{
    consequences_add_figure(plan, plural, is_complete ? list->count : MODEL_UNKNOWN);
    text_add(line, "%s", line[0] == '\0' ? "" : "; ");
    if (list->count == 0) {
        text_add(line, is_complete ? "no %s" : "%s unknown", plural);
        return;
    }
    text_add(line, "%.*s %s", (int)strlen(plural) - (list->count == 1), plural, list->text);
    if (list->count > NAME_LIST_SHOWN) {
        text_add(line, " and %s more", TEXT_COUNT(list->count - NAME_LIST_SHOWN));
    }
    text_add(line, "%s", is_complete ? "" : " and perhaps others");
}

static char *format_amount(int64_t count, char out[TEXT_MAX])
{
    double millions = (double)count / 1e6;
    return millions >= 1000 ? text_format(out, "%.1f billion", millions / 1000)
           : millions >= 1  ? text_format(out, "%.1f million", millions)
                            : text_count(count, out);
}

/* ListGroups silently omits the groups that a restricted user may not describe. */
static bool knows_all_groups(const struct model *m)
{
    return m->parts[MODEL_GROUPS].state == MODEL_READ && !model_may_hide_names(&m->security) &&
           ARRAY_ALL(g, m->groups, m->group_count,
                     g->offsets_state == MODEL_READ && !g->offsets_unconfirmed);
}

static bool knows_all_clients(const struct model *m)
{
    return !clients_describe_gap(m, TEXT_BUFFER) && clients_of(m)->omitted_count <= 0;
}

static bool knows_all_records(const struct record_loss *loss)
{
    return loss->unknown_partitions == 0 && !loss->may_omit_topics;
}

/* Names the group that misses the most, and counts the others. */
static void describe_unread(const struct review *r, char line[TEXT_MAX])
{
    const char *slowest = "";
    int64_t most = 0;
    int count = 0;
    FOR_EACH(g, r->model->groups, r->model->group_count) {
        int64_t unread = record_loss_count_unread(&r->loss, r->model, g);
        count += unread > 0;
        slowest = unread > most ? g->group : slowest;
        most = MAX(most, unread);
    }
    bool is_known =
        knows_all_records(&r->loss) && (r->loss.records == 0 || knows_all_groups(r->model));
    if (count > 0) {
        text_add(line, ", of which %s has not read %s", name_list_shorten(slowest, TEXT_BUFFER),
                 format_amount(most, TEXT_BUFFER));
    } else if (!is_known) {
        text_add(line, ", which a group may not have read");
    }
    if (count > 0 && !is_known) {
        text_add(line, "; more may be unread");
    }
    if (count > 1) {
        text_add(line, "; %s more group%s will miss some", TEXT_COUNT(count - 1),
                 text_plural(count - 1));
    }
    consequences_add_figure(r->plan, "unread_records", is_known ? most : MODEL_UNKNOWN);
    consequences_add_figure(r->plan, "unread_groups", is_known ? count : MODEL_UNKNOWN);
}

/* Keeps "7 days to 10 minutes: " in `only` for as long as every change reads the same. Returns
 * false once one differs. */
static bool merge_change(const struct effect *e, char only[TEXT_MAX])
{
    char *change =
        TEXT_FORMAT("%s to %s: ", config_value_describe(e->key, e->old_value, TEXT_BUFFER),
                    config_value_describe(e->key, e->new_value, TEXT_BUFFER));
    bool is_same = only[0] == '\0' || str_equal(only, change);
    text_format(only, "%s", change);
    return is_same;
}

/* Appends that text if it is the plan's only change of these settings. */
static void describe_change(const struct review *r, unsigned settings, char line[TEXT_MAX])
{
    char only[TEXT_MAX] = "";
    for (const struct effect *e = r->plan->effects; e != NULL; e = e->next) {
        if (e->type == EFFECT_CHANGES_SETTING &&
            (settings >> record_loss_classify(e->key, e->old_value, e->new_value) & 1) != 0 &&
            !merge_change(e, only)) {
            return;
        }
    }
    text_add(line, "%s", only);
}

static void describe_records(const struct review *r)
{
    const struct record_loss *loss = &r->loss;
    char *line = consequences_add_line(r->plan, "records");
    bool hides = has_effect(r, EFFECT_HIDES_RECORDS);
    bool is_known = knows_all_records(loss);
    if (!has_effect(r, EFFECT_REMOVES_TOPIC)) {
        describe_change(r, (1u << RETENTION_TIERING) - 1, line);
    }
    text_add(line, "%s ", hides ? "consumers lose" : "deletes");
    if (!is_known) {
        text_add(line, "an unknown number of records");
        if (loss->records > 0) {
            text_add(line, " (%s in the partitions that could be counted)",
                     format_amount(loss->records, TEXT_BUFFER));
        }
    } else if (loss->records == 0) {
        text_add(line, "no records now");
    } else {
        text_add(line, "%s %s record%s", r->stricter != 0 && !loss->compacts ? "about" : "up to",
                 format_amount(loss->records, TEXT_BUFFER), text_plural(loss->records));
    }
    consequences_add_figure(r->plan, "records", is_known ? loss->records : MODEL_UNKNOWN);
    describe_unread(r, line);
    text_add(line, "%s", loss->compacts ? "; compaction keeps the last record of each key" : "");
}

static void describe_bytes(const struct review *r)
{
    int64_t local = r->loss.local_bytes;
    int64_t remote = r->loss.remote_bytes;
    consequences_add_figure(r->plan, "local_bytes", local);
    consequences_add_figure(r->plan, "remote_bytes", remote);
    if (local == 0 && remote == 0) {
        return;
    }
    char *line = consequences_add_line(r->plan, "data");
    const char *bound = r->loss.compacts ? "up to" : "about";
    describe_change(r, 1u << RETENTION_LOCAL_MS | 1u << RETENTION_LOCAL_BYTES, line);
    text_add(line, "%s on the brokers",
             local < 0 ? "an unknown size" : TEXT_FORMAT("%s %s", bound, TEXT_SIZE(local)));
    if (remote != 0) {
        text_add(line, " and %s in remote storage",
                 remote < 0 ? "an unknown size" : TEXT_SIZE(remote));
    }
    text_add(line, "%s", has_effect(r, EFFECT_REMOVES_TOPIC) ? "" : ", freed in whole segments");
}

static void describe_lost_copy(const struct review *r, const struct copy_setting *setting,
                               char line[TEXT_MAX])
{
    char only[TEXT_MAX] = "";
    bool shows_values = setting->ends_copy == NULL;
    for (const struct effect *e = r->plan->effects; e != NULL; e = e->next) {
        if (record_loss_ends_copy(setting, e, r->plan->effects)) {
            shows_values &= merge_change(e, only);
        }
    }
    if (only[0] != '\0') {
        text_add(line, "%s%s%s", line[0] == '\0' ? "" : "; ", shows_values ? only : "",
                 setting->loss);
    }
}

/* Returns true if the plan leaves fewer ways to recover records. */
static bool describe_recovery(const struct review *r)
{
    char line[TEXT_MAX] = "";
    if ((r->stricter >> RETENTION_HOLD_MS & 1) != 0) {
        describe_change(r, 1u << RETENTION_HOLD_MS, line);
        text_add(line, "a deleted topic is erased sooner");
    }
    FEATURES_EACH(feature, consequences) {
        for (auto setting = feature->copy_settings; setting != NULL && setting->key != NULL;
             setting++) {
            describe_lost_copy(r, setting, line);
        }
    }
    if (line[0] != '\0') {
        text_add(consequences_add_line(r->plan, "recovery"), "%s", line);
    }
    return line[0] != '\0';
}

DEFINE_ORDER(by_topic, const struct set_aside_entry *, strcmp((*a)->topic, (*b)->topic),
             memcmp(&(*a)->topic_id, &(*b)->topic_id, sizeof(struct uuid)))

/* Names the deleted topics of which a broker has held a replica for at least `hold_ms`. */
static void describe_expired_holds(const struct review *r, int64_t hold_ms)
{
    const struct model *m = r->model;
    size_t capacity = ARRAY_SUM(size_t, b, m->brokers, m->broker_count,
                                (size_t)set_aside_report_of(b)->item_count);
    AUTO_FREE const struct set_aside_entry **expired = mem_alloc((capacity + 1) * sizeof(void *));
    int count = 0;
    bool is_complete = true;
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct set_aside_report *report = set_aside_report_of(b);
        is_complete &= set_aside_report_gap(m, b) == NULL;
        FOR_EACH(item, report->items, report->item_count) {
            if (item->kind == SET_ASIDE_HELD && item->state != SET_ASIDE_ERASING &&
                (hold_ms == 0 || item->since_ms <= m->taken_ms - hold_ms)) {
                expired[count++] = item;
            }
        }
    }
    ARRAY_SORT(expired, count, by_topic);
    struct name_list topics = {0};
    for (int i = 0; i < count; i++) {
        if (i == 0 || by_topic(&expired[i - 1], &expired[i]) != 0) {
            name_list_add(&topics, expired[i]->topic);
        }
    }
    consequences_show_names(r->plan, consequences_add_line(r->plan, "purges"), "topics", &topics,
                            is_complete && !model_may_hide_names(&m->security));
}

/* Only the cluster's hold time applies to the topics that are held already, and only if it has a
 * value. Returns the categories of data that the line depends on. */
static unsigned describe_hold_limit(const struct review *r)
{
    for (const struct effect *e = r->plan->effects; e != NULL; e = e->next) {
        if (e->type == EFFECT_CHANGES_SETTING && e->topic == NULL && e->new_value != NULL &&
            record_loss_classify(e->key, e->old_value, e->new_value) == RETENTION_HOLD_MS) {
            describe_expired_holds(r, MAX(config_value_number(e->new_value), 0));
            return 1u << MODEL_SET_ASIDE;
        }
    }
    return 0;
}

static int64_t count_held_bytes(const struct model *m, const struct uuid *topic_id)
{
    int64_t bytes = 0;
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct set_aside_report *report = set_aside_report_of(b);
        if (!report->is_listed || set_aside_report_gap(m, b) != NULL || uuid_is_zero(topic_id)) {
            return MODEL_UNKNOWN;
        }
        FOR_EACH(item, report->items, report->item_count) {
            bytes = record_loss_sum(bytes,
                                    uuid_equal(&item->topic_id, topic_id) ? item->size_bytes : 0);
        }
    }
    return bytes;
}

static void describe_erasure(const struct review *r)
{
    int64_t records = 0;
    int64_t bytes = 0;
    for (const struct effect *e = r->plan->effects; e != NULL; e = e->next) {
        bool is_held = e->type == EFFECT_ERASES_HELD_TOPIC;
        records = record_loss_sum(records, is_held ? MODEL_UNKNOWN : e->records);
        bytes =
            record_loss_sum(bytes, is_held ? count_held_bytes(r->model, &e->topic_id) : e->bytes);
    }
    char *line = consequences_add_line(r->plan, "erases");
    if (model_known(records)) {
        text_add(line, "the last copy of up to %s records", format_amount(records, TEXT_BUFFER));
    } else {
        text_add(line, "%s on the brokers", bytes < 0 ? "an unknown size" : TEXT_SIZE(bytes));
    }
    consequences_add_figure(r->plan, "records", records);
    consequences_add_figure(r->plan, "local_bytes", bytes);
}

/* Where an offset is deleted, auto.offset.reset moves the group to either end of the log. Returns
 * the categories of data that are missing. */
static unsigned describe_offsets(const struct review *r)
{
    int64_t skipped = 0;
    int64_t repeated = 0;
    bool deletes = false;
    bool is_partial = false;
    bool is_counted = false;
    unsigned parts = 0;
    for (const struct effect *e = r->plan->effects; e != NULL; e = e->next) {
        const struct model_partition *p =
            e->type == EFFECT_MOVES_OFFSET ? model_find_partition(r->model, e->topic, e->partition)
                                           : NULL;
        if (p == NULL || e->from < 0 ||
            (e->to < 0 && (p->log_start_offset < 0 || p->high_watermark < 0))) {
            is_partial = true;
            parts |= p != NULL && e->from >= 0 ? 1u << MODEL_OFFSETS : 0;
            continue;
        }
        int64_t from = MAX(e->from, p->log_start_offset);
        int64_t to = MAX(e->to, p->log_start_offset);
        skipped = model_sum(skipped, MAX((e->to < 0 ? p->high_watermark : to) - from, 0));
        repeated = model_sum(repeated, MAX(from - to, 0));
        deletes |= e->to < 0;
        is_counted = true;
    }
    consequences_add_figure(r->plan, "skipped_records", is_partial ? MODEL_UNKNOWN : skipped);
    consequences_add_figure(r->plan, "repeated_records", is_partial ? MODEL_UNKNOWN : repeated);
    if (is_counted) {
        text_add(consequences_add_line(r->plan, "records"),
                 deletes ? "%s skipped or %s read again, as auto.offset.reset decides%s"
                         : "%s skipped, %s read again%s",
                 TEXT_COUNT(skipped), TEXT_COUNT(repeated),
                 is_partial ? ", not counting partitions without an offset" : "");
    }
    return parts;
}

static bool affects_topic(const struct review *r, const char *name)
{
    const struct model_topic *t = model_find_topic(r->model, name);
    return t != NULL && r->loss.topics[t - r->model->topics].is_affected;
}

static void add_client(struct name_list *list, const struct model_client *c)
{
    name_list_add(list, TEXT_FORMAT("%s at %s", client_label(c->client_id, TEXT_BUFFER), c->host));
}

static void describe_uses(const struct review *r, const struct topic_uses *uses,
                          char line[TEXT_MAX])
{
    struct name_list users = {0};
    const char *last = NULL;
    FOR_EACH_ITEM(use, *uses) {
        if (use->user != last && affects_topic(r, use->topic)) {
            name_list_add(&users, use->user);
            last = use->user;
        }
    }
    consequences_show_names(r->plan, line, uses->plural, &users, uses->is_complete);
}

static void describe_users(const struct review *r)
{
    const struct model *m = r->model;
    struct name_list producers = {0};
    struct name_list groups = {0};
    FOR_EACH(c, clients_of(m)->items, clients_of(m)->count) {
        if (c->kind == CLIENT_APPLICATION && c->connections > 0 &&
            ARRAY_ANY(p, c->partitions, c->partition_count,
                      p->has_written && affects_topic(r, p->topic))) {
            add_client(&producers, c);
        }
    }
    FOR_EACH(g, m->groups, m->group_count) {
        if (record_loss_count_unread(&r->loss, m, g) != MODEL_NONE) {
            name_list_add(&groups, g->group);
        }
    }
    char *line = consequences_add_line(r->plan, "used by");
    consequences_show_names(r->plan, line, "producers", &producers, knows_all_clients(m));
    consequences_show_names(r->plan, line, "groups", &groups, knows_all_groups(m));
    LOCAL_ARENA(arena);
    FEATURES_EACH(feature, consequences) {
        struct topic_uses uses;
        if (feature->list_topic_uses != NULL && feature->list_topic_uses(m, &arena, &uses)) {
            describe_uses(r, &uses, line);
        }
    }
}

struct topic_users {
    struct name_list names;
    const void *last; /* A user has several partitions, but is named once. */
};

static void add_topic_user(struct topic_users *all, const struct model *m, const char *topic,
                           const void *user, const char *type, const char *name)
{
    const struct model_topic *t = model_find_topic(m, topic);
    if (t != NULL && all[t - m->topics].last != user) {
        all[t - m->topics].last = user;
        name_list_add(&all[t - m->topics].names, TEXT_FORMAT("%s %s", type, name));
    }
}

/* Returns the known users of each topic of the snapshot. The caller frees the array. */
static struct topic_users *list_topic_users(const struct model *m)
{
    struct topic_users *all = mem_zalloc(((size_t)m->topic_count + 1) * sizeof *all);
    LOCAL_ARENA(arena);
    FEATURES_EACH(feature, consequences) {
        struct topic_uses uses;
        if (feature->list_topic_uses != NULL && feature->list_topic_uses(m, &arena, &uses)) {
            FOR_EACH_ITEM(use, uses) {
                add_topic_user(all, m, use->topic, use->user, uses.noun, use->user);
            }
        }
    }
    FOR_EACH(c, clients_of(m)->items, clients_of(m)->count) {
        FOR_EACH(p, c->partitions, c->partition_count) {
            if (c->kind == CLIENT_APPLICATION && c->connections > 0 && p->has_written) {
                add_topic_user(all, m, p->topic, c, "producer",
                               client_label(c->client_id, TEXT_BUFFER));
            }
        }
    }
    FOR_EACH(g, m->groups, m->group_count) {
        FOR_EACH(o, g->offsets, g->offset_count) {
            add_topic_user(all, m, o->topic, g, "group", g->group);
        }
    }
    return all;
}

static void describe_rows(struct action_plan *plan, const struct model *m)
{
    AUTO_FREE struct topic_users *users = NULL;
    for (const struct effect *e = plan->effects; e != NULL; e = e->next) {
        const struct model_topic *t = e->row != NULL ? model_find_topic(m, e->topic) : NULL;
        if (t == NULL) {
            continue;
        }
        users = users != NULL ? users : list_topic_users(m);
        const struct name_list *names = &users[t - m->topics].names;
        int64_t records = 0;
        FOR_EACH(p, t->partitions, t->partition_count) {
            records = record_loss_sum(records, p->log_start_offset < 0 || p->high_watermark < 0
                                                   ? MODEL_UNKNOWN
                                                   : p->high_watermark - p->log_start_offset);
        }
        e->row->consequence =
            arena_printf(&plan->arena, "%s record%s; %s%s",
                         records < 0 ? "an unknown number of" : format_amount(records, TEXT_BUFFER),
                         text_plural(records), names->count > 0 ? names->text : "no known user",
                         names->count > NAME_LIST_SHOWN ? " and others" : "");
    }
}

bool consequences_is_member(const struct model_client *client, const char *principal)
{
    if (client->user_groups == NULL || !starts_with(principal, ACL_GROUP_PREFIX)) {
        return false;
    }
    LOCAL_ARENA(arena);
    const char *list = arena_printf(&arena, ", %s, ", client->user_groups);
    const char *item = arena_printf(&arena, ", %s, ", principal + strlen(ACL_GROUP_PREFIX));
    return str_equal(principal, ACL_ANY_GROUP) || strstr(list, item) != NULL;
}

static bool affects_client(const struct review *r, const struct model_client *client)
{
    for (const struct effect *e = r->plan->effects; e != NULL; e = e->next) {
        if (e->type == EFFECT_USES_PRINCIPAL &&
            (str_equal(e->name, "User:*") || str_equal(security_user_name(e->name), client->user) ||
             consequences_is_member(client, e->name))) {
            return true;
        }
    }
    return false;
}

static void describe_connections(const struct review *r)
{
    struct name_list clients = {0};
    FOR_EACH(c, clients_of(r->model)->items, clients_of(r->model)->count) {
        if (c->connections > 0 && affects_client(r, c)) {
            add_client(&clients, c);
        }
    }
    /* Brokers abbreviate a long list of groups, and some logins have unknown groups. */
    bool is_complete = knows_all_clients(r->model);
    for (const struct effect *e = r->plan->effects; e != NULL; e = e->next) {
        if (e->type == EFFECT_USES_PRINCIPAL && starts_with(e->name, ACL_GROUP_PREFIX)) {
            is_complete = false;
        }
    }
    consequences_show_names(r->plan, consequences_add_line(r->plan, "connected"), "clients",
                            &clients, is_complete);
}

static void request_survey(const struct review *r, struct survey_needs *needs)
{
    struct arena *arena = &r->plan->arena;
    const struct model *m = r->model;
    needs->topics = arena_array(arena, (size_t)m->topic_count + 1, sizeof *needs->topics);
    for (int i = 0; i < m->topic_count; i++) {
        const struct topic_loss *t = &r->loss.topics[i];
        if (t->is_affected) {
            needs->topics[needs->topic_count++] = (struct surveyed_topic){
                arena_strdup(arena, m->topics[i].name), t->cutoff_ms, t->lacks_settings};
            /* Remote sizes come only with the statistics of all partitions. */
            needs->parts |= m->topics[i].is_tiered ? 1u << MODEL_OFFSETS : 0;
        }
    }
    r->plan->survey = arena_dup(arena, needs, sizeof *needs);
}

/* Returns the categories of data that the lines depend on, with one bit per enum model_part_id. */
static unsigned describe_effects(const struct review *r, const struct action_spec *spec)
{
    const unsigned users = 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
    unsigned parts = 0;
    bool deletes = has_effect(r, EFFECT_REMOVES_TOPIC) || has_effect(r, EFFECT_REMOVES_RECORDS) ||
                   (r->stricter & ((1u << RETENTION_HOLD_MS) - 1)) != 0;
    bool loses_records = deletes || has_effect(r, EFFECT_HIDES_RECORDS);
    if (loses_records) {
        describe_records(r);
    }
    if (deletes || r->stricter >> RETENTION_LOCAL_MS != 0) {
        describe_bytes(r);
        parts |= 1u << MODEL_LOG_DIRS;
    }
    bool loses_copies = describe_recovery(r);
    parts |= describe_hold_limit(r);
    if (has_effect(r, EFFECT_ERASES_COPY) || has_effect(r, EFFECT_ERASES_HELD_TOPIC)) {
        describe_erasure(r);
        parts |= has_effect(r, EFFECT_ERASES_HELD_TOPIC) ? 1u << MODEL_SET_ASIDE : 0;
    }
    if (has_effect(r, EFFECT_MOVES_OFFSET)) {
        parts |= describe_offsets(r);
    }
    if (loses_records || has_effect(r, EFFECT_USES_TOPIC)) {
        describe_users(r);
        parts |= users | services_parts();
    }
    if (has_effect(r, EFFECT_USES_PRINCIPAL)) {
        describe_connections(r);
        parts |= 1u << MODEL_MEMBERS; /* The clients are reported with the members. */
    }
    if (has_effect(r, EFFECT_NEEDS_SURVEY)) {
        parts |= users | services_parts();
    }
    bool shortens_retention = loses_copies || (r->stricter & ((1u << RETENTION_HOLD_MS) - 1)) != 0;
    if (loses_records || shortens_retention) {
        consequences_require_confirmation(r->plan, spec);
    }
    r->plan->shortens_retention = shortens_retention;
    if (shortens_retention && r->plan->undo_limit == NULL) {
        r->plan->undo_limit = "for the setting, but deleted data does not return";
    }
    return parts;
}

static void review_effects(struct action_plan *plan, const struct action *a, const struct model *m)
{
    LOCAL_ARENA(scratch);
    struct review r = {plan, m,
                       .loss = record_loss_compute(plan->effects, m, a->opened_ms, &scratch)};
    for (const struct effect *e = plan->effects; e != NULL; e = e->next) {
        r.types |= 1u << e->type;
        if (e->type == EFFECT_CHANGES_SETTING) {
            r.stricter |= 1u << record_loss_classify(e->key, e->old_value, e->new_value);
        }
    }
    r.stricter &= ~(1u << RETENTION_SETTINGS);
    struct survey_needs needs = {.parts = describe_effects(&r, &a->spec)};
    if (needs.parts != 0 && m->survey_id != a->survey_id) {
        request_survey(&r, &needs);
    }
}

static void describe_undo(struct action_plan *plan, const struct action_ops *ops)
{
    char *line = consequences_add_line(plan, "undo");
    if (plan->irreversible != NULL || ops->replay.undo == NULL) {
        const char *reason = text_or(plan->irreversible, ops->replay.irreversible);
        text_add(line, "cannot be undone: %s", text_or(reason, "no earlier state is kept"));
    } else {
        text_add(line, "possible%s%s", plan->undo_limit != NULL ? " " : "",
                 text_or(plan->undo_limit, ""));
        plan->consequences[plan->consequence_count - 1].is_routine = plan->undo_limit == NULL;
    }
}

/* A shell command reads no lag or disks at first. Its plan is built again after the survey. */
static void review_leader_moves(struct action_plan *plan, const struct action *a,
                                const struct model *m)
{
    struct leader_moves_text text = leader_moves_review(plan, &a->spec, m);
    if (text.method[0] == '\0') {
        return;
    }
    text_add(consequences_add_line(plan, "method"), "%s", text.method);
    plan->consequences[plan->consequence_count - 1].is_routine = text.is_routine;
    if (text.warning[0] != '\0') {
        text_add(consequences_add_line(plan, "warning"), "%s", text.warning);
    }
    if (plan->copies_data || plan->survey != NULL || m->survey_id == a->survey_id ||
        m->parts[MODEL_OFFSETS].read_ms != 0) {
        return;
    }
    struct survey_needs needs = {.parts = 1u << MODEL_OFFSETS | 1u << MODEL_LOG_DIRS};
    needs.topics = arena_array(&plan->arena, (size_t)plan->row_count, sizeof *needs.topics);
    for (int i = 0; i < plan->row_count; i += action_rows_of_topic(plan, i)) {
        needs.topics[needs.topic_count++].name = plan->rows[i].topic;
    }
    plan->survey = arena_dup(&plan->arena, &needs, sizeof needs);
}

void consequences_review(struct action_plan *plan, const struct action *a, const struct model *m)
{
    ASSERT(plan->possible);
    if (plan->effects != NULL) {
        review_effects(plan, a, m);
        describe_rows(plan, m);
    }
    review_leader_moves(plan, a, m);
    describe_undo(plan, a->spec.ops);
}

void consequences_poll_scope(const struct action *a, struct poll_scope *scope)
{
    const struct survey_needs *needs = a->plan.survey;
    if (needs == NULL || a->state >= ACTION_CHECKING) {
        return;
    }
    scope->survey_id = a->survey_id;
    scope->parts |= needs->parts;
    scope->everything |= (needs->parts >> MODEL_GROUPS & 1) != 0;
    if ((needs->parts & services_parts()) != 0 && scope->service_detail == SERVICE_STATES) {
        scope->service_detail = SERVICE_TOPICS;
    }
    FOR_EACH(t, needs->topics, needs->topic_count) {
        poll_scope_add_partition(scope, t->name, POLL_ALL_PARTITIONS);
        if (t->cutoff_ms != 0) {
            poll_scope_add_lookup(scope, t->name, t->cutoff_ms);
        }
        if (t->lacks_settings && scope->setting_count < POLL_MAX_TOPIC_SETTINGS) {
            poll_scope_add_settings(scope, t->name, MODEL_NO_BROKER);
        }
    }
}

void consequences_update(struct action_plan *shown, const struct action_plan *now)
{
    if (shown->survey == NULL || now->survey != NULL || !now->possible) {
        return;
    }
    shown->survey = NULL;
    memcpy(shown->consequences, now->consequences, sizeof now->consequences);
    shown->consequence_count = now->consequence_count;
    memcpy(shown->figures, now->figures, sizeof now->figures);
    shown->figure_count = now->figure_count;
    for (int i = 0; i < MIN(shown->row_count, now->row_count); i++) {
        if (str_equal(shown->rows[i].topic, now->rows[i].topic)) {
            shown->rows[i].consequence =
                arena_strdup_or_null(&shown->arena, now->rows[i].consequence);
        }
    }
}
