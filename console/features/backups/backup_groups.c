#include "console/features/backups/backup_groups.h"

#include "console/base/time_format.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/undo.h"
#include "console/features/backups/catalog.h"

enum { NAMED_TOPICS_MAX = 5 };

struct selection_totals {
    int64_t newest_ms; /* Of the restore points. */
    int64_t open_transactions;
    int unselected_count; /* The existing topics with a backup that are not restored. */
    int unsaved_count;    /* The existing topics without a backup. */
    char unsaved[TEXT_MAX];
};

static struct selection_totals sum_selection(const struct catalog *c)
{
    struct selection_totals sum = {0};
    FOR_EACH_ITEM(t, c->topics) {
        sum.unselected_count += t->is.is_backed_up && !t->is_selected && t->is.deleted_ms == 0;
        if (!t->is.is_backed_up && sum.unsaved_count++ < NAMED_TOPICS_MAX) {
            text_add(sum.unsaved, "%s%.60s", sum.unsaved_count > 1 ? ", " : "", TEXT_SAFE(t->name));
        }
        FOR_EACH_ITEM(p, t->partitions) {
            sum.newest_ms = MAX(sum.newest_ms, p->is.time_ms);
            sum.open_transactions += p->is.open_transaction_count;
        }
    }
    if (sum.unsaved_count > NAMED_TOPICS_MAX) {
        text_add(sum.unsaved, " and %d more", sum.unsaved_count - NAMED_TOPICS_MAX);
    }
    return sum;
}

static void describe_resumption(const struct catalog *c, int64_t newest_ms, char out[TEXT_MAX])
{
    const struct describe_backup_response_checkpoint *checkpoint = &c->checkpoint;
    if (checkpoint->checkpoint_id == 0) {
        text_add(out, "resume at their last saved offsets. A backup of release 0.10.0 does not "
                      "match those with the records, so applications may skip input whose output "
                      "was lost");
        return;
    }
    if (checkpoint->time_ms < 0) {
        text_add(out,
                 "start again at the first restored record, as no saved offsets are old enough");
    } else {
        text_add(out, "resume at their offsets of %s",
                 time_format_local(checkpoint->time_ms, TEXT_BUFFER));
    }
    if (checkpoint->time_ms >= 0 && newest_ms > checkpoint->time_ms) {
        text_add(out, ", and repeat up to %s of work", TEXT_AGE(newest_ms - checkpoint->time_ms));
    }
    int32_t index = checkpoint->limiting_cut;
    FOR_EACH_ITEM(t, c->topics) {
        if (index >= 0 && index < t->partitions.count) {
            text_add(out, "; newer offsets may be ahead of the backup of %s-%d", TEXT_SAFE(t->name),
                     (int)index);
        }
        index = index < 0 ? index : index - t->partitions.count;
    }
    text_add(out, ". Deleted records that they may need are restored too, if the backup history "
                  "has them. Exactly-once state may count repeated records twice");
}

/* A group without usable offsets starts at the oldest record that it could then read, whatever its
 * auto.offset.reset is. A share group repeats at least its last batch, and its members get the
 * topic only when the restore is done. */
void backup_groups_preview(struct action_plan *plan, const struct catalog *c)
{
    struct selection_totals sum = sum_selection(c);
    bool has_groups =
        !c->options.skips_groups && (c->source->group_count > 0 || c->checkpoint.group_count > 0);
    if (has_groups) {
        describe_resumption(c, sum.newest_ms, action_add_detail(plan, "groups"));
    } else {
        PLAN_DETAIL(plan, "groups", "no offsets are restored");
    }
    if (sum.open_transactions > 0 || c->checkpoint.limiting_cut >= 0) {
        PLAN_DETAIL(plan, "partial",
                    "transactions: %s open at a partition's end and aborted; others from the "
                    "repeated work may be missing from some of their partitions",
                    TEXT_COUNT(sum.open_transactions));
    }
    if (sum.unsaved_count > 0) {
        PLAN_DETAIL(plan, "no backup", "%s; applications do not write those records again",
                    sum.unsaved);
    }
    if (has_groups && sum.unselected_count > 0) {
        PLAN_NOTE(plan,
                  "Restore all topics of an application in one command, or it may skip records.");
    }
    if (c->checkpoint.omission.size > 0) {
        action_leave_out(plan, "group offsets", -1, "%s", c->checkpoint.omission.data);
    }
}
