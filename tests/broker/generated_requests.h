/* Generates a request for any API from its schema, and sends it to a broker that has topics, groups
 * and transactions. A field's name selects a value that refers to those objects, so most requests
 * succeed. A new API needs code here only if its success depends on a field with a new name. */
#pragma once

#include "common/wire/codec_table.h"
#include "tests/broker/single_broker_fixture.h"

enum route { ROUTE_BROKER, ROUTE_CONTROLLER, ROUTE_ENVELOPE, ROUTES };

/* A combined node with `size` topics, groups of each kind, transactional ids, ACLs, quotas and
 * users. Object 0 of each kind has `first_size` partitions, members or offsets, and the others
 * have one. */
struct populated_broker {
    struct one_broker *node;
    int32_t size;
    int32_t first_size;
    bool is_populated;
    struct raw_conn *conns[ROUTES];
    struct arena arena;
    struct uuid *topic_ids;
    struct wire_str *member_ids; /* The members of classic group 0, starting with its leader. */
    int64_t *producer_ids;
    int32_t member_epoch;  /* The epoch of member 0 of consumer group 0. */
    struct err_text fault; /* The first logged encoding failure or internal error, or "". */
};

/* A second ordinary value of a field, which selects other code in the handler. */
struct alternative {
    const char *field;
    int64_t value;
};

enum variation {
    VARY_NOTHING,
    VARY_DEFAULTS, /* Every field has the default of its schema. */
    VARY_BOUNDARY, /* The field has boundary value number `count`. */
    /* An array has `count` elements, or a string has `count` comma-separated items. */
    VARY_EXISTING, /* They name distinct objects that exist. */
    VARY_UNKNOWN,  /* They name distinct objects that do not exist. */
    VARY_REPEATED  /* They all name object 0. */
};

struct recipe {
    int16_t key;
    int16_t version;
    enum route route;
    enum variation variation;
    const struct wire_field *field; /* The field that varies. Other arrays have one element. */
    int32_t count;
    const struct alternative *alternative; /* May be NULL. */
};

enum { REQUEST_FIELDS_MAX = 96 };

struct request_fields {
    int count;
    const struct wire_field *fields[REQUEST_FIELDS_MAX];
    char paths[REQUEST_FIELDS_MAX][96]; /* For example, "topics.partitions". */
};

/* Lists the fields that this version of the request has, at all depths. */
void request_fields_list(int16_t key, int16_t version, struct request_fields *out);
/* Returns the field with this path, which must exist. */
const struct wire_field *request_field(int16_t key, int16_t version, const char *path);
/* Returns alternative number `index` among those that apply to these fields, or NULL. */
const struct alternative *request_alternative(const struct request_fields *fields, int index);
/* Returns the request, or NULL if the field has no boundary value with the recipe's number. */
void *request_generate(const struct populated_broker *b, const struct recipe *recipe,
                       struct arena *arena);
/* Stores a value in a numeric or boolean field. */
void request_set_number(const struct wire_field *field, void *at, int64_t value);
bool route_serves(enum route route, const struct api_row *row);

/* These two set first_size to `size`. */
struct populated_broker *populated_broker_new(int32_t size);
/* `overrides` is a NULL-terminated list of "KEY=VALUE" settings. */
struct populated_broker *populated_broker_new_with(int32_t size, const char *const *overrides);
/* Returns a broker on which object 0 has the same small size, however many objects there are. */
struct populated_broker *populated_broker_new_with_small_objects(int32_t size);
/* Kills the broker and starts it again. */
void populated_broker_restart(struct populated_broker *b);
void populated_broker_free(struct populated_broker *b);
/* Adds ACLs that deny every operation to the client that uses this route. */
void populated_broker_deny_all(struct populated_broker *b, enum route route);
/* Sends a request and returns its response. Returns NULL if the broker closes the connection,
 * rejects the Envelope, or does not respond within `wait_ms`. Fails the test if the response does
 * not decode. */
void *populated_broker_call(struct populated_broker *b, const struct recipe *recipe,
                            const void *request, int64_t wait_ms, struct arena *arena);
