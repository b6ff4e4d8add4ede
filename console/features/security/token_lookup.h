/* What the actions on delegation tokens share. They read their token by a query, because the APIs
 * identify a token by its HMAC, which snapshots lack. */
#pragma once

#include "common/wire/wire.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"
#include "console/features/security/facts.h"

struct action;
struct action_plan;
struct action_query;
struct action_spec;

/* The spec->data of a token action begins with this struct. */
struct token_target {
    const char *id; /* NULL until a token that is being created has one. */
};

/* The spec->queried of a token action. */
struct token_lookup {
    const char *id;
    bool is_found;
    struct model_token token;
    struct wire_bytes hmac;
    int64_t limit_ms; /* The cluster's longest lifetime or period, if the kind has read it. */
};

/* Operations of struct action_ops. The first reads TOKEN_ID. */
enum err token_lookup_set_id(struct action_spec *spec, const char *word, struct err_text *text);
void token_lookup_query(struct action_query *q, const struct action_spec *spec,
                        const struct model *m);
const char *token_lookup_advice(enum kafka_error code);

/* Follows token_lookup_query(), and reads limit_ms from a broker's setting. It stays MODEL_UNKNOWN
 * if the user may not read that. */
void token_lookup_query_limit(struct action_query *q, const struct model *m, const char *key);
/* Begins a plan with one row that changes the queried token to `to`, which is NULL for a removal.
 * Returns the token, or NULL with an error in `text`. */
const struct model_token *token_lookup_plan(struct action_plan *plan,
                                            const struct action_spec *spec, const struct model *m,
                                            const char *verb, const char *to,
                                            struct err_text *text);
/* Adds a duration to the plan: `wanted_ms`, or the cluster's limit if that is shorter or
 * `wanted_ms` is -1. */
void token_lookup_add_duration(struct action_plan *plan, const struct action_spec *spec,
                               const char *label, int64_t wanted_ms);
/* Describes the queried token in `now`. Returns it, or NULL if it does not exist. */
const struct model_token *token_lookup_describe(const struct action *a, char now[TEXT_MAX]);
/* Parses a positive duration, or returns ERR_INVALID. */
enum err token_lookup_parse_duration(const char *word, int64_t *out_ms, struct err_text *text);
