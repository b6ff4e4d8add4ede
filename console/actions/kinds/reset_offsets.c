/* Resets a consumer group's committed offsets (KIP-122). As in kafka-consumer-groups.sh, the group
 * must be inactive, and targets are clamped to the range of the log. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/journal_entry.h"
#include "console/actions/kinds/offsets_csv.h"
#include "console/model/time_format.h"

#define USAGE                                                                                      \
    "expected a reset target: earliest, latest, an offset, +N, -N, " TIME_FORMAT_USAGE             \
    ", @FILE or none; then optionally TOPIC or TOPIC-PARTITION"

static bool parse_number(const char *word, int64_t *out)
{
    char *end = NULL;
    if (word[strspn(word, "+-")] < '0' || word[strspn(word, "+-")] > '9' || strlen(word) > 18) {
        return false;
    }
    *out = strtoll(word, &end, 10);
    return *end == '\0';
}

static bool parse_target(struct action_spec *spec, const char *word, int64_t now_ms)
{
    if (strcmp(word, "none") == 0) {
        spec->reset_target = ACTION_TO_NOTHING;
        return true;
    }
    if (strcmp(word, "earliest") == 0 || strcmp(word, "latest") == 0) {
        spec->reset_target = word[0] == 'e' ? ACTION_TO_EARLIEST : ACTION_TO_LATEST;
        return true;
    }
    spec->reset_target = word[0] == '+' || word[0] == '-' ? ACTION_TO_SHIFT : ACTION_TO_OFFSET;
    if (parse_number(word, &spec->offset)) {
        return true;
    }
    spec->reset_target = ACTION_TO_TIME;
    return time_parse(word, now_ms, &spec->offset);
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

enum err action_spec_reset(struct action_spec *spec, const char *group, const char *words,
                           int64_t now_ms, struct err_text *text)
{
    char copy[2 * ACTION_TOPIC_BYTES + 64];
    *spec = (struct action_spec){.id = ACTION_RESET, .partition = -1};
    if (strlen(group) >= sizeof spec->group || strlen(words) >= sizeof copy) {
        err_set(text, "the group id or the arguments are too long");
        return ERR_INVALID;
    }
    snprintf(spec->group, sizeof spec->group, "%s", group);
    snprintf(copy, sizeof copy, "%s", words);
    char *rest = NULL;
    char *target = strtok_r(copy, " ", &rest);
    char *object = target == NULL ? NULL : strtok_r(NULL, " ", &rest);
    char *more = object == NULL ? NULL : strtok_r(NULL, " ", &rest);
    bool file = target != NULL && target[0] == '@';
    if (target == NULL || more != NULL || (!file && !parse_target(spec, target, now_ms)) ||
        (object != NULL && !parse_scope(spec, object))) {
        err_set(text, "%s", USAGE);
        return ERR_INVALID;
    }
    spec->reset_target = file ? ACTION_TO_FILE : spec->reset_target;
    return file ? offsets_csv_read(target + 1, &spec->selection, text) : ERR_NONE;
}

static void target_text(const struct action_spec *spec, char out[TEXT_MAX])
{
    char when[TEXT_MAX];
    out[0] = '\0';
    switch (spec->reset_target) {
    case ACTION_TO_TIME:
        text_add(out, "the first offset at or after %s", time_format_local(spec->offset, when));
        break;
    case ACTION_TO_FILE:
        text_add(out, "the offsets in the file");
        break;
    case ACTION_TO_NOTHING:
        text_add(out, "none (delete the committed offsets)");
        break;
    case ACTION_TO_JOURNAL:
        text_add(out, "the offsets from before action %s", spec->entry->id);
        break;
    case ACTION_TO_EARLIEST:
        text_add(out, "the earliest offset");
        break;
    case ACTION_TO_LATEST:
        text_add(out, "the latest offset at the time of this preview");
        break;
    case ACTION_TO_OFFSET:
        text_add(out, "offset %" PRId64, spec->offset);
        break;
    case ACTION_TO_SHIFT:
        text_add(out, "%" PRId64 " record%s %s", spec->offset < 0 ? -spec->offset : spec->offset,
                 action_plural(spec->offset < 0 ? -spec->offset : spec->offset),
                 spec->offset < 0 ? "back" : "forward");
        break;
    }
}

/* Returns the list of per-partition target offsets when resetting from a CSV file or undoing a
 * reset. Returns NULL when one rule, such as "earliest", applies to all partitions. */
static const struct journal_entry *targets_of(const struct action_spec *spec)
{
    return spec->reset_target == ACTION_TO_JOURNAL ? spec->entry
           : spec->reset_target == ACTION_TO_FILE  ? spec->selection
                                                   : NULL;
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
                         const struct model_offset *o)
{
    int64_t committed = o->committed;
    int64_t start = p->log_start_offset;
    int64_t end = p->high_watermark;
    if (spec->reset_target == ACTION_TO_NOTHING) {
        return MODEL_NONE;
    }
    if (!model_known(start) || !model_known(end)) {
        return MODEL_UNKNOWN;
    }
    switch (spec->reset_target) {
    case ACTION_TO_TIME:
        return p->found_for_ms != spec->offset ? MODEL_UNKNOWN
               : p->found_offset == MODEL_NONE ? end
               : !model_known(p->found_offset) ? MODEL_UNKNOWN
                                               : clamp(p->found_offset, start, end);
    case ACTION_TO_NOTHING:
        return MODEL_NONE;
    case ACTION_TO_FILE:
    case ACTION_TO_JOURNAL: {
        const struct journal_entry *from = targets_of(spec);
        const struct action_row *row = find_row(from->rows, from->row_count, o);
        ASSERT(row != NULL); /* is_selected() has already checked that this partition is listed. */
        return row->before == MODEL_NONE ? MODEL_NONE : clamp(row->before, start, end);
    }
    case ACTION_TO_EARLIEST:
        return start;
    case ACTION_TO_LATEST:
        return end;
    case ACTION_TO_OFFSET:
        return clamp(spec->offset, start, end);
    case ACTION_TO_SHIFT:
        return model_known(committed) ? clamp(shift(committed, spec->offset), start, end)
                                      : MODEL_UNKNOWN;
    }
    UNREACHABLE("unknown offset reset target");
}

/* Returns the offset to reset to. "Earliest" and "latest" keep moving, so the offset that the
 * operator saw in the preview is reused, clamped to the log's current range. */
static int64_t stable_target(const struct action_spec *spec, const struct model_partition *p,
                             const struct model_offset *o, const struct action_plan *previewed)
{
    const struct action_row *row =
        previewed == NULL ? NULL : find_row(previewed->rows, previewed->row_count, o);
    if (row == NULL || !model_known(row->after) || !model_known(p->log_start_offset) ||
        !model_known(p->high_watermark)) {
        return target_of(spec, p, o);
    }
    return clamp(row->after, p->log_start_offset, p->high_watermark);
}

static bool is_selected(const struct action_spec *spec, const struct model_offset *o)
{
    const struct journal_entry *from = targets_of(spec);
    const struct action_row *row = from == NULL ? NULL : find_row(from->rows, from->row_count, o);
    if (from != NULL && (row == NULL || !model_known(row->before) || row->before == row->after)) {
        return false;
    }
    if (from == NULL && spec->selection != NULL &&
        find_row(spec->selection->rows, spec->selection->row_count, o) == NULL) {
        return false;
    }
    return spec->topic[0] == '\0' || (strcmp(spec->topic, o->topic) == 0 &&
                                      (spec->partition < 0 || spec->partition == o->partition));
}

/* Adds one partition to the reset plan. Returns NULL, or the reason why it cannot be reset. */
static const char *add_row(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, const struct model_offset *o,
                           const struct action_plan *previewed)
{
    const struct model_partition *p = model_find_partition(m, o->topic, o->partition);
    int64_t after = p == NULL ? MODEL_UNKNOWN : stable_target(spec, p, o, previewed);
    const struct uuid topic_id = p == NULL ? (struct uuid){0} : p->topic->id;
    plan->rows[plan->row_count++] =
        (struct action_row){.topic = arena_strdup(&plan->arena, o->topic),
                            .topic_id = topic_id,
                            .partition = o->partition,
                            .before = o->committed,
                            .after = after,
                            .end = p == NULL ? MODEL_UNKNOWN : p->high_watermark};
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
    const struct journal_entry *from = targets_of(spec);
    int count = from != NULL ? from->row_count : g->offset_count;
    const char *why = NULL;
    plan->rows = arena_array(&plan->arena, (size_t)count + 1, sizeof *plan->rows);
    for (int i = 0; i < count; i++) {
        const struct model_offset *o =
            from != NULL ? model_find_offset(g, g->offset_count, from->rows[i].topic,
                                             from->rows[i].partition)
                         : &g->offsets[i];
        struct model_offset none = {.committed = MODEL_NONE};
        if (o == NULL) {
            none = model_offset_of(from->rows[i].topic, from->rows[i].partition);
            none.committed = MODEL_NONE;
            o = &none;
        }
        if (is_selected(spec, o)) {
            const char *blocker = add_row(plan, spec, m, o, previewed);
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
             targets_of(spec) != NULL  ? "the partitions listed below"
             : spec->selection != NULL ? "the marked partitions"
             : spec->topic[0] == '\0'  ? "all committed offsets"
                                       : "");
    text_add(what, "%s", spec->topic[0] == '\0' ? "" : text_sanitize(spec->topic, word));
    if (spec->partition >= 0) {
        text_add(what, "-%d", (int)spec->partition);
    }
    target_text(spec, word);
    text_add(action_add_detail(plan, "to"), "%s", word);
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    validate(plan, g, add_rows(plan, spec, m, g, previewed));
    if (spec->reset_target == ACTION_TO_JOURNAL) {
        warn_created_offsets(plan->notice, spec->entry);
    }
    return true;
}

static void format_row(const struct action_row *r, char out[TEXT_MAX])
{
    char number[TEXT_MAX];
    text_add(out, "offset %s", text_number(r->before, number));
    if (r->before == r->after) {
        text_add(out, " (unchanged)");
    } else {
        text_add(out, " -> %s", text_number(r->after, number));
    }
    if (model_known(r->end) && model_known(r->after)) {
        text_add(out, ", new lag %" PRId64, r->end > r->after ? r->end - r->after : 0);
    }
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
        return "A consumer has joined the group. Nothing was changed; stop the consumer and retry.";
    case KAFKA_GROUP_AUTHORIZATION_FAILED:
    case KAFKA_TOPIC_AUTHORIZATION_FAILED:
        return "Resetting offsets requires the READ permission on the group and its topics.";
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
    case KAFKA_NOT_COORDINATOR:
        return "The group coordinator is unavailable or loading. Nothing was changed; try again in "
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
    .reversible = true,
    .plan = plan_reset,
    .is_fresh = action_group_fresh,
    .confirm_hint = "y: reset",
    .failed = "Offset reset failed",
    .api = "OffsetCommit",
    .state_label = "committed",
    .row = format_row,
    .done = format_success,
    .unknown = unknown_advice,
    .advice = advice,
    .verify = verify,
};
