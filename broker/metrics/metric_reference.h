/* The reference of the metrics, which `barnabasd --help=metrics` prints and the build installs as
 * metrics.md. */
#pragma once

#include "common/base/buf.h"

void metric_reference_append(struct bytes *to);
