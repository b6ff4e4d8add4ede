/* A hand-built snapshot of a small cluster with many kinds of health problem. */
#pragma once

#include "console/core/snapshot/model.h"

enum { FIXTURE_NOW_MS = 1700000000 };

/* Returns the sample cluster's state. The caller releases it with model_unref(). */
const struct model *fixture_model(void);
