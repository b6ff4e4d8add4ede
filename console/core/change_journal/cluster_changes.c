#include "console/core/change_journal/cluster_changes.h"

#include "console/client/admin/shared_entries.h"
#include "console/client/config/cluster_context.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/change_journal/shared_change.h"
#include "console/core/poller/responses/shared_listing.h"

void cluster_changes_connect(struct cluster_changes *c, const struct target *target,
                             int64_t timeout_ms)
{
    if (c->admin.arena == nullptr && !target->standard_apis) {
        c->admin = admin_open(target, timeout_ms);
    }
}

void cluster_changes_free(struct cluster_changes *c)
{
    if (c->admin.arena != nullptr) {
        admin_close(&c->admin);
    }
    arena_free(&c->arena);
    *c = (struct cluster_changes){};
}

/* A command that has waited for the cluster in vain does not wait again. */
static bool may_ask(const struct cluster_changes *c)
{
    return c->admin.client != nullptr && c->error.text[0] == '\0' && !c->is_unsupported;
}

static bool check_result(struct cluster_changes *c, const struct admin_result *result)
{
    c->is_unsupported = admin_lacks_shared_entries(result);
    return !c->is_unsupported && admin_check(result, &c->error);
}

static void read_listing(struct cluster_changes *c)
{
    const struct admin_result *result = admin_list_shared_entries(c->admin, 1 << SHARED_CHANGE);
    const struct list_shared_entries_response *r = result->response;
    struct arena *arena = c->admin.arena;
    if (!check_result(c, result)) {
        return;
    }
    struct shared_entries *listing = arena_alloc(arena, sizeof *listing);
    *listing = (struct shared_entries){
        .is_read = true, .is_off = r->is_off, .principal = wire_str_dup(arena, r->principal)};
    FOR_EACH(from, r->entries.items, MIN(r->entries.count, SHARED_ENTRIES_MAX)) {
        struct shared_entry entry;
        if (shared_listing_convert(from, arena, &entry)) {
            *ARENA_PUSH(arena, listing->items, listing->count) = entry;
        }
    }
    c->listing = listing;
}

DEFINE_ORDER(newest_first, struct change_entry *, COMPARE((*b)->started_ms, (*a)->started_ms),
             strcmp((*b)->id, (*a)->id))

struct change_entry **cluster_changes_list(struct cluster_changes *c)
{
    static const struct shared_entries none;
    if (c != nullptr && c->listing == nullptr && may_ask(c)) {
        read_listing(c);
    }
    const struct shared_entries *listing =
        c != nullptr && c->listing != nullptr ? c->listing : &none;
    struct change_entry **list = mem_array((size_t)listing->count + 1, sizeof *list);
    int count = 0;
    FOR_EACH(entry, listing->items, listing->count) {
        list[count] = shared_change_read_summary(entry, listing->principal);
        count += list[count] != nullptr;
    }
    ARRAY_SORT(list, count, newest_first);
    return list;
}

void cluster_changes_free_list(struct change_entry **list)
{
    for (struct change_entry **entry = list; *entry != nullptr; entry++) {
        change_entry_free(*entry);
    }
    mem_free(list);
}

static const struct shared_entry *find_listed(const struct cluster_changes *c, const char *id)
{
    return c == nullptr || c->listing == nullptr
               ? nullptr
               : ARRAY_FIND(entry, c->listing->items, c->listing->count,
                            entry->kind == SHARED_CHANGE && str_equal(entry->id, id));
}

/* A deleted entry counts as read too. */
static bool has_plan(const struct cluster_changes *c, const char *id)
{
    const struct shared_entry *listed = find_listed(c, id);
    return c->plan != nullptr && str_equal(c->plan_id, id) &&
           (listed == nullptr || c->plan_version >= listed->version);
}

int64_t cluster_changes_edition(const struct cluster_changes *c, const char *id)
{
    const struct shared_entry *listed = find_listed(c, id);
    /* A lease lapses and revives within one version. */
    int64_t edition = listed != nullptr ? (listed->version % (INT64_MAX / 2) * 2) +
                                              (listed->lease == SHARED_LEASE_HELD)
                                        : 0;
    return c != nullptr && has_plan(c, id) ? -edition - 1 : edition;
}

bool cluster_changes_lack_plan(const struct cluster_changes *c, const char *id)
{
    return c != nullptr && c->listing != nullptr && c->listing->is_read &&
           shared_change_is_id(id) && !has_plan(c, id);
}

void cluster_changes_accept_plan(struct cluster_changes *c, const char *id,
                                 const struct admin_result *result)
{
    const struct shared_entry *listed = find_listed(c, id);
    if (check_result(c, result)) {
        arena_free(&c->arena);
        c->plan = admin_copy_response(result, &c->arena);
        c->plan_version = listed != nullptr ? listed->version : 0;
        snprintf(c->plan_id, sizeof c->plan_id, "%s", id);
    }
}

static struct change_entry *load_summary(const struct cluster_changes *c, const char *id)
{
    if (c->listing == nullptr) {
        return nullptr;
    }
    const struct shared_entry *listed = find_listed(c, id);
    return listed != nullptr ? shared_change_read_summary(listed, c->listing->principal) : nullptr;
}

static struct change_entry *load_remote(struct cluster_changes *c, const char *id)
{
    if (c == nullptr || !shared_change_is_id(id)) {
        return nullptr;
    }
    if (!has_plan(c, id) && may_ask(c)) {
        cluster_changes_accept_plan(c, id, admin_read_shared_entry(c->admin, id));
    }
    if (!has_plan(c, id)) {
        return load_summary(c, id);
    }
    const struct list_shared_entries_response *r = c->plan;
    if (r->entries.count != 1 || !wire_str_is(r->entries.items->id, id)) {
        return nullptr;
    }
    struct list_shared_entries_response_entry entry = *r->entries.items;
    const struct shared_entry *listed = find_listed(c, id);
    if (listed != nullptr && listed->version == entry.version) {
        entry.lease = (int8_t)listed->lease; /* It may have lapsed since the plan was read. */
    }
    return shared_change_read(&entry, r->principal.data);
}

void cluster_changes_merge(struct cluster_changes *c, struct change_entry *local)
{
    struct change_entry *remote = c == nullptr || local->run_id == 0 ? nullptr
                                  : c->listing != nullptr            ? load_summary(c, local->id)
                                                                     : load_remote(c, local->id);
    if (remote != nullptr) {
        shared_change_merge(local, remote);
    }
    change_entry_free(remote);
}

enum err cluster_changes_read(struct cluster_changes *c, const char *root, const char *id,
                              struct change_entry **out, struct err_text *text)
{
    enum err e = change_file_read(root, id, out, text);
    if (e == ERR_NONE) {
        cluster_changes_merge(c, *out);
    }
    if (e != ERR_NOT_FOUND) {
        return e;
    }
    *out = load_remote(c, id);
    if (*out != nullptr) {
        return ERR_NONE;
    }
    if (c != nullptr && c->error.text[0] != '\0') {
        err_set(text, "this machine lacks action %.60s, and the cluster cannot be asked: %.300s",
                id, c->error.text);
    }
    return e;
}
