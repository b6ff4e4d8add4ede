/* Names and deletes the objects of a remote segment. */
#include "broker/tier/format/remote_objects.h"

#include "common/wire/wire.h"

/* The tags of the custom metadata that the plug-in writes for custom.metadata.fields.include. */
enum { TAG_KEY_PREFIX = 1, TAG_KEY_STEM = 2 };
/* The last field of a borrowed segment: the private tag 10000, without a value. */
static const uint8_t BORROWED_FIELD[] = {0x90, 0x4e, 0};

/* Replaces *prefix and *stem with the parts of the key that the custom metadata holds. */
static bool parse_custom_metadata(struct slice custom, struct wire_str *prefix,
                                  struct wire_str *stem)
{
    struct wire_in in = wire_in_of(custom.data, custom.size);
    for (uint64_t left = wire_get_uvarint(&in); left > 0 && in.error == ERR_NONE; left--) {
        uint64_t tag = wire_get_uvarint(&in);
        size_t size = wire_get_uvarint(&in);
        const uint8_t *value = wire_get_raw(&in, size);
        if (value == NULL || (tag != TAG_KEY_PREFIX && tag != TAG_KEY_STEM)) {
            continue;
        }
        struct wire_in field = wire_in_of(value, size);
        size_t length = wire_get_uvarint(&field) - 1;
        if (field.error != ERR_NONE || length != wire_in_left(&field) ||
            length > OBJECT_KEY_MAX_BYTES || memchr(field.at, '\0', length) != NULL) {
            return false;
        }
        *(tag == TAG_KEY_PREFIX ? prefix : stem) =
            (struct wire_str){(const char *)field.at, (int32_t)length};
    }
    return in.error == ERR_NONE;
}

enum err remote_objects_key(const struct remote_storage_config *config,
                            const struct remote_location *location, enum remote_object object,
                            char key[OBJECT_KEY_MAX_BYTES + 1], struct err_text *text)
{
    static const char *const SUFFIXES[] = {[REMOTE_OBJECT_LOG] = "log",
                                           [REMOTE_OBJECT_INDEXES] = "indexes",
                                           [REMOTE_OBJECT_MANIFEST] = "rsm-manifest"};
    char topic_id[UUID_TEXT_BYTES];
    char segment_id[UUID_TEXT_BYTES];
    char computed[OBJECT_KEY_MAX_BYTES + 1];
    snprintf(computed, sizeof computed, "%s-%s/%" PRId32 "/%020" PRId64 "-%s", location->topic,
             uuid_format(&location->topic_id, topic_id), location->partition,
             location->start_offset, uuid_format(&location->segment_id, segment_id));
    struct wire_str prefix = wire_str(config->key_prefix);
    struct wire_str stem = wire_str(computed);
    const char *problem = NULL;
    if (location->custom_metadata.size > 0 &&
        !parse_custom_metadata(location->custom_metadata, &prefix, &stem)) {
        problem = "its custom metadata is not in the format of Aiven's plug-in";
    } else if (snprintf(key, OBJECT_KEY_MAX_BYTES + 1, "%.*s%.*s.%s", prefix.size, prefix.data,
                        stem.size, stem.data, SUFFIXES[object]) > OBJECT_KEY_MAX_BYTES) {
        problem = "the key is too long; shorten rsm.config.key.prefix";
    } else if (!(location->may_borrow && remote_objects_is_borrowed(location->custom_metadata)) &&
               memmem(stem.data, (size_t)stem.size, topic_id, strlen(topic_id)) == NULL) {
        /* A forged record must not expose or delete the objects of another topic. */
        problem = "its custom metadata names an object of another topic";
    }
    if (problem != NULL) {
        err_set(text, "remote segment %s at offset %" PRId64 " has no valid object key: %s",
                segment_id, location->start_offset, problem);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

struct slice remote_objects_borrow(const char *key_prefix, const struct remote_location *source,
                                   struct arena *arena)
{
    char key[OBJECT_KEY_MAX_BYTES + 1];
    enum err error = remote_objects_key(&(struct remote_storage_config){.key_prefix = key_prefix},
                                        source, REMOTE_OBJECT_LOG, key, NULL);
    ASSERT(error == ERR_NONE);
    /* Three fields: an empty prefix, the whole key as the stem, and the private one. */
    static const uint8_t HEAD[] = {3, TAG_KEY_PREFIX, 1, 1, TAG_KEY_STEM};
    size_t length = strlen(key) - strlen(".log");
    struct wire_out out = {0};
    wire_put_raw(&out, HEAD, sizeof HEAD);
    wire_put_uvarint(&out, length + (length + 1 < 128 ? 1 : 2));
    wire_put_uvarint(&out, length + 1);
    wire_put_raw(&out, key, length);
    wire_put_raw(&out, BORROWED_FIELD, sizeof BORROWED_FIELD);
    struct slice custom = {NULL, arena_dup(arena, out.bytes.data, out.bytes.size), out.bytes.size};
    wire_out_free(&out);
    return custom;
}

bool remote_objects_is_borrowed(struct slice custom_metadata)
{
    size_t size = sizeof BORROWED_FIELD;
    return custom_metadata.size > size &&
           memcmp(custom_metadata.data + custom_metadata.size - size, BORROWED_FIELD, size) == 0;
}

struct slice remote_objects_set_prefix(const char *key_prefix, struct arena *arena)
{
    size_t length = strlen(key_prefix);
    LOCAL_WIRE_OUT(out);
    wire_put_uvarint(&out, 1);
    wire_put_uvarint(&out, TAG_KEY_PREFIX);
    wire_put_uvarint(&out, length + (length + 1 < 128 ? 1 : 2));
    wire_put_uvarint(&out, length + 1);
    wire_put_raw(&out, key_prefix, length);
    return (struct slice){NULL, arena_dup(arena, out.bytes.data, out.bytes.size), out.bytes.size};
}

bool remote_objects_has_prefix(struct slice custom_metadata, const char *key_prefix)
{
    struct wire_str prefix = WIRE_STR_NULL;
    struct wire_str stem;
    return custom_metadata.size > 0 && parse_custom_metadata(custom_metadata, &prefix, &stem) &&
           prefix.size >= 0 && wire_str_is(prefix, key_prefix);
}

enum err remote_objects_delete(const struct remote_call *call,
                               const struct remote_location *location, bool unfinished,
                               struct err_text *text)
{
    /* This is the reverse of the upload's order, so a manifest never outlasts the other objects. */
    static const enum remote_object ORDER[] = {REMOTE_OBJECT_MANIFEST, REMOTE_OBJECT_INDEXES,
                                               REMOTE_OBJECT_LOG};
    if (remote_objects_is_borrowed(location->custom_metadata)) {
        return ERR_NONE;
    }
    for (size_t i = 0; i < ARRAY_LENGTH(ORDER); i++) {
        char key[OBJECT_KEY_MAX_BYTES + 1];
        RETURN_IF_ERROR(remote_objects_key(call->config, location, ORDER[i], key, text));
        if (unfinished) {
            RETURN_IF_ERROR(object_store_abort_uploads(&call->objects, key, text));
        }
        RETURN_IF_ERROR(object_store_delete(&call->objects, key, text));
    }
    return ERR_NONE;
}
