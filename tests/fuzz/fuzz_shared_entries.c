/* Fuzzes AlterSharedEntry and ListSharedEntries on a simulated broker. The input is a series of a
 * byte, which selects the user and a pause, and an AlterSharedEntry body. Every stored row must be
 * readable and listed, and a user without rights must neither write nor see one. */
#include "broker/controller/controller.h"
#include "broker/metadata/shared_rows.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/alter_shared_entry.h"
#include "common/wire/messages/list_shared_entries.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/fuzz/forked_runs.h"

enum { STEPS_MAX = 16, USERS = 3, EVE = 2, PAUSES = 0x80 };

static struct one_broker *broker;
static struct raw_conn *conns[USERS];

void fuzz_set_up(void)
{
    broker = one_broker_new(
        1, (const char *[]){
               "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
               "super.users=User:ANONYMOUS;User:ann", nullptr});
    conns[0] = raw_conn_new(broker);
    conns[1] = raw_conn_new_as(broker, 9092, "ann");
    conns[EVE] = raw_conn_new_as(broker, 9092, "eve");
}

static int32_t count_entries(struct raw_conn *c, struct wire_str id, struct arena *arena)
{
    struct list_shared_entries_request request = {.id = id, .known_version = -1};
    const struct list_shared_entries_response *list =
        raw_conn_call(c, WIRE_LIST_SHARED_ENTRIES, 0, &request, arena);
    ASSERT(list->error_code == KAFKA_NONE);
    return list->entries.count;
}

static void check_store(struct arena *arena)
{
    ASSERT(count_entries(conns[EVE], WIRE_STR_NULL, arena) == 0);
    int32_t listed_count = count_entries(conns[0], WIRE_STR_NULL, arena);
    const struct image *image = controller_image(broker->broker->controller);
    ASSERT(stored_table_count_unreadable(image) == 0);
    ASSERT(stored_table_count(image, STORED_SHARED_ENTRIES) == (size_t)listed_count);
    size_t part_count = 0;
    FOR_EACH_ROW(row, image, STORED_SHARED_ENTRIES, "") {
        struct stored_shared_entry entry = {};
        (void)stored_row_read(row, arena, &entry);
        part_count += (size_t)entry.part_count;
    }
    ASSERT(stored_table_count(image, STORED_SHARED_PARTS) == part_count);
}

void fuzz_run(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    struct wire_in in = wire_in_of(data, size);
    for (int i = 0; i < STEPS_MAX; i++) {
        uint8_t choice = (uint8_t)wire_get_i8(&in);
        struct alter_shared_entry_request request;
        if (wire_decode(&wire_alter_shared_entry_request, 0, &in, &request, &arena) != ERR_NONE) {
            return;
        }
        int user = choice % PAUSES % USERS;
        const struct alter_shared_entry_response *response =
            raw_conn_call(conns[user], WIRE_ALTER_SHARED_ENTRY, 0, &request, &arena);
        ASSERT(response->error_code != KAFKA_UNKNOWN_SERVER_ERROR);
        ASSERT((response->error_code != KAFKA_NONE) == (response->error_message.size > 0));
        if (response->error_code == KAFKA_NONE && request.operation == SHARED_WRITE) {
            ASSERT(user != EVE && count_entries(conns[0], request.id, &arena) == 1);
        }
        check_store(&arena);
        one_broker_run(broker, choice >= PAUSES && i < 2 ? SHARED_LEASE_MS + 2000 : 0);
    }
}

void fuzz_tear_down(void)
{
    FOR_EACH(c, conns, USERS) {
        raw_conn_free(*c);
    }
    one_broker_free(broker);
}
