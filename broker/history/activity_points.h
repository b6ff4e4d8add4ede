/* The series of one topic or group, each as a ring of points. Nothing happens to them while the
 * object is idle; the next sample blanks the intervals that have passed. */
#pragma once

#include "common/wire/activity.h"
#include "common/wire/messages/activity.h"

enum { ACTIVITY_OBJECT_SERIES_MAX = ACTIVITY_SERIES_COUNT - ACTIVITY_FIRST_GROUP_SERIES };

struct activity_points {
    enum activity_series first; /* The object has the series from `first` to before `end`. */
    enum activity_series end;
    int64_t updated_ms; /* The newest interval of each series contains this time. */
    /* The exact values of those intervals, or -1. A point would round each small addition away. */
    int64_t newest[ACTIVITY_OBJECT_SERIES_MAX];
    uint16_t *rings; /* One after the other. */
};

/* Returns the size of the rings. */
size_t activity_points_bytes(bool is_group);
/* The caller owns `rings`. */
void activity_points_init(struct activity_points *self, bool is_group, uint16_t *rings,
                          int64_t now_ms);
/* Moves on to the intervals of `now_ms`, which must not be earlier than updated_ms. */
void activity_points_advance(struct activity_points *self, int64_t now_ms);
/* Includes a value in the newest interval, unless it is negative. */
void activity_points_add(struct activity_points *self, enum activity_series id, int64_t value);
/* Returns the value of the interval that contains `at_ms`, which is blank if it is not kept. */
int64_t activity_points_value_at(const struct activity_points *self, enum activity_series id,
                                 int64_t at_ms);
/* Sets out->series to the object's series whose bits are set. */
void activity_points_describe(const struct activity_points *self, int32_t series, int64_t now_ms,
                              struct arena *arena, struct activity_record *out);
/* Returns the time at which an untrusted record was last updated. */
int64_t activity_points_find_time(const struct activity_record *record);
/* Takes the series of such a record. The points must have been initialized with its time. */
void activity_points_restore(struct activity_points *self, const struct activity_record *record);
