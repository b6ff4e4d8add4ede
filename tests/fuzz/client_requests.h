/* Turns a generated request into the one that a real client would send next, with the member id,
 * epochs, assignment, producer id and sessions from that client's earlier responses. */
#pragma once

#include "tests/broker/generated_requests.h"
#include "tests/fuzz/message_edits.h"
#include "tests/fuzz/step_mutator.h"

struct client_state {
    int32_t number; /* Selects the ids. Client 1 subscribes by pattern, and client 2 is a static
                       member. */
    struct past_response {
        struct wire_str group; /* Of the request, or "". */
        struct wire_value body;
    } responses[STEPS_MAX];
    int response_count;
    int32_t sequence;
    int32_t fetch_epoch;
    int32_t share_epoch;
};

/* Returns the request's group id, or "". */
struct wire_str client_requests_group(struct wire_value request);
/* Completes a request. `inner_edits` is the number of edits to make in embedded data, such as a
 * batch. */
void client_requests_complete(struct client_state *c, int16_t key, struct wire_value request,
                              struct message_editor *e, int32_t inner_edits);
/* Takes note of a response, which must outlive `c`. */
void client_requests_note(struct client_state *c, int16_t key, struct past_response response);
/* Gives a request for IncrementalAlterConfigs, AlterConfigs or CreateTopics a setting of the
 * input's choice. */
void client_requests_choose_setting(const struct broker_settings *settings,
                                    struct wire_value request, struct message_editor *e);
