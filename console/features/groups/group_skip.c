/* Gets a group past a record that its consumers cannot process.
 *
 * Happy path: the records from the committed offset through the bad one are copied to a dead-letter
 * topic (dead_letters.h). The next offset is then committed while the group is paused or
 * empty (commit_when_ready.h).
 *
 * Failure modes: the offset does not move unless the topic has every copy. If the commit does not
 * happen, the copies stay, and a repeated command finds them instead of writing them again.
 *
 * The plan has one row, the offset, whose detail names the dead-letter topic. Nothing that is
 * compared after the confirmation depends on the members, which a crash loop changes all the time.
 */
#include "console/base/advice.h"
#include "console/base/config_value.h"
#include "console/core/app/options.h"
#include "console/core/engine/change_entry.h"
#include "console/core/engine/consequences.h"
#include "console/core/text/topic_access.h"
#include "console/features/groups/commands.h"
#include "console/features/groups/commit_when_ready.h"
#include "console/features/groups/committed_offsets.h"
#include "console/features/groups/dead_letters.h"
#include "console/features/groups/kinds.h"
#include "console/features/groups/reset_offsets.h"
#include "console/features/groups/running_group.h"

#define DETAIL_PREFIX "copies in "

enum { READ_TIMEOUT_MS = 25000 }; /* The records are read twice, perhaps from remote storage. */

struct skip {
    int64_t offset;
    const char *dead_letter_topic;
    struct dead_letter_counts counts; /* Set while the action runs. */
};

/* The data of a plan. */
struct skip_plan {
    struct dead_letters letters;
    enum group_type_id type;
    bool may_pause;
};

static const char *parse_offset(void *member, const char *word)
{
    int64_t offset = *(int64_t *)member = config_value_number(word);
    return offset < 0 || offset == INT64_MAX ? "the offset of the record to skip" : NULL;
}

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, .value = "OFFSET", STORED_IN(struct skip, offset), .parse = parse_offset},
    {PARAMETER_ARGUMENT, .value = "[DEAD_LETTER_TOPIC]", STORED_IN(struct skip, dead_letter_topic)},
    {"dead-letter", 0, "TOPIC",
     "the topic for the copies of skipped records, which is created if it is missing (default: the "
     "source's name with .dlq)",
     STORED_IN(struct skip, dead_letter_topic), .at_prompt = true, .position = 510},
    {.name = nullptr},
};

enum err group_skip_prepare(struct options *o, struct err_text *text)
{
    const struct skip *given = o->own;
    err_set(text, "the dead-letter topic is given twice; use either the argument or --dead-letter");
    return given->dead_letter_topic != NULL && o->word_count > 3 ? ERR_INVALID : ERR_NONE;
}

static enum err parse(struct action_spec *spec, struct err_text *text)
{
    struct skip *skip = spec->data;
    if (skip->dead_letter_topic == NULL) {
        skip->dead_letter_topic = arena_printf(&spec->arena, "%s.dlq", spec->topic);
    }
    size_t size = strlen(skip->dead_letter_topic);
    if (size == 0 || size >= ACTION_TOPIC_BYTES) {
        return ERR_FAIL(text, ERR_INVALID,
                        "the dead-letter topic's name must have 1 to %d bytes; choose one with "
                        "--dead-letter",
                        ACTION_TOPIC_BYTES - 1);
    }
    return ERR_NONE;
}

static enum err resume(struct action_spec *spec, struct err_text *text)
{
    struct skip *skip = spec->data;
    const struct action_row *row = spec->entry->rows;
    if (spec->entry->row_count != 1 || row->after <= 0 ||
        !starts_with(text_or(row->detail, ""), DETAIL_PREFIX)) {
        return ERR_FAIL(text, ERR_CORRUPT, "action %s does not record a skip", spec->entry->id);
    }
    spec->partition = row->partition;
    skip->offset = row->after - 1;
    skip->dead_letter_topic = row->detail + strlen(DETAIL_PREFIX);
    return ERR_NONE;
}

/* The undo of a reset restores the offset only if it is still the one that was committed. */
static enum err undo(struct action_spec *spec, struct err_text *text)
{
    action_spec_set_kind(spec, &action_reset);
    return action_reset.replay.undo(spec, text);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    action_poll_group(spec, scope);
    poll_scope_add_partition(scope, spec->topic, spec->partition);
}

/* The checks that need only a snapshot. Each writes a notice and returns false if it fails. */

static bool check_group(struct action_plan *plan, const struct action_spec *spec,
                        const struct model_group *g)
{
    if (group_type_of(g)->has_share_state) {
        text_add(plan->notice,
                 "Cannot skip: a share group has no committed offset to move, and passes over a "
                 "record by itself at its delivery limit. To keep such records, set the group's "
                 "errors.deadletterqueue.topic.name.");
    } else if (committed_offsets_are_known(plan, g, "skip")) {
        const struct skip *skip = spec->data;
        int64_t committed = committed_offsets_find(g, spec->topic, spec->partition);
        if (committed > skip->offset) {
            PLAN_NOTHING_TO_DO(plan, "the group is already past it, at offset %" PRId64 ".",
                               committed);
        } else if (spec->entry != NULL && committed != spec->entry->rows->before) {
            text_add(plan->notice, "Cannot continue: the group's offset has changed. Run `barnabas "
                                   "group skip` again.");
        }
    }
    return plan->notice[0] == '\0';
}

static bool check_offset(struct action_plan *plan, const struct action_spec *spec,
                         const struct model_partition *p)
{
    int64_t offset = ((const struct skip *)spec->data)->offset;
    if (p->leader == MODEL_NO_BROKER) {
        text_add(plan->notice, "Cannot skip: the partition is offline, so nothing can be copied.");
    } else if (p->high_watermark == MODEL_DENIED) {
        text_add(plan->notice, "Cannot skip: this user may not read the partition's offsets.");
    } else if (!model_known(p->log_start_offset) || !model_known(p->high_watermark)) {
        PLAN_WAIT(plan, "Waiting for the log start and end offsets.");
    } else if (offset >= p->high_watermark) {
        text_add(plan->notice, "Cannot skip: the partition has no record at this offset yet.");
    } else if (offset < p->log_start_offset) {
        text_add(plan->notice, "Cannot skip: the record has been deleted, so it cannot be copied.");
        advice_add(plan->notice,
                   " To read all that remains: barnabas group reset %s earliest %s:%d",
                   ADVICE_NAME(spec->group), ADVICE_NAME_AFTER(spec->group, spec->topic),
                   (int)spec->partition);
    } else if (model_known(p->stable_offset) && offset >= p->stable_offset) {
        text_add(plan->notice,
                 "Cannot skip: a transaction that began at or before this offset is still open. "
                 "Wait for its end, or see: barnabas transaction list");
    }
    return plan->notice[0] == '\0';
}

static void refuse_topic(struct action_plan *plan, const char *topic, const char *why)
{
    text_add(plan->notice, "Cannot skip: %s %s. Name another topic with --dead-letter.",
             TEXT_SAFE(topic), why);
}

static bool check_topic(struct action_plan *plan, const struct action_spec *spec,
                        const struct model *m, const struct model_group *g)
{
    const char *name = ((const struct skip *)spec->data)->dead_letter_topic;
    const struct model_topic *t = model_find_topic(m, name);
    if (str_equal(name, spec->topic)) {
        refuse_topic(plan, name, "is the source, so the group would read the copies");
    } else if (starts_with(name, "__") || (t != NULL && t->internal)) {
        refuse_topic(plan, name, "has the name of an internal topic");
    } else if (ARRAY_ANY(o, g->offsets, g->offset_count,
                         str_equal(o->topic, name) && !o->is_unsubscribed)) {
        refuse_topic(plan, name, "is consumed by this group, which would read the copies");
    }
    return plan->notice[0] == '\0';
}

/* Makes these checks, and fills in `out` if they pass. It borrows from `spec`. */
static bool locate_letters(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct dead_letters *out)
{
    const struct skip *skip = spec->data;
    const struct model_group *g = model_find_group(m, spec->group);
    const struct model_partition *p = model_find_partition(m, spec->topic, spec->partition);
    if (g == NULL || p == NULL || !check_group(plan, spec, g) || !check_topic(plan, spec, m, g) ||
        !check_offset(plan, spec, p)) {
        return false;
    }
    const struct model_topic *t = model_find_topic(m, skip->dead_letter_topic);
    int64_t first =
        MAX(committed_offsets_find(g, spec->topic, spec->partition), p->log_start_offset);
    /* One partition's copies stay together and in order. */
    *out = (struct dead_letters){
        .group = spec->group,
        .source = spec->topic,
        .source_partition = spec->partition,
        .range = {first, skip->offset + 1},
        .topic = skip->dead_letter_topic,
        .partition = t == NULL ? 0 : spec->partition % MAX(t->partition_count, 1),
        .new_replicas =
            t != NULL
                ? 0
                : MAX(MIN(action_target_replicas(plan, p).count, model_live_broker_count(m)), 1)};
    return true;
}

static void query(struct action_query *q, const struct action_spec *spec, const struct model *m)
{
    struct action_plan scratch = {0};
    struct dead_letters letters;
    if (q->action->sent_count == 0 && locate_letters(&scratch, spec, m, &letters)) {
        dead_letters_survey(q, &letters);
    }
    arena_free(&scratch.arena);
}

static void refuse_without_copy(struct action_plan *plan, const struct action_spec *spec,
                                const char *why)
{
    text_add(plan->notice, "Cannot skip: %s.", TEXT_SAFE(why));
    advice_add(plan->notice,
               " To move the offset without any copy, run: barnabas group "
               "reset %s %" PRId64 " %s:%d",
               ADVICE_NAME(spec->group), ((const struct skip *)spec->data)->offset + 1,
               ADVICE_NAME_AFTER(spec->group, spec->topic), (int)spec->partition);
}

static bool check_survey(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, const struct dead_letters *d)
{
    const struct dead_letter_survey *s = spec->queried;
    if (s == NULL || s->letters.range.next != d->range.next ||
        s->is_topic_missing != (d->new_replicas > 0) ||
        (m->parts[MODEL_ACLS].state == MODEL_UNREAD && m->parts[MODEL_ACLS].error == NULL)) {
        PLAN_WAIT(plan, "Waiting for the records, the dead-letter topic's configs and the ACLs.");
    } else if (s->letters.limits.is_compacted) {
        refuse_topic(plan, d->topic, "is compacted, so it could discard copies");
    } else if (s->stored_bytes > s->letters.limits.retention_bytes) {
        refuse_topic(
            plan, d->topic,
            TEXT_FORMAT("keeps only %s (retention.bytes), so it could delete copies at once",
                        TEXT_SIZE(s->letters.limits.retention_bytes)));
    } else if (s->problem[0] != '\0') {
        refuse_without_copy(plan, spec, s->problem);
    } else if (s->exceeds_bounds) {
        refuse_without_copy(
            plan, spec,
            TEXT_FORMAT("a skip copies at most %s records or %s. Skip to an earlier offset first",
                        TEXT_COUNT(DEAD_LETTERS_MAX_RECORDS), TEXT_SIZE(DEAD_LETTERS_MAX_BYTES)));
    } else if (s->last == SKIPPED_MARKER || s->last == SKIPPED_NOTHING) {
        text_add(plan->notice, "Cannot skip: no consumer receives this offset, because %s.",
                 s->last == SKIPPED_MARKER ? "it is a transaction marker"
                                           : "compaction has removed its record");
        advice_add(plan->notice,
                   " To find the record: barnabas topic consume --from %" PRId64
                   " --limit 20 %s:%d",
                   d->range.next, ADVICE_NAME(spec->topic), (int)spec->partition);
    } else if (s->largest_bytes > s->letters.limits.max_message_bytes) {
        text_add(plan->notice,
                 "Cannot skip: the copy of offset %" PRId64 " takes %s, more than %s accepts.",
                 s->largest_offset, TEXT_SIZE(s->largest_bytes), TEXT_SAFE(d->topic));
        advice_add(plan->notice,
                   " Raise the limit: barnabas topic alter %s max.message.bytes=%" PRId64,
                   ADVICE_NAME(d->topic), ((s->largest_bytes >> 20) + 1) << 20);
    }
    return plan->notice[0] == '\0';
}

/* The preview. */

static void add_count(char line[TEXT_MAX], int64_t count, const char *noun)
{
    if (count > 0) {
        text_add(line, "%s%s %s%s", line[0] == '\0' ? "" : ", ", TEXT_COUNT(count), noun,
                 text_plural(count));
    }
}

static void describe_records(struct action_plan *plan, const struct dead_letter_survey *s)
{
    const struct action_row *row = plan->rows;
    const struct offset_range range = s->letters.range;
    int64_t others = s->records - (s->last == SKIPPED_RECORD);
    char *line = consequences_add_line(plan, "records");
    text_add(line, "skips offset %" PRId64 "%s and ", range.end - 1,
             s->last == SKIPPED_ABORTED ? " (aborted)" : "");
    if (others == 0) {
        text_add(line, "no other record");
    } else {
        text_add(line, "%s other record%s before it, which the group may not have processed",
                 TEXT_COUNT(others), text_plural(others));
    }
    char *omitted = TEXT_BUFFER;
    add_count(omitted, s->aborted, "aborted record");
    add_count(omitted, s->markers, "transaction marker");
    add_count(omitted, range.end - range.next - s->records - s->aborted - s->markers,
              "compacted offset");
    add_count(omitted, model_known(row->before) ? range.next - row->before : 0, "deleted offset");
    if (omitted[0] != '\0') {
        text_add(consequences_add_line(plan, "not copied"), "%s", omitted);
    }
    consequences_add_figure(plan, "copied_records", s->records);
    consequences_add_figure(plan, "other_records", others);
    consequences_add_figure(plan, "aborted_records", s->aborted);
    if (row->before == MODEL_NONE) {
        PLAN_NOTE(
            plan,
            "The group has no commit for this partition, so the skip begins at the log's start.");
    }
}

static void describe_copies(struct action_plan *plan, const struct dead_letters *d,
                            const struct dead_letter_survey *s)
{
    char *line = action_add_detail(plan, "copies");
    text_add(line, "%s (%s) to %s-%d, ", TEXT_COUNT(s->records), TEXT_SIZE(s->payload_bytes),
             TEXT_SAFE(d->topic), (int)d->partition);
    if (d->new_replicas > 0) {
        text_add(line, "which will be created with %d replica%s and unlimited retention",
                 (int)d->new_replicas, text_plural(d->new_replicas));
    } else if (d->limits.retention_ms == INT64_MAX) {
        text_add(line, "whose retention time is unlimited");
    } else {
        text_add(line, "whose retention time is %s",
                 config_value_describe(
                     "retention.ms", TEXT_FORMAT("%" PRId64, d->limits.retention_ms), TEXT_BUFFER));
    }
    if (d->limits.retention_bytes != INT64_MAX) {
        PLAN_NOTE(plan,
                  "%s keeps only %s in each partition, so later records can displace the copies.",
                  TEXT_SAFE(d->topic), TEXT_SIZE(d->limits.retention_bytes));
    }
    if (s->restamped > 0) {
        text_add(consequences_add_line(plan, "timestamps"),
                 "%s %s the current time, because the topic would %s", TEXT_COUNT(s->restamped),
                 s->restamped == 1 ? "copy gets" : "copies get",
                 d->limits.uses_append_time ? "overwrite the original"
                                            : "reject the original, or soon delete the copy");
    }
}

static void describe_readers(struct action_plan *plan, const struct model *m,
                             const struct dead_letters *d)
{
    char *line = action_add_detail(plan, "readers");
    if (m->security.no_authorizer) {
        text_add(line, "every client, because the cluster has no authorizer");
        return;
    }
    if (m->parts[MODEL_ACLS].state != MODEL_READ) {
        text_add(line, "unknown, because the ACLs cannot be read");
        PLAN_NOTE(plan, "Check who may read %s.", TEXT_SAFE(d->topic));
        return;
    }
    struct topic_access source = {d->source, .acls = {m->security.entries[SECURITY_ACL]}};
    struct topic_access copy = {d->topic, .acls = {source.acls[0]}};
    char *readers = TEXT_BUFFER;
    char *gains = TEXT_BUFFER;
    char *by_default = TEXT_BUFFER;
    topic_access_format_gains(&(struct topic_access){.topic = d->topic}, &copy, ACL_READ, readers);
    text_add(line, "super users%s%s",
             readers[0] != '\0' ? ", and by the ACLs " : "; no ACL grants Read",
             TEXT_SAFE(readers));
    bool has_gains = topic_access_format_gains(&source, &copy, ACL_READ, gains);
    source.default_access = copy.default_access = BACKUP_ACCESS_ALLOWED;
    bool has_default_gains = topic_access_format_gains(&source, &copy, ACL_READ, by_default);
    bool depends_on_default = !str_equal(by_default, gains);
    if (has_gains) {
        text_format(plan->confirm_name, TOPIC_ACCESS_CONFIRMATION);
        PLAN_NOTE(plan, "%s copies, but not the source, can be read by %s.",
                  depends_on_default ? "If allow.everyone.if.no.acl.found is false, the" : "The",
                  TEXT_SAFE(gains));
    }
    if (has_default_gains && depends_on_default) {
        PLAN_NOTE(plan,
                  "If allow.everyone.if.no.acl.found is true, the copies, but not the source, can "
                  "be read by %s.",
                  TEXT_SAFE(by_default));
    }
}

static bool plan_skip(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, struct err_text *text)
{
    const struct skip *skip = spec->data;
    const struct dead_letter_survey *survey = spec->queried;
    const struct model_group *g = model_find_group(m, spec->group);
    const struct model_partition *p = action_find_partition(spec, m, text);
    text_add(plan->title, "Skip offset %" PRId64 " of %s-%d for group %s", skip->offset,
             TEXT_SAFE(spec->topic), (int)spec->partition, TEXT_SAFE(spec->group));
    if (p != NULL && g == NULL) {
        action_set_missing_group_error(m, spec->group, text);
    }
    if (p == NULL || g == NULL) {
        return false;
    }
    struct skip_plan *data = arena_alloc(&plan->arena, sizeof *data);
    struct dead_letters *d = &data->letters;
    if (!locate_letters(plan, spec, m, d) || !check_survey(plan, spec, m, d)) {
        return true;
    }
    d->group = arena_strdup(&plan->arena, d->group); /* The spec is moved when its action opens. */
    d->source = arena_strdup(&plan->arena, d->source);
    d->limits = survey->letters.limits;
    data->type = group_type_of(g)->id;
    struct action_row row = {.topic = d->source,
                             .topic_id = p->topic->id,
                             .partition = spec->partition,
                             .before = committed_offsets_find(g, spec->topic, spec->partition),
                             .after = skip->offset + 1,
                             .detail = arena_printf(&plan->arena, DETAIL_PREFIX "%s", d->topic)};
    plan->data = data;
    plan->rows = arena_dup(&plan->arena, &row, sizeof row);
    plan->row_count = plan->change_count = 1;
    plan->phases = 1u << ACTION_PHASE_OFFSETS;
    plan->possible = true;
    plan->undo_limit = "until the group moves on; the copies stay";
    text_format(plan->confirm_name, "%s", spec->group);
    describe_records(plan, survey);
    if (survey->records > 0) {
        plan->phases |= 1u << ACTION_PHASE_RECORDS;
        describe_copies(plan, d, survey);
        describe_readers(plan, m, d);
    }
    data->may_pause = running_group_find_uncommitted(plan, m, g) == NULL;
    PLAN_DETAIL(plan, "commit", "%s",
                data->may_pause ? "while the group is paused, or else as soon as it has no members"
                                : "as soon as the group has no members; a pause could skip records "
                                  "in the partitions without a commit");
    return true;
}

/* The run. */

static char *describe_written(const struct action *a, char out[TEXT_MAX])
{
    const struct skip *skip = a->spec.data;
    int64_t count = skip->counts.written + skip->counts.found;
    if (count == 0) {
        return text_format(out, "There was no record to copy.");
    }
    text_format(out, "%s has the copies of %s record%s", TEXT_SAFE(skip->dead_letter_topic),
                TEXT_COUNT(count), text_plural(count));
    if (skip->counts.found > 0) {
        text_add(out, ", %s of them from an earlier attempt", TEXT_COUNT(skip->counts.found));
    }
    text_add(out, ".");
    return out;
}

static void send_step(struct admin_request *r, const struct action *a)
{
    struct skip *skip = a->spec.data;
    const struct skip_plan *data = a->plan.data;
    if (r->batch.phase == ACTION_PHASE_RECORDS) {
        dead_letters_write(r, a->host, &data->letters, &skip->counts);
        return;
    }
    commit_when_ready_start(
        r, a,
        &(struct commit_when_ready){.type = data->type,
                                    .may_pause = data->may_pause,
                                    .accepts_progress = true,
                                    .refusal = "Not skipped",
                                    .earlier_work =
                                        arena_strdup(&r->arena, describe_written(a, TEXT_BUFFER))});
}

/* Only the copies precede another step, and their acknowledgement needs no confirming poll. */
static enum batch_step advance(struct action *a, UNUSED const struct model *m,
                               UNUSED char why[TEXT_MAX])
{
    ASSERT(a->batch.phase == ACTION_PHASE_RECORDS);
    a->batch.phase = ACTION_PHASE_OFFSETS;
    return BATCH_STEP_SEND;
}

/* A consumer that restarts moves the offset on at once. */
static bool verify(const struct action *a, const struct model *m, char now[TEXT_MAX])
{
    int64_t committed = committed_offsets_find(model_find_group(m, a->spec.group), a->spec.topic,
                                               a->spec.partition);
    text_add(now, "the group is at offset %s", TEXT_NUMBER(committed));
    return committed >= a->plan.rows->after;
}

static void format_success(const struct action *a, char headline[TEXT_MAX])
{
    text_add(headline, "Skipped: group %s continues %s-%d at offset %" PRId64 ". %s",
             TEXT_SAFE(a->spec.group), TEXT_SAFE(a->spec.topic), (int)a->spec.partition,
             a->plan.rows->after, describe_written(a, TEXT_BUFFER));
}

static void list_rights(struct right_list *out, UNUSED const struct action_plan *plan,
                        const struct action_spec *spec)
{
    rights_add(out, ACL_TOPIC, ((const struct skip *)spec->data)->dead_letter_topic, ACL_WRITE);
}

const struct action_ops action_group_skip = {
    .name = "group-skip",
    .sharing = SHARES_PLAN,
    .arguments = {action_spec_set_group, action_spec_set_partition},
    .parameters = parameters,
    .parse = parse,
    .reads.needs.parts = 1u << MODEL_ACLS,
    .reads.poll_scope = poll_scope,
    .reads.query = query,
    ACTION_READS_GROUP,
    .reads.extra_timeout_ms = READ_TIMEOUT_MS,
    .rights = {.on_topics = ACL_READ, .on_groups = ACL_READ, .list = list_rights},
    .plan = plan_skip,
    .preview.row = reset_offsets_format_row,
    .send = send_step,
    .advance = advance,
    .verify = verify,
    .outcome.state_label = "committed",
    .outcome.done = format_success,
    .outcome.failed = "The skip failed",
    .outcome.api = "OffsetCommit",
    .outcome.unknown =
        "The offset may have moved. Repeat the command; it skips no further records.",
    .replay.undo = undo,
    .replay.resume = resume,
    .replay.lasting_effect = "the copies in the dead-letter topic",
};
