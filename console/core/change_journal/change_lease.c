/* Happy path: a new entry is written with its lease. A claim reads the entry, and writes it with
 * that version, so that only one of two operators succeeds. Renewals follow, and a last write
 * stores the status and releases the lease.
 *
 * Failure modes: a write without a response is repeated under the same run, which the controller
 * accepts whether or not it has applied the first. A claim may read an old version from a broker
 * that lags, and then reads again. If the console dies, its lease lapses. */
#include "console/core/change_journal/change_lease.h"

#include <uv.h>

#include "console/base/json_strings.h"
#include "console/base/operator.h"
#include "console/client/admin/shared_entries.h"
#include "console/client/admin_client.h"
#include "console/core/change_journal/change_file.h"

enum {
    REQUEST_MS = 5000,
    BRIEF_REQUEST_MS = 150,
    CREATION_WAIT_MS = 500, /* A new change waits no longer, because nobody competes for it. */
    REREAD_MS = 100,
    RETRY_MS = 500,
    SEQUENCE_BITS = 20 /* Each console of a run has this many bits for its writes. */
};

int64_t change_lease_now_ms()
{
    return (int64_t)(uv_hrtime() / 1000000);
}

static struct change_lease *new_lease(struct admin_client *client, const char *id,
                                      struct change_run run)
{
    struct change_lease *l = mem_zalloc(sizeof *l);
    list_init(&l->link);
    l->admin = (struct admin){client, &l->arena, REQUEST_MS, .ctx = l};
    snprintf(l->id, sizeof l->id, "%s", id);
    l->run_id = run.id;
    l->sequence = MIN(run.number, (INT32_MAX >> SEQUENCE_BITS) - 1) << SEQUENCE_BITS;
    l->edits = json_object();
    l->wants_lease = l->is_dirty = true;
    return l;
}

struct change_lease *change_lease_create(struct admin_client *client, const char *id,
                                         struct change_run run, struct shared_change *change)
{
    struct change_lease *l = new_lease(client, id, run);
    change_lease_replace_plan(l, change);
    change_lease_set(l, "from_file", json_true());
    return l;
}

struct change_lease *change_lease_claim(struct admin_client *client,
                                        const struct change_entry *entry, struct change_run run)
{
    struct change_lease *l = new_lease(client, entry->id, run);
    l->is_claim = true;
    l->was_seen_undone = entry->undone_by[0] != '\0';
    text_format(l->seen_status, "%s", entry->status);
    change_lease_set(l, "from_file", json_boolean(!entry->is_remote));
    change_lease_set(l, "undoing", json_false());
    if (!entry->is_remote) { /* The cluster may have missed the end of the change. */
        change_lease_set(l, "end", json_text_encode(entry->status));
    }
    return l;
}

void change_lease_free(struct change_lease *l)
{
    list_remove(&l->link);
    shared_change_free(&l->change);
    json_decref(l->edits);
    arena_free(&l->arena);
    mem_free(l);
}

void change_lease_set(struct change_lease *l, const char *member, json_t *value)
{
    l->is_dirty |= !json_equal(json_object_get(l->edits, member), value);
    change_file_set(l->edits, member, value);
}

void change_lease_replace_plan(struct change_lease *l, struct shared_change *change)
{
    shared_change_free(&l->change);
    l->change = *change;
    *change = (struct shared_change){};
    l->has_new_plan = l->is_dirty = true;
}

void change_lease_release(struct change_lease *l)
{
    if (l->wants_lease) {
        l->wants_lease = false;
        l->is_dirty = true;
        l->due_ms = 0;
    }
}

void change_lease_hurry(struct change_lease *l)
{
    l->is_hurried = l->is_dirty;
    l->due_ms = l->is_dirty && !l->has_failed ? 0 : l->due_ms;
}

void change_lease_expect_no_controller(struct change_lease *l)
{
    l->admin.timeout_ms = BRIEF_REQUEST_MS;
}

static void give_up(struct change_lease *l, enum change_lease_state state, const char *why)
{
    l->state = state;
    l->is_final = true;
    text_format(l->why, "%s", why);
}

static bool is_within_first_request(const struct change_lease *l)
{
    return change_lease_now_ms() - l->began_ms < REQUEST_MS;
}

/* The controller may be failing over, as it does in every rolling restart. A refusal for another
 * reason would be repeated. */
static void handle_failure(struct change_lease *l, const struct admin_result *result)
{
    bool may_recover = result->error != ERR_NONE ? admin_may_recover(l->admin, result)
                                                 : kafka_error_retriable(result->code);
    l->is_absent = result->error == ERR_UNSUPPORTED || result->code == KAFKA_RESOURCE_NOT_FOUND;
    if (l->state != LEASE_STORED || !may_recover) {
        give_up(l, LEASE_UNSTORED, admin_why(result));
    }
    l->is_final = !may_recover;
    l->due_ms = change_lease_now_ms() + (l->state == LEASE_STORED ? RETRY_MS
                                         : l->wants_lease         ? SHARED_RENEWAL_MS
                                                                  : 0);
}

static void handle_conflict(struct change_lease *l, const struct admin_result *result)
{
    bool is_leased = result->code == KAFKA_FENCED_INSTANCE_ID;
    bool is_claiming = l->is_claim && l->state != LEASE_STORED;
    bool may_wait = is_leased ? l->waits_for_lapse && change_lease_now_ms() - l->began_ms <
                                                          SHARED_LEASE_MS + REQUEST_MS
                              : is_within_first_request(l);
    if (is_claiming && may_wait) {
        RELEASE_AND_NULL(json_decref, l->change.summary);
        l->due_ms = change_lease_now_ms() + (is_leased ? RETRY_MS : REREAD_MS);
    } else if (l->is_claim || l->state == LEASE_STORED) {
        give_up(l, LEASE_TAKEN,
                is_claiming ? "another operator is continuing or undoing it"
                            : "another operator has taken it over while this console was silent");
    } else {
        give_up(l, LEASE_UNSTORED, admin_why(result));
    }
}

static void on_written(void *ctx, const struct admin_result *result)
{
    struct change_lease *l = ctx;
    l->is_busy = false;
    l->has_failed = admin_failed(result);
    if (!l->has_failed) {
        l->state = LEASE_STORED;
        l->admin.timeout_ms = REQUEST_MS;
        l->version = ((const struct alter_shared_entry_response *)result->response)->version;
        l->confirmed_ms = change_lease_now_ms();
        l->due_ms = l->wants_lease && !l->is_hurried ? l->confirmed_ms + SHARED_RENEWAL_MS : 0;
        return;
    }
    l->may_be_stored = l->was_lease_sent && !result->not_sent &&
                       (result->error != ERR_NONE || action_error_is_ambiguous(result->code));
    l->is_dirty = true;
    l->has_new_plan |= l->was_plan_sent;
    if (result->code == KAFKA_FENCED_INSTANCE_ID || result->code == KAFKA_INVALID_UPDATE_VERSION) {
        handle_conflict(l, result);
    } else {
        handle_failure(l, result);
    }
}

static void write_entry(struct change_lease *l)
{
    json_object_update(l->change.summary, l->edits);
    shared_change_set_duration(&l->change, !l->is_claim, change_lease_now_ms() - l->began_ms);
    char *summary = json_dumps(l->change.summary, JSON_COMPACT);
    ASSERT(summary != nullptr);
    struct alter_shared_entry_request request = {.id = wire_str(l->id),
                                                 .expected_version = l->version,
                                                 .run_id = l->run_id,
                                                 .sequence = ++l->sequence,
                                                 .holds_lease = l->wants_lease,
                                                 .login = wire_str(operator_login(TEXT_BUFFER)),
                                                 .kind = SHARED_CHANGE,
                                                 .summary = wire_str(summary),
                                                 .body = {.size = -1}};
    if (l->has_new_plan) {
        const struct bytes *body = &l->change.body;
        request.body = (struct wire_bytes){body->size > 0 ? body->data : (const uint8_t *)"",
                                           (int32_t)body->size};
        FOR_EACH(object, l->change.objects, l->change.object_count) {
            auto to = PUSH_ITEM(&l->arena, request.objects);
            to->resource_type = (int8_t)object->type;
            to->name = wire_str(object->name);
            to->operations = object->operations;
        }
    }
    l->was_plan_sent = l->has_new_plan;
    l->is_dirty = l->is_hurried = l->has_new_plan = false;
    l->was_lease_sent = l->wants_lease;
    l->admin.done = on_written;
    admin_write_shared_entry(l->admin, request);
    free(summary);
}

/* Returns true, and gives up, if a colleague has ended the change since the operator saw it. */
static bool has_ended_since(struct change_lease *l, const json_t *summary)
{
    const char *status = text_or(JSON_TEXT(summary, "end"), "");
    bool is_undone = text_or(JSON_TEXT(summary, "undone_by"), "")[0] != '\0';
    bool is_undo = json_is_true(json_object_get(l->edits, "undoing"));
    bool is_own = json_is_true(json_object_get(l->edits, "from_file")) &&
                  json_is_true(json_object_get(summary, "from_file"));
    bool has_ended = (is_undone && !l->was_seen_undone) ||
                     (!is_undo && status[0] != '\0' && !str_equal(status, l->seen_status));
    if (has_ended && !is_own) {
        give_up(l, LEASE_TAKEN,
                TEXT_FORMAT("another operator has just ended it; its status is: %.100s", status));
    }
    return l->is_final;
}

static void on_read(void *ctx, const struct admin_result *result)
{
    struct change_lease *l = ctx;
    const struct list_shared_entries_response *r = result->response;
    l->is_busy = false;
    if (admin_failed(result)) {
        handle_failure(l, result);
        return;
    }
    const struct list_shared_entries_response_entry *entry = r->entries.items;
    json_auto_t *summary =
        r->entries.count == 1
            ? json_loadb(entry->summary.data, (size_t)entry->summary.size, JSON_ALLOW_NUL, nullptr)
            : nullptr;
    if (!json_is_object(summary)) {
        l->is_absent = true;
        give_up(l, LEASE_UNSTORED, "the cluster no longer has it");
    } else if (!has_ended_since(l, summary)) {
        l->version = entry->version;
        l->change.summary = json_incref(summary);
        l->is_busy = true;
        write_entry(l);
    }
}

void change_lease_advance(struct change_lease *l)
{
    int64_t now_ms = change_lease_now_ms();
    if (l->is_busy || l->is_final || now_ms < l->due_ms || (!l->is_dirty && !l->wants_lease)) {
        return;
    }
    if (l->state == LEASE_UNSENT) {
        l->state = LEASE_PENDING;
        l->began_ms = now_ms;
    }
    l->is_busy = true;
    arena_free(&l->arena);
    uv_update_time(admin_client_loop(l->admin.client)); /* The loop may not have run for long. */
    if (l->change.summary == nullptr) {
        l->admin.done = on_read;
        admin_read_shared_entry(l->admin, l->id);
    } else if (l->is_dirty) {
        write_entry(l);
    } else {
        l->was_plan_sent = false;
        l->admin.done = on_written;
        admin_renew_shared_entry(l->admin, l->id, l->run_id);
    }
    l->sent_ms = now_ms;
}

bool change_lease_is_awaited(const struct change_lease *l)
{
    int64_t now_ms = change_lease_now_ms();
    if (l->state == LEASE_STORED) {
        /* After a suspension of the process, a colleague may have taken the lapsed lease. While
         * requests fail, nobody else can take it either. */
        return l->is_busy && l->sent_ms - l->confirmed_ms > SHARED_LEASE_MS / 2 && !l->has_failed;
    }
    return l->state <= LEASE_PENDING && (l->is_claim || now_ms - l->began_ms < CREATION_WAIT_MS);
}

bool change_lease_has_work(const struct change_lease *l)
{
    return l->is_busy || (l->is_dirty && !l->is_final && l->state != LEASE_UNSENT &&
                          (l->state != LEASE_UNSTORED || l->may_be_stored));
}
