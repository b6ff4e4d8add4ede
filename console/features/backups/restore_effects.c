#include "console/features/backups/restore_effects.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/features/settings/settings.h"

static void add_effect(struct action_plan *plan, const char *text)
{
    const struct action_row *previous = &plan->rows[plan->row_count - 1];
    struct action_row *row = action_resource_row(plan, previous->detail, NULL, text);
    row->detail = previous->detail;
    row->topic_id = previous->topic_id;
    row->joins_previous = true;
}

static void add_overrides(struct action_plan *plan, const struct catalog_topic *t,
                          const struct model *m)
{
    FOR_EACH_ITEM(override, t->overrides) {
        struct config_change change = {override->name.data, override->value.data};
        char *text = TEXT_FORMAT("keeps the inherited %s=%s; the default here is %s.", change.key,
                                 change.value, text_or(override->default_value.data, "not set"));
        config_list_warn_min_isr(&(struct config_list){&change, 1},
                                 MIN(t->is.replication_factor, m->broker_count), text);
        add_effect(plan, text);
    }
}

/* Returns true if a principal gains access. */
static bool add_gains(const struct restore_effects *effects, struct action_plan *plan,
                      const struct catalog_topic *t, const char *name)
{
    const struct catalog *c = effects->catalog;
    struct security_list current = effects->model->security.entries[SECURITY_ACL];
    struct topic_access before = {
        t->name, {c->entries}, c->blocked, (enum backup_access)c->source->default_access};
    struct topic_access after = {name, {current}, effects->blocked, c->default_access};
    if (effects->model->security.no_authorizer) {
        after.default_access = BACKUP_ACCESS_UNCHECKED;
    }
    if (c->source->is_own) { /* The current rules are newer than the saved ones. */
        before = after;
        before.topic = t->name;
    } else if (!catalog_has_settings(c) && c->source->time_ms >= 0 && c->source->acl_count == 0) {
        /* A cluster without any ACL was open, or only its super users could use it. */
        before.default_access = BACKUP_ACCESS_UNCHECKED;
    }
    if (c->options.with_acls) {
        after.acls[1] = c->entries;
    }
    int first = plan->row_count;
    for (enum acl_operation operation = ACL_READ; operation <= ACL_WRITE; operation++) {
        char *names = TEXT_BUFFER;
        if (topic_access_format_gains(&before, &after, operation, names)) {
            add_effect(plan,
                       TEXT_FORMAT("grants %s to %s", acl_operation_name((int)operation), names));
        }
    }
    return plan->row_count > first;
}

/* A restored topic's replication factor is at most the number of brokers, and then grows with the
 * cluster. A pattern skips held topics, which must be named. */
void restore_effects_add_topic(struct restore_effects *effects, struct action_plan *plan,
                               const struct catalog_topic *t)
{
    const char *name = plan->rows[plan->row_count - 1].detail;
    int64_t expired_offsets = 0;
    int64_t kept_bytes = 0;
    FOR_EACH_ITEM(p, t->partitions) {
        int64_t expired_bytes = MAX(p->is.expired_bytes, 0);
        expired_offsets = model_sum(expired_offsets, MAX(p->is.expired_offset_count, 0));
        effects->expired_bytes = model_sum(effects->expired_bytes, expired_bytes);
        kept_bytes = model_sum(kept_bytes, MAX(p->is.size_bytes, expired_bytes) - expired_bytes);
        if (p->problems.count > 0) {
            action_leave_out(plan, name, p->is.partition, "the records that --on-gap skips");
        } else if (t->transfer == BACKUP_TRANSFER_DOWNLOAD || !t->is.is_tiered) {
            double bytes = (double)MAX(p->is.size_bytes, 0);
            effects->downloaded_bytes += bytes;
            effects->replicated_bytes +=
                bytes * MIN(t->is.replication_factor, effects->model->broker_count);
        }
    }
    effects->expired_offsets = model_sum(effects->expired_offsets, expired_offsets);
    if (t->transfer == BACKUP_TRANSFER_TAKE_OVER && !effects->catalog->options.borrows) {
        effects->copied_bytes = model_sum(effects->copied_bytes, kept_bytes);
    } else if (t->transfer != BACKUP_TRANSFER_DOWNLOAD) {
        effects->borrowed_bytes = model_sum(effects->borrowed_bytes, kept_bytes);
    }
    add_overrides(plan, t, effects->model);
    if (expired_offsets > 0) {
        add_effect(plan, TEXT_FORMAT("loses up to %s record%s to retention",
                                     TEXT_COUNT(expired_offsets), text_plural(expired_offsets)));
    }
    effects->widened_topic_count += add_gains(effects, plan, t, name);
}

/* The controller sees one topic at a time, so only the console can refuse their sum in advance. */
static void check_disk_space(const struct restore_effects *effects, struct action_plan *plan)
{
    double spare_bytes = 0;
    FOR_EACH(b, effects->model->brokers, effects->model->broker_count) {
        /* A broker takes at most one replica of each partition. */
        spare_bytes += MIN(model_broker_restore_bytes(b), effects->downloaded_bytes);
    }
    if (effects->replicated_bytes > spare_bytes) {
        plan->possible = false;
        text_format(
            plan->notice,
            "Cannot restore: not enough free disk space. The replicas need %.0f MiB, and the "
            "brokers can take %.0f MiB. Select fewer topics, purge held topics, or add disks.",
            effects->replicated_bytes / (1 << 20), spare_bytes / (1 << 20));
    }
}

void restore_effects_review(const struct restore_effects *effects, struct action_plan *plan)
{
    const struct catalog *c = effects->catalog;
    if (effects->copied_bytes > 0) {
        PLAN_DETAIL(plan, "take-over",
                    "copies %s within the store, in the background; --borrow omits that",
                    TEXT_SIZE(effects->copied_bytes));
    }
    if (effects->borrowed_bytes > 0) {
        PLAN_DETAIL(plan, "depends on",
                    "%s of the source's objects, until `backup claim --borrowed`",
                    TEXT_SIZE(effects->borrowed_bytes));
    }
    if (effects->expired_offsets > 0) {
        PLAN_DETAIL(plan, "retention", "removes up to %s restored record%s (%s) at once",
                    TEXT_COUNT(effects->expired_offsets), text_plural(effects->expired_offsets),
                    TEXT_SIZE(effects->expired_bytes));
    }
    if (!catalog_has_settings(c) && c->source->time_ms >= 0) {
        PLAN_NOTE(plan, "Release 0.10.0 wrote the backup, so it has no inherited settings and no "
                        "blocked users.");
    }
    if (effects->widened_topic_count > 0) {
        PLAN_NOTE(plan, "More principals than in the source get access to %d topic%s; see above.",
                  effects->widened_topic_count, text_plural(effects->widened_topic_count));
        text_format(plan->confirm_name, TOPIC_ACCESS_CONFIRMATION);
    }
    check_disk_space(effects, plan);
    if (effects->expired_offsets > 0 && !c->options.allows_expiry) {
        plan->possible = false;
        text_format(plan->notice,
                    "Cannot restore: retention would remove records at once. Add --allow-expiry to "
                    "accept that, or retention.ms=-1 retention.bytes=-1 to keep them.");
    }
}
