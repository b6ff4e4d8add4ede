
#include "broker/server/metadata_compatibility.h"

#include "broker/server/server_internal.h"

bool metadata_supports_feature(struct wire_str name, int16_t level)
{
    struct feature range = feature_find(name);
    return level >= range.min && level <= range.max;
}

bool metadata_supports_features(const struct image *image, struct err_text *list)
{
    struct err_text found = {""};
    FOR_EACH_FEATURE(feature, image) {
        if (!metadata_supports_feature(wire_str(feature->name), feature->level)) {
            struct feature range = feature_find(wire_str(feature->name));
            char levels[24] = "0";
            if (range.max > 0) {
                snprintf(levels, sizeof levels, "%d to %d", range.min, range.max);
            }
            size_t used = strlen(found.text);
            snprintf(found.text + used, sizeof found.text - used, "%s%s=%d (supported: %s)",
                     used > 0 ? ", " : "", feature->name, feature->level, levels);
        }
    }
    if (list != NULL) {
        *list = found;
    }
    return found.text[0] == '\0';
}

bool metadata_require_features(struct broker *broker, const struct image *image, const char *source)
{
    struct err_text list;
    if (metadata_supports_features(image, &list)) {
        return true;
    }
    LOCAL_BYTES(commands);
    /* Appends the console command that moves an unsupported feature into its range. */
    FOR_EACH_FEATURE(feature, image) {
        if (metadata_supports_feature(wire_str(feature->name), feature->level)) {
            continue;
        }
        struct feature range = feature_find(wire_str(feature->name));
        bool too_low = feature->level < range.min;
        bytes_printf(&commands,
                     too_low ? "%s`barnabas cluster alter --upgrade-feature %s=%d`"
                             : "%s`barnabas cluster alter --downgrade-feature %s=%d`",
                     commands.size > 0 ? " and " : "", feature->name,
                     too_low ? range.min : range.max);
    }
    server_fail(
        broker, BROKER_EXIT_REFUSED,
        "%s has unsupported feature levels: %s. With Apache Kafka running, check the cluster "
        "with `barnabas cluster check --migration`, run %s, then start this node "
        "again%s. If Kafka rejects the change, copy the topics to a new cluster instead",
        source, list.text, (const char *)commands.data,
        broker->settings->voters.count == 1 && (broker->settings->roles & BROKER_ROLE_CONTROLLER)
            ? ""
            : " while the controllers are reachable");
    return false;
}

void metadata_reject_record(struct broker *broker, const char *source, const char *cause)
{
    server_fail(
        broker, BROKER_EXIT_REFUSED,
        "%s has an unsupported record: %s. Run this node with Apache Kafka and delete the resource "
        "that the record defines. Wait for a new metadata snapshot (lower "
        "metadata.log.max.snapshot.interval.ms to get one sooner), then start barnabasd again",
        source, cause);
}
