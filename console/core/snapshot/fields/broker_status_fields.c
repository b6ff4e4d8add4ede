/* The fields of a broker's status. See rows.h for the notation. */
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/fields/rows.h"

/* clang-format off */
static struct field_table counter_fields = OPAQUE(struct broker_counters);
static struct field_table pause_fields = OPAQUE(struct broker_pauses);

#define OWNER struct slowness
static struct field_table slowness_fields = TABLE(
    {1, AT(is_reported), FIELD_FLAG},
    {2, AT(worst_ms), FIELD_BOUNDED, .max = INT32_MAX},
    {0, AT(worst_at_ms), FIELD_TIME},
    {0, AT(level_ms), FIELD_NUMBER},
    {0, AT(measured_ms), FIELD_TIME},
);
#undef OWNER

#define OWNER struct broker_status
struct field_table broker_status_fields = TABLE(
    {1, AT(response_us), FIELD_QUANTITY, MODEL_UNKNOWN},
    {2, AT(waiting_ms), FIELD_QUANTITY},
    {3, AT(read_ms), FIELD_TIME},
    {4, AT(version), FIELD_TEXT, PUBLIC},
    {0, AT(commits_acks_one), FIELD_FLAG},
    {43, AT(has_only_kafka_apis), FIELD_FLAG},
    {44, AT(metadata_version), FIELD_BOUNDED, .max = INT16_MAX},
    {5, AT(started_ms), FIELD_TIME},
    {6, AT(restart_settings), FIELD_TEXT, PUBLIC},
    {7, AT(restart_count), FIELD_QUANTITY, MODEL_UNKNOWN},
    {8, AT(window_ms), FIELD_QUANTITY, MODEL_UNKNOWN},
    {0, AT(bytes_in), FIELD_QUANTITY, METRIC("kafka_server_brokertopicmetrics_bytesin_total")},
    {0, AT(bytes_out), FIELD_QUANTITY, METRIC("kafka_server_brokertopicmetrics_bytesout_total")},
    {0, AT(console_bytes_out), FIELD_QUANTITY, METRIC("barnabas_console_bytes_out_total")},
    {0, AT(replication_bytes_in), FIELD_QUANTITY,
        METRIC("kafka_server_brokertopicmetrics_replicationbytesin_total")},
    {0, AT(replication_bytes_out), FIELD_QUANTITY,
        METRIC("kafka_server_brokertopicmetrics_replicationbytesout_total")},
    {9, ARRAY(bytes_per_s), FIELD_QUANTITY, MODEL_UNKNOWN},
    {10, ARRAY(mean_us), FIELD_QUANTITY, MODEL_UNKNOWN},
    {11, ARRAY(p99_us), FIELD_QUANTITY, MODEL_UNKNOWN},
    {12, AT(full_dir), FIELD_TEXT, HASHED("dir")},
    {13, ARRAY(slowness), FIELD_STRUCT, .of = &slowness_fields},
    {14, AT(slow_dir), FIELD_TEXT, HASHED("dir")},
    {15, AT(slow_topic), FIELD_TEXT, TOPIC},
    {16, AT(slow_partition), FIELD_NUMBER},
    {17, AT(hung_dir), FIELD_TEXT, HASHED("dir")},
    {18, AT(remote_storage_failure), FIELD_STRUCT, .of = &failure_fields},
    {19, AT(tiering_skip), FIELD_BOUNDED, .max = TIERING_SKIP_ALWAYS},
    {20, AT(paused_ms), FIELD_BOUNDED, .max = PAUSE_WINDOW_MS},
    {0, AT(history_sequence), FIELD_NUMBER},
    {50, AT(loss_count), FIELD_BOUNDED, .max = INT32_MAX},
    {51, AT(loss_ms), FIELD_TIME},
    {52, AT(loss_text), FIELD_TEXT},
    {22, ARRAY(doubted_clocks), FIELD_NUMBER},
    {23, AT(doubted_clock_count), FIELD_BOUNDED, .max = BROKER_MAX_CLOCKS},
    {24, AT(sees_diverged_metadata), FIELD_FLAG},
    {40, AT(contact), FIELD_BOUNDED, .max = CONTACT_MISROUTED},
    {41, AT(connect_error), FIELD_TEXT},
    {42, AT(metadata_lag_ms), FIELD_QUANTITY},
    {0, AT(pauses), FIELD_OPTIONAL, .of = &pause_fields},
    {33, LIST(client_failures, client_failure_count), .of = &client_failure_fields,
        .max = BROKER_MAX_CLIENT_FAILURES},
    {34, AT(reports_client_failures), FIELD_FLAG},
    {0, AT(fastest_us), FIELD_NUMBER, INT64_MAX},
    {0, AT(behind_ms), FIELD_TIME},
    {0, AT(counters), FIELD_OPTIONAL, .of = &counter_fields},
    {0, ARRAY(facts), FIELD_FACTS},
);
#undef OWNER
/* clang-format on */
