/* Reads the responses of Kafka Connect's REST API. Any JSON is accepted as input. The results are
 * allocated in `arena`, and have their secrets masked. Source: KIP-465, 558, 769 and 875. */
#pragma once

#include "console/features/connect/connector_secrets.h"
#include "console/features/connect/facts.h"

#define CONNECT_LISTING_PATH "/connectors?expand=status&expand=info"

enum {
    CONNECT_MAX_CONNECTORS = 5000, /* Of one cluster, like the next two. */
    CONNECT_MAX_BYTES = 16 << 20,
    CONNECT_MAX_ROWS = 100000 /* Offsets or plug-ins. */
};

struct connect_listing {
    const char *cluster;
    json_t *body;          /* Of CONNECT_LISTING_PATH. It holds secrets. */
    const char *described; /* The connector whose config and whole traces to keep, or NULL. */
    json_t *types;         /* As in struct connector_secrets. */
};

/* Replaces the body. It keeps each connector's previous config, which a trace may still quote. */
void connect_update_listing(struct connect_listing *listing, json_t *body);
/* The result borrows from the listing. `name` may be NULL or unknown. */
struct connector_secrets connect_find_secrets(const struct connect_listing *listing,
                                              const char *name);
/* Sets out->connectors, in the order of the response. Returns NULL, or a static error message. */
const char *connect_parse_listing(struct arena *arena, const struct connect_listing *listing,
                                  struct model_connect *out);
/* Sets the status and the tasks of `c` from GET /connectors/NAME/status, which may be NULL. */
void connect_parse_status(struct arena *arena, const json_t *body,
                          const struct connector_secrets *secrets, bool keeps_frames,
                          struct model_connector *c);
/* Adds a plug-in's passwords to `types` if `body` is its list of settings or a validation's. */
void connect_parse_types(json_t *types, const char *plugin, const json_t *body);
/* Returns the topics in GET /connectors/NAME/topics as a new string with commas, or NULL. */
json_t *connect_parse_topics(const json_t *body, const char *name);
/* Sets the connector's topics from such a string, unless it is NULL, empty or too long. */
void connect_set_topics(struct arena *arena, struct model_connector *c, const char *list);
/* These set one list of `out`, or return false if the response is malformed or too long. */
bool connect_parse_offsets(struct arena *arena, const json_t *body, struct model_connect *out);
bool connect_parse_plugins(struct arena *arena, const char *cluster, const json_t *body,
                           struct model_connect *out);
