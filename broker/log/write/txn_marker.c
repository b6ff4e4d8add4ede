#include "broker/log/write/txn_marker.h"

#include "common/wire/batch.h"

/* The key is an int16 version and type, and the value an int16 version and the coordinator epoch.
 */
void txn_marker_build(const struct txn_marker *marker, struct bytes *out)
{
    uint8_t key[4] = {0, 0, 0, marker->commits ? CONTROL_COMMIT : CONTROL_ABORT};
    uint8_t value[6] = {0};
    wire_store_be(value + 2, (uint32_t)marker->coordinator_epoch, 4);
    ASSERT(marker->producer_id >= 0 && marker->producer_epoch >= 0);
    struct batch_builder builder;
    batch_builder_init(&builder);
    builder.flags = BATCH_TRANSACTIONAL | BATCH_CONTROL;
    builder.producer_id = marker->producer_id;
    builder.producer_epoch = marker->producer_epoch;
    batch_builder_add(&builder, marker->timestamp_ms, (struct wire_bytes){key, sizeof key},
                      (struct wire_bytes){value, sizeof value}, NULL, 0);
    enum err error = batch_build(&builder, out, NULL);
    ASSERT(error == ERR_NONE);
    batch_builder_free(&builder);
}
