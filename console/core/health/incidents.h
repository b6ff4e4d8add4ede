/* Groups events into incidents, and summarizes each one: "broker 2 crashed; 41 leaders moved; in
 * sync again at 03:14". The result depends only on the events and the time zone. */
#pragma once

struct timeline;

/* Sets t->incidents, in t->arena, and the `incident` and `next` of each of t->events. */
void incidents_group(struct timeline *t);
