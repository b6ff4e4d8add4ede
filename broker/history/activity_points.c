#include "broker/history/activity_points.h"

enum { POINT_BYTES = sizeof(uint16_t) };

static size_t count_points(enum activity_series first, enum activity_series end)
{
    size_t count = 0;
    for (enum activity_series id = first; id < end; id++) {
        count += (size_t)activity_series_info(id)->count;
    }
    return count;
}

static uint16_t *ring_of(const struct activity_points *self, enum activity_series id)
{
    return self->rings + count_points(self->first, id);
}

size_t activity_points_bytes(bool is_group)
{
    return POINT_BYTES * (is_group
                              ? count_points(ACTIVITY_FIRST_GROUP_SERIES, ACTIVITY_SERIES_COUNT)
                              : count_points(0, ACTIVITY_FIRST_GROUP_SERIES));
}

void activity_points_init(struct activity_points *self, bool is_group, uint16_t *rings,
                          int64_t now_ms)
{
    *self = (struct activity_points){.first = is_group ? ACTIVITY_FIRST_GROUP_SERIES : 0,
                                     .end = is_group ? ACTIVITY_SERIES_COUNT
                                                     : ACTIVITY_FIRST_GROUP_SERIES,
                                     .updated_ms = now_ms,
                                     .rings = rings};
    uint16_t blank = activity_blank_point(self->first);
    size_t count = count_points(self->first, self->end);
    for (size_t i = 0; i < count; i++) {
        rings[i] = blank;
    }
    FOR_EACH_MUTABLE(value, self->newest, ACTIVITY_OBJECT_SERIES_MAX) {
        *value = activity_point_value(blank);
    }
}

void activity_points_advance(struct activity_points *self, int64_t now_ms)
{
    ASSERT(now_ms >= self->updated_ms);
    uint16_t blank = activity_blank_point(self->first);
    for (enum activity_series id = self->first; id < self->end; id++) {
        const struct activity_series_info *info = activity_series_info(id);
        int64_t ended = self->updated_ms / info->interval_ms;
        int64_t passed = (now_ms / info->interval_ms) - ended;
        if (passed == 0) {
            continue;
        }
        uint16_t *ring = ring_of(self, id);
        ring[ended % info->count] = activity_point_of(self->newest[id - self->first]);
        for (int64_t i = 1; i <= MIN(passed, info->count); i++) {
            ring[(ended + i) % info->count] = blank;
        }
        self->newest[id - self->first] = activity_point_value(blank);
    }
    self->updated_ms = now_ms;
}

void activity_points_add(struct activity_points *self, enum activity_series id, int64_t value)
{
    ASSERT(id >= self->first && id < self->end);
    int64_t *newest = &self->newest[id - self->first];
    if (value >= 0) {
        value = activity_clamp(value);
        *newest = activity_series_info(id)->is_sum ? activity_clamp(MAX(*newest, 0) + value)
                                                   : MAX(*newest, value);
    }
}

/* Stores the points that are still kept at `now_ms`, oldest first, and returns their number. */
static int list_points(const struct activity_points *self, enum activity_series id, int64_t now_ms,
                       uint16_t out[ACTIVITY_POINTS_MAX])
{
    const struct activity_series_info *info = activity_series_info(id);
    int64_t newest = self->updated_ms / info->interval_ms;
    int64_t oldest = MAX((MAX(now_ms, self->updated_ms) / info->interval_ms) - info->count + 1, 0);
    if (oldest > newest) {
        return 0;
    }
    const uint16_t *ring = ring_of(self, id);
    size_t closed = (size_t)(newest - oldest);
    size_t at = (size_t)(oldest % info->count);
    size_t before_wrap = MIN(closed, (size_t)info->count - at);
    memcpy(out, ring + at, before_wrap * POINT_BYTES);
    memcpy(out + before_wrap, ring, (closed - before_wrap) * POINT_BYTES);
    out[closed] = activity_point_of(self->newest[id - self->first]);
    return (int)closed + 1;
}

int64_t activity_points_value_at(const struct activity_points *self, enum activity_series id,
                                 int64_t at_ms)
{
    const struct activity_series_info *info = activity_series_info(id);
    int64_t interval = at_ms / info->interval_ms;
    int64_t age = (self->updated_ms / info->interval_ms) - interval;
    if (at_ms < 0 || age < 0 || age >= info->count) {
        return activity_point_value(activity_blank_point(id));
    }
    return age == 0 ? self->newest[id - self->first]
                    : activity_point_value(ring_of(self, id)[interval % info->count]);
}

void activity_points_describe(const struct activity_points *self, int32_t series, int64_t now_ms,
                              struct arena *arena, struct activity_record *out)
{
    ITEMS_RESERVE_EXACT(arena, out->series, ACTIVITY_OBJECT_SERIES_MAX);
    uint16_t blank = activity_blank_point(self->first);
    for (enum activity_series id = self->first; id < self->end; id++) {
        if ((series >> id & 1) == 0) {
            continue;
        }
        uint16_t points[ACTIVITY_POINTS_MAX];
        int count = list_points(self, id, now_ms, points);
        int first = FIND_INDEX(i, count, points[i] != blank);
        int32_t size = first >= 0 ? (count - first) * POINT_BYTES : 0;
        for (int i = 0; i < count; i++) {
            points[i] = htobe16(points[i]);
        }
        out->series.items[out->series.count++] = (struct activity_record_series){
            .id = (int8_t)id,
            .newest = self->updated_ms / activity_series_info(id)->interval_ms,
            .points = {arena_dup(arena, points + MAX(first, 0), (size_t)size), size}};
    }
}

static bool is_valid(const struct activity_record_series *series)
{
    return series->id >= 0 && series->id < ACTIVITY_SERIES_COUNT && series->newest >= 0 &&
           series->newest <=
               ACTIVITY_VALUE_MAX /
                   activity_series_info((enum activity_series)series->id)->interval_ms;
}

int64_t activity_points_find_time(const struct activity_record *record)
{
    int64_t time_ms = activity_clamp(record->active_ms);
    FOR_EACH_ITEM(series, record->series) {
        if (is_valid(series)) {
            enum activity_series id = (enum activity_series)series->id;
            time_ms = MAX(time_ms, series->newest * activity_series_info(id)->interval_ms);
        }
    }
    return time_ms;
}

static void restore_series(struct activity_points *self, const struct activity_record_series *from)
{
    enum activity_series id = (enum activity_series)from->id;
    const struct activity_series_info *info = activity_series_info(id);
    int64_t newest = self->updated_ms / info->interval_ms;
    uint16_t *ring = ring_of(self, id);
    int64_t interval = from->newest;
    for (int64_t i = (from->points.size / POINT_BYTES) - 1;
         i >= 0 && interval >= 0 && interval > newest - info->count; i--, interval--) {
        uint16_t point = (uint16_t)wire_load_be(from->points.data + (i * POINT_BYTES), POINT_BYTES);
        point = point == ACTIVITY_POINT_UNKNOWN ? activity_blank_point(id) : point;
        if (interval == newest) {
            self->newest[id - self->first] = activity_point_value(point);
        } else {
            ring[interval % info->count] = point;
        }
    }
}

void activity_points_restore(struct activity_points *self, const struct activity_record *record)
{
    FOR_EACH_ITEM(series, record->series) {
        if (is_valid(series) && series->id >= (int)self->first && series->id < (int)self->end) {
            restore_series(self, series);
        }
    }
}
