#include "broker/coordinator/share/state_messages.h"

#include "common/wire/messages/read_share_group_state.h"
#include "common/wire/messages/share_snapshot_value.h"
#include "common/wire/messages/share_update_value.h"
#include "common/wire/messages/write_share_group_state.h"

/* Each schema declares its own struct for a state batch. */
#define ASSERT_BATCH_LAYOUT(name)                                                                  \
    _Static_assert(sizeof(struct name) == sizeof(struct share_state_batch) &&                      \
                       offsetof(struct name, delivery_count) ==                                    \
                           offsetof(struct share_state_batch, delivery_count),                     \
                   #name " differs from struct share_state_batch")
ASSERT_BATCH_LAYOUT(read_share_group_state_response_state_batch);
ASSERT_BATCH_LAYOUT(write_share_group_state_request_state_batch);
ASSERT_BATCH_LAYOUT(share_snapshot_value_state_batch);
ASSERT_BATCH_LAYOUT(share_update_value_state_batch);

struct batch_array {
    const struct share_state_batch *items;
    int32_t count;
};

#define NUMBER(name, member)                                                                       \
    {                                                                                              \
        name, offsetof(struct share_state, member), sizeof(((struct share_state *)NULL)->member)   \
    }
static const struct {
    const char *name;
    size_t offset;
    size_t size;
} numbers[] = {
    NUMBER("partition", partition),
    NUMBER("state_epoch", state_epoch),
    NUMBER("leader_epoch", leader_epoch),
    NUMBER("start_offset", start_offset),
    NUMBER("delivery_complete_count", delivery_complete_count),
    NUMBER("is_reset", is_reset),
    NUMBER("owner_id", owner_id),
    NUMBER("error_code", error),
};

void state_message_read(struct wire_value message, struct share_state *state)
{
    for (size_t i = 0; i < ARRAY_LENGTH(numbers); i++) {
        const void *from = wire_value_field(message, numbers[i].name).at;
        if (from != NULL) {
            memcpy((char *)state + numbers[i].offset, from, numbers[i].size);
        }
    }
    const void *from = wire_value_field(message, "state_batches").at;
    if (from != NULL) {
        struct batch_array batches;
        memcpy(&batches, from, sizeof batches);
        state->batches = batches.items;
        state->batch_count = batches.count;
    }
}

void state_message_write(struct wire_value message, const struct share_state *state)
{
    for (size_t i = 0; i < ARRAY_LENGTH(numbers); i++) {
        void *to = wire_value_field(message, numbers[i].name).at;
        if (to != NULL) {
            memcpy(to, (const char *)state + numbers[i].offset, numbers[i].size);
        }
    }
    void *to = wire_value_field(message, "state_batches").at;
    if (to != NULL) {
        struct batch_array batches = {state->batches, state->batch_count};
        memcpy(to, &batches, sizeof batches);
    }
    struct wire_str *text = wire_value_field(message, "error_message").at;
    if (text != NULL) {
        *text = wire_str(state->error_message);
    }
}

struct wire_value state_message_topics(const struct wire_message *schema, int16_t version,
                                       const void *body)
{
    struct wire_value message = wire_value_view(schema, version, body);
    struct wire_value topics = wire_value_field(message, "topics");
    return topics.at != NULL ? topics : wire_value_field(message, "results");
}

struct uuid *state_message_topic_id(struct wire_value topic)
{
    return wire_value_field(topic, "topic_id").at;
}

struct wire_value state_message_partitions(struct wire_value topic)
{
    return wire_value_field(topic, "partitions");
}

struct wire_str *state_message_group_id(const struct wire_message *schema, const void *body)
{
    return wire_value_field(wire_value_view(schema, 0, body), "group_id").at;
}
