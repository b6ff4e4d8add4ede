/* Describes damaged ranges, and followers whose logs conflict with their leader's. */
#include "console/core/health/condition_causes.h"

#include "console/base/advice.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/snapshot/storage/tiering.h"

static bool is_same_damage(const struct damaged_range *a, const struct damaged_range *b)
{
    return a->first_offset == b->first_offset && a->next_offset == b->next_offset &&
           a->state == b->state && (a->segment_offset < 0) == (b->segment_offset < 0) &&
           damage_overlaps(a, b);
}

static void describe_remote_range(const struct damaged_range *range, struct model_cause *c)
{
    text_add(c->what, "%s-%d is damaged at %s in remote storage", range->topic,
             (int)range->partition, damage_offsets_text(range, TEXT_BUFFER));
    if (range->state == DAMAGE_REPAIRING) {
        text_add(c->symptoms, "broker %d keeps these records until they are copied again",
                 (int)range->broker);
        text_add(c->remedy,
                 "check what deletes or changes objects, and that all brokers use the same store");
    } else {
        text_add(c->symptoms, "the leader has no local copy");
        text_add(c->remedy,
                 "restore the objects that the log of broker %d names, or bring a replica that has "
                 "the records online",
                 (int)range->broker);
    }
}

/* Returns the number of replicas that the cause names. */
static int describe_range(const struct model *m, const struct damaged_range *range,
                          struct model_cause *c)
{
    char brokers[TEXT_MAX] = "";
    int count = 0;
    struct damage_cursor at = {0};
    cause_add_partition(c, range->topic, range->partition);
    for (const struct damaged_range *r; (r = damage_next(m, &at)) != NULL;) {
        if (is_same_damage(r, range)) {
            text_add(brokers, "%s%d", count++ == 0 ? "" : ", ", (int)r->broker);
            cause_add_broker(c, r->broker);
        }
    }
    if (range->segment_offset < 0) {
        describe_remote_range(range, c);
        return count;
    }
    text_add(c->what, "%s-%d is damaged at %s on broker%s %s", range->topic, (int)range->partition,
             damage_offsets_text(range, TEXT_BUFFER), text_plural(count), brokers);
    if (range->state == DAMAGE_REPAIRING) {
        text_add(c->symptoms, "being repaired from another replica");
        text_add(c->remedy, "check the disk for errors");
    } else if (range->state == DAMAGE_SOURCE_UNAVAILABLE) {
        text_add(c->symptoms, "a replica that may have an intact copy is unavailable");
        text_add(c->remedy, "bring the partition's other replicas online");
    } else if (strcmp(range->topic, TIERING_METADATA_TOPIC) == 0) {
        text_add(c->symptoms, "no replica has an intact copy");
        text_add(c->remedy,
                 "restore the segment from a backup, or delete the records before offset %lld with "
                 "kafka-delete-records.sh; do not skip the range",
                 (long long)range->next_offset);
    } else {
        text_add(c->symptoms, "no replica has an intact copy");
        text_add(c->remedy,
                 "restore the segment from a backup, or give up these records with: barnabas "
                 "partition skip-damage %s-%d %lld",
                 ADVICE_NAME(range->topic), (int)range->partition, (long long)range->first_offset);
    }
    return count;
}

int damage_causes(const struct model *m, const struct model_reason *reason,
                  struct model_cause out[MODEL_MAX_DAMAGE_CAUSES])
{
    enum { MAX_NAMED = MODEL_MAX_DAMAGE_CAUSES - 1 };
    const struct model_cause blank = {
        .reason = reason->id, .severity = reason->severity, .since_ms = reason->since_ms};
    const struct damaged_range *named[MAX_NAMED];
    int count = 0;
    int64_t remaining = reason->count;
    struct damage_cursor at = {0};
    for (const struct damaged_range *r; count < MAX_NAMED && (r = damage_next(m, &at)) != NULL;) {
        bool is_new = damage_reason(r) == reason->id &&
                      ARRAY_ALL(item, named, count, !is_same_damage(*item, r));
        if (is_new) {
            named[count] = r;
            out[count] = blank;
            remaining -= describe_range(m, r, &out[count++]);
        }
    }
    if (remaining > 0) {
        out[count] = blank;
        text_add(out[count].what, "other %s: %s%s", reason->what, TEXT_COUNT(remaining),
                 damage_count_unlisted(m) > 0 ? " or more" : "");
        text_add(out[count++].remedy, "list them with: barnabas partition list --damage");
    }
    return count;
}

int64_t damage_count_conflicts(const struct model *m)
{
    int64_t count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        for (int k = 0; m->brokers[i].alive && k < m->brokers[i].dir_count; k++) {
            count += damage_integrity_of(&m->brokers[i].dirs[k])->conflicts.count;
        }
    }
    return count;
}

void damage_describe_conflicts(const struct model *m, struct model_cause *cause)
{
    for (int i = 0; i < m->broker_count; i++) {
        for (int k = 0; m->brokers[i].alive && k < m->brokers[i].dir_count; k++) {
            const struct log_conflicts *c = &damage_integrity_of(&m->brokers[i].dirs[k])->conflicts;
            if (c->count == 0) {
                continue;
            }
            struct damaged_range range = {.first_offset = c->first_offset,
                                          .next_offset = c->next_offset};
            long long others = damage_count_conflicts(m) - 1;
            text_add(cause->what, "the leader of %s-%d lacks committed records", c->topic,
                     (int)c->partition);
            text_add(cause->symptoms, "broker %d keeps %s and does not replicate",
                     (int)m->brokers[i].id, damage_offsets_text(&range, TEXT_BUFFER));
            cause_add_partition(cause, c->topic, c->partition);
            cause_add_broker(cause, m->brokers[i].id);
            if (others > 0) {
                text_add(cause->symptoms, "; %s more such replica%s", TEXT_COUNT(others),
                         text_plural(others));
            }
            return;
        }
    }
}
