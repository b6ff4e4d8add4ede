/* Reads a schema registry with Confluent's REST API, for views, shell commands and actions.
 *
 * These functions do no I/O. They compute what they can from the responses that have arrived, and
 * ask for the others. The caller repeats a call until no response is pending.
 *
 * Source: the behaviour of Karapace 6.2.0 and Apicurio 2.3.1; see mock_registry.py. */
#pragma once

#include "console/base/text_format.h"
#include "console/client/rest_client.h"
#include "console/features/schemas/registry.h"

enum { REGISTRY_LATEST = 0 };
#define REGISTRY_SUBJECTS_PATH "/subjects?limit=1000000"

struct registry_reader {
    /* Returns the response to a GET or, with a body, to a read-only POST. Returns NULL if it has
     * not arrived, and then requests it unless `is_passive` is set. */
    const struct rest_response *(*get)(struct registry_reader *r, const char *path, json_t *body);
    struct arena *arena; /* Holds all results except JSON values, which the responses own. */
    bool is_passive;
    bool is_pending;       /* A requested response has not arrived. */
    struct err_text error; /* The first failure, or "". */
};

/* These return an array of names or of numbers, in any order, or NULL. */
const json_t *registry_list_subjects(struct registry_reader *r);
const json_t *registry_list_versions(struct registry_reader *r, const char *subject,
                                     bool may_be_absent);
/* Returns the highest of `versions` below `limit`, or MODEL_NONE. */
int64_t registry_version_below(const json_t *versions, int64_t limit);

/* Reads the id and the type and, with `in_full`, the schema and its references. */
struct registry_version registry_read_version(struct registry_reader *r, const char *subject,
                                              int64_t version, bool in_full);
void registry_read_referrers(struct registry_reader *r, struct registry_version *v);
/* Sets v->level and v->level_scope. Returns the subject's own settings, or NULL. */
const json_t *registry_read_level(struct registry_reader *r, struct registry_version *v);
const char *registry_read_global_level(struct registry_reader *r);
/* Returns true if the level NONE of a subject means that it has no level, as on Apicurio. */
bool registry_none_means_global(struct registry_reader *r);

/* Reads the arguments FILE [TYPE] [NAME=SUBJECT:VERSION]... and the file. Returns a request's body,
 * which the caller owns, or NULL with an error in `text`. */
json_t *registry_parse_schema(const char *const words[], int count, struct err_text *text);
struct registry_check registry_check_schema(struct registry_reader *r, const char *subject,
                                            json_t *schema);
/* Returns a few sentences about a complete check, without its reasons. They are not sanitized. */
char *registry_format_verdict(const struct registry_check *c, char out[TEXT_MAX]);
