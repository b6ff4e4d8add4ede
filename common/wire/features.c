#include "common/wire/features.h"

#define ROW(level, major, minor, step, changes)                                                    \
    [level] = {level, 0, #major "." #minor "-" #step, changes},
static const struct feature_level metadata_versions[] = {METADATA_VERSIONS(ROW)};

#define FEATURE(id, name, ...) {name, 0, id##_MAX, (const struct feature_level[]){__VA_ARGS__}},
static const struct feature features[] = {
    {"metadata.version", METADATA_VERSION_3_7_IV2, METADATA_VERSION_MAX, metadata_versions},
    OTHER_FEATURES(FEATURE)};

const struct feature *feature_table(size_t *count)
{
    *count = ARRAY_LENGTH(features);
    return features;
}

struct feature feature_find(struct wire_str name)
{
    int at = FIND_INDEX(i, ARRAY_LENGTH(features), wire_str_is(name, features[i].name));
    return at >= 0 ? features[at] : (struct feature){0};
}

int16_t feature_default_level(const struct feature *feature, int metadata_version)
{
    int16_t level = feature->max;
    while (level > feature->min && feature->levels[level].default_from > metadata_version) {
        level--;
    }
    return level;
}

const char *feature_metadata_version_name(int level)
{
    return level >= 0 && level <= METADATA_VERSION_MAX ? metadata_versions[level].name : NULL;
}
