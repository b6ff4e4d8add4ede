/* The feature levels that Barnabas supports (KIP-584, KIP-1022). To add one, see
 * .github/EXTENDING.md. Source: MetadataVersion and Feature in Kafka 4.4.0. */
#pragma once

#include "common/wire/wire.h"

/* clang-format off */
/* X(level, major, minor, step, changes_records) defines METADATA_VERSION_major_minor_step. A
 * cluster cannot be downgraded from a level that changes records (Kafka's didMetadataChange). */
#define METADATA_VERSIONS(X) \
    X(17, 3, 7, IV2, true) /* log directory ids (KIP-858) */ \
    X(18, 3, 7, IV3, false) \
    X(19, 3, 7, IV4, false) \
    X(20, 3, 8, IV0, false) \
    X(21, 3, 9, IV0, false) \
    X(22, 4, 0, IV0, false) \
    X(23, 4, 0, IV1, true) /* eligible leader replicas (KIP-966) */ \
    X(24, 4, 0, IV2, false) \
    X(25, 4, 0, IV3, false) \
    X(26, 4, 1, IV0, false) \
    X(27, 4, 1, IV1, false) \
    X(28, 4, 2, IV0, false) \
    X(29, 4, 2, IV1, false) \
    X(30, 4, 3, IV0, true) /* cordoned log directories (KIP-1066) */ \
    X(31, 4, 4, IV0, false) \
    X(32, 4, 4, IV1, true) /* CIDR ranges as ACL hosts */ \
    X(33, 4, 4, IV2, true) /* the unregistration of controllers */

/* X(ID, name, levels...) defines ID_MAX. Level 0 means disabled, and has no row. */
#define OTHER_FEATURES(X) \
    X(ELR_VERSION, "eligible.leader.replicas.version", FEATURE_LEVEL(1, 4_1_IV0, 4_0_IV1)) \
    X(KRAFT_VERSION, "kraft.version",                  FEATURE_LEVEL(1, 3_9_IV0, ANY)) \
    X(GROUP_VERSION, "group.version",                  FEATURE_LEVEL(1, 4_0_IV0, ANY)) \
    X(TRANSACTION_VERSION, "transaction.version",      FEATURE_LEVEL(1, 4_0_IV2, ANY), \
                                                       FEATURE_LEVEL(2, 4_0_IV2, ANY)) \
    X(SHARE_VERSION, "share.version",                  FEATURE_LEVEL(1, 4_2_IV0, ANY), \
                                                       FEATURE_LEVEL(2, 4_4_IV0, ANY)) \
    X(STREAMS_VERSION, "streams.version",              FEATURE_LEVEL(1, 4_2_IV1, ANY))

#define FEATURE_LEVEL(level, default_from, needs) \
    [level] = {METADATA_VERSION_##default_from, METADATA_VERSION_##needs, NULL, false}
/* clang-format on */

struct feature_level {
    int16_t default_from; /* The metadata.version from which a new cluster gets this level. */
    int16_t needs;        /* The lowest metadata.version that allows this level, or 0. */
    const char *name;     /* Only a metadata.version has a name, such as "4.4-IV2". */
    bool changes_records;
};

struct feature {
    const char *name;
    int16_t min, max;
    const struct feature_level *levels; /* Indexed by the level, up to `max`. */
};

#define X(level, major, minor, step, changes) METADATA_VERSION_##major##_##minor##_##step = (level),
enum { METADATA_VERSION_ANY, METADATA_VERSIONS(X) METADATA_VERSION_END };
#undef X
enum { METADATA_VERSION_MAX = METADATA_VERSION_END - 1 };
#define X(id, name, ...) id##_MAX = ARRAY_LENGTH(((struct feature_level[]){__VA_ARGS__})) - 1,
enum { OTHER_FEATURES(X) };
#undef X

/* Returns the static table of features, of which metadata.version is the first. */
const struct feature *feature_table(size_t *count);
/* Returns a feature. An unknown one has no name and no `levels`, and supports only level 0. */
struct feature feature_find(struct wire_str name);
/* Returns the level of a new cluster with this metadata.version. */
int16_t feature_default_level(const struct feature *feature, int metadata_version);
/* Returns a static name such as "4.4-IV2", or NULL for an unsupported level. */
const char *feature_metadata_version_name(int level);
