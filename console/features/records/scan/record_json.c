#include "console/features/records/scan/record_json.h"

#include "console/features/records/formats/format.h"
#include "console/features/records/formats/json_text.h"

/* Begins the member whose name is `name` followed by `suffix`. Neither needs escaping. */
static void begin_member(struct bytes *out, const char *name, const char *suffix)
{
    bool is_first = out->data[out->size - 1] == '{';
    char *at = (char *)bytes_extend(out, !is_first + strlen(name) + strlen(suffix) + 3);
    at = stpcpy(stpcpy(stpcpy(at, is_first ? "\"" : ",\""), name), suffix);
    at[0] = '"';
    at[1] = ':';
}

static void add_null_if_negative(struct bytes *out, int64_t number)
{
    if (number < 0) {
        bytes_append_text(out, "null");
    } else {
        record_format_integer(number, 0, out);
    }
}

static void add_string_or_null(struct bytes *out, const char *text)
{
    if (text == NULL) {
        bytes_append_text(out, "null");
    } else {
        json_text_add_ascii_string(out, message_text_bytes(text));
    }
}

static void add_hex(struct bytes *out, struct wire_bytes data)
{
    bytes_append_text(out, "\"");
    record_format_line(data, INT32_MAX, RECORD_FORMAT_HEX, out);
    bytes_append_text(out, "\"");
}

/* Adds a key or a value as the member `name`, or as `name`_hex if it is not text. */
static void add_content(struct bytes *out, const char *name, struct wire_bytes data)
{
    begin_member(out, name, "");
    if (data.size >= 0 && record_is_text(data)) {
        json_text_add_ascii_string(out, data);
        return;
    }
    bytes_append_text(out, "null");
    if (data.size >= 0) {
        begin_member(out, name, "_hex");
        add_hex(out, data);
    }
}

static void add_field(struct bytes *out, const char *name, const struct message_field *field)
{
    add_content(out, name, message_field_content(field));
    if (field->decoded.size > 0) {
        begin_member(out, name, "_decoded");
        bytes_append_text(out, "true");
        begin_member(out, name, "_prefix_hex");
        add_hex(out, (struct wire_bytes){field->raw.data, field->prefix_size});
    }
    if (field->is_approximate) {
        begin_member(out, name, "_approximate");
        bytes_append_text(out, "true");
        begin_member(out, name, "_original_hex");
        add_hex(out, field->raw);
    }
    if (field->type.size > 0 && record_is_text(field->type)) {
        begin_member(out, name, "_type");
        json_text_add_ascii_string(out, field->type);
    }
    if (field->schema_id > 0) {
        begin_member(out, name, "_schema_id");
        record_format_integer(field->schema_id, 0, out);
    } else if (!uuid_is_zero(&field->schema_guid)) {
        char guid[MESSAGE_GUID_BYTES];
        begin_member(out, name, "_schema_guid");
        add_string_or_null(out, message_format_guid(&field->schema_guid, guid));
    }
}

static void add_headers(struct bytes *out, const struct message *m)
{
    bytes_append_text(out, "[");
    FOR_EACH(header, m->headers, m->header_count) {
        bytes_append_text(out, header == m->headers ? "{" : ",{");
        add_content(out, "key", message_header_name(header));
        add_content(out, "value", header->value);
        bytes_append_text(out, "}");
    }
    bytes_append_text(out, "]");
}

void record_json_append(struct bytes *out, const struct message *m, const char *topic)
{
    bytes_append_text(out, "{");
    begin_member(out, "partition", "");
    add_null_if_negative(out, m->partition);
    begin_member(out, "offset", "");
    record_format_integer(m->offset, 0, out);
    begin_member(out, "timestamp_ms", "");
    add_null_if_negative(out, m->timestamp_ms);
    begin_member(out, "compression", "");
    add_string_or_null(out, message_codec_name(m));
    begin_member(out, "transaction", "");
    add_string_or_null(out, message_status_name(m));
    begin_member(out, "marker", "");
    add_string_or_null(out, message_marker_name(m));
    add_field(out, "key", &m->key);
    add_field(out, "value", &m->value);
    begin_member(out, "value_bytes", "");
    add_null_if_negative(out, m->value.raw.size);
    begin_member(out, "headers", "");
    add_headers(out, m);
    if (topic != NULL) {
        begin_member(out, "topic", "");
        add_string_or_null(out, topic);
    }
    bytes_append_text(out, "}");
}
