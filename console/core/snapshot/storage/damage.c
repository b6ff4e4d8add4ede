#include "console/core/snapshot/storage/damage.h"

#include "console/core/snapshot/fields.h"

const struct damaged_range *damage_next(const struct model *m, struct damage_cursor *at)
{
    for (; at->broker < m->broker_count; at->broker++, at->dir = 0) {
        const struct model_broker *b = &m->brokers[at->broker];
        for (; b->alive && at->dir < b->dir_count; at->dir++, at->range = 0) {
            const struct dir_integrity *integrity = damage_integrity_of(&b->dirs[at->dir]);
            if (at->range < integrity->range_count) {
                return &integrity->ranges[at->range++];
            }
        }
    }
    return NULL;
}

const struct model_dir *damage_cursor_dir(const struct model *m, const struct damage_cursor *at)
{
    ASSERT(at->broker < m->broker_count && at->dir < m->brokers[at->broker].dir_count);
    return &m->brokers[at->broker].dirs[at->dir];
}

const struct dir_integrity *damage_integrity_of(const struct model_dir *d)
{
    return d->integrity != NULL ? d->integrity : fields_initial(&integrity_fields);
}

int64_t damage_scrub_percent(const struct dir_integrity *v)
{
    if (!v->scrub_enabled || v->scrub_checked_bytes < 0 || v->scrub_total_bytes < 0) {
        return MODEL_UNKNOWN;
    }
    return v->scrub_checked_bytes >= v->scrub_total_bytes
               ? 100
               : (int64_t)(100.0 * (double)v->scrub_checked_bytes / (double)v->scrub_total_bytes);
}

bool damage_is_reported_by(const struct model_broker *b)
{
    return b != NULL && ARRAY_ANY(dir, b->dirs, b->dir_count, dir->integrity != NULL);
}

int64_t damage_count_unlisted(const struct model *m)
{
    int64_t count = 0;
    for (int i = 0; i < m->broker_count; i++) {
        for (int k = 0; m->brokers[i].alive && k < m->brokers[i].dir_count; k++) {
            count = model_sum(count, damage_integrity_of(&m->brokers[i].dirs[k])->unlisted_count);
        }
    }
    return count;
}

enum model_reason_id damage_reason(const struct damaged_range *r)
{
    return r->state == DAMAGE_REPAIRING ? MODEL_REASON_REPAIRING : MODEL_REASON_UNREPAIRABLE;
}

bool damage_overlaps(const struct damaged_range *a, const struct damaged_range *b)
{
    return a->partition == b->partition && strcmp(a->topic, b->topic) == 0 &&
           (a->first_offset == b->first_offset ||
            (a->first_offset < b->next_offset && b->first_offset < a->next_offset));
}

char *damage_offsets_text(const struct damaged_range *r, char out[TEXT_MAX])
{
    out[0] = '\0';
    if (r->next_offset - 1 > r->first_offset) {
        text_add(out, "offsets %lld-%lld", (long long)r->first_offset,
                 (long long)(r->next_offset - 1));
    } else {
        text_add(out, "offset %lld", (long long)r->first_offset);
    }
    return out;
}
