#include "tests/sim/checkers/segment_checkpoint_bytes.h"

#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

/* Positions in an entry, and in a batch (broker/log/FORMAT.md). */
enum { SIZE_AT = 57, LAST_SIZE_AT = 101, LAST_CRC_AT = 105, HEADER_BYTES = 109, SECTIONS = 5 };
enum { BATCH_CRC_AT = 17 };

/* Returns the next entry, or NULL if it is not intact. */
static const uint8_t *next_entry(struct wire_in *in)
{
    const uint8_t *entry = wire_get_raw(in, HEADER_BYTES);
    for (int i = 0; i < SECTIONS; i++) {
        (void)wire_get_raw(in, wire_get_u32(in));
    }
    const uint8_t *end = in->at;
    uint32_t crc = wire_get_u32(in);
    return in->error == ERR_NONE && crc == crc32c(entry, (size_t)(end - entry)) ? entry : NULL;
}

static bool is_stored(const struct server *server, const char *segment, const uint8_t *entry)
{
    int64_t size = (int64_t)wire_load_be(entry + SIZE_AT, 8);
    int64_t crc_at = size - (int64_t)wire_load_be(entry + LAST_SIZE_AT, 4) + BATCH_CRC_AT;
    for (int i = 0; i < 4; i++) {
        if (sim_disk_stored_byte(server->node, segment, crc_at + i) != entry[LAST_CRC_AT + i]) {
            return false;
        }
    }
    return sim_disk_stored_byte(server->node, segment, size - 1) >= 0;
}

static void check_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    const struct server *server = ctx;
    if (size == 0 ||
        !segment_name_parse(strrchr(path, '/') + 1, SEGMENT_CHECKPOINT_SUFFIX, &(int64_t){0})) {
        return;
    }
    AUTO_FREE char *segment = mem_strdup(path);
    memcpy(segment + strlen(path) - strlen(SEGMENT_CHECKPOINT_SUFFIX), ".log", sizeof ".log");
    struct wire_in in = wire_in_of(data, size);
    for (const uint8_t *entry;
         sim_disk_exists(server->node, segment) && (entry = next_entry(&in));) {
        if (!is_stored(server, segment, entry)) {
            report_violation(
                &server->simulation->status,
                "server %d: the segment checkpoint at byte %td of %s covers a batch that the "
                "disk does not have",
                server->id, entry - data, path);
        }
    }
}

void segment_checkpoint_bytes_check(struct server *server)
{
    bool damages_segments = server->simulation->fault_kinds & (1U << FAULT_FLIP);
    if (!damages_segments && !server->has_replaced_checkpoints) {
        sim_disk_walk(server->node, "/data", check_file, server);
    }
}
