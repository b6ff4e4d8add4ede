/* Each console reads a change from any broker and tries to take it, whether or not it is held. A
 * holder renews its lease, reports progress, releases it, or dies. It repeats a write whose outcome
 * is unknown. checkers/shared_entries.h has the invariants. */
#include "tests/sim/workloads/entry_consoles.h"

#include "common/acl/acl.h"
#include "common/wire/messages/alter_shared_entry.h"
#include "common/wire/messages/list_shared_entries.h"
#include "tests/sim/checkers/shared_entries.h"

enum { TIMEOUT_MS = 3000, THINK_MS = 600, CONSOLES = 4, CHANGES = 3, BODY_MAX_BYTES = 20000 };
enum { PROGRESS_PERCENT = 15, RELEASE_PERCENT = 10, DEATH_PERCENT = 1 };

enum console_state { CONSOLE_READS, CONSOLE_TAKES, CONSOLE_HOLDS, CONSOLE_RELEASES };

struct console {
    struct entry_consoles *all;
    enum console_state state;
    bool is_waiting;
    struct entry_ack run; /* Its id, run_id and expected_version. */
    int32_t sequence;
};

struct entry_consoles {
    struct actor actor;
    struct console consoles[CONSOLES];
    int64_t run_count;
    struct entry_history history;
};

static struct entry_consoles *of_actor(struct actor *actor)
{
    return CONTAINER_OF(actor, struct entry_consoles, actor);
}

static void on_altered(struct call *call, const struct client_result *result)
{
    struct console *self = call->ctx;
    struct simulation *run = self->all->actor.simulation;
    const struct alter_shared_entry_response *response = result->response;
    enum kafka_error error = KAFKA_REQUEST_TIMED_OUT;
    if (result->error == ERR_NONE) {
        error = response->error_code;
    }
    self->is_waiting = false;
    sim_note(run->sim, "entry console: run %" PRId64 " of %s in state %d got %s", self->run.run_id,
             self->run.id, self->state, kafka_error_name(error));
    if (error == KAFKA_NONE) {
        struct entry_ack ack = self->run;
        ack.version = response->version;
        ack.sent_us = call->sent_us;
        ack.received_us = sim_now_us(run->sim);
        ack.holds_lease = self->state != CONSOLE_RELEASES;
        shared_entries_check_ack(&self->all->history, &ack, &run->status);
        self->state = ack.holds_lease ? CONSOLE_HOLDS : CONSOLE_READS;
    } else if (error == KAFKA_FENCED_INSTANCE_ID || error == KAFKA_INVALID_UPDATE_VERSION ||
               error == KAFKA_UNSUPPORTED_VERSION) { /* The last until every node has registered. */
        self->state = CONSOLE_READS;
    } else if (!kafka_error_retriable(error)) {
        report_violation(&run->status, "shared entry %s: a request failed with %s", self->run.id,
                         kafka_error_name(error));
    }
}

static void send_call(struct console *self, struct call *call)
{
    self->is_waiting = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(self->all->actor.simulation->sim));
}

static void alter(struct console *self, enum shared_operation operation)
{
    struct call *call =
        call_new(self->all->actor.client, WIRE_ALTER_SHARED_ENTRY, 0, on_altered, self);
    struct alter_shared_entry_request *body = call->body;
    body->operation = (int8_t)operation;
    body->timeout_ms = TIMEOUT_MS;
    body->id = wire_str(arena_strdup(&call->arena, self->run.id));
    body->expected_version = self->run.expected_version;
    body->run_id = self->run.run_id;
    body->sequence = ++self->sequence;
    body->holds_lease = self->state != CONSOLE_RELEASES;
    if (self->state == CONSOLE_TAKES) {
        size_t size = (size_t)random_below(self->all->actor.simulation, BODY_MAX_BYTES);
        body->body = (struct wire_bytes){arena_alloc(&call->arena, size + 1), (int32_t)size};
        *ITEMS_NEW(&call->arena, body->objects, 1) =
            (struct alter_shared_entry_request_object){ACL_CLUSTER, wire_str(""), 1 << ACL_ALTER};
    }
    send_call(self, call);
}

static void on_read(struct call *call, const struct client_result *result)
{
    struct console *self = call->ctx;
    const struct list_shared_entries_response *response = result->response;
    self->is_waiting = false;
    if (result->error == ERR_NONE) {
        self->run.run_id = ++self->all->run_count;
        self->run.expected_version =
            response->entries.count > 0 ? response->entries.items->version : 0;
        self->state = CONSOLE_TAKES;
    }
}

static void read_change(struct console *self)
{
    struct simulation *run = self->all->actor.simulation;
    struct call *call =
        call_new(self->all->actor.client, WIRE_LIST_SHARED_ENTRIES, 0, on_read, self);
    snprintf(self->run.id, sizeof self->run.id, "change-%d", (int)random_below(run, CHANGES));
    ((struct list_shared_entries_request *)call->body)->id =
        wire_str(arena_strdup(&call->arena, self->run.id));
    send_call(self, call);
}

static void continue_holding(struct console *self)
{
    int64_t percent = (int64_t)random_below(self->all->actor.simulation, 100);
    if (percent < DEATH_PERCENT) {
        self->state = CONSOLE_READS;
    } else if (percent < DEATH_PERCENT + RELEASE_PERCENT) {
        self->state = CONSOLE_RELEASES;
        shared_entries_note_release(&self->all->history, self->run.run_id);
        alter(self, SHARED_WRITE);
    } else {
        alter(self, percent >= 100 - PROGRESS_PERCENT ? SHARED_WRITE : SHARED_RENEW);
    }
}

static void step(struct actor *actor)
{
    struct entry_consoles *all = of_actor(actor);
    struct simulation *run = actor->simulation;
    (void)shared_entries_check_image(&all->history, checker_committed_image(run->checker),
                                     &run->status);
    FOR_EACH_MUTABLE(console, all->consoles, run->recovering ? 0 : CONSOLES) {
        if (console->is_waiting) {
            continue;
        }
        if (console->state == CONSOLE_READS) {
            read_change(console);
        } else if (console->state == CONSOLE_HOLDS) {
            continue_holding(console);
        } else {
            alter(console, SHARED_WRITE);
        }
    }
    actor_within(actor, THINK_MS);
}

static bool finished(struct actor *actor)
{
    struct entry_consoles *all = of_actor(actor);
    struct simulation *run = actor->simulation;
    return !ARRAY_ANY(console, all->consoles, CONSOLES, console->is_waiting) &&
           shared_entries_check_image(&all->history, checker_committed_image(run->checker),
                                      &run->status);
}

static void describe(UNUSED struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "an acknowledged write of a shared entry is not committed");
}

static void consoles_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(of_actor(actor)->history.acks);
    mem_free(of_actor(actor));
}

struct actor *entry_consoles_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = consoles_free};
    struct entry_consoles *all = mem_zalloc(sizeof *all);
    FOR_EACH_MUTABLE(console, all->consoles, CONSOLES) {
        console->all = all;
    }
    actor_init(&all->actor, &ops, run, "entries");
    return &all->actor;
}
