#include "broker/metadata/release_level.h"

/* Release 0.9.0 has no private feature. Its range of metadata.version tells it from Apache Kafka,
 * which up to the same maximum (4.4-IV2) also supports the levels from 7 on. */
enum { METADATA_VERSION_MIN_OF_0_9 = 17, METADATA_VERSION_MAX_OF_0_9 = 33 };

int release_level_of(const struct image_feature_range *features, int32_t count)
{
    int at = FIND_INDEX(i, count, strcmp(features[i].name, BARNABAS_FEATURE) == 0);
    return at >= 0 ? features[at].max : 0;
}

const char *release_level_name_if_obsolete(const struct image_feature_range *features,
                                           int32_t count)
{
    int level = release_level_of(features, count);
    if (level > 0) {
        return level == BARNABAS_LEVEL_0_10 ? "0.10.0" : NULL;
    }
    return ARRAY_ANY(feature, features, count,
                     strcmp(feature->name, "metadata.version") == 0 &&
                         feature->min == METADATA_VERSION_MIN_OF_0_9 &&
                         feature->max <= METADATA_VERSION_MAX_OF_0_9)
               ? "0.9.0 or earlier"
               : NULL;
}
