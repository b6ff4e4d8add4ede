/* Converts the numbers, times and names of a response, which a broker may choose freely, to values
 * that a snapshot can hold.
 *
 * Any Kafka client can choose names, assignments and records, so all that the console reads has
 * a bound. A new source of data gets a line here.
 *
 * - A response: 64 MiB, or 256 MiB for records. client/response_limits.c limits its entries
 *   before any parser runs. A REST response has 32 MiB, with 8 requests at a time.
 * - A snapshot: groups are admitted up to `max_bytes` (512 MiB), and large ones up to half of
 *   it. At twice that budget, the poller applies only metadata. Trends and events get half of
 *   it.
 * - One group: 8 MiB beyond what consuming every partition takes. A larger one shows an error.
 * - DescribeStatistics: 500 pages for each broker and poll, a cursor of 4 KiB, 64 log
 *   directories and 64 histogram buckets. Share groups' deliveries get an eighth of the budget,
 *   and the recent samples of the first poll a quarter.
 * - Clients: a snapshot keeps the busiest 1,000 and 10,000 of their partitions, and a recording
 *   100 and 500. A sample of keys reads 2,000 records or 16 MiB.
 * - DescribeLinks: 4,096 links of a node. A poll asks the voters and 32 brokers.
 * - DescribeSelfHealing: 1,024 entries of each list. DescribeBackup: 512 MiB for all pages.
 * - ListSharedEntries: 8,192 entries, each with 8 objects and a text of 4 KiB.
 * - DescribeSetAside: 10 pages or 100,000 items of a broker.
 * - DescribeHistory: 100 pages of a node. The newest 2,000 events of each class are kept, or
 *   20,000 for a shell command.
 * - Settings: a pattern reads the configs of at most 2,000 topics.
 * - Kafka Connect: 16 clusters, each with 4 requests at a time and 5,000 connectors in 16 MiB. A
 *   connector has 10,000 topics, 100,000 offsets and 16 traces of 32 KiB.
 * - Records: one batch of at most 256 MiB is decompressed at a time. `topic copy` holds 8 MiB,
 *   and `group skip` 100,000 records or 64 MiB. A line or JSON object to produce has 64 MiB.
 * - A mirror: one Fetch of 4 MiB for each source broker, 6 MiB more for each destination broker,
 *   four sets of offsets for each group, and a million ACLs.
 * - Schemas: 2 MiB each, or 8 MiB with up to 255 references, and 1,000 or 64 MiB in all. protoc
 *   gets 20 seconds and 1 GiB. Validating a value gets 3 seconds and 400 nested subschemas.
 * - Files: common/base/text_file.h has a size for each kind. One for `cluster apply` has 2
 *   million keys and values, 16 levels, and 64 MiB once its aliases are expanded.
 * - jq runs in a child process with limits on its time, memory and output (jq_worker.h). */
#pragma once

#include "common/base/utf8.h"
#include "common/wire/wire.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/model.h"

/* Limits a counter or a time, so that sums and products cannot overflow. */
static inline int64_t untrusted_quantity(int64_t value)
{
    return MAX(0, MIN(value, FIELD_MAX_QUANTITY));
}

/* Returns the Unix time `age_ms` before `now_ms`, or 0 if the age is absent or impossible. */
static inline int64_t untrusted_time_ms(int64_t age_ms, int64_t now_ms)
{
    return age_ms >= 0 && age_ms < now_ms ? now_ms - age_ms : 0;
}

/* Copies at most `max_bytes` of a text, in whole characters. A null string becomes "". */
static inline const char *untrusted_text(struct arena *arena, struct wire_str text,
                                         size_t max_bytes)
{
    text.size = (int32_t)utf8_prefix_size(text.data, (size_t)MAX(text.size, 0), max_bytes);
    return wire_str_dup(arena, text);
}

/* Like untrusted_text(), but returns NULL for a null or empty string. */
static inline const char *untrusted_text_or_null(struct arena *arena, struct wire_str text,
                                                 size_t max_bytes)
{
    return text.size > 0 ? untrusted_text(arena, text, max_bytes) : nullptr;
}

/* Returns NULL if the snapshot has no such topic. */
static inline struct model_topic *untrusted_find_topic(const struct model *m, struct wire_str name)
{
    LOCAL_ARENA(scratch);
    return name.size > 0 ? model_find_topic(m, wire_str_dup(&scratch, name)) : nullptr;
}
