#include "broker/metadata/release_level.h"

#include "common/wire/features.h"

/* Returns the level in a registration's features, or 0 if they have none. */
static int find_level(const struct image_feature_range *features, int32_t count)
{
    int at = FIND_INDEX(i, count, strcmp(features[i].name, BARNABAS_FEATURE) == 0);
    return at >= 0 ? features[at].max : 0;
}

bool release_level_is_kafka(const struct image_feature_range *features, int32_t count)
{
    return find_level(features, count) == 0 && !release_level_is_obsolete(features, count);
}

int32_t release_level_find_kafka_broker(const struct image *image)
{
    FOR_EACH_BROKER(broker, image) {
        if (release_level_is_kafka(broker->features, broker->feature_count)) {
            return broker->id;
        }
    }
    return -1;
}

bool release_level_is_previous(const struct image_feature_range *features, int32_t count)
{
    return find_level(features, count) == BARNABAS_LEVEL_0_13;
}

int32_t release_level_find_previous_broker(const struct image *image)
{
    FOR_EACH_BROKER(broker, image) {
        if (release_level_is_previous(broker->features, broker->feature_count)) {
            return broker->id;
        }
    }
    return -1;
}

bool release_level_is_obsolete(const struct image_feature_range *features, int32_t count)
{
    int level = find_level(features, count);
    if (level > 0) {
        return level < BARNABAS_LEVEL_OLDEST;
    }
    /* The first release had no private feature. Its range of metadata.version tells it from Apache
     * Kafka, which up to the same maximum also supports the levels from 7 on. */
    return ARRAY_ANY(feature, features, count,
                     strcmp(feature->name, "metadata.version") == 0 &&
                         feature->min == METADATA_VERSION_3_7_IV2 &&
                         feature->max <= METADATA_VERSION_4_4_IV2);
}
