/* Reads the responses of Kafka Connect's REST API. Any JSON is accepted as input. The results are
 * allocated in `arena`, and have their secrets masked. Source: KIP-465, 558, 769 and 875. */
#pragma once

#include <jansson.h>

#include "console/model/connect.h"

enum {
    CONNECT_MAX_CONNECTORS = 5000, /* Of one cluster, like the next two. */
    CONNECT_MAX_BYTES = 16 << 20,
    CONNECT_MAX_ROWS = 100000 /* Offsets or plug-ins. */
};

struct connect_listing {
    const char *cluster;
    json_t *body;          /* Of GET /connectors?expand=status&expand=info. It holds secrets. */
    const char *described; /* The connector whose config and whole traces to keep, or NULL. */
    /* Maps a plug-in's class to its connect_parse_passwords(). The parser adds the classes that it
     * needs as null. Until they all have an array, it omits a connector's traces and config. */
    json_t *passwords;
};

/* Sets out->connectors, in the order of the response. Returns NULL, or a static error message. */
const char *connect_parse_listing(struct arena *arena, const struct connect_listing *listing,
                                  struct model_connect *out);
/* Writes the innermost exception of a masked Java stack trace as one line, and returns `out`. */
char *connect_root_cause(const char *trace, char out[TEXT_MAX]);
/* Masks an error, which may quote the config of the described connector. */
const char *connect_mask_error(struct arena *arena, const struct connect_listing *listing,
                               const char *error);
/* If the setting `key` selects a plug-in, writes its class and the prefix of its own settings. */
bool connect_find_plugin(const json_t *config, const char *key, char plugin[TEXT_MAX],
                         char prefix[TEXT_MAX]);
/* Returns a new array of the settings of the type PASSWORD in GET /connector-plugins/P/config. */
json_t *connect_parse_passwords(const json_t *body);
/* Returns the topics in GET /connectors/NAME/topics as a new string with commas, or NULL. */
json_t *connect_parse_topics(const json_t *body, const char *name);
/* Sets the connector's topics from such a string, unless there are too many. */
void connect_set_topics(struct arena *arena, struct model_connector *c, const char *list);
/* These set one list of `out`, or return false if the response is malformed or has too many rows.
 */
bool connect_parse_offsets(struct arena *arena, const json_t *body, struct model_connect *out);
bool connect_parse_plugins(struct arena *arena, const char *cluster, const json_t *body,
                           struct model_connect *out);
