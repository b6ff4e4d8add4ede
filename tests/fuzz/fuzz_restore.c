/* Fuzzes the APIs of a restore, on a simulated broker whose topic "t" is in the object store.
 *
 * The input is a series of steps: a control byte and a request body. The byte's low three bits
 * select the API, and the others a delay. Zero ids stand for "t" or for the last restored topic. */
#include "broker/backup/backup_internal.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/purge_backup.h"
#include "common/wire/messages/restore_offsets.h"
#include "common/wire/messages/restore_topic.h"
#include "common/wire/messages/update_restore.h"
#include "tests/broker/tiered_fixture.h"
#include "tests/fuzz/forked_runs.h"

enum { STEPS_MAX = 12, DELAY_UNIT_MS = 100, RECORDS = 2 * TIERED_SEGMENT_RECORDS + 1 };

static struct three_brokers *t;
static struct one_broker *node;
static struct uuid source;

void fuzz_set_up(void)
{
    t = tiered_brokers_new(1, ONE_BROKER, (const char *[]){"remote.backup.interval.ms=500", NULL});
    node = brokers_get(t, 1);
    source = tiered_create_topic(t, "t");
    brokers_create_topic(t, "__consumer_offsets");
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 5000);
}

void fuzz_run(const uint8_t *data, size_t size)
{
    static const int16_t keys[] = {WIRE_RESTORE_TOPIC, WIRE_DESCRIBE_RESTORES, WIRE_TAKE_OVER_TOPIC,
                                   WIRE_CLAIM_PREFIX,  WIRE_UPDATE_RESTORE,    WIRE_RESTORE_OFFSETS,
                                   WIRE_PURGE_BACKUP};
    LOCAL_ARENA(arena);
    struct wire_in in = wire_in_of(data, size);
    struct uuid restored = {0};
    for (int i = 0; i < STEPS_MAX; i++) {
        uint8_t control = (uint8_t)wire_get_i8(&in);
        int16_t key = keys[control % 8U % ARRAY_LENGTH(keys)];
        void *body = request_new(key, &arena);
        if (wire_decode(wire_api_of(key)->request, 0, &in, body, &arena) != ERR_NONE) {
            break;
        }
        struct restore_topic_request *restore = body;
        struct update_restore_request *update = body;
        struct restore_offsets_request *offsets = body;
        struct purge_backup_request *purge = body;
        if (key == WIRE_RESTORE_TOPIC && uuid_is_zero(&restore->topic_id)) {
            restore->topic_id = source;
            restore->cluster_id = wire_str(node->broker->tier->backup->cluster_id);
        } else if (key == WIRE_UPDATE_RESTORE && uuid_is_zero(&update->topic_id)) {
            update->topic_id = restored;
        } else if (key == WIRE_RESTORE_OFFSETS && uuid_is_zero(&offsets->topic_id)) {
            offsets->topic_id = restored;
        } else if (key == WIRE_PURGE_BACKUP && uuid_is_zero(&purge->topic_id)) {
            purge->topic_id = source;
        }
        struct raw_conn *conn = raw_conn_new_at(node, key == WIRE_UPDATE_RESTORE ? 9093 : 9092);
        const struct restore_topic_response *response = raw_conn_call(conn, key, 0, body, &arena);
        if (key == WIRE_RESTORE_TOPIC) {
            ASSERT((response->error_code != KAFKA_NONE) == (response->error_message.size > 0));
            restored = response->topic_id;
        }
        raw_conn_free(conn);
        brokers_run(t, (int64_t)(control / 8) * DELAY_UNIT_MS);
    }
    ASSERT(brokers_read(t, 1, "t", 0) == RECORDS);
}

void fuzz_tear_down(void)
{
    three_brokers_free(t);
}
