/* Chooses the feature levels of a new cluster from --release-version and --feature, which have the
 * syntax of `kafka-storage format` (KIP-1022). */
#include "broker/metadata/record_serde.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/feature_level_record.h"

/* Returns the metadata.version with this name, or -1. "4.1" and "4.1.2" stand for the last level
 * of 4.1. */
static int16_t find_release(const struct feature *metadata, const char *name)
{
    for (int16_t level = metadata->max; level >= metadata->min; level--) {
        const char *known = metadata->levels[level].name;
        size_t size = strcspn(known, "-");
        if (strcmp(name, known) == 0 ||
            (strncmp(name, known, size) == 0 && (name[size] == '\0' || name[size] == '.'))) {
            return level;
        }
    }
    return -1;
}

/* Parses NAME=LEVEL into the element of `levels` that corresponds to the feature. */
static bool parse_feature(const char *argument, const struct feature *features, size_t count,
                          int16_t *levels, struct err_text *text)
{
    size_t size = strcspn(argument, "=");
    for (size_t i = 0; argument[size] == '=' && i < count; i++) {
        if (strlen(features[i].name) != size || strncmp(argument, features[i].name, size) != 0) {
            continue;
        }
        char *end = NULL;
        long level = strtol(argument + size + 1, &end, 10);
        if (end == argument + size + 1 || *end != '\0' || level < features[i].min ||
            level > features[i].max) {
            return ERR_FAIL(text, false, "--feature %.80s: choose a level from %d to %d", argument,
                            features[i].min, features[i].max);
        }
        levels[i] = (int16_t)level;
        return true;
    }
    err_set(text, "--feature %.80s: expected a feature and its level, such as group.version=1",
            argument);
    return false;
}

bool format_add_features(const struct broker_format_options *options, bool is_dynamic_quorum,
                         struct record_list *records, struct err_text *text)
{
    size_t count = 0;
    const struct feature *features = feature_table(&count);
    const struct feature *metadata = &features[0];
    ASSERT(count <= NODE_FEATURES_MAX);
    int16_t levels[NODE_FEATURES_MAX];
    memset(levels, -1, sizeof levels);
    for (int i = 0; i < options->feature_count; i++) {
        if (!parse_feature(options->features[i], features, count, levels, text)) {
            return false;
        }
    }
    int release = options->release != NULL ? find_release(metadata, options->release)
                  : levels[0] >= 0         ? levels[0]
                                           : metadata->max;
    if (release < 0 || (options->release != NULL && levels[0] >= 0)) {
        err_set(text,
                "--release-version must be from %s to %s, and excludes --feature metadata.version",
                metadata->levels[metadata->min].name, metadata->levels[metadata->max].name);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const char *name = features[i].name;
        if (strcmp(name, "kraft.version") == 0) { /* The quorum stores this level itself. */
            if (levels[i] == !is_dynamic_quorum) {
                err_set(text, "kraft.version is 0 with controller.quorum.voters, and otherwise 1: "
                              "remove --feature kraft.version");
                return false;
            }
            continue;
        }
        struct feature_level_record record = {wire_str(name), levels[i]};
        if (levels[i] < 0) {
            record.feature_level = feature_default_level(&features[i], release);
        }
        int16_t needs = features[i].levels[record.feature_level].needs;
        if (release < needs) {
            err_set(text, "%s=%d needs --release-version %s or later", name, record.feature_level,
                    metadata->levels[needs].name);
            return false;
        }
        if (record.feature_level > 0) {
            record_list_add(records, RECORD_FEATURE_LEVEL, 0, &record);
        }
    }
    return true;
}
