/* Kafka's client quotas, and the arguments of the quota commands: ENTITY [QUOTA[=LIMIT]]... */
#pragma once

#include "console/base/text_format.h"

struct quota_info {
    const char *key;
    const char *alias;
    const char *unit; /* NULL for bytes per second. */
    const char *meaning;
    bool per_ip;
};
/* Looks up a quota by its key or alias. Returns NULL if it is unknown. */
const struct quota_info *quota_info_of(const char *name);
/* Appends the value of a quota's entry with its unit, as in "10 MB/s". */
void quota_format(const char *key, const char *value, char out[TEXT_MAX]);

extern const struct security_syntax quota_syntax;
