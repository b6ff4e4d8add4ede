#include "console/features/records/formats/message_packing.h"

/* The bytes of the key, the value and the headers follow, in the order of these members. */
struct packed_head {
    int64_t offset;
    int64_t timestamp_ms;
    int32_t partition;
    int16_t codec;
    int16_t status;
    int32_t sizes[MESSAGE_PART_COUNT][3]; /* Of the bytes, the JSON and the type. */
    int64_t header_count;
};

static void put_content(struct wire_out *out, struct wire_bytes data)
{
    if (data.size > 0) {
        wire_put_raw(out, data.data, (size_t)data.size);
    }
}

static void put_field(struct wire_out *out, const struct message_field *field)
{
    put_content(out, field->raw);
    put_content(out, field->decoded);
    put_content(out, field->type);
}

void message_pack(const struct message *m, struct wire_out *out)
{
    struct packed_head head = {
        .offset = m->offset,
        .timestamp_ms = m->timestamp_ms,
        .partition = m->partition,
        .codec = (int16_t)m->codec,
        .status = (int16_t)m->status,
        .sizes = {{m->key.raw.size, m->key.decoded.size, m->key.type.size},
                  {m->value.raw.size, m->value.decoded.size, m->value.type.size}},
        .header_count = m->header_count};
    wire_put_raw(out, &head, sizeof head);
    put_field(out, &m->key);
    put_field(out, &m->value);
    FOR_EACH(header, m->headers, m->header_count) {
        wire_put_i32(out, header->key.size);
        put_content(out, message_header_name(header));
        wire_put_i32(out, header->value.size);
        put_content(out, header->value);
    }
}

static struct wire_bytes get_content(struct wire_in *in, int32_t size)
{
    return (struct wire_bytes){size < 0 ? nullptr : wire_get_raw(in, (size_t)size), size};
}

static void get_field(struct wire_in *in, const int32_t sizes[3], struct message_field *field)
{
    field->raw = get_content(in, sizes[0]);
    field->decoded = get_content(in, sizes[1]);
    field->type = get_content(in, sizes[2]);
}

struct message message_unpack(const uint8_t *data, size_t size, struct arena *arena)
{
    struct packed_head head;
    ASSERT(size >= sizeof head);
    memcpy(&head, data, sizeof head);
    struct wire_in in = wire_in_of(data + sizeof head, size - sizeof head);
    struct message m = {.offset = head.offset,
                        .timestamp_ms = head.timestamp_ms,
                        .partition = head.partition,
                        .codec = (enum batch_codec)head.codec,
                        .status = (enum message_status)head.status,
                        .header_count = (int32_t)head.header_count};
    get_field(&in, head.sizes[MESSAGE_KEY], &m.key);
    get_field(&in, head.sizes[MESSAGE_VALUE], &m.value);
    if (m.header_count > 0) {
        m.headers = arena_array(arena, (size_t)m.header_count, sizeof *m.headers);
    }
    FOR_EACH_MUTABLE(header, m.headers, m.header_count) {
        struct wire_bytes name = get_content(&in, wire_get_i32(&in));
        header->key = (struct wire_str){(const char *)name.data, name.size};
        header->value = get_content(&in, wire_get_i32(&in));
    }
    ASSERT(in.error == ERR_NONE && wire_in_left(&in) == 0);
    return m;
}
