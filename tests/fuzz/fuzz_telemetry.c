/* Fuzzes the decoder of PushTelemetry's payload, and checks what payload.h promises about the
 * points. The first byte selects the codec, the limit and the subscription. The rest is the
 * payload. */
#include <math.h>

#include "broker/telemetry/payload.h"

enum { CODEC_BITS = 7, CODECS = 5, HAS_SMALL_LIMIT = 8, HAS_PREFIX = 16 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_point(const struct telemetry_point *point)
{
    size_t size = strlen(point->key);
    ASSERT(isfinite(point->value) && size < TELEMETRY_KEY_BYTES && ends_with(point->key, "\t"));
    ASSERT(ARRAY_SUM(int, c, point->key, size, *c == '\t') == TELEMETRY_FIELDS);
    ASSERT(!ARRAY_ANY(c, point->key, size, *c != '\t' && (*c < ' ' || *c > '~')));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) {
        return 0;
    }
    const char *prefix = data[0] & HAS_PREFIX ? "org.apache.kafka.producer." : "*";
    struct telemetry_payload payload = {0};
    enum err error = telemetry_payload_decode(
        (enum batch_codec)((data[0] & CODEC_BITS) % CODECS),
        (struct wire_bytes){data + 1, (int32_t)size - 1}, data[0] & HAS_SMALL_LIMIT ? 100 : 1 << 16,
        (struct setting_list){.items = &prefix, .count = 1}, &payload);
    ASSERT(error == ERR_NONE || error == ERR_CORRUPT || error == ERR_TOO_LARGE);
    ASSERT(payload.count <= (error == ERR_NONE ? TELEMETRY_POINTS_MAX : 0));
    FOR_EACH(point, payload.points, payload.count) {
        check_point(point);
        ASSERT(!(data[0] & HAS_PREFIX) || starts_with(point->key, prefix));
        ASSERT(point == payload.points || strcmp(point[-1].key, point->key) < 0);
    }
    arena_free(&payload.arena);
    return 0;
}
