/* cordoned.log.dirs (KIP-1066) lists the log directories that receive no new replicas. */
#pragma once

#include "common/base/config.h"
#include "common/base/prelude.h"

struct broker_settings;

/* Matches the list against the log directories, for broker_settings_refresh(). */
void cordoned_dirs_refresh(struct broker_settings *bs);
/* Returns true if the effective value is "*" or lists the log directory `path`, in its absolute or
 * its configured form. Trailing slashes are ignored. */
bool cordoned_dirs_contain(const struct broker_settings *bs, const char *path);
/* Returns ERR_INVALID unless `cordoned` is "*" alone or has only entries of `log_dirs`. */
enum err cordoned_dirs_check(struct setting_list cordoned, struct setting_list log_dirs,
                             struct err_text *text);
