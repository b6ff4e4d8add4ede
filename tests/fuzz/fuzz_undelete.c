/* Fuzzes AlterDeletedTopic, ListDeletedTopics and the APIs of set-aside items on a simulated
 * broker.
 *
 * The input is a series of steps: a control byte, and the bodies of the two requests. The byte's
 * low bits delete topic "t", create it, and choose a held topic's id. The highest adds a new name.
 * The others are a delay. The byte SET_ASIDE_STEP precedes three requests about items instead. */
#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/describe_set_aside.h"
#include "common/wire/messages/purge_set_aside.h"
#include "common/wire/messages/read_set_aside.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/fuzz/forked_runs.h"

enum { STEPS_MAX = 16, DELETES = 1, CREATES = 2, USES_HELD_ID = 4, DELAY_UNIT = 8, RENAMES = 128 };
enum { SET_ASIDE_STEP = 0xfe };

/* An empty name stands for the first listed item. Returns false at the end of the input. */
static bool run_set_aside_step(struct raw_conn *conn, struct wire_in *in, struct arena *arena)
{
    struct describe_set_aside_request describe;
    struct read_set_aside_request read;
    struct purge_set_aside_request purge;
    if (wire_decode(&wire_describe_set_aside_request, 0, in, &describe, arena) != ERR_NONE ||
        wire_decode(&wire_read_set_aside_request, 0, in, &read, arena) != ERR_NONE ||
        wire_decode(&wire_purge_set_aside_request, 0, in, &purge, arena) != ERR_NONE) {
        return false;
    }
    one_broker_run(conn->server, 1000);
    const struct describe_set_aside_response *listed =
        raw_conn_call(conn, WIRE_DESCRIBE_SET_ASIDE, 0, &describe, arena);
    ASSERT(describe.max_entries <= 0 ||
           listed->items.count + listed->totals.count <= describe.max_entries);
    if (listed->items.count > 0 && read.name.size == 0) {
        read.topic = listed->items.items->topic;
        read.log_dir = listed->items.items->log_dir;
        read.name = listed->items.items->name;
    }
    FOR_EACH_MUTABLE(item, purge.items.items, purge.items.count) {
        if (item->name.size == 0) {
            *item = (struct purge_set_aside_request_item){read.log_dir, read.name};
        }
    }
    const struct read_set_aside_response *page =
        raw_conn_call(conn, WIRE_READ_SET_ASIDE, 0, &read, arena);
    ASSERT(page->damaged_bytes == 0 || read.position > 0);
    const struct purge_set_aside_response *purged =
        raw_conn_call(conn, WIRE_PURGE_SET_ASIDE, 0, &purge, arena);
    ASSERT((purged->error_code == KAFKA_NONE) == (purged->accepted_count == purge.items.count));
    return true;
}

/* Returns false at the end of the input. */
static bool run_step(struct raw_conn *conn, struct wire_in *in, struct arena *arena)
{
    uint8_t control = (uint8_t)wire_get_i8(in);
    if (control == SET_ASIDE_STEP) {
        return run_set_aside_step(conn, in, arena);
    }
    struct list_deleted_topics_request list;
    struct alter_deleted_topic_request alter;
    struct wire_str name = wire_str("t");
    int16_t version = (control & RENAMES) != 0;
    if (wire_decode(&wire_list_deleted_topics_request, 0, in, &list, arena) != ERR_NONE ||
        wire_decode(&wire_alter_deleted_topic_request, version, in, &alter, arena) != ERR_NONE) {
        return false;
    }
    raw_conn_call(conn, WIRE_PRODUCE, 9, new_produce_request(arena, 1, 1), arena);
    if (control & DELETES) {
        raw_conn_call(
            conn, WIRE_DELETE_TOPICS, 5,
            &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000}, arena);
    }
    if ((control & CREATES) && image_topic_by_name(conn->server->broker->image, "t") == NULL) {
        raw_conn_create_topic(conn, "t", NULL);
    }
    const struct list_deleted_topics_response *held =
        raw_conn_call(conn, WIRE_LIST_DELETED_TOPICS, 0, &list, arena);
    ASSERT(held->error_code == KAFKA_NONE);
    if ((control & USES_HELD_ID) && held->topics.count > 0) {
        alter.topic_id = held->topics.items[alter.topic_id.bytes[0] % held->topics.count].topic_id;
    }
    const struct alter_deleted_topic_response *altered =
        raw_conn_call(conn, WIRE_ALTER_DELETED_TOPIC, version, &alter, arena);
    ASSERT(altered->error_code != KAFKA_UNKNOWN_SERVER_ERROR);
    ASSERT((altered->error_code != KAFKA_NONE) == (altered->error_message.size > 0));
    one_broker_run(conn->server, control / DELAY_UNIT);
    return true;
}

static struct one_broker *broker;
static struct raw_conn *conn;

void fuzz_set_up(void)
{
    broker = one_broker_new(1, NULL);
    conn = raw_conn_new(broker);
}

void fuzz_run(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    struct wire_in in = wire_in_of(data, size);
    for (int i = 0; i < STEPS_MAX && run_step(conn, &in, &arena); i++) {
    }
    one_broker_run(broker, 3000); /* The broker carries out the purges. */
}

void fuzz_tear_down(void)
{
    raw_conn_free(conn);
    one_broker_free(broker);
}
