/* Tells the stop of a broker that an operator has prepared from a failure. */
#pragma once

struct timeline;

/* Sets the severity of each fencing and each ISR shrink in t->events, which are ordered by time.
 * They are no warnings while their broker is in maintenance, and neither is the fencing of a
 * drained broker. Any harm, such as a crash or an offline partition, is an event of its own. */
void planned_stops_set_severities(struct timeline *t);
