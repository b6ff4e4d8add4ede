/* What the console shows of a schema registry. None of it is part of a snapshot or a recording. */
#pragma once

#include "console/core/snapshot/field_value.h"
#include "console/core/snapshot/fields.h"

/* One version of a subject. A value that has not been read is NULL or MODEL_UNKNOWN. */
struct registry_version {
    const char *subject;
    int64_t version;
    int64_t id;
    const char *type;
    const char *schema;
    const char *level;       /* The compatibility level that applies to the subject. */
    const char *level_scope; /* "subject" or "global". */
    struct field_value references;
    struct field_value referenced_by;
    struct field_value rules; /* Of its data contract. */
};

struct registry_diff_line {
    int64_t old_line; /* Counts from 1. MODEL_NONE if that version lacks the line. */
    int64_t new_line;
    const char *text;
};

/* The registry's verdict on a local schema. */
struct registry_check {
    struct registry_version own; /* Its version and id are MODEL_NONE unless it is registered. */
    int64_t latest;              /* MODEL_NONE if the subject does not exist. */
    bool is_compatible;
    struct field_value reasons;
};

extern struct field_table registry_subject_fields, registry_version_fields, registry_diff_fields,
    registry_check_fields;
