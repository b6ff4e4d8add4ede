/* A hand-built snapshot of a small cluster with many kinds of health problem. */
#ifndef TESTS_UNIT_CONSOLE_CLUSTER_SNAPSHOT_FIXTURE_H
#define TESTS_UNIT_CONSOLE_CLUSTER_SNAPSHOT_FIXTURE_H

#include "console/model/model.h"

enum { FIXTURE_NOW_MS = 1700000000 };

/* Returns the sample cluster's state. The caller releases it with model_unref(). */
const struct model *fixture_model(void);

#endif
