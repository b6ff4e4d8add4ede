/* Fuzzes the reader of the activity store's files. The input is read as a whole file, and then as
 * a sequence of bodies that get valid checksums. Two bytes before each give its size and its type.
 *
 * Whatever loads must stay within the budget, keep working, and load again without damage. */
#include "broker/history/activity_file.h"
#include "common/base/crc32c.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { BUDGET_BYTES = 8 << 10, MAGIC_HEADER = 0x41FF4800, MAGIC_RECORD = 0x41FF5200 };

static void exercise(struct activity_store *store, int64_t now_ms)
{
    LOCAL_ARENA(arena);
    for (int32_t slot = 0; slot < activity_store_slot_count(store); slot++) {
        struct activity_record record;
        if (!activity_store_describe(store, slot, -1, now_ms, &arena, &record)) {
            continue;
        }
        struct activity_position position = {uuid_from_number(1), .end_offset = 50};
        if (record.group_id.size > 0) {
            activity_store_add_sample(
                store,
                &(struct activity_group_sample){wire_str_dup(&arena, record.group_id),
                                                .positions = &position, .position_count = 1},
                now_ms);
        } else {
            activity_store_add_write(
                store, &(struct activity_write){record.topic_id, 1, 1, 1, "u", "h", "c"}, now_ms);
        }
        activity_store_expire(store, slot, now_ms);
    }
}

static void check_file(const struct bytes *content)
{
    struct activity_load load = {.max_bytes = BUDGET_BYTES};
    activity_file_decode(&load, 1, content);
    activity_file_finish(&load);
    if (load.store == nullptr) {
        return;
    }
    int64_t now_ms = activity_store_coverage(load.store, 0).now_ms + 15000;
    exercise(load.store, now_ms);
    ASSERT(activity_store_bytes(load.store) <= BUDGET_BYTES);
    LOCAL_BYTES(saved);
    activity_file_encode_header(load.store, now_ms, 0, false, &saved);
    for (int32_t slot = 0; slot < activity_store_slot_count(load.store); slot++) {
        activity_file_encode_slot(load.store, slot, now_ms, &saved);
    }
    struct activity_load again = {.max_bytes = BUDGET_BYTES};
    activity_file_decode(&again, 0, &saved);
    ASSERT(again.damaged_bytes == 0);
    activity_store_free(load.store);
    activity_store_free(again.store);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    LOCAL_BYTES(raw);
    LOCAL_WIRE_OUT(sealed);
    bytes_append(&raw, data, size);
    check_file(&raw);
    for (size_t at = 0; at + 2 <= size;) {
        size_t head = wire_load_be(data + at, 2);
        at += 2;
        size_t length = MIN(head >> 1, size - at);
        wire_put_i32(&sealed, (head & 1) != 0 ? MAGIC_HEADER : MAGIC_RECORD);
        wire_put_i32(&sealed, (int32_t)length);
        wire_put_i32(&sealed, (int32_t)crc32c(data + at, length));
        wire_put_raw(&sealed, data + at, length);
        at += length;
    }
    check_file(&sealed.bytes);
    return 0;
}
