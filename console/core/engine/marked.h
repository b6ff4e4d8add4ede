/* Commands for several partitions, topics or groups: the marked rows, or those that --filter has
 * selected. A command takes such a selection if it has that option; see selection.h. */
#pragma once

/* Takes the place of the command's first argument. The names are in action_spec.marks. */
#define MARKED_ARGUMENT "[selected]"

enum { MARKED_MAX_OBJECTS = 1000 }; /* Topics or groups; partitions are not counted. */
