/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"
#include "console/features/partitions/partitions.h"

struct command_call;

extern const struct view_ops view_partitions, view_reassignments, view_damage, view_partition,
    view_leaders;
extern const struct object_kind object_damage;
extern struct field_table pair_fields; /* Of a pair of brokers in the leader map. */

/* The first is for one partition, and the second for a topic or for several marked rows. */
void leader_picker_open(struct ui *ui, const struct object *o);
void destination_picker_open(struct ui *ui, const struct object *o);

/* Previews a preferred leader election for the object, or for the marked rows. */
void partition_dialogs_elect(struct ui *ui, const struct object *o);
/* Without an argument, these commands apply to the marked rows and to the selected row. */
void partition_dialogs_prompt_elect(struct ui *ui, const struct command_call *call);
void partition_dialogs_prompt_describe(struct ui *ui, const struct command_call *call);
/* Lets `t` change the throttle in the dialog of a running reassignment. */
bool partition_dialogs_handle_key(struct ui *ui, int key);
