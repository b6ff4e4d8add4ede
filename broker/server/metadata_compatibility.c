
#include "broker/server/metadata_compatibility.h"

#include "broker/metadata/release_level.h"
#include "broker/metadata/stored_tables.h"
#include "broker/server/server_internal.h"

/* An unknown feature is supported at level 0 only, which means disabled (KIP-584). */
static struct controller_feature supported_range(struct wire_str name)
{
    size_t count = 0;
    const struct controller_feature *features = controller_default_features(&count);
    int at = FIND_INDEX(i, count, wire_str_is(name, features[i].name));
    return at >= 0 ? features[at] : (struct controller_feature){0};
}

bool metadata_supports_feature(struct wire_str name, int16_t level)
{
    struct controller_feature range = supported_range(name);
    return level >= range.min && level <= range.max;
}

bool metadata_supports_features(const struct image *image, struct err_text *list)
{
    struct err_text found = {""};
    FOR_EACH_FEATURE(feature, image) {
        if (!metadata_supports_feature(wire_str(feature->name), feature->level)) {
            struct controller_feature range = supported_range(wire_str(feature->name));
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
        struct controller_feature range = supported_range(wire_str(feature->name));
        bool too_low = feature->level < range.min;
        bytes_printf(&commands, "%s`barnabas cluster %s-feature %s=%d`",
                     commands.size > 0 ? " and " : "", too_low ? "upgrade" : "downgrade",
                     feature->name, too_low ? range.min : range.max);
    }
    server_fail(
        broker, BROKER_EXIT_REFUSED,
        "%s has unsupported feature levels: %s. With Apache Kafka running, check the cluster "
        "with `barnabas cluster check-migration`, run %s, then start this node "
        "again%s. If Kafka rejects the change, copy the topics to a new cluster instead",
        source, list.text, (const char *)commands.data,
        broker->settings->voters.count == 1 && (broker->settings->roles & BROKER_ROLE_CONTROLLER)
            ? ""
            : " while the controllers are reachable");
    return false;
}

struct obsolete_node {
    int32_t id;
    const char *release; /* NULL if there is no such node */
};

static struct obsolete_node check_broker(const struct image *image, int32_t id)
{
    const struct image_broker *node = image_broker(image, id);
    return (struct obsolete_node){
        id,
        node != NULL ? release_level_name_if_obsolete(node->features, node->feature_count) : NULL};
}

static struct obsolete_node check_controller(const struct image *image, int32_t id)
{
    const struct image_controller *node = image_controller(image, id);
    return (struct obsolete_node){
        id,
        node != NULL ? release_level_name_if_obsolete(node->features, node->feature_count) : NULL};
}

/* Only voters count among the controllers, because a removed one keeps its registration. */
static struct obsolete_node find_obsolete_node(const struct image *image,
                                               const struct quorum *quorum)
{
    struct obsolete_node found = {-1, NULL};
    const struct quorum_voter_set *set = quorum_voters(quorum);
    FOR_EACH_BROKER(node, image) {
        found = found.release != NULL ? found : check_broker(image, node->id);
    }
    for (int32_t i = 0; found.release == NULL && i < set->count; i++) {
        found = check_controller(image, set->voters[i].id);
    }
    return found;
}

bool metadata_require_upgraded_directory(struct broker *broker, const struct image *registrations,
                                         const char *source)
{
    struct obsolete_node own = (broker->settings->roles & BROKER_ROLE_BROKER)
                                   ? check_broker(registrations, broker->node_id)
                                   : check_controller(registrations, broker->node_id);
    if (own.release != NULL) {
        server_fail(broker, BROKER_EXIT_REFUSED,
                    "%s shows that this node last ran Barnabas %s. Nothing was "
                    "changed; " RELEASE_UPGRADE_REMEDY,
                    source, own.release);
    }
    return own.release == NULL;
}

bool metadata_require_upgraded_cluster(struct broker *broker)
{
    struct obsolete_node node = find_obsolete_node(broker->image, broker->quorum);
    if (node.release == NULL ||
        stored_table_has(broker->image, STORED_CLUSTER, STORED_KEY_VERSIONED)) {
        return true;
    }
    server_fail(broker, BROKER_EXIT_REFUSED,
                "node %d is registered with Barnabas %s, which cannot share a cluster with this "
                "release; " RELEASE_UPGRADE_REMEDY
                ", or unregister it. Until then, run no later release than 0.11.0 on this node",
                node.id, node.release);
    return false;
}

void metadata_report_obsolete_node(struct broker *broker, const struct image *before)
{
    struct obsolete_node node = find_obsolete_node(broker->image, broker->quorum);
    if (node.release != NULL && find_obsolete_node(before, broker->quorum).release == NULL) {
        env_error(broker->env,
                  "node %d has joined with Barnabas %s, which misreads the metadata of this "
                  "cluster. Stop that node, and " RELEASE_UPGRADE_REMEDY,
                  node.id, node.release);
    }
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
