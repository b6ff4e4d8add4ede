/* Finds the records that do not decode like their neighbours, such as text among JSON. A consumer
 * that is stuck has often failed on one of them. It does no I/O.
 *
 * The caller counts the shapes of consecutive records of one partition, and then asks about each.
 */
#pragma once

#include "console/features/records/scan/query.h"

enum field_form {
    FORM_NULL,
    FORM_JSON, /* An object or an array. */
    FORM_TEXT,
    FORM_BINARY,
    /* The data names a schema, in one of the ways of record_decoder.h. */
    FORM_ID_PREFIX,
    FORM_GUID_PREFIX,
    FORM_SCHEMA_HEADER,
    FORM_COUNT
};

/* A zeroed shape is that of a transaction marker, which is neither counted nor marked. */
struct record_shape {
    bool is_record;
    enum field_form forms[MESSAGE_PART_COUNT];
    bool is_decoded[MESSAGE_PART_COUNT];
};

/* A zeroed struct is empty. */
struct record_census {
    int64_t records;
    int64_t forms[MESSAGE_PART_COUNT][FORM_COUNT];
    int64_t decoded[MESSAGE_PART_COUNT];
};

/* Returns true if the query reads the neighbours that a consumer would: one partition, from an
 * offset on, without a search. */
bool record_census_applies(const struct query *q);
struct record_shape record_census_classify(const struct message *m);
void record_census_add(struct record_census *c, struct record_shape shape);
/* Says how a counted record differs from the others, in static text such as "not JSON". Returns
 * NULL if it does not, or unless there are two others and 80 percent of the others agree. */
const char *record_census_judge(const struct record_census *c, struct record_shape shape);
