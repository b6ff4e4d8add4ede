/* A broker's real tables of clients and of their failures. They have a file of their own, because
 * the broker's and the console's headers use some of the same names. Times are in ms. */
#pragma once

#include "common/base/prelude.h"

struct broker_tables;

struct broker_tables *broker_tables_new();
void broker_tables_free(struct broker_tables *tables);

/* What DescribeStatistics would say of the client's partition. */
struct reported_fetches {
    int64_t next_offset;
    int64_t to_offset; /* This and the rest describe a jump, unless first_ms is 0. */
    int64_t first_ms;
    int64_t last_ms;
    bool is_new_connection;
};

/* Counts a Fetch of the offsets [offset, next_offset) by the one client. */
struct reported_fetches broker_tables_fetch(struct broker_tables *tables, int64_t connection,
                                            int64_t offset, int64_t next_offset, int64_t now_ms);

struct topic_retention {
    int64_t retention_ms;
    bool is_compacted;
    bool has_append_time;
};

/* Counts a produced batch whose newest record has that timestamp. */
void broker_tables_produce(struct broker_tables *tables, struct topic_retention retention,
                           int64_t timestamp_ms, int64_t now_ms);

struct reported_failure {
    int64_t count; /* 0 if the broker lists none. */
    int64_t first_ms;
    int64_t last_ms;
};

struct reported_failure broker_tables_find_failure(struct broker_tables *tables, int64_t now_ms);
