/* Checks whether this build supports a cluster's feature levels, metadata records and nodes. If it
 * does not, the node exits with code 3 and a message that explains what to do. The `source`
 * parameters say in that message where the metadata came from, for example "the cluster". */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/wire.h"

struct broker;
struct image;

bool metadata_supports_feature(struct wire_str name, int16_t level);
/* Returns true if every finalized feature of `image` is supported. Otherwise `list` (may be NULL)
 * names the others with their levels and the supported ranges. */
bool metadata_supports_features(const struct image *image, struct err_text *list);

/* Returns true if the features of `image` are supported, and stops the node otherwise. */
bool metadata_require_features(struct broker *broker, const struct image *image,
                               const char *source);
/* These refuse the nodes and the stored rows of releases before RELEASE_OLDEST. Each returns true,
 * or stops the node and returns false.
 *
 * The first takes the registrations and the rows in the local metadata log. Only the node's own
 * registration counts, because the others may have been upgraded since it stopped. */
bool metadata_require_upgraded_directory(struct broker *broker, const struct image *registrations,
                                         const struct image *rows, const char *source);
/* The node must have caught up. A cluster that has passed once (STORED_KEY_OLDEST_RELEASE) always
 * passes, so that an old node which joins it cannot stop the others. */
bool metadata_require_upgraded_cluster(struct broker *broker);
/* Logs an error if such a node has registered since the image `before`. */
void metadata_report_obsolete_node(struct broker *broker, const struct image *before);

/* Stops the node because of an unsupported metadata record. `cause` describes the record's type or
 * version. */
void metadata_reject_record(struct broker *broker, const char *source, const char *cause);
