/* An operator who makes the mistakes that a backup exists for, on topics with a backup target.
 * checkers/restore_points.c judges the results. */
#pragma once

#include "tests/sim/simulation.h"

/* The topics' names are this prefix and a number, which starts at 0. */
#define MISTAKE_TOPIC_PREFIX "mishandled-"
/* This topic is restored from one of them, at an earlier time. */
#define BORROWING_TOPIC MISTAKE_TOPIC_PREFIX "copy"

/* Without the header of its batch, and even if compaction has dropped most of the others. */
enum { MISTAKE_RECORD_MIN_BYTES = 4 };

struct actor *operator_mistakes_new(struct simulation *run);
