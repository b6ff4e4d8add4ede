/* Promotes mirror topics by deleting their setting mirror.source (common/wire/mirror.h). `mirror
 * failover` does only that, and `mirror promote` does it after it has checked the source.
 *
 * Happy path: the controller deletes the setting, and every available leader stops listing it. Each
 * leader is asked for its ends only after that, so the mirror can start no further append. An end
 * is the high watermark: an append that is still being replicated may yet be lost, so it counts as
 * missing.
 *
 * Failure modes: the mirror's reports cannot be read, which leaves the source's ends unknown; a
 * partition has no available leader, which leaves its end unknown; a leader still lists the setting
 * at the timeout, which makes the result partial. A failover answers a disaster, so the first two
 * do not prevent it. */
#include <fnmatch.h>
#include <jansson.h>

#include "common/wire/mirror.h"
#include "console/base/time_format.h"
#include "console/client/admin/configs.h"
#include "console/client/admin/groups.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/freshness.h"
#include "console/features/mirror/kinds.h"

struct selection {
    struct word_list arguments;
    struct word_list words; /* Names and patterns. */
};

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, STORED_IN(struct selection, arguments)},
    {.name = nullptr},
};

/* The numbers of a partition. Each may be MODEL_UNKNOWN. */
struct partition_ends {
    int64_t end;        /* The destination's high watermark. */
    int64_t copied_end; /* The same according to the mirror's last report. */
    int64_t source_end;
    int64_t seen_age_ms; /* The time since the mirror saw source_end. */
    /* The copy has deleted these offsets, which the source still had. Both are 0 if there are none.
     */
    int64_t missing_from;
    int64_t missing_to;
};

struct partition_state {
    int32_t leader;          /* MODEL_NO_BROKER unless it responds to the console. */
    bool leader_is_promoted; /* The leader has answered that the topic is not a mirror topic. */
    struct partition_ends ends;
};

struct topic_state {
    const char *name;
    struct uuid id;
    bool is_described; /* A broker has answered DescribeConfigs, perhaps with `error`. */
    enum kafka_error error;
    const char *source; /* NULL if no broker lists the setting. */
    bool has_report;
    int64_t offsets_time_ms; /* The oldest of its reports' offsets_time_ms. */
    bool is_incomplete;
    const char *differences; /* NULL if there are none. */
    struct partition_state *partitions;
    int partition_count;
};

/* The result of the query: the selected topics, sorted by name. */
struct survey {
    struct topic_state *items;
    int count;
    bool has_reports; /* They could be read. */
    int64_t time_ms;
};

/* The requests to one broker about the partitions that it leads. */
struct leader_query {
    int32_t broker;
    struct admin_partitions partitions;
};

/* The data of a row, which is not compared, because a running mirror moves the ends. */
struct row_ends {
    struct partition_ends ends;
    int64_t earlier_end; /* ends.end just before the promotion; MODEL_UNKNOWN in a preview. */
    bool is_final;       /* ends.end was read after the promotion. */
};

DEFINE_ORDER(by_name, struct topic_state, strcmp(a->name, b->name))

/* The row holds a pointer, because the ends change while the action runs. */
static struct row_ends *ends_of(const struct action_row *row)
{
    return *(struct row_ends *const *)row->data;
}

static const struct word_list *words_of(const struct action_spec *spec)
{
    return &((const struct selection *)spec->data)->words;
}

static bool is_pattern(const char *word)
{
    return strpbrk(word, "*?[") != NULL;
}

/* A command has few words, so each may list several topics. No topic's name has a comma. */
static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct selection *selection = spec->data;
    struct word_list *words = &selection->words;
    FOR_EACH_ITEM(arg, selection->arguments) {
        for (char *rest = arena_strdup(&spec->arena, *arg); rest != NULL;) {
            const char *word = strsep(&rest, ",");
            if (word[0] == '\0') {
                return ERR_FAIL(text, ERR_INVALID, "\"%.300s\" has an empty topic name", *arg);
            }
            *PUSH_ITEM(&spec->arena, *words) = word;
        }
    }
    bool is_one_topic = words->count == 1 && !is_pattern(words->items[0]);
    return is_one_topic ? action_spec_set_topic(spec, words->items[0], text) : ERR_NONE;
}

static struct topic_state *find_topic(const struct survey *survey, const char *name)
{
    return ARRAY_SEARCH(&(struct topic_state){.name = name}, survey->items, survey->count, by_name);
}

static struct partition_state *find_partition(const struct topic_state *t, int32_t partition)
{
    return t != NULL && partition >= 0 && partition < t->partition_count ? &t->partitions[partition]
                                                                         : NULL;
}

static void read_ends(struct action_query *q, const struct admin_result *result, UNUSED void *item)
{
    FOR_EACH_ITEM(end, result->entries) {
        struct partition_state *p = find_partition(find_topic(q->data, end->name), end->partition);
        if (p != NULL && end->code == KAFKA_NONE && end->offset >= 0) {
            p->ends.end = end->offset;
        }
    }
}

/* `item` is the leader that has responded, or NULL. */
static void read_sources(struct action_query *q, const struct admin_result *result, void *item)
{
    const struct leader_query *leader = item;
    FOR_EACH_ITEM(topic, *(const struct admin_configs *)result) {
        struct topic_state *t = find_topic(q->data, topic->name);
        if (t == NULL || (leader != NULL && topic->code != KAFKA_NONE)) {
            continue;
        }
        const char *source = admin_config_value(topic, MIRROR_SOURCE_SETTING);
        t->is_described = true;
        t->error = leader == NULL ? topic->code : t->error;
        t->source = text_or(source, t->source);
        FOR_EACH_MUTABLE(p, t->partitions, leader != NULL ? t->partition_count : 0) {
            p->leader_is_promoted |= p->leader == leader->broker && source == NULL;
        }
    }
    if (leader != NULL) {
        admin_list_offsets(action_query_admin(q, read_ends, NULL), leader->broker,
                           leader->partitions, ADMIN_HIGH_WATERMARK);
    }
}

static void read_reports(struct action_query *q, const struct admin_result *result,
                         UNUSED void *item)
{
    struct survey *survey = q->data;
    survey->time_ms = q->started_ms;
    survey->has_reports = result->code == KAFKA_NONE;
    FOR_EACH_ITEM(from, result->entries) {
        struct topic_state *t = find_topic(survey, from->name);
        struct partition_state *p = find_partition(t, from->partition);
        struct mirror_report report;
        if (p == NULL || from->metadata[0] == '\0' ||
            !mirror_report_parse(from->metadata, &report)) {
            continue;
        }
        t->offsets_time_ms = t->has_report ? MIN(t->offsets_time_ms, report.offsets_time_ms)
                                           : report.offsets_time_ms;
        t->has_report = true;
        t->is_incomplete |= report.state == MIRROR_INCOMPLETE;
        if (report.differences[0] != '\0') {
            t->differences = arena_strdup(&q->arena, report.differences);
        }
        p->ends.missing_from = report.missing_from;
        p->ends.missing_to = report.missing_to;
        p->ends.copied_end = report.copied_end >= 0 ? report.copied_end : MODEL_UNKNOWN;
        p->ends.source_end = report.source_end >= 0 ? report.source_end : MODEL_UNKNOWN;
        /* OffsetFetch gives no commit time, so this compares the mirror's clock with ours. */
        if (report.source_end >= 0 && report.time_ms > 0) {
            p->ends.seen_age_ms =
                MAX(report.seen_age_ms, 0) + MAX(q->started_ms - report.time_ms, 0);
        }
    }
}

/* `leader` may be NULL. */
static void request_sources(struct action_query *q, const char *const names[], int count,
                            struct leader_query *leader)
{
    static const char *const keys[] = {MIRROR_SOURCE_SETTING, NULL};
    struct admin admin = action_query_admin(q, read_sources, leader);
    admin_describe_configs(leader != NULL ? admin_at(admin, cluster_broker(leader->broker)) : admin,
                           CONFIG_RESOURCE_TOPIC, names, count,
                           (struct admin_config_query){.keys = keys});
}

static void query_leader(struct action_query *q, int32_t broker)
{
    struct leader_query *leader = arena_alloc(&q->arena, sizeof *leader);
    const char **names = NULL;
    int count = 0;
    leader->broker = broker;
    FOR_EACH_ITEM(t, *(const struct survey *)q->data) {
        int earlier_count = leader->partitions.count;
        for (int i = 0; i < t->partition_count; i++) {
            if (t->partitions[i].leader == broker) {
                ADMIN_ADD_PARTITION(&q->arena, leader->partitions, t->name, i);
            }
        }
        if (leader->partitions.count > earlier_count) {
            *ARENA_PUSH(&q->arena, names, count) = t->name;
        }
    }
    if (count > 0) {
        request_sources(q, names, count, leader);
    }
}

static int32_t find_available_leader(const struct model *m, const struct model_partition *p)
{
    return p != NULL && model_broker_responds(m, p->leader) ? p->leader : MODEL_NO_BROKER;
}

static struct survey *select_topics(struct arena *arena, const struct word_list *words,
                                    const struct model *m)
{
    struct survey *survey = arena_alloc(arena, sizeof *survey);
    FOR_EACH(from, m->topics, m->topic_count) {
        if (!ARRAY_ANY(word, words->items, words->count, model_topic_matches(from, *word))) {
            continue;
        }
        struct topic_state *t = PUSH_ITEM(arena, *survey);
        *t = (struct topic_state){arena_strdup(arena, from->name), from->id,
                                  .partition_count = from->partition_count};
        t->partitions = arena_array(arena, (size_t)t->partition_count + 1, sizeof *t->partitions);
        for (int i = 0; i < t->partition_count; i++) {
            t->partitions[i] = (struct partition_state){
                find_available_leader(m, model_find_partition(m, t->name, i)),
                .ends = {MODEL_UNKNOWN, MODEL_UNKNOWN, MODEL_UNKNOWN, MODEL_UNKNOWN, 0, 0}};
        }
    }
    ARRAY_SORT(survey->items, survey->count, by_name);
    return survey;
}

static void query(struct action_query *q, const struct action_spec *spec, const struct model *m)
{
    struct survey *survey = q->data = select_topics(&q->arena, words_of(spec), m);
    const char **names = NULL;
    int count = 0;
    q->is_optional = true;
    if (survey->count == 0) {
        return;
    }
    FOR_EACH_ITEM(t, *survey) {
        *ARENA_PUSH(&q->arena, names, count) = t->name;
    }
    request_sources(q, names, count, NULL);
    admin_fetch_offsets(action_query_admin(q, read_reports, NULL), MIRROR_REPORT_GROUP);
    FOR_EACH(b, m->brokers, m->broker_count) {
        query_leader(q, b->id);
    }
}

/* A report without the setting means that the topic has been promoted. */
static bool is_or_was_mirror(const struct topic_state *t)
{
    return t->source != NULL || t->has_report;
}

/* Returns false, with an error in `text`, if the word selects no present or former mirror topic. */
static bool check_word(const char *word, const struct survey *survey, const struct model *m,
                       struct err_text *text)
{
    const char *doubt = survey->has_reports ? "" : ", or was promoted earlier";
    if (is_pattern(word)) {
        err_set(text, "no mirror topic matches %.300s%s; see `barnabas mirror list`", word, doubt);
        return ARRAY_ANY(t, survey->items, survey->count,
                         (is_or_was_mirror(t) || t->error != KAFKA_NONE) &&
                             fnmatch(word, t->name, 0) == 0);
    }
    const struct topic_state *t = find_topic(survey, word);
    if (t == NULL || model_find_topic(m, word) == NULL) {
        return ERR_FAIL(text, false, "topic %.249s does not exist", word);
    }
    if (t->error != KAFKA_NONE) {
        return ERR_FAIL(text, false, "cannot read the settings of topic %s: %s", t->name,
                        kafka_error_name(t->error));
    }
    err_set(text, "topic %s is not a mirror topic%s; see `barnabas mirror list`", t->name, doubt);
    return is_or_was_mirror(t);
}

static void add_topic(struct action_plan *plan, const struct topic_state *t)
{
    for (int i = 0; i < t->partition_count; i++) {
        struct row_ends *data = arena_alloc(&plan->arena, sizeof *data);
        *data = (struct row_ends){t->partitions[i].ends, .earlier_end = MODEL_UNKNOWN};
        struct action_row *row = action_resource_row(
            plan, t->name, arena_printf(&plan->arena, "mirror of %s", t->source), "writable");
        row->partition = i;
        row->topic_id = t->id;
        row->data = arena_dup(&plan->arena, &data, sizeof data);
    }
}

/* The text has no age, because a plan that has changed since its preview is not executed. */
static void describe_offsets(struct action_plan *plan, const struct survey *survey)
{
    enum { RECENT_MS = 60000 };
    const struct topic_state *oldest = NULL;
    FOR_EACH_ITEM(t, *survey) {
        if (t->source != NULL && (oldest == NULL || t->offsets_time_ms < oldest->offsets_time_ms)) {
            oldest = t;
        }
    }
    ASSERT(oldest != NULL);
    if (oldest->offsets_time_ms <= 0) {
        PLAN_DETAIL(plan, "offsets",
                    "none are known to be copied for %s, so its groups may apply auto.offset.reset",
                    oldest->name);
    } else if (survey->time_ms - oldest->offsets_time_ms < RECENT_MS) {
        PLAN_DETAIL(plan, "offsets", "they were read from the source within the last minute");
    } else {
        PLAN_DETAIL(plan, "offsets", "the oldest, in %s, were read from the source at %s",
                    oldest->name, time_format_local(oldest->offsets_time_ms, TEXT_BUFFER));
    }
}

/* A promotion prints its own comparison. A failover has only the mirror's last one. */
static void describe_comparison(struct action_plan *plan, const struct survey *survey)
{
    enum { LINES_MAX = 3 };
    int incomplete = 0;
    int different = 0;
    FOR_EACH_ITEM(t, *survey) {
        /* The report's text may have an age, and so change before the plan is executed. */
        if (t->source != NULL && t->is_incomplete && incomplete++ < LINES_MAX) {
            PLAN_DETAIL(plan, "incomplete",
                        "%s lacks older records or offsets, or keeps less than its source; see "
                        "`barnabas mirror list`",
                        t->name);
        }
    }
    if (incomplete > LINES_MAX) {
        PLAN_DETAIL(plan, "incomplete", "and %d more", incomplete - LINES_MAX);
    }
    FOR_EACH_ITEM(t, *survey) {
        if (t->source != NULL && t->differences != NULL && different++ < LINES_MAX) {
            PLAN_DETAIL(plan, "differs", "%s: %s", t->name, TEXT_SAFE(t->differences));
        }
    }
    if (different > LINES_MAX) {
        PLAN_DETAIL(plan, "differs", "and %d more; preview fewer topics to see them",
                    different - LINES_MAX);
    }
}

static void describe_effects(struct action_plan *plan, const struct action_spec *spec)
{
    if (spec->ops == &action_mirror_promote) {
        PLAN_DETAIL(plan, "groups", "they continue from their offsets on the source");
        PLAN_ALLOW(plan, "Producers can then write here, and later writes to the source are not "
                         "copied.");
        return;
    }
    PLAN_DETAIL(plan, "groups",
                "they resume at the last offsets that were copied, so they may repeat records");
    describe_offsets(plan, spec->queried);
    describe_comparison(plan, spec->queried);
    PLAN_DETAIL(plan, "warning",
                "transactions may be partial, because each partition is copied by itself");
    PLAN_ALLOW(plan, "Records that the mirror has not copied stay only on the source. If the "
                     "source is available, `mirror promote` switches without a loss.");
}

static bool plan_promotion(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text)
{
    const struct survey *survey = spec->queried;
    const struct word_list *words = words_of(spec);
    text_add(plan->title, spec->ops == &action_mirror_promote ? "Promote" : "Fail over");
    if (ARRAY_ANY(t, survey->items, survey->count, !t->is_described)) {
        PLAN_WAIT(plan, "Waiting for the settings of the topics.");
        return true;
    }
    if (!ARRAY_ALL(word, words->items, words->count, check_word(*word, survey, m, text))) {
        return false;
    }
    int count = 0;
    action_resource_begin(plan,
                          ARRAY_SUM(int, t, survey->items, survey->count, t->partition_count) + 1);
    FOR_EACH_ITEM(t, *survey) {
        if (t->error != KAFKA_NONE) {
            action_leave_out(plan, t->name, -1, "its settings cannot be read: %s",
                             kafka_error_name(t->error));
        } else if (t->source != NULL) {
            add_topic(plan, t);
            count++;
        }
    }
    if (count == 1 || (count == 0 && spec->topic[0] != '\0')) {
        text_add(plan->title, " mirror topic %s",
                 TEXT_SAFE(count == 1 ? plan->rows->topic : spec->topic));
    } else {
        text_add(plan->title, " %smirror topics", count > 0 ? TEXT_FORMAT("%d ", count) : "");
    }
    if (plan->row_count > 0) {
        plan->needs_verification = true;
        describe_effects(plan, spec);
        consequences_require_confirmation(plan, spec);
    } else if (plan->omission_count > 0) {
        PLAN_NOTE(plan, "Cannot tell whether the topics that were left out are mirror topics.");
    } else {
        PLAN_NOTHING_TO_DO(plan, "the topic%s been promoted already.",
                           spec->topic[0] != '\0' ? " has" : "s have");
    }
    return true;
}

/* Returns the offset from which records may be missing, or MODEL_UNKNOWN. */
static int64_t first_missing_offset(const struct action_row *row)
{
    const struct partition_ends *ends = &ends_of(row)->ends;
    return model_known(ends->end) ? ends->end : ends->copied_end;
}

static bool has_grown(const struct action_row *row)
{
    const struct row_ends *data = ends_of(row);
    return model_known(data->earlier_end) && model_known(data->ends.end) &&
           data->ends.end > data->earlier_end;
}

static void format_failover_row(const struct action_row *row, char out[TEXT_MAX])
{
    const struct row_ends *data = ends_of(row);
    if (row->state == ACTION_ROW_FAILED) {
        text_add(out, "is still a mirror");
        return;
    }
    if (model_known(first_missing_offset(row))) {
        text_add(out, "may be missing from offset %" PRId64 "%s", first_missing_offset(row),
                 model_known(data->ends.end) ? "" : " (no leader; as the mirror reported)");
    } else {
        text_add(out, "no leader, so its end is unknown");
    }
    if (has_grown(row)) {
        text_add(out, " (%" PRId64 " before the failover)", data->earlier_end);
    }
    if (data->ends.missing_from < data->ends.missing_to) {
        text_add(out, "; lacks %" PRId64 " to %" PRId64, data->ends.missing_from,
                 data->ends.missing_to - 1);
    }
    /* If the mirror reported the source's end as 100 and then copied up to 120, 100 says nothing.
     */
    bool is_known =
        model_known(data->ends.source_end) && data->ends.source_end >= first_missing_offset(row);
    text_add(out, "; source's end %s", is_known ? TEXT_NUMBER(data->ends.source_end) : "unknown");
    if (is_known && model_known(data->ends.seen_age_ms)) {
        text_add(out, ", seen %s ago", TEXT_AGE(data->ends.seen_age_ms));
    }
}

static void format_promotion_row(const struct action_row *row, char out[TEXT_MAX])
{
    int64_t end = first_missing_offset(row);
    text_add(out, "%s",
             model_known(end) ? TEXT_FORMAT("ends at offset %" PRId64, end) : "has no leader");
}

static json_t *encode_number(int64_t number)
{
    return model_known(number) ? json_integer(number) : json_null();
}

static json_t *encode_row(const struct action_row *row)
{
    const struct row_ends *data = ends_of(row);
    bool lacks_start = data->ends.missing_from < data->ends.missing_to;
    return json_pack("{so so so so so so}", "end_offset", encode_number(first_missing_offset(row)),
                     "earlier_end_offset", encode_number(data->earlier_end), "source_end_offset",
                     encode_number(data->ends.source_end), "source_end_age_ms",
                     encode_number(data->ends.seen_age_ms), "missing_start_offset",
                     encode_number(lacks_start ? data->ends.missing_from : MODEL_UNKNOWN),
                     "missing_end_offset",
                     encode_number(lacks_start ? data->ends.missing_to : MODEL_UNKNOWN));
}

static void format_kafka_command(const struct action *a, struct bytes *out)
{
    for (int i = 0; i < a->plan.row_count; i += action_rows_of_topic(&a->plan, i)) {
        kafka_command_begin(out, a, "kafka-configs.sh");
        kafka_command_option(out, "--alter --entity-type topics --entity-name",
                             a->plan.rows[i].topic);
        kafka_command_option(out, "--delete-config", MIRROR_SOURCE_SETTING);
    }
}

/* Returns NULL if the row's topic has been deleted. */
static const struct partition_state *find_row(const struct action *a, const struct action_row *row)
{
    const struct topic_state *t = find_topic(a->spec.queried, row->topic);
    return t != NULL && uuid_equal(&t->id, &row->topic_id) ? find_partition(t, row->partition)
                                                           : NULL;
}

/* The results are in the order of the request. */
static void read_removals(struct admin_request *r, const struct admin_result *result)
{
    for (int first = 0, topic = 0; first < r->plan->row_count; topic++) {
        struct admin_entry entry = admin_entry_at(result, topic);
        for (int end = first + action_rows_of_topic(r->plan, first); first < end; first++) {
            admin_request_add_row_result(r, first, entry.code, entry.message);
        }
    }
}

static void send_request(struct admin_request *r, const struct action *a)
{
    static struct config_change removal = {MIRROR_SOURCE_SETTING, NULL};
    struct resource_change *topics = NULL;
    int count = 0;
    for (int i = 0; i < a->plan.row_count; i += action_rows_of_topic(&a->plan, i)) {
        *ARENA_PUSH(&r->arena, topics, count) =
            (struct resource_change){a->plan.rows[i].topic, .configs = {&removal, 1}};
    }
    /* The preview may be much older than the query that has checked it. */
    FOR_EACH(row, a->plan.rows, r->validate_only ? 0 : a->plan.row_count) {
        const struct partition_state *p = find_row(a, row);
        if (p != NULL) {
            *ends_of(row) = (struct row_ends){p->ends, .earlier_end = p->ends.end};
        }
    }
    admin_alter_configs(admin_request_admin(r, read_removals), CONFIG_RESOURCE_TOPIC, topics,
                        count);
}

/* Returns a row whose available leader has not confirmed the promotion and its end, or NULL. */
static const struct action_row *find_awaited_row(const struct action *a, const struct model *m)
{
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct partition_state *p = find_row(a, row);
        int32_t leader =
            find_available_leader(m, model_find_partition(m, row->topic, row->partition));
        if (row->state != ACTION_ROW_FAILED && p != NULL && leader != MODEL_NO_BROKER &&
            (p->leader != leader || !p->leader_is_promoted || !model_known(p->ends.end))) {
            return row;
        }
    }
    return NULL;
}

static enum batch_step await_leaders(struct action *a, const struct model *m, char why[TEXT_MAX])
{
    batch_mark_rows(a, ACTION_ROW_DONE);
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct partition_state *p = find_row(a, row);
        struct row_ends *data = ends_of(row);
        /* The first end is kept, because producers move it from then on. */
        if (p != NULL && p->leader_is_promoted && model_known(p->ends.end) && !data->is_final) {
            data->ends.end = p->ends.end;
            data->is_final = true;
        }
    }
    const struct action_row *awaited = find_awaited_row(a, m);
    if (awaited == NULL) {
        return BATCH_STEP_END;
    }
    text_add(
        why,
        "the promotion is stored, but the leader of %s-%d has not confirmed it, and may refuse "
        "producers; see `barnabas cluster check`",
        awaited->topic, (int)awaited->partition);
    return m->taken_ms - a->response_ms < ACTION_VERIFY_TIMEOUT_MS ? BATCH_STEP_WAIT
                                                                   : BATCH_STEP_STOP;
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int writable = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct partition_state *p = find_row(a, row);
        writable += p != NULL && p->leader_is_promoted;
    }
    text_add(now, "%d of %d partitions accept producers", writable, a->plan.row_count);
    return find_awaited_row(a, m) == NULL;
}

static void announce(const struct action *a, char headline[TEXT_MAX])
{
    int leaderless = ARRAY_SUM(int, row, a->plan.rows, a->plan.row_count, !ends_of(row)->is_final);
    text_add(headline, "Done: %s.", a->plan.title);
    if (leaderless > 0) {
        text_add(headline, " %d partition%s will accept producers once a leader is available.",
                 leaderless, text_plural(leaderless));
    }
    if (a->spec.ops == &action_mirror_failover &&
        ARRAY_ANY(row, a->plan.rows, a->plan.row_count, has_grown(row))) {
        text_add(headline, " Some partitions grew during the failover. If a producer was already "
                           "writing here, records may be missing from the earlier offset.");
    }
}

static const char *advise(enum kafka_error code)
{
    return code == KAFKA_TOPIC_AUTHORIZATION_FAILED
               ? "Promoting a topic needs Alter and AlterConfigs on it."
               : action_resource_advice(code);
}

/* A query may wait for a leader or a coordinator that has just failed. */
#define PROMOTION                                                                                  \
    .parameters = parameters, .parse = parse, .reads.query = query,                                \
    .reads.extra_timeout_ms = ADMIN_CLIENT_TIMEOUT_MS, .plan = plan_promotion,                     \
    .preview.row_json = encode_row, .preview.kafka_command = format_kafka_command,                 \
    .send = send_request, .can_validate = true, .advance = await_leaders, .verify = verify,        \
    .outcome.done = announce, .outcome.api = "IncrementalAlterConfigs", .outcome.advice = advise,  \
    .rights.on_topics = ACL_ALTER_CONFIGS,                                                         \
    .replay.irreversible = "a promoted topic cannot become a mirror topic again"

const struct action_ops action_mirror_failover = {
    PROMOTION,
    .name = "mirror-failover",
    .sharing = SHARES_PLAN,
    .preview.row = format_failover_row,
    .preview.rows_have_results = true,
    .outcome.failed = "Failover failed",
};
const struct action_ops action_mirror_promote = {
    PROMOTION, .name = "mirror-promote", .sharing = SHARES_PLAN,
    .preview.row = format_promotion_row, .outcome.failed = "Promotion failed"};
