/* Deletes the records of a topic or partition that precede an offset or a time, by raising the log
 * start offset (KIP-107). Each row holds a partition's old and new log start offset. */

#include "common/wire/kafka_error.h"
#include "console/base/config_value.h"
#include "console/base/time_format.h"
#include "console/client/admin/partitions.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/json_file.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/selection.h"
#include "console/core/engine/undo.h"
#include "console/features/topics/kinds.h"

/* The first record to keep. If both values are MODEL_NONE, all records are deleted. */
struct truncation {
    int64_t offset;
    int64_t time_ms;
    struct json_file
        file; /* If it has a path, it names the partitions and their offsets instead. */
};

static enum err set_scope(struct action_spec *spec, const char *word, struct err_text *text)
{
    struct truncation *to = spec->data;
    *to = (struct truncation){.offset = MODEL_NONE, .time_ms = MODEL_NONE};
    return word[0] == '@'
               ? json_file_read(word + 1, JSON_FILE_OFFSETS, &spec->arena, &to->file, text)
               : action_spec_set_topic_or_partition(spec, word, text);
}

static enum err set_position(struct action_spec *spec, const char *word, struct err_text *text)
{
    struct truncation *to = spec->data;
    if (config_value_number(word) >= 0) {
        to->offset = config_value_number(word);
    } else if (strcmp(word, "latest") != 0 &&
               (!time_parse(word, spec->now_ms, &to->time_ms) || to->time_ms <= 0)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%.300s: expected latest, an offset, or a time such as " TIME_FORMAT_USAGE,
                        word);
    }
    if (model_known(to->time_ms) && to->time_ms > spec->now_ms + TIME_TOLERANCE_MS) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%.100s is %s in the future; check its date and time zone, or use latest "
                        "to delete all records",
                        word, TEXT_AGE(to->time_ms - spec->now_ms));
    }
    return ERR_NONE;
}

static enum err resolve(struct action_spec *spec, const struct model *m, struct err_text *text)
{
    bool is_missing =
        action_spec_split_topic(spec, m) && action_find_partition(spec, m, text) == NULL;
    return is_missing ? ERR_NOT_FOUND : ERR_NONE;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct truncation *to = spec->data;
    scope->parts |= 1u << MODEL_SETTINGS;
    FOR_EACH(e, to->file.entries, to->file.count) {
        if (e == to->file.entries || strcmp(e->topic, e[-1].topic) != 0) {
            poll_scope_add_settings(scope, e->topic, MODEL_NO_BROKER);
            poll_scope_add_partition(scope, e->topic, POLL_ALL_PARTITIONS);
        }
    }
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        if (mark == spec->marks || strcmp(mark->topic, mark[-1].topic) != 0) {
            poll_scope_add_settings(scope, mark->topic, MODEL_NO_BROKER);
            poll_scope_add_partition(scope, mark->topic, POLL_ALL_PARTITIONS);
        }
    }
    if (to->file.path == NULL && spec->marks == NULL) {
        poll_scope_add_settings(scope, spec->topic, MODEL_NO_BROKER);
        poll_scope_add_partition(scope, spec->topic, spec->partition);
    }
    scope->at_ms = model_known(to->time_ms) ? to->time_ms : 0;
}

/* Returns the offset of the first record to keep, or MODEL_UNKNOWN. */
static int64_t find_new_start(const struct truncation *to, const struct model_partition *p)
{
    if (!model_known(p->log_start_offset) || !model_known(p->high_watermark) ||
        (model_known(to->time_ms) && p->found_for_ms != to->time_ms)) {
        return MODEL_UNKNOWN;
    }
    if (model_known(to->time_ms) && model_known(p->found_offset)) {
        return MIN(p->found_offset, p->high_watermark);
    }
    return model_known(to->offset) ? to->offset : p->high_watermark;
}

/* Adds a row for `p`, or sets the plan's notice if that prevents the whole truncation. */
static void add_partition(struct action_plan *plan, const struct truncation *to,
                          const struct model_partition *p)
{
    const struct action_plan *previewed = plan->previewed;
    int64_t start = find_new_start(to, p);
    if (p->leader == MODEL_NO_BROKER || p->high_watermark == MODEL_DENIED) {
        action_leave_out(plan, p->topic->name, p->partition, "%s",
                         p->leader == MODEL_NO_BROKER ? "the partition is offline"
                                                      : "this user may not read its offsets");
        return;
    }
    if (!model_known(start)) {
        PLAN_WAIT(plan, "Waiting for the offsets of partition %d from broker %d.",
                  (int)p->partition, (int)p->leader);
        return;
    }
    if (start > p->high_watermark) {
        text_add(plan->notice, "Cannot truncate: %s-%d ends at offset %" PRId64 ".", p->topic->name,
                 (int)p->partition, p->high_watermark);
        return;
    }
    int index = plan->row_count;
    struct action_row *row = action_add_partition(plan, p);
    row->data = arena_dup(&plan->arena, &p->leader, sizeof p->leader);
    row->detail = arena_printf(&plan->arena, "leader %d", (int)p->leader);
    row->before = p->log_start_offset;
    row->after = MAX(start, row->before);
    /* Records that arrive after the preview are kept, and retention may go on meanwhile. */
    if (previewed != NULL && index < previewed->row_count &&
        previewed->rows[index].partition == p->partition) {
        row->before = previewed->rows[index].before;
        row->after = MIN(previewed->rows[index].after, row->after);
    }
    plan->change_count += row->after != row->before;
}

/* Returns true, and sets the plan's notice, unless the broker would delete records of this topic.
 */
static bool is_blocked(struct action_plan *plan, const struct model *m, const struct model_topic *t)
{
    const struct model_settings *s = model_find_settings(m, t->name, MODEL_NO_BROKER);
    const struct model_setting *policy = s == NULL ? NULL : model_find_setting(s, "cleanup.policy");
    const struct model_setting *target =
        s == NULL ? NULL : model_find_setting(s, "remote.backup.target.ms");
    if (t->internal) {
        text_add(plan->notice, "Cannot truncate an internal topic.");
    } else if (s == NULL) {
        action_await_settings(plan, s, "the topic");
    } else if (policy != NULL && str_equal(policy->value, "compact")) {
        text_add(plan->notice, "Cannot truncate: the topic's cleanup.policy is compact. Set it to "
                               "compact,delete first, which also enables retention.");
    } else if (target != NULL && !str_equal(target->value, "-1") &&
               plan->detail_count < ACTION_MAX_DETAILS / 2) {
        plan->irreversible = "use `backup restore --at` instead";
        PLAN_DETAIL(plan, "backup",
                    "restore points keep the records; `barnabas backup purge %s` erases them",
                    TEXT_SAFE(t->name));
    }
    return plan->notice[0] != '\0';
}

static void conclude(struct action_plan *plan, const char *confirm_name)
{
    if (plan->notice[0] != '\0') {
        plan->row_count = plan->change_count = 0;
    } else if (plan->change_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "no record precedes this position.");
    } else {
        FOR_EACH(row, plan->rows, plan->row_count) {
            PLAN_EFFECT(plan, EFFECT_REMOVES_RECORDS, row->topic, row->partition,
                        .from = row->before, .to = row->after);
        }
        plan->possible = true;
        text_format(plan->confirm_name, "%s", confirm_name);
    }
}

static bool plan_file(struct action_plan *plan, const struct json_file *f, const struct model *m,
                      struct err_text *text)
{
    int topics = 0;
    text_add(plan->title, "Delete records of the partitions in ");
    action_add_path(plan, f->path);
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    plan->rows = arena_array(&plan->arena, (size_t)f->count + 1, sizeof *plan->rows);
    for (int i = 0; i < f->count && !plan->pending; i++) {
        const struct json_file_entry *e = &f->entries[i];
        const struct model_partition *p = model_find_partition(m, e->topic, e->partition);
        struct truncation to = {e->offset < 0 ? MODEL_NONE : e->offset, .time_ms = MODEL_NONE};
        topics += i == 0 || strcmp(e->topic, e[-1].topic) != 0;
        if (topics > POLL_MAX_TOPIC_SETTINGS) {
            text_add(plan->notice, "A file may name %d topics; split it.", POLL_MAX_TOPIC_SETTINGS);
        } else if (!is_blocked(plan, m, p->topic)) {
            add_partition(plan, &to, p);
        }
        if (plan->notice[0] != '\0' && !plan->pending) {
            err_set(text, "%s", plan->notice);
            return json_file_reject(f, e, text);
        }
    }
    conclude(plan, topics == 1 ? f->entries->topic : "cluster");
    return true;
}

static void describe_position(struct action_plan *plan, const struct truncation *to)
{
    char *detail = action_add_detail(plan, "before");
    if (model_known(to->time_ms)) {
        text_add(detail, "the first record at or after %s",
                 time_format_local(to->time_ms, TEXT_BUFFER));
    } else if (model_known(to->offset)) {
        text_add(detail, "offset %" PRId64, to->offset);
    } else {
        text_add(detail, "the end of the log at the time of this preview");
    }
}

static bool plan_selection(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text)
{
    struct selection s;
    if (!selection_resolve(spec, m, &plan->arena, &s, text)) {
        return false;
    }
    if (s.topic_count > POLL_MAX_TOPIC_SETTINGS) {
        return ERR_FAIL(text, false, "%d topics are selected, but one truncation takes at most %d",
                        s.topic_count, POLL_MAX_TOPIC_SETTINGS);
    }
    text_add(plan->title, "Delete records of %s", selection_describe(&s, TEXT_BUFFER));
    describe_position(plan, spec->data);
    FOR_EACH(t, s.topics, s.topic_count) {
        if (is_blocked(plan, m, *t)) {
            text_add(plan->notice, " That is topic %s.", TEXT_SAFE((*t)->name));
            return true;
        }
    }
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    plan->rows = arena_array(&plan->arena, (size_t)s.partition_count + 1, sizeof *plan->rows);
    for (int i = 0; i < s.partition_count && plan->notice[0] == '\0'; i++) {
        add_partition(plan, spec->data, s.partitions[i]);
    }
    conclude(plan, s.topic_count == 1 ? s.topics[0]->name : "cluster");
    return true;
}

static bool plan_truncation(struct action_plan *plan, const struct action_spec *spec,
                            const struct model *m, struct err_text *text)
{
    const struct truncation *to = spec->data;
    if (to->file.path != NULL) {
        return json_file_check(&to->file, m, text) && plan_file(plan, &to->file, m, text);
    }
    if (spec->marks != NULL) {
        return plan_selection(plan, spec, m, text);
    }
    const struct model_topic *t = action_find_topic(plan, spec, m, text);
    if (t == NULL) {
        return false;
    }
    text_add(plan->title, "Delete records of %s %s", spec->partition < 0 ? "topic" : "partition",
             TEXT_SAFE(t->name));
    if (spec->partition >= 0) {
        text_add(plan->title, "-%d", (int)spec->partition);
    }
    describe_position(plan, to);
    if (is_blocked(plan, m, t)) {
        return true;
    }
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    plan->rows = arena_array(&plan->arena, (size_t)t->partition_count + 1, sizeof *plan->rows);
    for (int i = 0; i < t->partition_count && plan->notice[0] == '\0'; i++) {
        if (spec->partition < 0 || spec->partition == t->partitions[i].partition) {
            add_partition(plan, to, &t->partitions[i]);
        }
    }
    conclude(plan, t->name);
    return true;
}

static void format_row(const struct action_row *row, char out[TEXT_MAX])
{
    text_add(out, "log start offset %" PRId64, row->before);
    if (row->after == row->before) {
        text_add(out, " (unchanged)");
    } else {
        text_add(out, " -> %" PRId64, row->after);
    }
}

static void kafka_file(const struct action_plan *plan, UNUSED bool rollback, struct bytes *json)
{
    int count = 0;
    bytes_printf(json, "{\"version\":1,\"partitions\":[");
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (row->after != row->before) {
            bytes_printf(json, "%s{\"topic\":\"%s\",\"partition\":%d,\"offset\":%" PRId64 "}",
                         count++ == 0 ? "" : ",", row->topic, (int)row->partition, row->after);
        }
    }
    bytes_printf(json, "]}");
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    LOCAL_BYTES(json);
    if (a->plan.change_count > 0) {
        kafka_file(&a->plan, false, &json);
        kafka_command_begin(out, a, "kafka-delete-records.sh");
        kafka_command_file(out, "--offset-json-file", (const char *)json.data);
    }
}

static int32_t leader_of(const struct action_row *row)
{
    return *(const int32_t *)row->data;
}

/* Sends one DeleteRecords request to each leader. */
static void send_requests(struct admin_request *r, const struct action *a)
{
    const struct action_row *rows = a->plan.rows;
    bool *is_sent = arena_array(&r->arena, (size_t)a->plan.row_count, sizeof *is_sent);
    for (int first = 0; first < a->plan.row_count; first++) {
        if (is_sent[first] || rows[first].after == rows[first].before) {
            continue;
        }
        struct admin_partitions partitions = {0};
        for (int i = first; i < a->plan.row_count; i++) {
            if (rows[i].before != rows[i].after && leader_of(&rows[i]) == leader_of(&rows[first])) {
                is_sent[i] = true;
                ADMIN_ADD_PARTITION(&r->arena, partitions, rows[i].topic, rows[i].partition,
                                    .offset = rows[i].after);
            }
        }
        admin_delete_records(admin_request_admin(r, admin_request_read_rows),
                             leader_of(&rows[first]), partitions);
    }
}

static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        matching += p != NULL && p->log_start_offset >= row->after;
    }
    text_add(now, "%d of %d partition%s at the planned log start offset", matching,
             a->plan.row_count, text_plural(a->plan.row_count));
    return matching == a->plan.row_count;
}

static const char *advise(enum kafka_error code)
{
    switch (code) {
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Deleting records requires Delete on the topic.";
    case KAFKA_POLICY_VIOLATION:
        return "The topic's cleanup.policy must include delete.";
    default:
        return action_common_advice(code);
    }
}

const struct action_ops action_topic_truncate = {
    .name = "topic-truncate",
    .sharing = SHARES_PLAN,
    .data_size = sizeof(struct truncation),
    .arguments = {set_scope, set_position},
    .resolve = resolve,
    .reads.poll_scope = poll_scope,
    .rights.on_topics = ACL_DELETE,
    .plan = plan_truncation,
    .preview.row = format_row,
    .preview.kafka_command = kafka_command,
    .preview.kafka_file = kafka_file,
    .preview.confirm_hint = "y: delete",
    .send = send_requests,
    .verify = verify,
    .outcome.state_label = "log",
    .outcome.failed = "Truncation failed",
    .outcome.unknown =
        "The leaders may have deleted the records, and may be waiting for a follower. "
        "Repeating the command with the same offset or time is safe.",
    .outcome.advice = advise,
    .replay.irreversible = "deleted records cannot be restored",
};
