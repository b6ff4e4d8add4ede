/* Chooses the feature levels of a new cluster from --release-version and --feature, which have the
 * syntax of `kafka-storage format` (KIP-1022). Source: MetadataVersion and Feature in Kafka 4.4.0.
 */
#include "broker/metadata/record_serde.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/feature_level_record.h"
#include "common/wire/metadata_version.h"

enum { RELEASE_COUNT = ARRAY_LENGTH(METADATA_VERSION_NAMES) };

/* The release from which a level is the default. A feature's levels are in ascending order. */
static const struct {
    const char *feature;
    int16_t level;
    const char *release;
} DEFAULTS[] = {
    {"eligible.leader.replicas.version", 1, "4.1-IV0"},
    {"group.version", 1, "4.0-IV0"},
    {"share.version", 1, "4.2-IV0"},
    {"share.version", 2, "4.4-IV0"},
    {"streams.version", 1, "4.2-IV1"},
    {"transaction.version", 2, "4.0-IV2"},
};

/* Returns the index in METADATA_VERSION_NAMES, or -1. "4.1" and "4.1.2" stand for the last level
 * of 4.1. */
static int find_release(const char *name)
{
    for (int i = RELEASE_COUNT; i-- > 0;) {
        size_t size = strcspn(METADATA_VERSION_NAMES[i], "-");
        if (strcmp(name, METADATA_VERSION_NAMES[i]) == 0 ||
            (strncmp(name, METADATA_VERSION_NAMES[i], size) == 0 &&
             (name[size] == '\0' || name[size] == '.'))) {
            return i;
        }
    }
    return -1;
}

/* Parses NAME=LEVEL into the element of `levels` that corresponds to the feature. */
static bool parse_feature(const char *argument, const struct controller_feature *features,
                          size_t count, int16_t *levels, struct err_text *text)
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

static int16_t default_level(const char *feature, int release)
{
    int16_t level = 0;
    for (size_t i = 0; i < ARRAY_LENGTH(DEFAULTS); i++) {
        if (strcmp(feature, DEFAULTS[i].feature) == 0 &&
            find_release(DEFAULTS[i].release) <= release) {
            level = DEFAULTS[i].level;
        }
    }
    return level;
}

bool format_add_features(const struct broker_format_options *options, bool is_dynamic_quorum,
                         struct record_list *records, struct err_text *text)
{
    size_t count = 0;
    const struct controller_feature *features = controller_default_features(&count);
    const struct controller_feature *metadata = &features[0];
    ASSERT(count <= NODE_FEATURES_MAX && metadata->max - metadata->min + 1 == RELEASE_COUNT);
    int16_t levels[NODE_FEATURES_MAX];
    memset(levels, -1, sizeof levels);
    for (int i = 0; i < options->feature_count; i++) {
        if (!parse_feature(options->features[i], features, count, levels, text)) {
            return false;
        }
    }
    int release = options->release != NULL ? find_release(options->release)
                  : levels[0] >= 0         ? levels[0] - metadata->min
                                           : metadata->bootstrap_level - metadata->min;
    if (release < 0 || (options->release != NULL && levels[0] >= 0)) {
        err_set(text,
                "--release-version must be from %s to %s, and excludes --feature metadata.version",
                METADATA_VERSION_NAMES[0], METADATA_VERSION_NAMES[RELEASE_COUNT - 1]);
        return false;
    }
    levels[0] = (int16_t)(metadata->min + release);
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
            record.feature_level = default_level(name, release);
        }
        if (record.feature_level > 0 && levels[0] < features[i].min_metadata_version) {
            err_set(text, "%s=%d needs --release-version %s or later", name, record.feature_level,
                    METADATA_VERSION_NAMES[features[i].min_metadata_version - metadata->min]);
            return false;
        }
        if (record.feature_level > 0) {
            record_list_add(records, RECORD_FEATURE_LEVEL, 0, &record);
        }
    }
    return true;
}
