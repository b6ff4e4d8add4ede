/* Fuzzes BlockPrincipal and ListBlockedPrincipals on a simulated broker. The input is a series of
 * BlockPrincipal bodies. User "eve" must be connected until she is blocked, and the caller always.
 */
#include "common/base/assert.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/block_principal.h"
#include "common/wire/messages/list_blocked_principals.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/fuzz/forked_runs.h"

enum { STEPS_MAX = 16 };

static struct one_broker *broker;
static struct raw_conn *admin;
static struct raw_conn *eve;

void fuzz_set_up(void)
{
    broker = one_broker_new(1, NULL);
    admin = raw_conn_new_as(broker, 9092, "admin");
    eve = raw_conn_new_as(broker, 9092, "eve");
}

void fuzz_run(const uint8_t *data, size_t size)
{
    LOCAL_ARENA(arena);
    struct wire_in in = wire_in_of(data, size);
    struct block_principal_request request;
    bool was_blocked = false;
    for (int i = 0; i < STEPS_MAX && wire_decode(&wire_block_principal_request, 0, &in, &request,
                                                 &arena) == ERR_NONE;
         i++) {
        const struct block_principal_response *response =
            raw_conn_call(admin, WIRE_BLOCK_PRINCIPAL, 0, &request, &arena);
        ASSERT(response->error_code != KAFKA_UNKNOWN_SERVER_ERROR);
        ASSERT((response->error_code != KAFKA_NONE) == (response->error_message.size > 0));
        const struct list_blocked_principals_response *list =
            raw_conn_call(admin, WIRE_LIST_BLOCKED_PRINCIPALS, 0,
                          &(struct list_blocked_principals_request){0}, &arena);
        FOR_EACH_ITEM(principal, list->principals) {
            ASSERT(!wire_str_is(principal->name, "User:ANONYMOUS"));
            was_blocked |= wire_str_is(principal->name, "User:eve");
        }
        one_broker_run(broker, 100);
        ASSERT(list->error_code == KAFKA_NONE && eve->closed == was_blocked);
    }
}

void fuzz_tear_down(void)
{
    raw_conn_free(eve);
    raw_conn_free(admin);
    one_broker_free(broker);
}
