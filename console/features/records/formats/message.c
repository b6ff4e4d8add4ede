#include "console/features/records/formats/message.h"

static size_t size_of(struct wire_bytes bytes)
{
    return bytes.size > 0 ? (size_t)bytes.size : 0;
}

int64_t message_payload_bytes(const struct message *m)
{
    size_t size = size_of(m->key.raw) + size_of(m->value.raw);
    for (int32_t i = 0; i < m->header_count; i++) {
        size += (size_t)m->headers[i].key.size + size_of(m->headers[i].value);
    }
    return (int64_t)size;
}

size_t message_bytes(const struct message *m)
{
    return sizeof *m + (size_t)message_payload_bytes(m) +
           (size_t)m->header_count * sizeof *m->headers + size_of(m->key.decoded) +
           size_of(m->value.decoded) + size_of(m->key.type) + size_of(m->value.type) +
           size_of(m->projection);
}

static struct wire_bytes copy_to(uint8_t **at, struct wire_bytes from)
{
    struct wire_bytes copy = {from.size < 0 ? NULL : *at, from.size};
    if (from.size > 0) {
        memcpy(*at, from.data, size_of(from));
        *at += from.size;
    }
    return copy;
}

struct message *message_copy(const struct message *m)
{
    struct message *copy = mem_alloc(message_bytes(m));
    *copy = *m;
    copy->headers = (struct record_header *)(copy + 1);
    uint8_t *at = (uint8_t *)(copy->headers + m->header_count);
    copy->key.raw = copy_to(&at, m->key.raw);
    copy->key.decoded = copy_to(&at, m->key.decoded);
    copy->key.type = copy_to(&at, m->key.type);
    copy->value.raw = copy_to(&at, m->value.raw);
    copy->value.decoded = copy_to(&at, m->value.decoded);
    copy->value.type = copy_to(&at, m->value.type);
    copy->projection = copy_to(&at, m->projection);
    for (int32_t i = 0; i < m->header_count; i++) {
        struct wire_bytes name = copy_to(&at, message_header_name(&m->headers[i]));
        copy->headers[i].key = (struct wire_str){(const char *)name.data, name.size};
        copy->headers[i].value = copy_to(&at, m->headers[i].value);
    }
    return copy;
}

struct wire_bytes message_field_content(const struct message_field *field)
{
    return field->decoded.size > 0 ? field->decoded : field->raw;
}

const char *message_part_name(enum message_part part)
{
    return part == MESSAGE_KEY ? "key" : "value";
}

const char *message_format_guid(const struct uuid *guid, char out[MESSAGE_GUID_BYTES])
{
    out[0] = '\0';
    for (int i = 0, at = 0; i < 16 && !uuid_is_zero(guid); i++) {
        at += snprintf(out + at, (size_t)(MESSAGE_GUID_BYTES - at), "%s%02x",
                       i >= 4 && i <= 10 && i % 2 == 0 ? "-" : "", guid->bytes[i]);
    }
    return out;
}

const char *message_status_name(const struct message *m)
{
    static const char *const names[] = {NULL, "committed", "aborted", "uncommitted"};
    return names[m->status];
}

const char *message_marker_name(const struct message *m)
{
    return !m->is_marker                    ? NULL
           : m->status == MESSAGE_COMMITTED ? "transaction commit marker"
           : m->status == MESSAGE_ABORTED   ? "transaction abort marker"
                                            : "control record";
}

const char *message_codec_name(const struct message *m)
{
    static const char *const names[] = {NULL, "gzip", "snappy", "lz4", "zstd"};
    return names[m->codec];
}

bool message_is_dirty(const struct message *m)
{
    return !m->is_marker && (m->status == MESSAGE_ABORTED || m->status == MESSAGE_UNCOMMITTED);
}

struct wire_bytes message_shown_value(const struct message *m)
{
    return m->projection.size > 0 ? m->projection : message_field_content(&m->value);
}

struct wire_bytes message_text_bytes(const char *text)
{
    return (struct wire_bytes){(const uint8_t *)text, wire_str(text).size};
}

struct wire_bytes message_header_name(const struct record_header *header)
{
    return (struct wire_bytes){(const uint8_t *)header->key.data, header->key.size};
}

struct record_header message_parse_header(const char *text)
{
    size_t size = strcspn(text, "=");
    return (struct record_header){{text, (int32_t)size},
                                  message_text_bytes(text[size] == '=' ? text + size + 1 : NULL)};
}
