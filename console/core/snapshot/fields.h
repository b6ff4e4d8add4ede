/* Describes every field of a snapshot in one table row (see field_row.h and fields/rows.h). The
 * rows drive initial values, model_copy(), recordings, redaction, columns, CSV, JSON and
 * the JSON reference. */
#pragma once

#include "common/base/prelude.h"

enum field_kind {
    FIELD_END,
    FIELD_FLAG,
    FIELD_NUMBER,   /* Any integer, or a sentinel such as MODEL_UNKNOWN. */
    FIELD_BOUNDED,  /* An enum or an integer from 0 to `max`. */
    FIELD_QUANTITY, /* From 0 to FIELD_MAX_QUANTITY, or a sentinel. */
    FIELD_TIME,     /* Unix time in ms, or 0. It is recorded as an age. */
    FIELD_TIME_OR_SENTINEL,
    FIELD_SAMPLE_TIME, /* A time that a partition, replica or offset shares with its neighbours. */
    FIELD_BYTES,       /* A value without pointers of its own, such as a UUID. */
    FIELD_FACTS,       /* The room for the members of features (facts.h). */
    FIELD_DERIVED,     /* Only for output: the row has no storage of its own. */
    /* A copy needs more than the bytes of the kinds below. */
    FIELD_LOCAL,    /* Belongs to one snapshot. A copy has the initial value. */
    FIELD_TEXT,     /* A string, or NULL. */
    FIELD_NAME,     /* A string that starts as "", and is never NULL in a recording. */
    FIELD_STRUCT,   /* An embedded struct. */
    FIELD_OPTIONAL, /* A pointer to one struct, or NULL. */
    FIELD_LIST      /* A pointer to at most `max` structs, if that is set, and an int count. */
};

/* With this limit, sums of the times and rates of an untrusted recording cannot overflow. */
#define FIELD_MAX_QUANTITY (INT64_C(1) << 52)

/* How --redact treats a recorded string. */
enum field_redaction {
    REDACT_TEXT, /* It is replaced by "(redacted)". This is the default. */
    REDACT_NAME, /* It is replaced by `prefix` and a hash. */
    REDACT_TOPIC,
    REDACT_NOTHING
};

/* How a value appears in a cell and in JSON. */
enum field_unit {
    UNIT_TEXT,
    UNIT_TEXT_OR_NONE, /* NULL means that there is none, not that it is unknown. */
    UNIT_PRINCIPAL,    /* A cell omits "User:". */
    UNIT_UUID,
    UNIT_DECIMAL, /* A text that JSON has as a number. */
    UNIT_FLAG,    /* The units above are texts. */
    UNIT_COUNT,
    UNIT_ID,     /* A cell has no separators. */
    UNIT_BROKER, /* An id, of which MODEL_NO_BROKER is unknown. */
    UNIT_BYTES,
    UNIT_BYTE_RATE,       /* Per second. */
    UNIT_RECORD_RATE,     /* Thousandths of a record per second, in JSON too. */
    UNIT_MILLI,           /* Thousandths, which JSON has as a fraction. */
    UNIT_MILLI_BYTE_RATE, /* Likewise. A cell dims zero. */
    UNIT_MICROSECONDS,
    UNIT_DURATION,  /* In ms. */
    UNIT_ESTIMATE,  /* An estimated duration. */
    UNIT_TIME,      /* Unix time in ms. */
    UNIT_TIME_OR_0, /* JSON has null for 0. */
    UNIT_VALUES,    /* An array of struct field_entry. */
    UNIT_MAP,       /* The same, with names. */
    UNIT_LIST,      /* Structs of the table `of`. A cell has their count. */
    UNIT_OBJECT,    /* One such struct. */
    UNIT_SECTION    /* The same, but only the rows whose keys are "THIS_KEY.name". */
};

enum { FIELD_MAX_ROWS = 64, FIELD_FACTS_ALIGNMENT = 8 };

struct field_source; /* See field_value.h. */

struct field {
    /* Identifies the field within its struct in a recording, or 0 if it is not recorded. Never
     * reuse a tag or change its row's kind or initial value. Tags up to 31 take one byte. */
    uint16_t tag;
    uint16_t offset;
    uint16_t size;   /* In bytes, of one element if the field is an array. */
    uint16_t length; /* 1 unless the field is an array. Only numbers and structs record arrays. */
    enum field_kind kind;
    int64_t initial;
    int64_t max;
    enum field_redaction redaction;
    const char *prefix;
    struct field_table *of; /* The fields of a STRUCT, OPTIONAL or LIST. */
    uint16_t count_offset;
    /* The series that fills the member (poller/responses/numbers.h), or NULL. */
    const char *metric;

    const char
        *key; /* Names the field in JSON and in views, or is NULL. A JSON key never changes. */
    enum field_unit unit;
    const char *heading;     /* Of its column, or NULL. */
    const char *description; /* For --help=json. JSON has the field only if this is set. */
    struct field_value (*get)(const struct field_source *at); /* If NULL, the member is read. */
    bool is_exact_in_json; /* Its key has null in place of a lower bound. */
    const char *after;     /* For a feature's row, the key of the object's row before it. */
};

struct field_table {
    size_t size;
    void *initial;                              /* Read it with fields_initial(). */
    const struct field *rows;                   /* In the order of JSON. The last is FIELD_END. */
    bool is_stored;                             /* It has all members of its struct. */
    bool is_prepared;                           /* fields_initial() has set the rest. */
    const struct field *by_tag[FIELD_MAX_ROWS]; /* NULL for an unused tag. */
    int max_tag;
    const struct field *deep_rows[FIELD_MAX_ROWS]; /* Those of the kinds from FIELD_LOCAL on. */
    int deep_row_count;
    size_t offset_in_object; /* Of a feature's members; see facts.h. */
    size_t used_room_bytes;  /* Of the row of the kind FIELD_FACTS. */
};

extern struct field_table backlog_fields, model_broker_fields, broker_status_fields,
    certificate_fields, client_failure_fields, client_fields, client_list_fields,
    client_partition_fields, conflict_fields, damaged_range_fields, dir_fields, dir_replica_fields,
    event_fields, failure_fields, feature_fields, goal_fields, group_fields, healing_fields,
    integrity_fields, member_fields, model_fields, offset_fields, partition_fields, progress_fields,
    quorum_fields, rate_fields, reassignment_fields, replica_fields, security_entry_fields,
    setting_fields, setting_list_fields, subtopology_fields, task_fields, tiering_fields,
    topic_fields, topology_topic_fields, transaction_fields, transaction_list_fields,
    transaction_partition_fields, voter_fields, set_aside_entry_fields;

/* Returns a shared struct in which every field has its initial value. Event-loop thread only. */
const void *fields_initial(struct field_table *t);
/* Allocates `count` structs with initial values. */
void *fields_new(struct arena *arena, struct field_table *t, int count);
/* Replaces every pointer in `object` with one to a deep copy in `arena`. */
void fields_copy(struct arena *arena, struct field_table *t, void *object);

/* Returns the structs of a STRUCT, OPTIONAL or LIST field of `object`, and their number. */
char *field_items(const struct field *f, void *object, int *count);
/* Sets an OPTIONAL or LIST field. */
void field_set_items(const struct field *f, void *object, void *items, int count);
/* These load and store an integer or a flag of f->size bytes. */
static inline int64_t field_get_number(const struct field *f, const void *at)
{
    return f->size == sizeof(int64_t)   ? *(const int64_t *)at
           : f->size == sizeof(int32_t) ? *(const int32_t *)at
           : f->size == sizeof(int16_t) ? *(const int16_t *)at
                                        : *(const uint8_t *)at;
}
void field_set_number(const struct field *f, void *at, int64_t value);

extern struct field_table account_fields, load_fields, link_fields, link_report_fields;
