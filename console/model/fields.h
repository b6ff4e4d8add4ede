/* Describes every field of a snapshot in one table row (field_tables.c). The rows drive initial
 * values, model_copy(), recordings and redaction. tests/lint reports a field that has no row. */
#ifndef CONSOLE_MODEL_FIELDS_H
#define CONSOLE_MODEL_FIELDS_H

#include "console/model/model.h"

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
};

struct field_table {
    size_t size;
    void *initial;            /* Read it with fields_initial(). */
    const struct field *rows; /* In the order of a recording. The last is FIELD_END. */
    bool is_prepared;         /* fields_initial() has set the next two. */
    size_t row_count;
    uint64_t deep_rows; /* One bit for each row from FIELD_LOCAL on. */
};

extern struct field_table model_fields, broker_fields, broker_status_fields, integrity_fields,
    conflict_fields, damaged_range_fields, topic_fields, partition_fields, replica_fields,
    progress_fields, tiering_fields, group_fields, offset_fields, backlog_fields,
    client_list_fields, transaction_list_fields, security_entry_fields;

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
/* Stores an integer or a flag of f->size bytes. */
void field_set_number(const struct field *f, void *at, int64_t value);

#endif
