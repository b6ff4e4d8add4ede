/* Decides which mistakes in a properties file or in the environment do not prevent the start. */
#pragma once

#include "common/base/prelude.h"

struct config_entry;
struct config_loader;
struct setting_def;

/* Entries are applied in passes, because leniency_is_unused() reads the earlier passes' values. */
enum { LENIENCY_PASSES = 3 };
int leniency_pass_of(const char *name);
/* Returns true if this node does not use the setting, so that its value may be invalid. */
bool leniency_is_unused(struct config_loader *loader, const char *name);
/* Kafka looks up the settings of a listener only in lower case, and ignores other spellings. */
bool leniency_has_upper_case_prefix(const char *name);
/* Returns `value`, or the valid value that has the effect which `value` has in Kafka. */
const char *leniency_adjust(struct config_loader *loader, const struct config_entry *entry,
                            const struct setting_def *def, const char *value);
