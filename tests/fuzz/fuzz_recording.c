/* Fuzzes the decoder for cluster snapshots in console recordings. An accepted snapshot must be safe
 * to run health checks on and must survive a round trip. */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "console/core/health/health.h"
#include "console/core/recording/codec.h"
#include "console/core/snapshot/totals.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct model *m = NULL;
    const struct model *again = NULL;
    struct model_reason reasons[MODEL_MAX_REASONS];
    struct bytes first = {0};
    struct bytes second = {0};
    if (recording_decode(data, size, &m) != ERR_NONE) {
        return 0;
    }
    int count = model_reasons(m, reasons);
    ASSERT(count >= 0 && count <= MODEL_MAX_REASONS);
    for (int i = 0; i < m->group_count; i++) {
        ASSERT(m->groups[i].offset_count >= 0 && model_group_lag(&m->groups[i]) >= MODEL_UNKNOWN);
    }
    recording_encode(m, &first);
    ASSERT(recording_decode(first.data, first.size, &again) == ERR_NONE);
    recording_encode(again, &second);
    ASSERT(first.size == second.size && memcmp(first.data, second.data, first.size) == 0);
    bytes_free(&first);
    bytes_free(&second);
    model_unref(m);
    model_unref(again);
    return 0;
}
