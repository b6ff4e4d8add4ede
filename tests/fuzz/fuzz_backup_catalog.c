/* Fuzzes DescribeBackup and the objects that it reads. The input is the request, and then pairs of
 * a key and an object, each after a 16-bit size. The objects get a correct CRC.
 *
 * Every response must be encodable, explain its error, and advance the cursor. */
#include "broker/backup/format/backup_catalog.h"
#include "broker/backup/format/backup_objects.h"
#include "broker/backup/format/backup_settings.h"
#include "broker/tier/format/remote_objects.h"
#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/wire/messages/describe_backup.h"
#include "tests/unit/tier_format/memory_store.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void store_objects(struct wire_in *in, struct arena *arena)
{
    while (memory_store.count < MEMORY_OBJECTS_MAX) {
        uint16_t key_size = wire_get_u16(in);
        const char *key = (const char *)wire_get_raw(in, key_size);
        uint16_t size = wire_get_u16(in);
        const uint8_t *content = wire_get_raw(in, size);
        if (in->error != ERR_NONE) {
            return;
        }
        uint8_t *object = arena_alloc(arena, size + 4U);
        wire_store_be(mempcpy(object, content, size), crc32c(content, size), 4);
        memory_store_set(wire_str_dup(arena, (struct wire_str){key, key_size}), object, size + 4U);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct remote_storage_config CONFIG = {.key_prefix = ""};
    struct remote_call call = {{.store = &memory_store.store}, &CONFIG};
    struct wire_in in = wire_in_of(data, size);
    struct arena arena = {0};
    struct describe_backup_request request;
    memory_store_reset();
    if (wire_decode(&wire_describe_backup_request, 0, &in, &request, &arena) == ERR_NONE) {
        store_objects(&in, &arena);
        /* The requested section comes first, and then each valid one. */
        for (int8_t next = 0; next <= BACKUP_SECTIONS; request.section = next++) {
            struct describe_backup_response response;
            struct wire_out out = {0};
            backup_describe(&call, &(struct backup_settings){0}, 0, &request, &response, &arena);
            ASSERT(wire_encode(&wire_describe_backup_response, 0, &response, &out) == ERR_NONE);
            ASSERT((response.error_code != 0) == (response.error_message.size > 0));
            ASSERT(response.next_cursor == -1 || response.next_cursor > request.cursor);
            wire_out_free(&out);
        }
    }
    arena_free(&arena);
    return 0;
}
