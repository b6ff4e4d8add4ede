/* Happy path: a console takes a lease with a write, renews it in this controller's memory, and
 * releases it with its last write. The holder is thus in the log, and only the time is not.
 *
 * Failure modes: after SHARED_LEASE_MS of silence, the row is marked as lapsed, so that every
 * broker can list that. A new controller cannot know the last renewal, and starts the period again.
 * If it took a missing renewal for silence, a second console could take over a running change at
 * every failover. */
#include "broker/controller/shared/entry_upkeep.h"

#include "common/acl/acl.h"
#include "common/base/hash.h"

enum {
    STEP_MS = 1000,
    BUSY_STEP_MS = 100,
    STEP_ROWS = 128,
    PASS_INTERVAL_MS = 60000,
    /* Read on one group allows a write, and every node stores what is written. */
    RATE_WINDOW_MS = 60000,
    RATE_MAX_BYTES = 2 * SHARED_STORE_MAX_BYTES
};

struct lease {
    UT_hash_handle hh;
    char id[SHARED_ID_MAX_BYTES + 1];
    int64_t renewed_ms;
};

struct spending {
    const char *principal;
    int64_t size_bytes;
};

struct entry_upkeep {
    struct controller *controller;
    struct env_timer timer;
    int64_t started_ms;
    struct lease *leases;   /* A hash table keyed by id. */
    struct stored_key next; /* The row at which the pass continues, or "" between passes. */
    int64_t next_pass_ms;
    int64_t window_end_ms;
    struct arena window_arena;
    struct {
        struct spending *items;
        int32_t count;
    } spent;
};

static struct lease *find_lease(const struct entry_upkeep *upkeep, const char *id)
{
    return HASH_GET(upkeep->leases, id, strlen(id));
}

static struct lease *track_lease(struct entry_upkeep *upkeep, const char *id)
{
    struct lease *lease = find_lease(upkeep, id);
    if (lease == nullptr) {
        lease = MEM_NEW(struct lease, .renewed_ms = upkeep->started_ms);
        snprintf(lease->id, sizeof lease->id, "%s", id);
        HASH_ADD_KEYPTR(hh, upkeep->leases, lease->id, (unsigned)strlen(lease->id), lease);
    }
    return lease;
}

void entry_upkeep_renew(struct controller *controller, const char *id)
{
    struct entry_upkeep *upkeep = controller->entry_upkeep;
    if (upkeep->leases == nullptr) {
        env_timer_after(controller->env, &upkeep->timer, STEP_MS);
    }
    track_lease(upkeep, id)->renewed_ms = env_now_ms(controller->env);
}

static bool is_silent_since(const struct controller *controller, int64_t renewed_ms)
{
    return env_now_ms(controller->env) - renewed_ms >= SHARED_LEASE_MS;
}

bool entry_upkeep_is_leased(const struct controller *controller, const char *id,
                            const struct stored_shared_entry *entry)
{
    if (entry->lease != SHARED_LEASE_HELD) {
        return false;
    }
    const struct entry_upkeep *upkeep = controller->entry_upkeep;
    const struct lease *lease = find_lease(upkeep, id);
    return !is_silent_since(controller, lease != nullptr ? lease->renewed_ms : upkeep->started_ms);
}

bool entry_upkeep_admit(struct controller *controller, const char *principal, int64_t size_bytes)
{
    struct entry_upkeep *upkeep = controller->entry_upkeep;
    int64_t now_ms = env_now_ms(controller->env);
    if (now_ms >= upkeep->window_end_ms) {
        arena_free(&upkeep->window_arena);
        upkeep->spent = (typeof(upkeep->spent)){};
        upkeep->window_end_ms = now_ms + RATE_WINDOW_MS;
    }
    struct spending *spending = ARRAY_FIND(it, upkeep->spent.items, upkeep->spent.count,
                                           strcmp(it->principal, principal) == 0);
    if (spending == nullptr) {
        spending = PUSH_ITEM(&upkeep->window_arena, upkeep->spent);
        spending->principal = arena_strdup(&upkeep->window_arena, principal);
    }
    if (spending->size_bytes + size_bytes > RATE_MAX_BYTES) {
        return false;
    }
    spending->size_bytes += size_bytes;
    return true;
}

int64_t entry_upkeep_put_version(struct controller *controller, struct record_list *records)
{
    int64_t version = MAX(controller->writer.next_offset(controller->writer.ctx),
                          shared_rows_version(controller->image) + 1);
    stored_table_put_number(records, STORED_CLUSTER, STORED_KEY_SHARED_OFFSET, version);
    return version;
}

static bool names_topic(const struct image *image, const char *id,
                        const struct stored_shared_entry *entry, const char *topic)
{
    for (int32_t i = 0; i < entry->object_part_count; i++) {
        LOCAL_ARENA(arena);
        struct stored_shared_part part = {};
        (void)shared_rows_read_part(image, id, i, &arena, &part);
        FOR_EACH_ITEM(object, part.objects) {
            if (object->resource_type == ACL_TOPIC && wire_str_is(object->name, topic)) {
                return true;
            }
        }
    }
    return false;
}

void entry_upkeep_purge(struct controller *controller, struct entry_purge *purge,
                        struct record_list *records)
{
    struct stored_key from = purge->next;
    FOR_EACH_ROW(row, controller->image, STORED_SHARED_ENTRIES, from.text) {
        if (!task_may_continue(controller, (size_t)row->number)) { /* The entry's size_bytes. */
            snprintf(purge->next.text, sizeof purge->next.text, "%s", row->key);
            return;
        }
        LOCAL_ARENA(arena);
        struct stored_shared_entry entry;
        if (stored_row_read(row, &arena, &entry) && entry.author.time_ms <= purge->until_ms &&
            !entry_upkeep_is_leased(controller, row->key, &entry) &&
            names_topic(controller->image, row->key, &entry, purge->topic)) {
            shared_rows_delete(controller->image, records, row->key);
            purge->has_deleted = true;
        }
    }
    if (purge->has_deleted) {
        (void)entry_upkeep_put_version(controller, records);
    }
}

static void forget_lease(struct entry_upkeep *upkeep, struct lease *lease)
{
    HASH_DEL(upkeep->leases, lease);
    mem_free(lease);
}

/* Forgets the silent leases, of which the rows may have been released or deleted since. The next
 * pass finds a row again if the append fails. */
static void end_silent_leases(struct entry_upkeep *upkeep, struct record_list *records)
{
    const struct controller *controller = upkeep->controller;
    HASH_FOREACH(lease, upkeep->leases) {
        if (records->count >= STEP_ROWS || !is_silent_since(controller, lease->renewed_ms)) {
            continue;
        }
        LOCAL_ARENA(arena);
        struct stored_shared_entry entry;
        if (stored_row_read(stored_table_find(controller->image, STORED_SHARED_ENTRIES, lease->id),
                            &arena, &entry) &&
            entry.lease == SHARED_LEASE_HELD) {
            entry.lease = SHARED_LEASE_LAPSED;
            stored_table_put(records, STORED_SHARED_ENTRIES, lease->id, &entry);
        }
        forget_lease(upkeep, lease);
    }
}

/* Finds the leases of earlier controllers, and the expired entries. */
static void continue_pass(struct entry_upkeep *upkeep, struct record_list *records)
{
    const struct controller *controller = upkeep->controller;
    struct stored_key from = upkeep->next;
    int rows_left = STEP_ROWS;
    upkeep->next.text[0] = '\0';
    FOR_EACH_ROW(row, controller->image, STORED_SHARED_ENTRIES, from.text) {
        LOCAL_ARENA(arena);
        struct stored_shared_entry entry = {};
        if (rows_left-- == 0) {
            snprintf(upkeep->next.text, sizeof upkeep->next.text, "%s", row->key);
            return;
        }
        (void)stored_row_read(row, &arena, &entry);
        if (entry.lease == SHARED_LEASE_HELD) {
            (void)track_lease(upkeep, row->key);
        } else if (entry.expires_ms <= env_expiry_ms(controller->env)) {
            shared_rows_delete(controller->image, records, row->key);
        }
    }
    upkeep->next_pass_ms = env_now_ms(controller->env) + PASS_INTERVAL_MS;
}

static void run_step(struct entry_upkeep *upkeep)
{
    struct controller *controller = upkeep->controller;
    struct record_list records = {};
    if (env_now_ms(controller->env) >= upkeep->next_pass_ms) {
        continue_pass(upkeep, &records);
    }
    end_silent_leases(upkeep, &records);
    if (records.count > 0) {
        (void)entry_upkeep_put_version(controller, &records);
        (void)controller_append(controller, &records, true); /* The next pass tries again. */
    }
    record_list_free(&records);
}

static void on_timer(struct env_timer *timer)
{
    struct entry_upkeep *upkeep = CONTAINER_OF(timer, struct entry_upkeep, timer);
    struct controller *controller = upkeep->controller;
    bool must_wait = controller_is_busy(controller) || controller_has_backlog(controller) ||
                     controller->resigned;
    if (!must_wait) {
        run_step(upkeep);
    }
    env_timer_after(controller->env, timer,
                    must_wait || upkeep->next.text[0] != '\0' ? BUSY_STEP_MS
                    : upkeep->leases != nullptr               ? STEP_MS
                                                              : PASS_INTERVAL_MS);
}

void entry_upkeep_start(struct controller *controller)
{
    controller->entry_upkeep =
        MEM_NEW(struct entry_upkeep, .controller = controller, .timer.fire = on_timer,
                .started_ms = env_now_ms(controller->env));
    env_timer_after(controller->env, &controller->entry_upkeep->timer, STEP_MS);
}

void entry_upkeep_stop(struct controller *controller)
{
    struct entry_upkeep *upkeep = controller->entry_upkeep;
    if (upkeep != nullptr) {
        env_timer_cancel(controller->env, &upkeep->timer);
        arena_free(&upkeep->window_arena);
        HASH_FOREACH(lease, upkeep->leases) {
            forget_lease(upkeep, lease);
        }
        MEM_FREE_AND_NULL(controller->entry_upkeep);
    }
}
