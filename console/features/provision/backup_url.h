/* Translates the URL of `cluster init --backup` into the settings of an object store. */
#pragma once

#include "common/base/prelude.h"

#define BACKUP_URL_ENABLE_KEY "remote.log.storage.system.enable"

enum { BACKUP_URL_SETTINGS = 8 };

struct backup_url_setting {
    const char *key;
    const char *value; /* "" if the setting does not apply */
};

/* Accepts file:///DIRECTORY, s3://BUCKET[/PREFIX] and azure://CONTAINER[/PREFIX], followed by
 * ?KEY=VALUE[&...] with the keys region (S3), account (Azure), endpoint and prefix. The values are
 * in `arena`. Returns ERR_INVALID for other URLs. */
enum err backup_url_parse(const char *url, struct arena *arena,
                          struct backup_url_setting out[BACKUP_URL_SETTINGS],
                          struct err_text *text);
