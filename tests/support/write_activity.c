/* Writes the activity files that a stopped node would have if it had seen a generated past. The
 * broker's own store makes them, so tests/staged_faults need not know their format.
 *
 *   write_activity METADATA_DIR [TOPIC_ID CLIENT_ID]...
 *
 * Each line of the input is "WRITER FIRST LAST RECORDS": the pair of arguments with the index
 * WRITER has written that many records at random between two Unix times, in seconds. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "broker/history/activity_file.h"
#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/mem.h"
#include "tests/support/rng.h"

enum {
    PAST_S = 8 * 24 * 3600,
    STORE_BYTES = 44 << 20,
    BATCH_HEADER_BYTES = 61,
    RECORD_BYTES = 26, /* Those of the live writers. */
    DECIMAL = 10,
};

/* Adds to records[second * writer_count + writer]. What precedes `begin_s` is left out. */
static void read_past(int64_t begin_s, int64_t writer_count, int32_t *records)
{
    struct rng rng;
    rng_seed(&rng, 1);
    for (char line[128]; fgets(line, sizeof line, stdin) != nullptr;) {
        char *at = line;
        int64_t writer = strtoll(at, &at, DECIMAL);
        int64_t first = strtoll(at, &at, DECIMAL) - begin_s;
        int64_t last = strtoll(at, &at, DECIMAL) - begin_s;
        int64_t count = strtoll(at, &at, DECIMAL);
        ASSERT(writer >= 0 && writer < writer_count && first <= last && last < PAST_S);
        for (int64_t i = 0; i < count; i++) {
            int64_t second = first + (int64_t)rng_below(&rng, (uint64_t)(last - first + 1));
            if (second >= 0) {
                records[second * writer_count + writer]++;
            }
        }
    }
}

static bool save(const struct activity_store *store, const char *dir, int64_t now_ms)
{
    ASSERT(activity_file_count(store) == 1);
    LOCAL_BYTES(content);
    activity_file_encode_header(store, now_ms, 0, true, &content);
    for (int32_t slot = 0; slot < activity_store_slot_count(store); slot++) {
        activity_file_encode_slot(store, slot, now_ms, &content);
    }
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/" ACTIVITY_FILE_PREFIX "0", dir);
    FILE *file = fopen(path, "w");
    bool is_written = file != nullptr && fwrite(content.data, content.size, 1, file) == 1;
    if (file == nullptr || fclose(file) != 0 || !is_written) {
        perror(path);
        return false;
    }
    return true;
}

int main(int argc, char **argv)
{
    ASSERT(argc >= 2 && argc % 2 == 0);
    int64_t writer_count = argc / 2 - 1;
    int64_t begin_s = time(nullptr) + 1 - PAST_S;
    AUTO_FREE int32_t *records = mem_array((size_t)(PAST_S * writer_count) + 1, sizeof *records);
    AUTO_FREE struct uuid *topic_ids = mem_array((size_t)argc, sizeof *topic_ids);
    for (int64_t writer = 0; writer < writer_count; writer++) {
        bool is_id = uuid_parse(argv[2 + 2 * writer], &topic_ids[writer]);
        ASSERT(is_id);
    }
    read_past(begin_s, writer_count, records);
    struct activity_store *store = activity_store_new(STORE_BYTES, begin_s * 1000);
    for (int64_t i = 0; i < PAST_S * writer_count; i++) {
        if (records[i] > 0) {
            struct activity_write write = {
                .topic_id = topic_ids[i % writer_count],
                .records = records[i],
                .bytes = BATCH_HEADER_BYTES + (int64_t)records[i] * RECORD_BYTES,
                .user = "ANONYMOUS",
                .host = "127.0.0.1",
                .client_id = argv[3 + 2 * (i % writer_count)],
            };
            activity_store_add_write(store, &write, (begin_s + i / writer_count) * 1000);
        }
    }
    bool is_saved = save(store, argv[1], time(nullptr) * 1000);
    activity_store_free(store);
    return is_saved ? 0 : 1;
}
