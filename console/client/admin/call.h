/* What the functions of the typed client are made of. A feature that can be removed uses this
 * header in its client.c, for the private APIs that only it needs. The rules are those of admin.h.
 */
#pragma once

#include "console/client/admin/admin.h"

struct admin_call {
    const struct wire_message *schema;
    const void *body;
    /* The body is not copied, so that the caller can wipe its secrets. It must outlive the call. */
    bool borrows_body;
    struct cluster_target node; /* Default: any broker. */
    int16_t min_version;
    int16_t below_version; /* The first version that must not be used. Default: none. */
    /* Adjusts the copy of the body to the version that the broker accepts. May be NULL. */
    void (*adapt)(void *body, int16_t version);
    /* The path to the results of single resources, such as "topics.partitions". May be NULL. */
    const char *entries;
    /* Fills in the rest of a result that has `result_bytes`, from its response. May be NULL. */
    void (*read)(struct admin_result *result, struct arena *arena);
    size_t result_bytes;
    /* The broker refuses with THROTTLING_QUOTA_EXCEEDED while too many requests read its object
     * store. The request is then repeated within the timeout. */
    bool reads_store;
    const char *remedy; /* A static text for a broker that lacks the API. May be NULL. */
};

/* Returns a struct admin_result, or the larger struct that starts with it. */
void *admin_call_send(struct admin admin, struct admin_call call);
/* Sends a pointer to the request struct of `api`, such as skip_damage. Further arguments set the
 * other members of struct admin_call. */
#define ADMIN_CALL(admin, api, request, ...)                                                       \
    admin_call_send(admin, (struct admin_call){.schema = &wire_##api##_request,                    \
                                               .body = (const struct api##_request *){request},    \
                                               __VA_ARGS__})
/* The members of a struct admin_call whose result is a `struct type` that `function` fills in. */
#define ADMIN_READS(type, function) .read = (function), .result_bytes = sizeof(struct type)

/* Evaluates to the last element of a request's `topics`, after adding one unless its member `key`
 * is `topic`. The array must have grown only in this way. */
#define ADMIN_TOPIC(arena, topics, key, topic)                                                     \
    ({                                                                                             \
        if ((topics).count == 0 || !wire_str_is((topics).items[(topics).count - 1].key, topic)) {  \
            PUSH_ITEM(arena, topics)->key = wire_str(topic);                                       \
        }                                                                                          \
        &(topics).items[(topics).count - 1];                                                       \
    })
