/* `mirror promote`: the planned switch from the source to the destination.
 *
 * Happy path: two samples show that the source stands still. The command then acts as a mirror
 * itself, which is safe beside a running one, until a sample has been applied and the next one has
 * seen no change. If the comparison (copy/comparison.h) then finds nothing missing, it lists the
 * differences, promotes the topics, and takes a last sample.
 *
 * Failure modes: nothing can stop a producer on the source, which the mirror only reads. Activity
 * before the promotion ends the command without one; activity during it is reported. */
#include "common/base/quantity.h"
#include "console/core/app/action_runner.h"
#include "console/core/app/action_steps.h"
#include "console/features/mirror/commands.h"
#include "console/features/mirror/kinds.h"
#include "console/features/mirror/mirror_command.h"

enum { PROGRESS_INTERVAL_MS = 5000 };

struct promotion {
    struct mirror_command command;
    struct err_text text; /* Why the command ends. */
};

static int64_t count_remaining(const struct mirror_status *status)
{
    int64_t remaining = 0;
    FOR_EACH_ITEM(topic, status->topics) {
        remaining += topic->state == MIRROR_TOPIC_MIRRORED
                         ? MIN(topic->remaining, INT64_MAX - remaining)
                         : 0;
    }
    return remaining;
}

static int check_topics(struct promotion *p)
{
    FOR_EACH_ITEM(topic, p->command.status.topics) {
        if (topic->problem[0] != '\0') {
            return ERR_FAIL(&p->text, RUN_ACTION_FAILED, "topic %.100s: %.400s", topic->name,
                            topic->problem);
        }
        if (topic->state == MIRROR_TOPIC_NEW) {
            return ERR_FAIL(&p->text, RUN_ACTION_FAILED,
                            "topic %.249s has not been mirrored; run `barnabas mirror run` for it "
                            "first, or leave it out with --exclude",
                            topic->name);
        }
    }
    return RUN_ACTION_DONE;
}

static const char *describe_stall(const struct mirror_status *status, char out[TEXT_MAX])
{
    const struct mirror_topic_status *behind =
        ARRAY_FIND(topic, status->topics.items, status->topics.count,
                   topic->state == MIRROR_TOPIC_MIRRORED && topic->remaining > 0);
    return behind != NULL ? text_format(out, "the copy of topic %s makes no progress", behind->name)
                          : "the source has not reported its ends and its groups' offsets in time";
}

/* Waits for the end of the next sample, for as long as the copy makes progress. */
static int await_sample(struct promotion *p)
{
    struct mirror_command *c = &p->command;
    int sample_count = c->sample_count;
    int64_t remaining = -1;
    uint64_t progressed_ms = 0;
    uv_update_time(&c->session.loop);
    uint64_t printed_ms = uv_now(&c->session.loop);
    while (c->sample_count == sample_count) {
        mirror_command_wait(c);
        uint64_t now_ms = uv_now(&c->session.loop);
        progressed_ms = count_remaining(&c->status) != remaining ? now_ms : progressed_ms;
        remaining = count_remaining(&c->status);
        if (check_topics(p) != RUN_ACTION_DONE) {
            return RUN_ACTION_FAILED;
        }
        if (c->is_interrupted) {
            return ERR_FAIL(&p->text, RUN_ACTION_FAILED, "interrupted");
        }
        if (now_ms - progressed_ms > (uint64_t)mirror_command_timeout_ms(c->options)) {
            return ERR_FAIL(&p->text, RUN_ACTION_UNKNOWN,
                            "%.400s; if the source is lost, use `barnabas mirror failover`",
                            c->status.failure[0] != '\0' ? c->status.failure
                                                         : describe_stall(&c->status, TEXT_BUFFER));
        }
        if (now_ms - printed_ms >= PROGRESS_INTERVAL_MS) {
            PRINT_ERROR("waiting: %s offsets to copy", TEXT_COUNT(remaining));
            printed_ms = now_ms;
        }
    }
    return c->status.sample.activity[0] == '\0'
               ? RUN_ACTION_DONE
               : ERR_FAIL(&p->text, RUN_ACTION_FAILED, "%.500s", c->status.sample.activity);
}

/* Returns once the destination has everything that two samples in a row have seen. */
static int await_last_records(struct promotion *p)
{
    enum { FAILED_SAMPLES_MAX = 10 };
    mirror_allow_writes(p->command.mirror);
    for (int applied = 0, failed = 0; applied < 2;) {
        int status = await_sample(p);
        if (status != RUN_ACTION_DONE) {
            return status;
        }
        applied = p->command.status.sample.is_applied ? applied + 1 : 0;
        if (applied == 0 && ++failed == FAILED_SAMPLES_MAX) {
            return ERR_FAIL(&p->text, RUN_ACTION_UNKNOWN,
                            "the destination has not accepted the groups' offsets; run `barnabas "
                            "cluster check` there");
        }
    }
    return RUN_ACTION_DONE;
}

/* A topic that was writable before this command may lack records, as after a failover. */
static int check_earlier_promotions(struct promotion *p)
{
    FOR_EACH_ITEM(topic, p->command.status.topics) {
        if (topic->state == MIRROR_TOPIC_PROMOTED && topic->partition_count == 0) {
            return ERR_FAIL(&p->text, RUN_ACTION_FAILED,
                            "topic %.249s was promoted earlier, and the source has no such topic; "
                            "check --source",
                            topic->name);
        }
        if (topic->state == MIRROR_TOPIC_PROMOTED && topic->remaining > 0) {
            return ERR_FAIL(&p->text, RUN_ACTION_FAILED,
                            "topic %.200s was promoted earlier, and the source has up to %.30s "
                            "offset%s that it lacks; "
                            "`barnabas topic copy` can append those records, and --exclude leaves "
                            "the topic out",
                            topic->name, TEXT_COUNT(topic->remaining),
                            text_plural(topic->remaining));
        }
    }
    return RUN_ACTION_DONE;
}

/* Refuses if the comparison has a finding of the kind `least`, or a more severe one. */
static int check_findings(struct promotion *p, enum mirror_finding_kind least)
{
    if (!mirror_command_await_comparison(&p->command, &p->text)) {
        return RUN_ACTION_UNKNOWN;
    }
    FOR_EACH_ITEM(topic, p->command.status.topics) {
        if (topic->findings.count > 0 && topic->findings.items->kind >= least) {
            return ERR_FAIL(&p->text, RUN_ACTION_FAILED, "topic %.100s: %.400s", topic->name,
                            topic->findings.items->text);
        }
    }
    return check_topics(p);
}

static int prepare(struct promotion *p)
{
    const struct options *o = p->command.options;
    const char *unmatched = mirror_command_find_unmatched(&p->command);
    bool is_one_name = o->word_count == 1 && strpbrk(o->words[0], "*?[") == NULL;
    if (unmatched != NULL) {
        return ERR_FAIL(&p->text, RUN_ACTION_FAILED,
                        "no mirror topic of this source matches %.249s; check --source against "
                        "`barnabas mirror list`",
                        unmatched);
    }
    if (check_topics(p) != RUN_ACTION_DONE ||
        !action_steps_are_permitted(o, p->command.status.destination_id,
                                    is_one_name ? o->words[0] : "cluster", &p->text)) {
        return RUN_ACTION_FAILED;
    }
    PRINT_ERROR("checking that no producer, transaction or group is active on the source");
    int status = await_sample(p);
    status = status == RUN_ACTION_DONE ? await_sample(p) : status;
    status = status == RUN_ACTION_DONE ? check_earlier_promotions(p) : status;
    /* The command itself copies the last records and the groups' offsets. */
    status = status == RUN_ACTION_DONE ? check_findings(p, MIRROR_FINDING_KEEPS_LESS) : status;
    if (status != RUN_ACTION_DONE || o->dry_run) {
        return status;
    }
    status = await_last_records(p);
    return status == RUN_ACTION_DONE ? check_findings(p, MIRROR_FINDING_RECORDS_PENDING) : status;
}

static void describe_success(struct promotion *p, int count, int earlier_count,
                             const struct mirror_sample *sample)
{
    char text[TEXT_MAX] = "";
    if (count > 0) {
        text_add(text,
                 "The destination has all records of %d topic%s, and the offsets of %d group%s",
                 QUANTITY(count), QUANTITY(sample->group_count));
        text_add(text, "%s. Start the applications on it.",
                 sample->kept_count > 0
                     ? TEXT_FORMAT(" (%d of them keep offsets that they committed here)",
                                   sample->kept_count)
                     : "");
    }
    if (earlier_count > 0) {
        text_add(text,
                 "%s%d topic%s been promoted earlier; no record is missing, but the groups' "
                 "offsets were not compared.",
                 count > 0 ? " " : "", earlier_count, earlier_count == 1 ? " had" : "s had");
    }
    err_set(&p->text, "%s", text);
}

static int promote(struct promotion *p)
{
    struct mirror_command *c = &p->command;
    LOCAL_BYTES(names);
    int earlier_count = 0;
    FOR_EACH_ITEM(topic, c->status.topics) {
        bytes_printf(&names, "%s%s", names.size > 0 ? "," : "", topic->name);
        earlier_count += topic->state == MIRROR_TOPIC_PROMOTED;
    }
    int count = c->status.topics.count - earlier_count;
    int64_t remaining = count_remaining(&c->status);
    struct mirror_sample sample = c->status.sample;
    mirror_command_print_differences(c);
    int status =
        action_steps_run(c->options, &(struct action_step){&action_mirror_promote,
                                                           .words = {(const char *)names.data}});
    if (status != RUN_ACTION_DONE) {
        return ERR_FAIL(&p->text, status, "the promotion is not complete; repeat the command");
    }
    if (c->options->dry_run) {
        err_set(&p->text,
                "Dry run: the source is not in use. The command would first copy %s more "
                "offset%s, and the offsets of %d group%s.",
                TEXT_COUNT(remaining), text_plural(remaining), QUANTITY(sample.group_count));
        return RUN_ACTION_DONE;
    }
    status = await_sample(p);
    if (status != RUN_ACTION_DONE) {
        err_wrap(&p->text,
                 status == RUN_ACTION_FAILED && c->status.sample.activity[0] != '\0'
                     ? "the topics are promoted, but the source was used meanwhile, and that was "
                       "not copied"
                     : "the topics are promoted, but the source could not be checked afterwards");
        return status;
    }
    describe_success(p, count, earlier_count, &sample);
    return RUN_ACTION_DONE;
}

int mirror_promote_run(const struct options *o)
{
    struct promotion p;
    if (o->target.read_only && !action_steps_are_permitted(o, NULL, NULL, &p.text)) {
        return action_steps_finish(o, RUN_ACTION_FAILED, p.text.text);
    }
    int status = mirror_command_open(&p.command, o, true, false, &p.text);
    status = status == RUN_ACTION_DONE ? prepare(&p) : status;
    if (status == RUN_ACTION_DONE) {
        status = promote(&p);
    } else if (status != RUN_ACTION_USAGE && !starts_with(p.text.text, "nothing was")) {
        err_wrap(&p.text, "nothing was promoted");
    }
    mirror_command_close(&p.command);
    return action_steps_finish(o, status, p.text.text);
}
