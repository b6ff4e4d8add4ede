/* Keeps a request whose work grows with its input, or with the cluster, from holding the event loop
 * (see broker/env/scheduler.h). A small request is still answered in the turn that starts it.
 *
 * A request is marked as large when it needs a second turn. From then on it sees a fixed metadata
 * image, and its response is encoded on a worker. The response of such a handler may therefore
 * refer only to the request, its arena, request_image() and static data. */
#pragma once

#include "broker/api/api.h"
#include "broker/coordinator/runtime/coordinator.h"

/* Returns the committed image or, for a large request, the image as of its first turn. */
static inline const struct image *request_image(const struct request *request)
{
    return request->image != NULL ? request->image : request->api->image;
}

/* Marks the request as large. Pointers that it has into the image stay valid until it is freed. */
void request_mark_large(struct request *request);

/* Calls `step` until it returns false, in as many turns as that takes. A step does a few
 * microseconds of work. The last one responds or delays the request. If the connection closes
 * between two steps, request->cancel runs if it is set. */
void request_run_in_slices(struct request *request, bool (*step)(struct request *request));

/* Lets `fill` complete a response with default values, and sends it. If `item_count`, the number of
 * items that `fill` examines, is large, that happens on a worker. `fill` then receives a copy of
 * the request that has only a header, a body, an arena and request_image(). The API's authorization
 * checks must not change the response. */
void request_respond_from_image(struct request *request, size_t item_count,
                                void (*fill)(struct request *request, void *response));

/* Iterates over the topics of request_image() in name order, across turns. Zero it to start. */
struct topic_cursor {
    const char *from; /* The first name to visit, or NULL for all topics. */
    const struct image_topic *topics[32];
    int count;
    int next;
};

/* Returns NULL after the last topic. */
const struct image_topic *topic_cursor_next(struct topic_cursor *cursor,
                                            const struct request *request);

/* Appends a zeroed item to an array field that has grown only in this way, and returns it. Earlier
 * items may move. */
#define API_APPEND(request, field) PUSH_ITEM(&(request)->arena, field)

/* Encodes the response on a worker, and then sends it. */
void request_encode_on_worker(struct request *request, const void *response);
