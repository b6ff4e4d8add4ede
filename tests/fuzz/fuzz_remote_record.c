/* Fuzzes the record values of __remote_log_metadata. A record that is accepted must be safe to use
 * in an object key, and must be accepted again after it has been encoded, as it is in a snapshot.
 */
#include "broker/tier/metadata/record.h"
#include "common/base/assert.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena arena = {0};
    struct wire_out out = {0};
    struct wire_in in = wire_in_of(data, size);
    struct remote_record record;
    if (remote_record_decode(&in, &arena, &record) == NULL &&
        record.type != REMOTE_RECORD_PARTITION_DELETE) {
        ASSERT(strchr(record.topic, '/') == NULL);
        remote_record_encode(&record, &out);
        in = wire_in_of(out.bytes.data, out.bytes.size);
        const char *fault = remote_record_decode(&in, &arena, &record);
        ASSERT(fault == NULL && wire_in_left(&in) == 0);
    }
    wire_out_free(&out);
    arena_free(&arena);
    return 0;
}
