/* Resets a consumer group's committed offsets (KIP-122). As in kafka-consumer-groups.sh, the group
 * must be inactive, and targets are clamped to the range of the log. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/kinds/offsets_csv.h"
#include "console/model/time_format.h"

#define USAGE                                                                                      \
    "expected a reset target: earliest, latest, an offset, +N, -N, " TIME_FORMAT_USAGE             \
    ", @FILE or none; then optionally TOPIC or TOPIC-PARTITION"

enum {
    BY_NAME_MAX = 9, /* The last OffsetCommit version that identifies topics by name. */
    NO_GENERATION = -1
};

enum reset_target {
    TO_EARLIEST,
    TO_LATEST,
    TO_OFFSET,
    TO_SHIFT,
    TO_TIME,    /* The first record at or after a timestamp. */
    TO_NOTHING, /* The committed offsets are deleted. */
    TO_LIST     /* The offsets of a CSV file, or those from before the reset that is undone. */
};

struct reset {
    enum reset_target target;
    int64_t value; /* The offset, the shift, or a Unix time in milliseconds. */
    struct offset_list list;
};

static bool parse_number(const char *word, int64_t *out)
{
    char *end = NULL;
    if (word[strspn(word, "+-")] < '0' || word[strspn(word, "+-")] > '9' || strlen(word) > 18) {
        return false;
    }
    *out = strtoll(word, &end, 10);
    return *end == '\0';
}

static bool parse_target(struct reset *reset, const char *word, int64_t now_ms)
{
    if (strcmp(word, "none") == 0) {
        reset->target = TO_NOTHING;
        return true;
    }
    if (strcmp(word, "earliest") == 0 || strcmp(word, "latest") == 0) {
        reset->target = word[0] == 'e' ? TO_EARLIEST : TO_LATEST;
        return true;
    }
    reset->target = word[0] == '+' || word[0] == '-' ? TO_SHIFT : TO_OFFSET;
    if (parse_number(word, &reset->value)) {
        return true;
    }
    reset->target = TO_TIME;
    return time_parse(word, now_ms, &reset->value);
}

static bool parse_scope(struct action_spec *spec, char *word)
{
    int64_t number = -1;
    char *colon = strrchr(word, ':'); /* Topic names cannot contain a colon. */
    if (colon != NULL) {
        *colon = '\0';
        if (colon[1] < '0' || colon[1] > '9' || !parse_number(colon + 1, &number) ||
            number > INT32_MAX) {
            return false;
        }
    }
    spec->partition = (int32_t)number;
    return word[0] != '\0' &&
           snprintf(spec->topic, sizeof spec->topic, "%s", word) < (int)sizeof spec->topic;
}

static enum err parse(struct action_spec *spec, const char *const args[], int count,
                      struct err_text *text)
{
    struct reset *reset = spec->data;
    bool is_file = args[1][0] == '@';
    if (action_spec_set_group(spec, args[0], text) != ERR_NONE) {
        return ERR_INVALID;
    }
    reset->target = TO_LIST;
    if ((!is_file && !parse_target(reset, args[1], spec->now_ms)) ||
        (count > 2 && !parse_scope(spec, arena_strdup(&spec->arena, args[2])))) {
        err_set(text, "%s", USAGE);
        return ERR_INVALID;
    }
    return is_file ? offsets_csv_read(args[1] + 1, &spec->arena, &reset->list, text) : ERR_NONE;
}

static enum err resolve(struct action_spec *spec, const struct model *m, struct err_text *text)
{
    (void)text;
    action_spec_split_topic(spec, m);
    return ERR_NONE;
}

static enum err undo(struct action_spec *spec, struct err_text *text)
{
    struct reset *reset = spec->data;
    (void)text;
    reset->target = TO_LIST;
    reset->list.items =
        arena_array(&spec->arena, (size_t)spec->entry->row_count + 1, sizeof *reset->list.items);
    for (int i = 0; i < spec->entry->row_count; i++) {
        const struct action_row *row = &spec->entry->rows[i];
        if (model_known(row->before) && row->before != row->after) {
            reset->list.items[reset->list.count++] =
                (struct partition_offset){row->topic, row->partition, row->before};
        }
    }
    return ERR_NONE;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct reset *reset = spec->data;
    action_poll_group(spec, scope);
    for (int i = 0; i < reset->list.count; i++) {
        scope->parts |= 1u << MODEL_OFFSETS;
        poll_scope_add_partition(scope, reset->list.items[i].topic, reset->list.items[i].partition);
    }
    scope->at_ms = reset->target == TO_TIME ? reset->value : 0;
}

static void target_text(const struct action_spec *spec, char out[TEXT_MAX])
{
    char when[TEXT_MAX];
    const struct reset *reset = spec->data;
    out[0] = '\0';
    switch (reset->target) {
    case TO_TIME:
        text_add(out, "the first offset at or after %s", time_format_local(reset->value, when));
        break;
    case TO_NOTHING:
        text_add(out, "none (delete the committed offsets)");
        break;
    case TO_LIST:
        text_add(out, "the offsets %s%s", spec->undo ? "from before action " : "in the file",
                 spec->undo ? spec->entry->id : "");
        break;
    case TO_EARLIEST:
        text_add(out, "the earliest offset");
        break;
    case TO_LATEST:
        text_add(out, "the latest offset at the time of this preview");
        break;
    case TO_OFFSET:
        text_add(out, "offset %" PRId64, reset->value);
        break;
    case TO_SHIFT:
        text_add(out, "%" PRId64 " record%s %s", reset->value < 0 ? -reset->value : reset->value,
                 action_plural(reset->value < 0 ? -reset->value : reset->value),
                 reset->value < 0 ? "back" : "forward");
        break;
    }
}

static int64_t clamp(int64_t offset, int64_t start, int64_t end)
{
    offset = offset < start ? start : offset;
    return offset > end ? end : offset;
}

static const struct action_row *find_row(const struct action_row *rows, int count,
                                         const struct model_offset *o)
{
    for (int i = 0; i < count; i++) {
        if (rows[i].partition == o->partition && strcmp(rows[i].topic, o->topic) == 0) {
            return &rows[i];
        }
    }
    return NULL;
}

/* Any member of a group can commit the largest offset. */
static int64_t shift(int64_t offset, int64_t by)
{
    int64_t sum = 0;
    return __builtin_add_overflow(offset, by, &sum) ? (by < 0 ? 0 : INT64_MAX) : sum;
}

/* Returns the offset to commit for partition `p`, MODEL_NONE if the committed offset is to be
 * deleted, or MODEL_UNKNOWN if the offsets needed to compute it have not been fetched. */
static int64_t target_of(const struct action_spec *spec, const struct model_partition *p,
                         const struct model_offset *o, int64_t listed)
{
    const struct reset *reset = spec->data;
    int64_t committed = o->committed;
    int64_t start = p->log_start_offset;
    int64_t end = p->high_watermark;
    if (reset->target == TO_NOTHING) {
        return MODEL_NONE;
    }
    if (!model_known(start) || !model_known(end)) {
        return MODEL_UNKNOWN;
    }
    switch (reset->target) {
    case TO_TIME:
        return p->found_for_ms != reset->value ? MODEL_UNKNOWN
               : p->found_offset == MODEL_NONE ? end
               : !model_known(p->found_offset) ? MODEL_UNKNOWN
                                               : clamp(p->found_offset, start, end);
    case TO_NOTHING:
        return MODEL_NONE;
    case TO_LIST:
        return clamp(listed, start, end);
    case TO_EARLIEST:
        return start;
    case TO_LATEST:
        return end;
    case TO_OFFSET:
        return clamp(reset->value, start, end);
    case TO_SHIFT:
        return model_known(committed) ? clamp(shift(committed, reset->value), start, end)
                                      : MODEL_UNKNOWN;
    }
    UNREACHABLE("unknown offset reset target");
}

/* Returns the offset to reset to. "Earliest" and "latest" keep moving, so the offset that the
 * operator saw in the preview is reused, clamped to the log's current range. */
static int64_t stable_target(const struct action_spec *spec, const struct model_partition *p,
                             const struct model_offset *o, int64_t listed,
                             const struct action_plan *previewed)
{
    const struct action_row *row =
        previewed == NULL ? NULL : find_row(previewed->rows, previewed->row_count, o);
    if (row == NULL || !model_known(row->after) || !model_known(p->log_start_offset) ||
        !model_known(p->high_watermark)) {
        return target_of(spec, p, o, listed);
    }
    return clamp(row->after, p->log_start_offset, p->high_watermark);
}

static bool is_selected(const struct action_spec *spec, const struct model_offset *o)
{
    const struct reset *reset = spec->data;
    bool marked = spec->marks == NULL || reset->target == TO_LIST;
    for (int i = 0; i < spec->mark_count && !marked; i++) {
        marked =
            spec->marks[i].number == o->partition && strcmp(spec->marks[i].topic, o->topic) == 0;
    }
    if (spec->topic[0] == '\0') {
        return marked;
    }
    return strcmp(spec->topic, o->topic) == 0 &&
           (spec->partition < 0 || spec->partition == o->partition);
}

/* Adds one partition to the reset plan. Returns NULL, or the reason why it cannot be reset. */
static const char *add_row(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, const struct model_offset *o, int64_t listed,
                           const struct action_plan *previewed)
{
    const struct model_partition *p = model_find_partition(m, o->topic, o->partition);
    int64_t after = p == NULL ? MODEL_UNKNOWN : stable_target(spec, p, o, listed, previewed);
    const struct uuid topic_id = p == NULL ? (struct uuid){0} : p->topic->id;
    plan->rows[plan->row_count++] = (struct action_row){
        .topic = arena_strdup(&plan->arena, o->topic),
        .topic_id = topic_id,
        .partition = o->partition,
        .before = o->committed,
        .after = after,
        .data = p == NULL ? NULL : arena_dup(&plan->arena, &p->high_watermark, sizeof(int64_t))};
    plan->change_count += after != o->committed;
    if (p == NULL) {
        return "Cannot reset: one of the partitions no longer exists. Reset each remaining topic "
               "separately.";
    }
    if (after != MODEL_UNKNOWN) {
        return NULL;
    }
    if (p->leader == MODEL_NO_BROKER) {
        return "Cannot reset: one of the partitions is offline, so its log offsets are unknown.";
    }
    plan->pending = true;
    return "Waiting for the log start and end offsets.";
}

/* Adds the selected partitions to the offset reset plan. This includes partitions without a
 * committed offset if a CSV file or an undo lists them. Returns NULL on success, or the reason why
 * the reset cannot run. */
static const char *add_rows(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, const struct model_group *g,
                            const struct action_plan *previewed)
{
    const struct reset *reset = spec->data;
    const struct partition_offset *from = reset->list.items;
    int count = from != NULL ? reset->list.count : g->offset_count;
    const char *why = NULL;
    plan->rows = arena_array(&plan->arena, (size_t)count + 1, sizeof *plan->rows);
    for (int i = 0; i < count; i++) {
        const struct model_offset *o =
            from != NULL ? model_find_offset(g, g->offset_count, from[i].topic, from[i].partition)
                         : &g->offsets[i];
        struct model_offset none = {.committed = MODEL_NONE};
        if (o == NULL) {
            none.topic = from[i].topic;
            none.partition = from[i].partition;
            o = &none;
        }
        if (is_selected(spec, o)) {
            const char *blocker =
                add_row(plan, spec, m, o, from != NULL ? from[i].offset : 0, previewed);
            why = blocker != NULL ? blocker : why;
        }
    }
    return why;
}

static void validate(struct action_plan *plan, const struct model_group *g, const char *why)
{
    char *notice = plan->notice;
    char safe[TEXT_MAX];
    /* plan->pending means that log offsets are still being fetched. There is no point in waiting
     * for them if the reset fails anyway, so clear the flag until the checks below have passed. */
    bool waits = plan->pending;
    plan->pending = false;
    if (model_group_is_share(g)) {
        text_add(notice, "Cannot reset: this is a share group. Use kafka-share-groups.sh.");
    } else if (g->members_state == MODEL_UNREAD || g->offsets_state == MODEL_UNREAD) {
        plan->pending = true;
        text_add(notice, "Waiting for the group's members and offsets.");
    } else if (g->members_state != MODEL_READ || g->offsets_state != MODEL_READ) {
        text_add(notice, "Cannot reset: failed to read the group's members or offsets%s%s.",
                 g->error == NULL ? "" : ": ",
                 g->error == NULL ? "" : text_sanitize(g->error, safe));
    } else if (g->member_count > 0) {
        text_add(notice,
                 "Cannot reset: the group has %d active member%s. Stop its consumers first.",
                 g->member_count, action_plural(g->member_count));
    } else if (plan->row_count == 0) {
        text_add(notice, "Nothing to do: the group has no committed offsets for these partitions.");
    } else if (why != NULL) {
        plan->pending = waits;
        text_add(notice, "%s", why);
    } else if (plan->change_count == 0) {
        text_add(notice, "Nothing to do: all offsets are already at the target.");
        plan->already_applied = true;
    } else {
        plan->possible = true;
    }
}

/* When undoing a reset, warns about partitions that originally had no committed offset. The undo
 * only sends OffsetCommit, so it cannot delete their offsets again. */
static void warn_created_offsets(char notice[TEXT_MAX], const struct journal_entry *from)
{
    int created = 0;
    for (int i = 0; i < from->row_count; i++) {
        created += !model_known(from->rows[i].before) && model_known(from->rows[i].after);
    }
    if (created > 0) {
        text_add(notice,
                 "%s%d partition%s had no committed offset before the reset. Undo keeps such "
                 "offsets; delete them with `group reset GROUP none TOPIC-PARTITION`.",
                 notice[0] == '\0' ? "" : " ", created, action_plural(created));
    }
}

static bool plan_reset(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, const struct action_plan *previewed,
                       struct err_text *text)
{
    char safe[TEXT_MAX];
    char word[TEXT_MAX];
    const struct reset *reset = spec->data;
    text_add(plan->title, "Reset the offsets of group %s", text_sanitize(spec->group, safe));
    const struct model_group *g = model_find_group(m, spec->group);
    if (g == NULL) {
        action_set_missing_group_error(m, spec->group, text);
        return false;
    }
    text_add(action_add_detail(plan, "group"), "%s, state %s, coordinator %d", safe,
             g->state == NULL ? "unknown" : text_sanitize(g->state, word), (int)g->coordinator);
    char *what = action_add_detail(plan, "scope");
    text_add(what, "%s",
             reset->target == TO_LIST ? "the partitions listed below"
             : spec->marks != NULL    ? "the marked partitions"
             : spec->topic[0] == '\0' ? "all committed offsets"
                                      : "");
    text_add(what, "%s", spec->topic[0] == '\0' ? "" : text_sanitize(spec->topic, word));
    if (spec->partition >= 0) {
        text_add(what, "-%d", (int)spec->partition);
    }
    target_text(spec, word);
    text_add(action_add_detail(plan, "to"), "%s", word);
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    validate(plan, g, add_rows(plan, spec, m, g, previewed));
    if (spec->undo) {
        warn_created_offsets(plan->notice, spec->entry);
    }
    return true;
}

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    char number[TEXT_MAX];
    int64_t end =
        r->data == NULL ? MODEL_UNKNOWN : *(const int64_t *)r->data; /* The high watermark. */
    text_add(out, "offset %s", text_number(r->before, number));
    if (r->before == r->after) {
        text_add(out, " (unchanged)");
    } else {
        text_add(out, " -> %s", text_number(r->after, number));
    }
    if (model_known(end) && model_known(r->after)) {
        text_add(out, ", new lag %" PRId64, end > r->after ? end - r->after : 0);
    }
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct action_spec *spec = &a->spec;
    const struct reset *reset = spec->data;
    char time[TEXT_MAX];
    kafka_command_begin(out, a, "kafka-consumer-groups.sh");
    kafka_command_option(out, "--group", spec->group);
    bytes_printf(out, " %s", reset->target == TO_NOTHING ? "--delete-offsets" : "--reset-offsets");
    if (reset->target == TO_EARLIEST || reset->target == TO_LATEST) {
        bytes_printf(out, " --to-%s", reset->target == TO_EARLIEST ? "earliest" : "latest");
    } else if (reset->target == TO_OFFSET || reset->target == TO_SHIFT) {
        bytes_printf(out, " --%s %" PRId64, reset->target == TO_OFFSET ? "to-offset" : "shift-by",
                     reset->value);
    } else if (reset->target == TO_TIME) {
        kafka_command_option(out, "--to-datetime", time_format_utc(reset->value, time));
    } else if (reset->target == TO_LIST) {
        bytes_printf(out, " --from-file FILE");
    }
    if (spec->marks != NULL) {
        bytes_printf(out, " --topic TOPIC:PARTITION ...");
    } else if (spec->topic[0] == '\0') {
        bytes_printf(out, " --all-topics");
    } else {
        kafka_command_option(out, "--topic", spec->topic);
    }
    if (spec->partition >= 0) {
        bytes_printf(out, ":%d", (int)spec->partition);
    }
    bytes_printf(out, "%s", reset->target == TO_NOTHING ? "" : " --execute");
}

static void add_result(struct admin_request *r, struct wire_str topic, int32_t partition,
                       int16_t code)
{
    admin_request_add_result(r, topic, partition, action_map_coordinator_error(code), wire_str(""));
}

static void read_commit_response(struct admin_request *r, const void *body)
{
    const struct offset_commit_response *from = body;
    for (int32_t i = 0; i < from->topics.count; i++) {
        const struct offset_commit_response_topic *t = &from->topics.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            add_result(r, t->name, t->partitions.items[j].partition_index,
                       t->partitions.items[j].error_code);
        }
    }
}

static void read_delete_response(struct admin_request *r, const void *body)
{
    const struct offset_delete_response *from = body;
    r->result.code = action_map_coordinator_error(from->error_code);
    for (int32_t i = 0; i < from->topics.count; i++) {
        const struct offset_delete_response_topic *t = &from->topics.items[i];
        for (int32_t j = 0; j < t->partitions.count; j++) {
            add_result(r, t->name, t->partitions.items[j].partition_index,
                       t->partitions.items[j].error_code);
        }
    }
}

static void add_commit(struct admin_request *r, struct offset_commit_request *q,
                       const struct action_plan *plan, int i)
{
    const struct action_row *row = &plan->rows[i];
    struct offset_commit_request_topic *t = q->topics.items;
    struct offset_commit_request_topic *last =
        q->topics.count == 0 ? NULL : &t[q->topics.count - 1];
    if (last == NULL || !wire_str_is(last->name, row->topic)) {
        last = &t[q->topics.count++];
        last->name = wire_str(row->topic);
        last->partitions.items = arena_array(&r->arena, (size_t)action_rows_of_topic(plan, i),
                                             sizeof *last->partitions.items);
    }
    struct offset_commit_request_partition *p = &last->partitions.items[last->partitions.count++];
    p->partition_index = row->partition;
    p->committed_offset = row->after;
    p->committed_leader_epoch = -1;
    p->committed_metadata = wire_str("");
}

static void send_commit(struct admin_request *r, const char *group, const struct action_plan *plan)
{
    struct offset_commit_request *q = arena_alloc(&r->arena, sizeof *q);
    wire_defaults(&wire_offset_commit_request, q);
    q->group_id = wire_str(group);
    q->generation_id_or_member_epoch = NO_GENERATION;
    q->member_id = wire_str("");
    q->topics.items = arena_array(&r->arena, (size_t)plan->row_count, sizeof *q->topics.items);
    for (int i = 0; i < plan->row_count; i++) {
        if (plan->rows[i].before != plan->rows[i].after) {
            add_commit(r, q, plan, i);
        }
    }
    struct client_request request = admin_request_prepare(r, WIRE_OFFSET_COMMIT, q);
    r->read_response = read_commit_response;
    request.timeout_ms = ADMIN_TIMEOUT_MS;
    request.min_version = 2;
    request.max_version = BY_NAME_MAX;
    admin_client_send(r->client, cluster_coordinator(group), &request);
}

static void send_delete(struct admin_request *r, const char *group, const struct action_plan *plan)
{
    struct offset_delete_request *q = arena_alloc(&r->arena, sizeof *q);
    wire_defaults(&wire_offset_delete_request, q);
    q->group_id = wire_str(group);
    q->topics.items = arena_array(&r->arena, (size_t)plan->row_count, sizeof *q->topics.items);
    for (int i = 0; i < plan->row_count; i++) {
        const struct action_row *row = &plan->rows[i];
        struct offset_delete_request_topic *t =
            q->topics.count == 0 ? NULL : &q->topics.items[q->topics.count - 1];
        if (row->before == row->after) {
            continue;
        }
        if (t == NULL || !wire_str_is(t->name, row->topic)) {
            t = &q->topics.items[q->topics.count++];
            t->name = wire_str(row->topic);
            t->partitions.items = arena_array(&r->arena, (size_t)action_rows_of_topic(plan, i),
                                              sizeof *t->partitions.items);
        }
        t->partitions.items[t->partitions.count++].partition_index = row->partition;
    }
    struct client_request request = admin_request_prepare(r, WIRE_OFFSET_DELETE, q);
    r->read_response = read_delete_response;
    request.timeout_ms = ADMIN_TIMEOUT_MS;
    admin_client_send(r->client, cluster_coordinator(group), &request);
}

/* Sends OffsetCommit (KIP-122) or OffsetDelete (KIP-496). */
static void send_request(struct admin_request *r, const struct action *a)
{
    (a->plan.rows[0].after == MODEL_NONE ? send_delete : send_commit)(r, a->spec.group, &a->plan);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    char safe[TEXT_MAX];
    text_add(headline, "Reset: %d offset%s of group %s.", a->plan.change_count,
             action_plural(a->plan.change_count), text_sanitize(a->spec.group, safe));
}

static const char unknown_advice[] =
    "The reset may have succeeded and will not be retried. Check the group's "
    "committed offsets.";

static const char *advice(int16_t code)
{
    switch (code) {
    case KAFKA_UNKNOWN_MEMBER_ID:
    case KAFKA_REBALANCE_IN_PROGRESS:
    case KAFKA_ILLEGAL_GENERATION:
        return "A consumer has joined the group. Nothing was changed; stop the consumer "
               "and retry.";
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Resetting offsets requires the READ permission on the group and its "
               "topics.";
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
    case KAFKA_NOT_COORDINATOR:
        return "The group coordinator is unavailable or loading. Nothing was changed; try "
               "again in "
               "a few seconds.";
    default:
        return action_common_advice(code);
    }
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct model_group *g = model_find_group(m, a->spec.group);
    int matching = 0;
    for (int i = 0; g != NULL && i < a->plan.row_count; i++) {
        const struct action_row *row = &a->plan.rows[i];
        const struct model_offset *o =
            model_find_offset(g, g->offset_count, row->topic, row->partition);
        matching += o == NULL ? row->after == MODEL_NONE : o->committed == row->after;
    }
    text_add(now, "%d of %d partition%s at the target offset", matching, a->plan.row_count,
             action_plural(a->plan.row_count));
    return matching == a->plan.row_count;
}

const struct action_ops action_reset = {
    .name = "reset",
    .data_size = sizeof(struct reset),
    .parse = parse,
    .resolve = resolve,
    .poll_scope = poll_scope,
    .plan = plan_reset,
    .is_fresh = action_group_fresh,
    .confirm_hint = "y: reset",
    .failed = "Offset reset failed",
    .api = "OffsetCommit",
    .state_label = "committed",
    .row = format_row,
    .kafka_command = kafka_command,
    .print_csv = offsets_csv_write,
    .send = send_request,
    .done = format_success,
    .unknown = unknown_advice,
    .advice = advice,
    .verify = verify,
    .undo = undo,
};
ACTION_REGISTER(action_reset);
