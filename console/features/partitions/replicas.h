/* Describes a partition's replicas in words, for the partition list and its detail pane. */
#pragma once

#include "common/base/prelude.h"
#include "console/core/views/view.h"

struct cell;
struct model;
struct model_partition;
struct model_replica;

/* Describes the follower that is worst off, such as "1500 on broker 3" or "broker 2 down". */
void replicas_summarize_lag(const struct model *m, const struct model_partition *p, struct cell *c);
/* Draws a panel with one row per replica. Unless `picked` is MODEL_NO_BROKER, the panel is the
 * leader picker, with its cursor on that broker. */
void replicas_draw(const struct model *m, const struct model_partition *p, int32_t picked,
                   struct screen *s, struct area area, bool boxed);
/* Draws that panel below the table of `v`, and returns the number of rows used. */
int replicas_draw_pane(const struct view *v, const struct model_partition *p, int32_t picked,
                       struct screen *s, struct area body);
view_pane replicas_pane;
/* Returns true if `r` is an in-sync follower on a broker that responds. */
bool replica_can_lead(const struct model *m, const struct model_partition *p,
                      const struct model_replica *r);
/* Returns the key that chooses `r` in the leader picker, or 0 if it has none. The key is the broker
 * id if every replica's id is one digit, and otherwise a letter. */
int replica_picker_key(const struct model_partition *p, const struct model_replica *r);
