/* Checks whether this build supports a cluster's feature levels and metadata records. If it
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

/* Stops the node because of an unsupported metadata record. `cause` describes the record's type or
 * version. */
void metadata_reject_record(struct broker *broker, const char *source, const char *cause);
