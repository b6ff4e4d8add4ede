#include "broker/security/principal.h"

#include "broker/metadata/stored_tables.h"
#include "common/base/utf8.h"
#include "common/wire/messages/default_principal_data.h"

static struct principal *principal_new(struct wire_str type, struct wire_str name)
{
    size_t size = (size_t)type.size + (size_t)name.size + sizeof ":";
    struct principal *principal = mem_zalloc(sizeof *principal + size);
    snprintf(principal->text, size, "%.*s:%.*s", (int)type.size, type.data, (int)name.size,
             name.data);
    principal->refs = 1;
    principal->name = principal->text + type.size + 1;
    return principal;
}

struct principal *principal_new_user(const char *name)
{
    /* A name that the protocol would change could become another user's name when forwarded. */
    struct wire_str text = wire_str(name);
    bool is_valid = text.size <= INT16_MAX && utf8_is_plain(name, (size_t)text.size);
    return is_valid ? principal_new(wire_str("User"), text) : NULL;
}

struct principal *principal_new_anonymous(void)
{
    return principal_new(wire_str("User"), wire_str("ANONYMOUS"));
}

struct principal *principal_ref(struct principal *principal)
{
    principal->refs++;
    return principal;
}

void principal_unref(struct principal *principal)
{
    if (principal != NULL && --principal->refs == 0) {
        mem_free(principal->token_requester);
        mem_free(principal);
    }
}

bool principal_is_blocked(const struct principal *principal, const struct image *image)
{
    return stored_table_has(image, STORED_BLOCKED_PRINCIPALS, principal->text) ||
           (principal->token_requester != NULL &&
            stored_table_has(image, STORED_BLOCKED_PRINCIPALS, principal->token_requester));
}

struct wire_bytes principal_serialize(const struct principal *principal, struct arena *arena)
{
    struct default_principal_data data = {
        .type = {principal->text, (int32_t)(principal->name - principal->text - 1)},
        .name = wire_str(principal->name),
        .token_authenticated = principal->is_from_token};
    LOCAL_WIRE_OUT(out);
    wire_put_i16(&out, 0);
    enum err error = wire_encode(&wire_default_principal_data, 0, &data, &out);
    ASSERT(error == ERR_NONE);
    return (struct wire_bytes){arena_dup(arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
}

struct principal *principal_deserialize(struct wire_bytes bytes)
{
    LOCAL_ARENA(arena);
    struct default_principal_data data;
    struct principal *principal = NULL;
    struct wire_in in = wire_in_of(bytes.data, bytes.size > 0 ? (size_t)bytes.size : 0);
    if (wire_get_i16(&in) == 0 &&
        wire_decode(&wire_default_principal_data, 0, &in, &data, &arena) == ERR_NONE) {
        principal = principal_new(data.type, data.name);
        principal->is_from_token = data.token_authenticated;
    }
    return principal;
}
