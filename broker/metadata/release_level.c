#include "broker/metadata/release_level.h"

/* The first release had no private feature. Its range of metadata.version tells it from Apache
 * Kafka, which up to the same maximum (4.4-IV2) also supports the levels from 7 on. */
enum { FIRST_RELEASE_MIN_LEVEL = 17, FIRST_RELEASE_MAX_LEVEL = 33 };

int release_level_of(const struct image_feature_range *features, int32_t count)
{
    int at = FIND_INDEX(i, count, strcmp(features[i].name, BARNABAS_FEATURE) == 0);
    return at >= 0 ? features[at].max : 0;
}

bool release_level_is_obsolete(const struct image_feature_range *features, int32_t count)
{
    int level = release_level_of(features, count);
    if (level > 0) {
        return level < BARNABAS_LEVEL_OLDEST;
    }
    return ARRAY_ANY(feature, features, count,
                     strcmp(feature->name, "metadata.version") == 0 &&
                         feature->min == FIRST_RELEASE_MIN_LEVEL &&
                         feature->max <= FIRST_RELEASE_MAX_LEVEL);
}
