#include "common/wire/value_samples.h"

static const int64_t MAX_TIME_MS = INT64_C(1) << 40;

struct wire_bytes value_samples_encode(const struct value_sample *samples, int count,
                                       struct arena *arena)
{
    LOCAL_WIRE_OUT(out);
    for (int i = 0; i < count; i++) {
        const struct value_sample *s = &samples[i];
        ASSERT(s->value >= 0);
        wire_put_varint(&out, i == 0 ? s->last_ms : s[-1].first_ms - s->last_ms);
        wire_put_varint(&out, s->last_ms - s->first_ms);
        wire_put_varint(&out, i == 0 ? s->value : s[-1].value - s->value);
    }
    return (struct wire_bytes){arena_dup(arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
}

int value_samples_decode(struct wire_bytes bytes, struct value_sample out[VALUE_SAMPLES_MAX])
{
    if (bytes.size <= 0) {
        return 0;
    }
    struct wire_in in = wire_in_of(bytes.data, (size_t)bytes.size);
    int count = 0;
    for (; count < VALUE_SAMPLES_MAX && wire_in_left(&in) > 0; count++) {
        int64_t time_ms = wire_get_varint(&in);
        int64_t span_ms = wire_get_varint(&in);
        int64_t value = wire_get_varint(&in);
        bool overflows = count > 0 && __builtin_sub_overflow(out[count - 1].value, value, &value);
        if (in.error != ERR_NONE || overflows || value < 0 || span_ms < 0 ||
            span_ms > MAX_TIME_MS || time_ms < (count == 0 ? -MAX_TIME_MS : 0) ||
            time_ms > MAX_TIME_MS) {
            return 0;
        }
        int64_t last_ms = count == 0 ? time_ms : out[count - 1].first_ms - time_ms;
        out[count] = (struct value_sample){last_ms - span_ms, last_ms, value};
    }
    return count;
}
