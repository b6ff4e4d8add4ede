/* Carries out load->plan, which refuses nothing. Worker threads only. */
#pragma once

#include "broker/log/load/load.h"

/* Writes a segment of invalid bytes for each range with ACTION_PLACEHOLDER. Those records are then
 * found as damage, now and after any restart, and are repaired like any other damage. The log must
 * be surveyed again. */
enum err load_apply_placeholders(struct load *load, struct env_fs *fs);
/* Applies a plan without placeholders, and fills in the results of the load. */
enum err load_apply(struct load *load, struct env_fs *fs);
