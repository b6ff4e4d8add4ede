/* Resets a consumer group's committed offsets (KIP-122). As in kafka-consumer-groups.sh, targets
 * are clamped to the range of the log. A named topic is reset
 * in all its partitions; without a topic, only the existing commits are, and in a streams group
 * only those of its source topics.
 *
 * Unlike there, an offset or a future time that no selected partition has reached is refused, and
 * so is a file's offset beyond the end of its partition. Clamping the Unix time 1799176953002 to
 * the end would turn a replay into a skip.
 *
 * A group with members is paused for the reset if its coordinator can do that, or awaited with
 * --when-stopped (running_group.h). It commits all the time, so its rows keep the offsets of the
 * preview as `before`, and are sent whatever the offsets are by then.
 *
 * A share group's start offsets are reset in the same way. Its rows have the detail "share", so
 * that an undo recreates a deleted group with the right type. */
#include "console/features/groups/reset_offsets.h"

#include <fnmatch.h>

#include "common/wire/kafka_error.h"
#include "console/base/advice.h"
#include "console/base/time_format.h"
#include "console/client/admin/groups.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topology.h"
#include "console/features/groups/commit_when_ready.h"
#include "console/features/groups/committed_offsets.h"
#include "console/features/groups/group_rights.h"
#include "console/features/groups/kinds.h"
#include "console/features/groups/running_group.h"

/* The detail of a row that is reset in a pause. Its group is expected to move on at once. */
#define PAUSE_DETAIL "running"

/* The data of a plan. */
struct reset_plan {
    const struct group_type *type;
    enum reset_method method;
    bool creates_group;
    bool deletes_topics; /* All offsets of the rows' topics are deleted. */
};

const struct parameter reset_offsets_parameters[] = {
    {"when-stopped", 0, nullptr,
     "do not pause a running group, but wait until its consumers stop, for 2 minutes or --timeout",
     STORED_IN(struct reset, when_stopped), .at_prompt = true, .position = 511},
    {.name = nullptr},
};

static bool parse_number(const char *word, int64_t *out)
{
    char *end = NULL;
    if (word[strspn(word, "+-")] < '0' || word[strspn(word, "+-")] > '9') {
        return false;
    }
    errno = 0;
    *out = strtoll(word, &end, 10);
    return *end == '\0' && errno == 0 && *out != INT64_MIN;
}

static bool parse_target(struct reset *reset, const char *word, int64_t now_ms)
{
    if (strcmp(word, "none") == 0 || strcmp(word, "current") == 0) {
        reset->target = word[0] == 'n' ? TO_NOTHING : TO_CURRENT;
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
    bool is_time = time_parse(word, now_ms, &reset->value);
    reset->value = MAX(reset->value, 1); /* A poll takes 0 for "no timestamp". */
    return is_time;
}

/* Parses TOPIC or TOPIC:0,1,2. The partitions become the spec's marks. */
static bool parse_scope(struct action_spec *spec, char *word, struct err_text *text)
{
    const char *topic = strsep(&word, ":"); /* Topic names cannot contain a colon. */
    if (word == NULL) {
        return action_spec_set_topic_or_partition(spec, topic, text) == ERR_NONE;
    }
    spec->marks = arena_array(&spec->arena, strlen(word) + 1, sizeof *spec->marks);
    while (word != NULL) {
        struct action_mark *mark = &spec->marks[spec->mark_count++];
        mark->topic = topic;
        if (action_parse_number(strsep(&word, ","), "", 0, INT32_MAX, &mark->number, text) !=
            ERR_NONE) {
            return false;
        }
    }
    spec->partition = spec->mark_count == 1 ? spec->marks[0].number : -1;
    return action_spec_set_topic(spec, topic, text) == ERR_NONE;
}

enum err reset_offsets_set_target(struct action_spec *spec, const char *word, struct err_text *text)
{
    struct reset *reset = spec->data;
    reset->target = TO_LIST;
    if (word[0] == '@') {
        reset->path = arena_strdup(&spec->arena, word + 1);
        return offsets_csv_read(reset->path, &spec->arena, &reset->list, text);
    }
    if (!parse_target(reset, word, spec->now_ms)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%.200s: expected a reset target: earliest, latest, an offset, +N, "
                        "-N, " TIME_FORMAT_USAGE ", current, @FILE or none",
                        word);
    }
    return ERR_NONE;
}

enum err reset_offsets_set_scope(struct action_spec *spec, const char *word, struct err_text *text)
{
    if (!parse_scope(spec, arena_strdup(&spec->arena, word), text)) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s: expected TOPIC, TOPIC-PARTITION or TOPIC:0,1,2",
                        word);
    }
    return ERR_NONE;
}

static enum err set_share_group(struct action_spec *spec, const char *word, struct err_text *text)
{
    struct reset *reset = action_spec_set_kind(spec, &action_reset);
    reset->is_share = true;
    return action_spec_set_group(spec, word, text);
}

/* A topic on the command line restricts a file to that topic or its named partitions. */
static bool is_in_scope(const struct action_spec *spec, const struct partition_offset *line)
{
    bool is_named =
        spec->mark_count == 0 && (spec->partition < 0 || spec->partition == line->partition);
    for (int i = 0; i < spec->mark_count; i++) {
        is_named = is_named || spec->marks[i].number == line->partition;
    }
    return spec->topic[0] == '\0' || (is_named && strcmp(spec->topic, line->topic) == 0);
}

enum err reset_offsets_check_scope(struct action_spec *spec, const struct model *m,
                                   struct err_text *text)
{
    const struct reset *reset = spec->data;
    if (spec->mark_count == 0) {
        action_spec_split_topic(spec, m);
    }
    if (spec->topic[0] != '\0' && model_find_topic(m, spec->topic) == NULL) {
        return ERR_FAIL(text, ERR_NOT_FOUND, "topic %s does not exist", spec->topic);
    }
    FOR_EACH(o, reset->list.items, reset->list.count) {
        if ((reset->groups == NULL || fnmatch(spec->group, o->group, 0) == 0) &&
            is_in_scope(spec, o) && model_find_partition(m, o->topic, o->partition) == NULL) {
            return ERR_FAIL(text, ERR_NOT_FOUND, "%.200s:%d: partition %.249s-%d does not exist",
                            reset->path, o->line, o->topic, (int)o->partition);
        }
    }
    return ERR_NONE;
}

static enum err resolve(struct action_spec *spec, const struct model *m, struct err_text *text)
{
    struct reset *reset = spec->data;
    bool is_missing =
        m->parts[MODEL_GROUPS].state == MODEL_READ && model_find_group(m, spec->group) == NULL;
    spec->query = is_missing ? NULL : running_group_query;
    reset->list = offset_list_of_group(reset->list, spec->group);
    if (reset->path != NULL && reset->list.count == 0) {
        return ERR_FAIL(text, ERR_NOT_FOUND, "%.200s has no offsets of group %.249s", reset->path,
                        spec->group);
    }
    return reset_offsets_check_scope(spec, m, text);
}

static enum err undo(struct action_spec *spec, UNUSED struct err_text *text)
{
    struct reset *reset = spec->data;
    reset->target = TO_LIST;
    reset->is_share = spec->entry->row_count > 0 &&
                      str_equal(spec->entry->rows->detail, group_types[GROUP_SHARE].name);
    spec->topic[0] = '\0'; /* The change journal's rows say what to restore. */
    return ERR_NONE;
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    const struct reset *reset = spec->data;
    action_poll_group(spec, scope);
    for (int i = 0; i < reset->list.count; i++) {
        poll_scope_add_partition(scope, reset->list.items[i].topic, reset->list.items[i].partition);
    }
    if (spec->topic[0] != '\0') {
        poll_scope_add_partition(scope, spec->topic, spec->partition);
    }
    scope->at_ms = reset->target == TO_TIME ? reset->value : 0;
}

static void target_text(const struct action_spec *spec, const char *offset_name, char out[TEXT_MAX])
{
    const struct reset *reset = spec->data;
    out[0] = '\0';
    switch (reset->target) {
    case TO_TIME:
        text_add(out, "the first offset at or after %s",
                 time_format_local(reset->value, TEXT_BUFFER));
        break;
    case TO_NOTHING:
        text_add(out, "none (delete the %ss)", offset_name);
        break;
    case TO_LIST:
        text_add(out, "the offsets %s%s", spec->undo ? "from before action " : "in the file",
                 spec->undo ? spec->entry->id : "");
        break;
    case TO_CURRENT:
        text_add(out, "the %s, or the latest offset where there is none", offset_name);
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
                 text_plural(reset->value < 0 ? -reset->value : reset->value),
                 reset->value < 0 ? "back" : "forward");
        break;
    }
}

static int64_t clamp(int64_t offset, int64_t start, int64_t end)
{
    offset = MAX(offset, start);
    return MIN(offset, end);
}

/* Any member of a group can commit the largest offset. */
static int64_t shift(int64_t offset, int64_t by)
{
    int64_t sum = 0;
    return __builtin_add_overflow(offset, by, &sum) ? (by < 0 ? 0 : INT64_MAX) : sum;
}

/* Returns the offset to commit for partition `p`, or MODEL_UNKNOWN if the offsets needed to compute
 * it have not been fetched. */
static int64_t target_of(const struct reset *reset, const struct model_partition *p,
                         int64_t committed, int64_t listed)
{
    int64_t start = p->log_start_offset;
    int64_t end = p->high_watermark;
    switch (reset->target) {
    case TO_TIME:
        return p->found_for_ms != reset->value ? MODEL_UNKNOWN
               : p->found_offset == MODEL_NONE ? end
               : !model_known(p->found_offset) ? MODEL_UNKNOWN
                                               : clamp(p->found_offset, start, end);
    case TO_LIST:
        return clamp(listed, start, end);
    case TO_EARLIEST:
        return start;
    case TO_LATEST:
        return end;
    case TO_CURRENT:
        return model_known(committed) ? committed : end;
    case TO_OFFSET:
        return clamp(reset->value, start, end);
    case TO_SHIFT:
        return clamp(shift(committed, reset->value), start, end);
    case TO_NOTHING:
        break;
    }
    UNREACHABLE("unknown offset reset target");
}

struct planner {
    struct action_plan *plan;
    const struct action_spec *spec;
    const struct model *model;
    const struct model_group *group;
    const struct group_type *type;
    enum reset_method method;
    bool restores_moved;    /* The undo covers offsets that the group has moved since. */
    char blocker[TEXT_MAX]; /* Why a partition prevents the reset, or empty. */
    bool waits;             /* The log offsets of a partition have not arrived. */
    int overshoot_count;    /* The rows whose target lies beyond the end of the log. */
    char overshoot[TEXT_MAX]; /* The explanation for the first of them. */
};

/* Returns the row of the preview in the place of the next one, if it is for that partition. */
static const struct action_row *find_previewed(const struct planner *pl, const char *topic,
                                               int32_t partition)
{
    const struct action_plan *shown = pl->plan->previewed;
    int index = pl->plan->row_count;
    const struct action_row *row =
        shown != NULL && index < shown->row_count ? &shown->rows[index] : NULL;
    return row != NULL && row->partition == partition && str_equal(row->topic, topic) ? row : NULL;
}

/* "Earliest" and "latest" keep moving, so the offset that the operator saw in the preview is
 * reused while it is in the log. */
static int64_t keep_previewed(const struct planner *pl, const struct model_partition *p,
                              int64_t target)
{
    const struct action_row *row = find_previewed(pl, p->topic->name, p->partition);
    return row != NULL && row->after >= p->log_start_offset && row->after <= p->high_watermark
               ? row->after
               : target;
}

/* Returns why the partition's offset cannot be reset, or NULL. */
static const char *find_blocker(const struct reset *reset, const struct model_partition *p,
                                int64_t committed, bool deletes)
{
    if (p == NULL) {
        return "does not exist";
    }
    if (reset->target == TO_SHIFT && committed == MODEL_NONE) {
        return "has no committed offset to shift";
    }
    if (!deletes && p->leader == MODEL_NO_BROKER) {
        return "is offline, so its log offsets are unknown";
    }
    return !deletes && p->high_watermark == MODEL_DENIED
               ? "has log offsets that this user may not read"
               : NULL;
}

static void note_overshoot(struct planner *pl, const struct model_partition *p,
                           const struct partition_offset *to)
{
    const struct reset *reset = pl->spec->data;
    int64_t offset = reset->target == TO_OFFSET ? reset->value : to->offset;
    int64_t ahead_ms = reset->target == TO_TIME ? reset->value - pl->spec->now_ms : 0;
    bool is_future = ahead_ms > TIME_TOLERANCE_MS && p->found_offset == MODEL_NONE;
    if ((!is_future && offset <= p->high_watermark) || pl->overshoot_count++ > 0) {
        return;
    }
    if (is_future) {
        text_add(pl->overshoot, "the time is %s in the future; check its date and time zone",
                 TEXT_AGE(ahead_ms));
        return;
    }
    if (reset->path != NULL) {
        text_add(pl->overshoot, "%.100s:%d: ", TEXT_SAFE(reset->path), to->line);
    }
    text_add(pl->overshoot,
             "offset %" PRId64 " is beyond the end of %.100s-%d, which is at %" PRId64, offset,
             p->topic->name, (int)p->partition, p->high_watermark);
    time_explain_unix_number(offset, pl->spec->now_ms, pl->overshoot);
}

/* One offset for all partitions may well exceed the shorter ones. */
static bool overshoots(const struct planner *pl)
{
    const struct reset *reset = pl->spec->data;
    return pl->overshoot_count > 0 &&
           (reset->target == TO_LIST || pl->overshoot_count == pl->plan->row_count);
}

/* Returns true if the row is sent whatever the group's offset is by then. A running consumer may be
 * ahead of its commit, and a share group may have acknowledged records above its start offset. */
static bool overwrites_any_offset(const struct planner *pl)
{
    const struct reset *reset = pl->spec->data;
    bool is_conditional = pl->spec->undo && !pl->restores_moved;
    return reset->target != TO_CURRENT &&
           (pl->type->has_share_state || (pl->method != RESET_AT_ONCE && !is_conditional));
}

/* A running group's commits must not outdate the preview. `current` depends on the offset, however,
 * where the preview has found none. */
static int64_t find_old_offset(const struct planner *pl, const struct partition_offset *to)
{
    const struct reset *reset = pl->spec->data;
    const struct action_row *shown = find_previewed(pl, to->topic, to->partition);
    if (shown != NULL && pl->method != RESET_AT_ONCE &&
        (overwrites_any_offset(pl) ||
         (reset->target == TO_CURRENT && shown->before != MODEL_NONE))) {
        return shown->before;
    }
    return committed_offsets_find(pl->group, to->topic, to->partition);
}

/* Adds a row. For TO_LIST, to->offset is the new offset, or MODEL_NONE to delete it. */
static void add_row(struct planner *pl, const struct partition_offset *to)
{
    struct action_plan *plan = pl->plan;
    const struct reset *reset = pl->spec->data;
    const struct model_partition *p = model_find_partition(pl->model, to->topic, to->partition);
    int64_t committed = find_old_offset(pl, to);
    bool deletes = reset->target == TO_NOTHING || to->offset == MODEL_NONE;
    const char *blocker = find_blocker(reset, p, committed, deletes);
    int64_t after = deletes ? MODEL_NONE : MODEL_UNKNOWN;
    if (blocker != NULL && pl->blocker[0] == '\0') {
        text_add(pl->blocker, "%s-%d %s", TEXT_SAFE(to->topic), (int)to->partition, blocker);
    } else if (blocker == NULL && !deletes && model_known(p->log_start_offset) &&
               model_known(p->high_watermark)) {
        after = keep_previewed(pl, p, target_of(reset, p, committed, to->offset));
        note_overshoot(pl, p, to);
    }
    pl->waits = pl->waits || after == MODEL_UNKNOWN;
    bool rewrites = overwrites_any_offset(pl) &&
                    (!deletes || (pl->method != RESET_AT_ONCE && committed != MODEL_NONE));
    plan->change_count += after != committed || rewrites;
    plan->rows[plan->row_count++] = (struct action_row){
        .topic = arena_strdup(&plan->arena, to->topic),
        .topic_id = p == NULL ? (struct uuid){{0}} : p->topic->id,
        .partition = to->partition,
        .before = committed,
        .after = after,
        .detail = pl->type->has_share_state      ? pl->type->name
                  : pl->method == RESET_IN_PAUSE ? PAUSE_DETAIL
                                                 : NULL,
        .rewrites = rewrites,
        .data = p == NULL ? NULL : arena_dup(&plan->arena, &p->high_watermark, sizeof(int64_t))};
}

/* Returns the offset by which an undo judges whether someone else has changed it since. Progress is
 * no such change for a group that was reset while it ran. If that group went from 100 back to 40,
 * and is at 500 by now, it has undone the reset itself: 100 would repeat another 400 records. */
static int64_t find_undone_offset(const struct planner *pl, const struct action_row *row)
{
    int64_t committed = committed_offsets_find(pl->group, row->topic, row->partition);
    if (!pl->restores_moved) {
        return committed;
    }
    return row->after < row->before && committed >= row->before ? row->before
                                                                : MIN(committed, row->after);
}

static void add_undo_rows(struct planner *pl)
{
    const struct change_entry *entry = pl->spec->entry;
    pl->plan->rows =
        arena_array(&pl->plan->arena, (size_t)entry->row_count + 1, sizeof *pl->plan->rows);
    FOR_EACH(row, entry->rows, entry->row_count) {
        const struct model_partition *p =
            model_find_partition(pl->model, row->topic, row->partition);
        int64_t old = model_known(row->before) ? row->before : MODEL_NONE;
        if (p == NULL || !uuid_equal(&p->topic->id, &row->topic_id)) {
            action_leave_out(pl->plan, row->topic, row->partition, "the topic was deleted%s",
                             p == NULL ? "" : " and recreated");
        } else if (!undo_restores_number(pl->plan, row, find_undone_offset(pl, row))) {
            continue;
        } else if (old == MODEL_NONE && pl->method == RESET_IN_PAUSE) {
            action_leave_out(pl->plan, row->topic, row->partition,
                             "it had no offset, and the group must stop before one is deleted");
        } else if (old != MODEL_NONE && model_known(p->high_watermark) &&
                   clamp(old, p->log_start_offset, p->high_watermark) != old) {
            action_leave_out(pl->plan, row->topic, row->partition,
                             "its old offset, %" PRId64 ", is outside the log", old);
        } else {
            add_row(pl, &(struct partition_offset){row->topic, row->partition, .offset = old});
        }
    }
}

/* Lists the partitions that the command selects, with the offsets from its file. */
static struct offset_list select_partitions(const struct planner *pl)
{
    const struct action_spec *spec = pl->spec;
    const struct reset *reset = spec->data;
    const struct model_topic *t = model_find_topic(pl->model, spec->topic);
    const struct model_group *g = pl->group;
    int most = reset->list.count + spec->mark_count + g->offset_count +
               (t == NULL ? 0 : t->partition_count);
    struct offset_list list = {arena_array(&pl->plan->arena, (size_t)most + 1, sizeof *list.items),
                               0};
    if (reset->target == TO_LIST) {
        for (int i = 0; i < reset->list.count; i++) {
            if (is_in_scope(spec, &reset->list.items[i])) {
                list.items[list.count++] = reset->list.items[i];
            }
        }
    } else if (spec->mark_count > 0) {
        for (int i = 0; i < spec->mark_count; i++) {
            list.items[list.count] =
                (struct partition_offset){spec->marks[i].topic, spec->marks[i].number, .offset = 0};
            list.count += spec->marks[i].number >= 0; /* Other rows are members. */
        }
    } else if (spec->partition >= 0) {
        list.items[list.count++] =
            (struct partition_offset){spec->topic, spec->partition, .offset = 0};
    } else if (spec->topic[0] != '\0') {
        for (int i = 0; t != NULL && i < t->partition_count; i++) {
            list.items[list.count++] =
                (struct partition_offset){t->name, t->partitions[i].partition, .offset = 0};
        }
    } else {
        bool is_input = true;
        for (int i = 0; i < g->offset_count; i++) {
            list.items[list.count] = (struct partition_offset){
                g->offsets[i].topic, g->offsets[i].partition, .offset = 0};
            if (i == 0 || strcmp(g->offsets[i].topic, g->offsets[i - 1].topic) != 0) {
                is_input =
                    g->topology == NULL || topology_has_source(g->topology, g->offsets[i].topic);
            }
            list.count += is_input && model_known(g->offsets[i].committed);
        }
    }
    offset_list_sort(&list);
    return list;
}

static void add_rows(struct planner *pl)
{
    struct offset_list list = select_partitions(pl);
    pl->plan->rows = arena_array(&pl->plan->arena, (size_t)list.count + 1, sizeof *pl->plan->rows);
    for (int i = 0; i < list.count; i++) {
        add_row(pl, &list.items[i]);
    }
}

/* The coordinator deletes the offsets of unsubscribed topics while the group runs (KIP-496). */
static bool is_blocked_by_members(const struct planner *pl)
{
    const struct model_group *g = pl->group;
    bool is_running = g->member_count > 0 || running_group_must_stop(pl->spec);
    if (pl->method == RESET_WHEN_STOPPED ||
        (pl->method == RESET_IN_PAUSE &&
         !committed_offsets_any(pl->plan, committed_offsets_deletes))) {
        return false;
    }
    FOR_EACH(row, pl->plan->rows, pl->plan->row_count) {
        const struct model_offset *o =
            model_find_offset(g, g->offset_count, row->topic, row->partition);
        if (row->after != MODEL_NONE || (o != NULL && !o->is_unsubscribed)) {
            return is_running;
        }
    }
    /* Stopping the consumers does not help an undo of offsets that have moved on. */
    return is_running && pl->plan->row_count == 0 && !pl->spec->undo;
}

static void validate_targets(const struct planner *pl)
{
    struct action_plan *plan = pl->plan;
    const char *uncommitted = pl->method == RESET_IN_PAUSE
                                  ? running_group_find_uncommitted(plan, pl->model, pl->group)
                                  : NULL;
    if (pl->waits) {
        PLAN_WAIT(plan, "Waiting for the log start and end offsets.");
    } else if (overshoots(pl)) {
        text_add(plan->notice, "Cannot reset: %s. To skip all records, use latest.", pl->overshoot);
    } else if (plan->change_count == 0) {
        PLAN_NOTHING_TO_DO(plan, "%s",
                           pl->restores_moved ? "the group has reached its former offsets again."
                                              : "all offsets are already at the target.");
    } else if (uncommitted != NULL) {
        text_add(plan->notice,
                 "Cannot reset: a pause could skip records in the partitions of %s that have no "
                 "commit. %s",
                 TEXT_SAFE(uncommitted),
                 pl->spec->undo ? "Stop the consumers first."
                                : "Name that topic to reset all its partitions, or add "
                                  "--when-stopped and stop the consumers.");
    } else {
        plan->possible = true;
    }
}

static void validate(const struct planner *pl)
{
    struct action_plan *plan = pl->plan;
    const struct reset *reset = pl->spec->data;
    char *notice = plan->notice;
    if ((reset->is_share || pl->spec->undo) && reset->is_share != pl->type->has_share_state) {
        text_add(notice, "Cannot reset: this id %s a %s group.",
                 pl->spec->undo ? "now belongs to" : "already belongs to", pl->type->name);
    } else if (!committed_offsets_are_known(plan, pl->group, "reset")) {
        return;
    } else if (running_group_awaits_answer(pl->spec, pl->group)) {
        PLAN_WAIT(plan, "Waiting for the group's coordinator.");
    } else if (reset->when_stopped && pl->type->has_share_state) {
        text_add(notice, "Cannot reset: --when-stopped does not apply to a share group. Stop its "
                         "consumers, and omit the option.");
    } else if (is_blocked_by_members(pl)) {
        /* The operator wants to check the targets before stopping the consumers. */
        plan->pending = pl->waits && pl->blocker[0] == '\0';
        running_group_refuse(plan, pl->spec, pl->group);
    } else if (plan->row_count == 0 && !pl->spec->undo && reset->target == TO_LIST) {
        text_add(notice, "Cannot reset: the file does not list these partitions.");
    } else if (plan->row_count == 0 && !pl->spec->undo) {
        text_add(notice,
                 "Cannot reset: no partition is selected, and the group has no %ss. Name a topic.",
                 pl->type->offset_name);
    } else if (pl->blocker[0] != '\0') {
        text_add(notice, "Cannot reset: partition %s. Name the topic or partitions to reset.",
                 pl->blocker);
    } else {
        validate_targets(pl);
    }
}

void reset_offsets_declare_effects(struct action_plan *plan)
{
    FOR_EACH(row, plan->rows, plan->row_count) {
        PLAN_EFFECT(plan, EFFECT_MOVES_OFFSET, row->topic, row->partition, .from = row->before,
                    .to = row->after);
    }
}

/* Names the topics that a reset of all committed offsets covers only in part. */
static void warn_uncommitted(const struct planner *pl)
{
    struct action_plan *plan = pl->plan;
    char topics[TEXT_MAX] = "";
    int missing = 0;
    for (int i = 0; i < plan->row_count; i += action_rows_of_topic(plan, i)) {
        const struct model_topic *t = model_find_topic(pl->model, plan->rows[i].topic);
        int count = t == NULL ? 0 : t->partition_count - action_rows_of_topic(plan, i);
        if (count > 0 && strlen(topics) < TEXT_MAX / 4) {
            text_add(topics, "%s%s", missing == 0 ? "" : ", ", t->name);
        }
        missing += MAX(count, 0);
    }
    if (missing > 0) {
        PLAN_NOTE(plan,
                  "Not reset: %d partition%s without a %s. Name a topic to reset all "
                  "its partitions: %s.",
                  missing, text_plural(missing), pl->type->offset_name, TEXT_SAFE(topics));
    }
}

/* Says what the reset does to the state that a share or streams group has beside its offsets. */
static void warn_about_state(const struct planner *pl)
{
    struct action_plan *plan = pl->plan;
    bool moves_offset = ARRAY_ANY(row, plan->rows, plan->row_count, row->before != row->after);
    if (pl->method == RESET_IN_PAUSE) {
        PLAN_NOTE(plan,
                  "The consumers keep running. They give up the topics for a few seconds, and "
                  "then continue at the new offsets.");
    } else if (pl->method == RESET_AT_ONCE && pl->group->member_count > 0) {
        PLAN_NOTE(plan, "No member subscribes to these topics, so the group keeps running. An undo "
                        "requires stopping its consumers.");
    } else if (pl->type->has_share_state) {
        PLAN_NOTE(plan,
                  "Acknowledgements and delivery counts are discarded, and no undo restores them: "
                  "every record from the start offset on is delivered again.");
        plan->irreversible = moves_offset ? NULL : "acknowledgements cannot be restored";
    } else if (pl->type->has_topology) {
        PLAN_NOTE(plan, "State stores keep their contents. To start without them, also delete the "
                        "application's internal topics and local state.");
    }
}

static void describe_scope(const struct action_spec *spec, const struct group_type *type,
                           char out[TEXT_MAX])
{
    const struct reset *reset = spec->data;
    if (reset->target == TO_LIST || (spec->mark_count > 1 && spec->topic[0] != '\0')) {
        text_add(out, "the partitions listed below");
    } else if (spec->topic[0] != '\0') {
        text_sanitize(spec->topic, out);
        if (spec->partition >= 0) {
            text_add(out, "-%d", (int)spec->partition);
        }
    } else if (spec->mark_count > 0) {
        text_add(out, "the marked partitions");
    } else {
        /* A view whose rows are the group's partitions passes its marks even if there are none. */
        text_add(out, "all %ss%s%s", type->offset_name,
                 type->has_topology ? " of the source topics" : "",
                 spec->marks != NULL ? " (to reset fewer, mark rows with Space)" : "");
    }
}

static bool sets_any_offset(const struct action_spec *spec)
{
    const struct reset *reset = spec->data;
    return spec->undo
               ? ARRAY_ANY(row, spec->entry->rows, spec->entry->row_count, model_known(row->before))
               : reset->target != TO_NOTHING;
}

/* The members of a crash loop come and go, which must not outdate a preview. */
static enum reset_method choose_method(const struct planner *pl)
{
    const struct reset *reset = pl->spec->data;
    const struct action_plan *previewed = pl->plan->previewed;
    const struct reset_plan *shown = previewed != NULL ? previewed->data : NULL;
    bool is_running =
        pl->group->member_count > 0 || (shown != NULL && shown->method == RESET_IN_PAUSE);
    if (reset->when_stopped) {
        return pl->group->group != NULL ? RESET_WHEN_STOPPED : RESET_AT_ONCE;
    }
    return is_running && running_group_can_pause(pl->spec) && sets_any_offset(pl->spec)
               ? RESET_IN_PAUSE
               : RESET_AT_ONCE;
}

static void describe_group(const struct planner *pl)
{
    const struct model_group *g = pl->group;
    char *line = action_add_detail(pl->plan, "group");
    text_add(line, "%s, ", TEXT_SAFE(pl->spec->group));
    if (g->group == NULL) {
        text_add(line, "which does not exist yet");
    } else if (pl->method == RESET_AT_ONCE) {
        text_add(line, "state %s, coordinator %d", TEXT_SAFE(text_or(g->state, "unknown")),
                 (int)g->coordinator);
    } else {
        text_add(line, "%s",
                 pl->method == RESET_IN_PAUSE ? "which is running"
                                              : "once its consumers have stopped");
    }
}

static bool undoes_pause(const struct action_spec *spec)
{
    return spec->undo && spec->entry->row_count > 0 &&
           str_equal(spec->entry->rows->detail, PAUSE_DETAIL);
}

static void require_confirmation(const struct planner *pl)
{
    if (pl->plan->possible && (pl->method == RESET_IN_PAUSE || pl->restores_moved)) {
        text_format(pl->plan->confirm_name, "%s", pl->spec->group);
    }
}

static bool plan_reset(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    static const struct model_group new_group = {.members_state = MODEL_READ,
                                                 .offsets_state = MODEL_READ};
    char safe[TEXT_MAX];
    const struct reset *reset = spec->data;
    const struct model_group *g = model_find_group(m, spec->group);
    bool is_whole = reset->target != TO_LIST && spec->topic[0] == '\0' && spec->mark_count == 0;
    struct planner pl = {plan, spec, m, .group = g != NULL ? g : &new_group};
    pl.type = g == NULL && reset->is_share ? &group_types[GROUP_SHARE] : group_type_of(pl.group);
    pl.method = choose_method(&pl);
    pl.restores_moved = undoes_pause(spec);
    struct reset_plan data = {pl.type, pl.method, g == NULL,
                              reset->target == TO_NOTHING && spec->mark_count == 0 &&
                                  spec->partition < 0};
    text_add(plan->title, "Reset the offsets of group %s", text_sanitize(spec->group, safe));

    if (g == NULL &&
        (is_whole || reset->target == TO_NOTHING || m->parts[MODEL_GROUPS].state != MODEL_READ)) {
        action_set_missing_group_error(m, spec->group, text);
        return false;
    }
    describe_group(&pl);
    describe_scope(spec, pl.type, action_add_detail(plan, "scope"));
    target_text(spec, pl.type->offset_name, action_add_detail(plan, "to"));
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    plan->data = arena_dup(&plan->arena, &data, sizeof data);
    (spec->undo ? add_undo_rows : add_rows)(&pl);
    validate(&pl);
    reset_offsets_declare_effects(plan);
    if (g == NULL && plan->possible && !spec->undo) {
        plan->created = arena_strdup(&plan->arena, spec->group);
        text_add(plan->notice, "The reset creates the group; check the spelling of its id.%s",
                 reset->is_share ? "" : " For a share group, use `group reset --create-share`.");
    } else if (is_whole && reset->target != TO_NOTHING &&
               (plan->possible || plan->already_applied)) {
        warn_uncommitted(&pl);
    }
    if (g != NULL && plan->possible) {
        warn_about_state(&pl);
    }
    require_confirmation(&pl);
    return true;
}

void reset_offsets_format_row(const struct action_row *r, char out[TEXT_MAX])
{
    /* The data of a row is the high watermark. */
    int64_t end = r->data == NULL ? MODEL_UNKNOWN : *(const int64_t *)r->data;
    text_add(out, "offset %s", TEXT_NUMBER(r->before));
    if (r->before == r->after && !r->rewrites) {
        text_add(out, " (unchanged)");
    } else {
        text_add(out, " -> %s", TEXT_NUMBER(r->after));
    }
    if (model_known(end) && model_known(r->after)) {
        text_add(out, ", new lag %s", TEXT_COUNT(end > r->after ? end - r->after : 0));
    }
}

/* Appends "--topic NAME:0,1,2" for each topic that has selected rows. */
static void add_topic_options(const struct action_plan *plan,
                              bool (*selects)(const struct action_row *row), struct bytes *out)
{
    const struct reset_plan *data = plan->data;
    const char *last = "";
    FOR_EACH(row, plan->rows, plan->row_count) {
        if (selects(row)) {
            bool is_new = strcmp(last, row->topic) != 0;
            if (is_new) {
                kafka_command_option(out, data->type->topic_option, row->topic);
            }
            if (!data->type->has_share_state || !data->deletes_topics) {
                bytes_printf(out, "%c%d", is_new ? ':' : ',', (int)row->partition);
            }
            last = row->topic;
        }
    }
}

static void add_reset_options(const struct action *a, struct bytes *out)
{
    static const char *const options[] = {
        [TO_EARLIEST] = "--to-earliest", [TO_LATEST] = "--to-latest",
        [TO_OFFSET] = "--to-offset",     [TO_SHIFT] = "--shift-by",
        [TO_CURRENT] = "--to-current",   [TO_TIME] = "--to-datetime"};
    const struct action_spec *spec = &a->spec;
    const struct reset *reset = spec->data;
    const struct group_type *type = ((const struct reset_plan *)a->plan.data)->type;
    /* kafka-share-groups.sh cannot shift offsets, and its --to-current discards acknowledgements.
     */
    if (reset->target == TO_LIST ||
        (type->has_share_state && (reset->target == TO_SHIFT || reset->target == TO_CURRENT))) {
        bytes_printf(out, " --from-file <(printf '%%s\\n'");
        FOR_EACH(row, a->plan.rows, a->plan.row_count) {
            if (committed_offsets_sets(row)) {
                kafka_command_option(out, "", row->topic);
                bytes_printf(out, ",%d,%" PRId64, (int)row->partition, row->after);
            }
        }
        bytes_printf(out, ")");
        return;
    }
    bytes_printf(out, " %s", options[reset->target]);
    if (reset->target == TO_OFFSET || reset->target == TO_SHIFT) {
        bytes_printf(out, " %" PRId64, reset->value);
    } else if (reset->target == TO_TIME) {
        kafka_command_option(out, "", time_format_utc(reset->value, TEXT_BUFFER));
    }
    if (spec->mark_count > 0 || spec->partition >= 0) {
        add_topic_options(&a->plan, committed_offsets_sets, out);
    } else if (spec->topic[0] != '\0') {
        kafka_command_option(out, type->topic_option, spec->topic);
    } else {
        bytes_printf(out, " %s", type->all_topics_option);
    }
}

static void kafka_command(const struct action *a, struct bytes *out)
{
    const struct reset_plan *data = a->plan.data;
    if (committed_offsets_any(&a->plan, committed_offsets_deletes) && data->type->has_share_state &&
        !data->deletes_topics) {
        return; /* kafka-share-groups.sh deletes only the offsets of whole topics. */
    }
    if (committed_offsets_any(&a->plan, committed_offsets_sets)) {
        kafka_command_begin(out, a, data->type->tool);
        kafka_command_option(out, "--group", a->spec.group);
        bytes_printf(out, " --reset-offsets");
        add_reset_options(a, out);
        bytes_printf(out, " --execute");
    }
    if (committed_offsets_any(&a->plan, committed_offsets_deletes)) {
        kafka_command_begin(out, a, data->type->tool);
        kafka_command_option(out, "--group", a->spec.group);
        bytes_printf(out, " --delete-offsets");
        add_topic_options(&a->plan, committed_offsets_deletes, out);
    }
}

static void send_changes(struct admin_request *r, const char *group)
{
    const struct reset_plan *data = r->plan->data;
    if (data->type->has_share_state) {
        committed_offsets_send_share(r, group, data->deletes_topics);
    } else {
        committed_offsets_send(r, group);
    }
}

static void on_probe(void *ctx, UNUSED const struct admin_result *result)
{
    struct admin_request *r = ctx;
    send_changes(r, r->data);
}

/* The group was at 10 in the preview of `+5`, and has committed 500 since. The user wanted to pass
 * over records, not to repeat 485. The same holds for `latest`, and for the undo of a replay. */
static bool only_advances(const struct action_spec *spec)
{
    const struct reset *reset = spec->data;
    return reset->target == TO_LATEST || (reset->target == TO_SHIFT && reset->value > 0) ||
           undoes_pause(spec);
}

static void send_request(struct admin_request *r, const struct action *a)
{
    const struct reset_plan *data = a->plan.data;
    if (data->method != RESET_AT_ONCE) {
        commit_when_ready_start(
            r, a,
            &(struct commit_when_ready){.type = data->type->id,
                                        .may_pause = data->method == RESET_IN_PAUSE,
                                        .only_advances = only_advances(&a->spec),
                                        .refusal = "Not reset",
                                        .earlier_work = ""});
        return;
    }
    if (!data->creates_group) {
        send_changes(r, a->spec.group);
        return;
    }
    /* The lookup of a cluster's first group creates __consumer_offsets. The commit is never
     * repeated, so a question waits until the coordinator has loaded. */
    struct admin probe = admin_request_admin_with(r, on_probe, r);
    probe.timeout_ms = ADMIN_TIMEOUT_MS;
    probe.retries = true;
    r->data = arena_strdup(&r->arena, a->spec.group);
    admin_describe_group(probe, a->spec.group, ADMIN_CLASSIC_GROUP);
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Reset: %d offset%s of group %s.", a->plan.change_count,
             text_plural(a->plan.change_count), TEXT_SAFE(a->spec.group));
}

bool reset_offsets_verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int matching = 0;
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        const struct model_group *g =
            model_find_group(m, row->group != NULL ? row->group : a->spec.group);
        matching += committed_offsets_find(g, row->topic, row->partition) == row->after;
    }
    text_add(now, "%d of %d partition%s at the target offset", matching, a->plan.row_count,
             text_plural(a->plan.row_count));
    return matching == a->plan.row_count;
}

/* A running group moves on from the new offsets before a poll can see them. */
static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    const struct reset_plan *data = a->plan.data;
    if (data->method == RESET_AT_ONCE || a->result != ACTION_DONE) {
        return reset_offsets_verify(a, m, now);
    }
    text_add(now, "the consumers continue at the new offsets");
    return true;
}

const struct action_ops action_reset = {
    .name = "reset",
    .sharing = SHARES_PLAN,
    RESET_OFFSETS_ARGUMENTS,
    .resolve = resolve,
    .reads.poll_scope = poll_scope,
    .rights.list = group_rights_list_offsets,
    .plan = plan_reset,
    ACTION_READS_GROUP,
    .preview.kafka_command = kafka_command,
    .send = send_request,
    .verify = verify,
    .outcome.done = format_success,
    .outcome.unknown =
        "The reset may have succeeded and will not be retried. Check the group's committed "
        "offsets.",
    .replay.lasting_effect = "any processing of records by consumers since the reset",
    .replay.undo = undo,
    RESET_OFFSETS_OPS,
};

const struct action_ops action_create_share_group = {
    .arguments = {set_share_group, reset_offsets_set_target, reset_offsets_set_scope}};
