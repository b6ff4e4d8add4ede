/* Loads a configuration from files in memory. */
#pragma once

#include <string.h>

#include "broker/config/config_loader.h"
#include "broker/config/config_report.h"

/* `ctx` is an array of alternating paths and contents that ends with NULL. */
static inline enum err read_fake_file(void *ctx, const char *path, struct bytes *out,
                                      struct err_text *text)
{
    for (const char *const *file = ctx; *file != NULL; file += 2) {
        if (strcmp(file[0], path) == 0) {
            bytes_printf(out, "%s", file[1]);
            return ERR_NONE;
        }
    }
    err_set(text, "%s does not exist", path);
    return ERR_NOT_FOUND;
}

/* Loads and checks one file, and returns the number of problems. */
static inline size_t load_file(struct broker_settings *bs, const char *path, const char *contents)
{
    const char *files[] = {path, contents, NULL};
    const struct config_sources sources = {.file = path, .read_file = read_fake_file, .ctx = files};
    struct config_report report = {0};
    broker_settings_load(bs, &sources, &report);
    size_t count = report.count;
    config_report_free(&report);
    return count;
}
