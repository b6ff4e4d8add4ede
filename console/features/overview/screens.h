/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct command_call;

extern const struct view_ops view_overview, view_events, view_incident, view_handover;

/* The `poll` operation of a listing that shows the groups' stalls. */
void events_poll_past(struct view_poll *p);
void events_prompt(struct ui *ui, const struct command_call *call);
