/* Commands for several topics or groups: the marked rows, or those that --filter has selected. */
#pragma once

/* Takes the place of the command's first argument. The names are in action_spec.marks. */
#define MARKED_ARGUMENT "[selected]"

enum { MARKED_MAX_OBJECTS = 1000 };
