/* Prints the feature levels, public APIs and error codes for tests/interop/compare_release. A line
 * has a kind, a name and ASPECT=VALUE pairs, separated by tabs. */
#include <stdio.h>

#include "broker/api/api.h"
#include "common/wire/features.h"
#include "common/wire/message_keys.h"

static const char *text_of(bool value)
{
    return value ? "true" : "false";
}

static void print_levels(const struct feature *feature)
{
    for (int level = MAX(feature->min, 1); level <= feature->max; level++) {
        const struct feature_level *row = &feature->levels[level];
        printf("level\t%s=%d", feature->name, level);
        if (row->name != NULL) {
            printf("\tname=%s\tchanges-records=%s", row->name, text_of(row->changes_records));
        } else {
            printf("\tdefault-from=%s", feature_metadata_version_name(row->default_from));
        }
        if (row->needs > 0) {
            printf("\tneeds-metadata.version=%d", row->needs);
        }
        putchar('\n');
    }
}

int main(void)
{
    size_t feature_count = 0;
    const struct feature *features = feature_table(&feature_count);
    FOR_EACH(feature, features, feature_count) {
        print_levels(feature);
    }
    int row_count = 0;
    const struct api_row *rows = api_table(&row_count);
    FOR_EACH(row, rows, row_count) {
        const struct wire_api *api = wire_api_of(row->key);
        if (row->key < WIRE_FIRST_PRIVATE_KEY) {
            printf("api\t%s\tkey=%d\tadvertised=%d-%d\tlowest-accepted=%d\ton-brokers=%s\t"
                   "on-controllers=%s\n",
                   api->name, api->key, wire_api_advertised_min(api), wire_api_advertised_max(api),
                   wire_message_min(api->request), text_of(row->listeners & API_BROKER),
                   text_of(row->listeners & API_CONTROLLER));
        }
    }
#define PRINT_ERROR(name, code, retriable) printf("error\t%s\tcode=%d\n", #name, code);
    KAFKA_ERROR_TABLE(PRINT_ERROR)
    return 0;
}
