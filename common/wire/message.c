/* Lookup of messages, APIs and their versions, and the request and response headers. */
#include "common/wire/codec_table.h"
#include "common/wire/message_keys.h"

const char *wire_message_name(const struct wire_message *m)
{
    return m->name;
}

int16_t wire_message_min(const struct wire_message *m)
{
    return m->min;
}

int16_t wire_message_max(const struct wire_message *m)
{
    return m->max;
}

bool wire_message_flexible(const struct wire_message *m, int16_t version)
{
    return version >= m->flexible_min && version <= m->flexible_max;
}

size_t wire_message_size(const struct wire_message *m)
{
    return m->body.size_bytes;
}

const struct wire_api *wire_api_of(int16_t key)
{
    /* The private APIs are the last few, and would make the table of keys very large. */
    for (size_t i = wire_api_count; key >= WIRE_FIRST_PRIVATE_KEY && i > 0; i--) {
        if (wire_apis[i - 1].key <= key) {
            return wire_apis[i - 1].key == key ? &wire_apis[i - 1] : NULL;
        }
    }
    return key >= 0 && (size_t)key < wire_key_count ? wire_apis_by_key[key] : NULL;
}

const struct wire_api *wire_api_all(size_t *count)
{
    *count = wire_api_count;
    return wire_apis;
}

int16_t wire_api_advertised_min(const struct wire_api *api)
{
    /* KAFKA-18659: librdkafka enables compression only if Produce v0 is advertised. */
    return api->key == WIRE_PRODUCE ? 0 : api->request->min;
}

int16_t wire_api_advertised_max(const struct wire_api *api)
{
    return api->request->max;
}

static struct wire_str get_client_id(struct wire_in *in)
{
    int16_t size = wire_get_i16(in);
    if (in->error == ERR_NONE && size < -1) {
        in->error = ERR_CORRUPT;
    }
    if (in->error != ERR_NONE || size < 0) {
        return WIRE_STR_NULL;
    }
    const uint8_t *data = wire_get_raw(in, (size_t)size);
    return data != NULL ? (struct wire_str){(const char *)data, size} : WIRE_STR_NULL;
}

static void skip_tags(struct wire_in *in)
{
    uint64_t count = wire_get_uvarint(in);
    if (in->error == ERR_NONE && count > wire_in_left(in) / 2) {
        in->error = ERR_CORRUPT;
    }
    int64_t last = -1;
    for (uint64_t i = 0; i < count && in->error == ERR_NONE; i++) {
        uint64_t tag = wire_get_uvarint(in);
        uint64_t size = wire_get_uvarint(in);
        if (in->error == ERR_NONE &&
            (tag > INT32_MAX || (int64_t)tag <= last || size > wire_in_left(in))) {
            in->error = ERR_CORRUPT;
        }
        last = (int64_t)tag;
        wire_get_raw(in, (size_t)size);
    }
}

enum err wire_get_request_header(struct wire_in *in, struct wire_request_header *header)
{
    header->api_key = wire_get_i16(in);
    header->api_version = wire_get_i16(in);
    header->correlation_id = wire_get_i32(in);
    header->client_id = WIRE_STR_NULL;
    const struct wire_api *api = wire_api_of(header->api_key);
    if (in->error != ERR_NONE) {
        return in->error;
    }
    if (api == NULL || header->api_version < api->request->min ||
        header->api_version > api->request->max) {
        struct wire_in rest = *in; /* The client id only serves to report the client. */
        struct wire_str client_id = get_client_id(&rest);
        header->client_id = rest.error == ERR_NONE ? client_id : WIRE_STR_NULL;
        return ERR_UNSUPPORTED;
    }
    header->client_id = get_client_id(in);
    if (wire_message_flexible(api->request, header->api_version)) {
        skip_tags(in);
    }
    return in->error;
}

void wire_put_request_header(struct wire_out *out, const struct wire_request_header *header)
{
    const struct wire_api *api = wire_api_of(header->api_key);
    ASSERT(api != NULL);
    wire_put_i16(out, header->api_key);
    wire_put_i16(out, header->api_version);
    wire_put_i32(out, header->correlation_id);
    ASSERT(header->client_id.size <= INT16_MAX);
    wire_put_i16(out, (int16_t)(header->client_id.size < 0 ? -1 : header->client_id.size));
    if (header->client_id.size > 0) {
        wire_put_raw(out, header->client_id.data, (size_t)header->client_id.size);
    }
    if (wire_message_flexible(api->request, header->api_version)) {
        wire_put_uvarint(out, 0);
    }
}

static bool flexible_response_header(int16_t api_key, int16_t api_version)
{
    const struct wire_api *api = wire_api_of(api_key);
    ASSERT(api != NULL);
    return api_key != WIRE_API_VERSIONS && wire_message_flexible(api->response, api_version);
}

void wire_put_response_header(struct wire_out *out, int16_t api_key, int16_t api_version,
                              int32_t correlation_id)
{
    wire_put_i32(out, correlation_id);
    if (flexible_response_header(api_key, api_version)) {
        wire_put_uvarint(out, 0);
    }
}

enum err wire_get_response_header(struct wire_in *in, int16_t api_key, int16_t api_version,
                                  int32_t *correlation_id)
{
    *correlation_id = wire_get_i32(in);
    if (flexible_response_header(api_key, api_version)) {
        skip_tags(in);
    }
    return in->error;
}

int64_t wire_field_integer(const struct wire_field *f, const void *at)
{
    switch ((enum wire_kind)f->kind) {
    case WIRE_KIND_I8:
        return *(const int8_t *)at;
    case WIRE_KIND_I16:
        return *(const int16_t *)at;
    case WIRE_KIND_U16:
        return *(const uint16_t *)at;
    case WIRE_KIND_I32:
        return *(const int32_t *)at;
    case WIRE_KIND_U32:
        return *(const uint32_t *)at;
    default:
        ASSERT(f->kind == WIRE_KIND_I64);
        return *(const int64_t *)at;
    }
}
