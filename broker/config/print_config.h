/* Generates the output of --print-config. */
#pragma once

#include "common/base/prelude.h"

struct broker_settings;

/* Appends a "NAME=VALUE  # SOURCE" line for each static setting of the checked `bs`, with passwords
 * hidden. The settings that have their default value come last. */
void broker_settings_print(const struct broker_settings *bs, struct bytes *out);
