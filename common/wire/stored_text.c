#include "common/wire/self_healing.h"
#include "common/wire/stored_text.h"

static const char digits[] = "0123456789abcdef";

struct wire_bytes stored_get_bytes(const char *text, struct arena *arena)
{
    size_t length = strspn(text, digits);
    if (text[length] != '\0' || length % 2 != 0) {
        return (struct wire_bytes){NULL, -1};
    }
    uint8_t *data = arena_alloc(arena, length / 2 + 1);
    for (size_t i = 0; i < length; i++) {
        data[i / 2] = (uint8_t)(data[i / 2] << 4 | (strchr(digits, text[i]) - digits));
    }
    return (struct wire_bytes){data, (int32_t)(length / 2)};
}

void stored_put_message(struct bytes *out, const struct wire_message *schema, const void *message)
{
    LOCAL_WIRE_OUT(encoded);
    if (wire_encode(schema, wire_message_max(schema), message, &encoded) == ERR_NONE) {
        FOR_EACH(byte, encoded.bytes.data, encoded.bytes.size) {
            bytes_append(out, (char[]){digits[*byte >> 4], digits[*byte & 15]}, 2);
        }
    }
}

bool stored_get_message(const char *text, const struct wire_message *schema, int16_t version,
                        struct arena *arena, void *message)
{
    struct wire_bytes bytes = stored_get_bytes(text, arena);
    if (bytes.size < 0) {
        return false;
    }
    struct wire_in in = wire_in_of(bytes.data, (size_t)bytes.size);
    return wire_decode(schema, version, &in, message, arena) == ERR_NONE && wire_in_left(&in) == 0;
}

bool stored_get_number(const char **at, int64_t min, int64_t max, int64_t *number)
{
    char *end = NULL;
    *number = strtoll(*at, &end, 10);
    /* The comparison rejects spaces, a plus sign, leading zeros and an overflow. */
    char printed[24];
    int size = snprintf(printed, sizeof printed, "%" PRId64, *number);
    bool is_valid = end - *at == size && starts_with(*at, printed);
    *at = end;
    return is_valid && *number >= min && *number <= max;
}

bool stored_get_trigger(const char **at, int64_t *trigger)
{
    *trigger = FIND_INDEX(i, HEALING_TRIGGER_COUNT, starts_with(*at, healing_trigger_name(i)));
    *at += *trigger >= 0 ? strlen(healing_trigger_name((int)*trigger)) : 0;
    return *trigger >= 0;
}
