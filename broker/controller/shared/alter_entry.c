/* AlterSharedEntry, whose schema has the rules.
 *
 * Happy path: check the caller's rights -> check that no other run holds the entry or has written
 * it since the caller read it -> add its rows -> if the store is full, evict other entries.
 *
 * Failure modes: two consoles read version 7 of an interrupted change, and both ask to continue it.
 * The controller handles one request at a time, so the second finds another version. A forwarded
 * request can arrive twice, or after a later one, which the run's sequence number reveals. */
#include "broker/controller/shared/alter_entry.h"

#include "broker/controller/mixed_cluster.h"
#include "broker/controller/shared/entry_rights.h"
#include "broker/controller/shared/entry_upkeep.h"
#include "broker/controller/shared/fair_share.h"
#include "common/acl/acl.h"
#include "common/wire/messages/alter_shared_entry.h"

enum {
    SPARE_BYTES = SHARED_STORE_MAX_BYTES / 32,
    ANY_OPERATION = (1 << ACL_OPERATIONS) - (1 << ACL_READ),
    DESCRIBING_OPERATIONS = 1 << ACL_DESCRIBE | 1 << ACL_DESCRIBE_CONFIGS | 1 << ACL_DESCRIBE_TOKENS
};

static const char *const kind_names[SHARED_KIND_COUNT] = {"change", "mute", "note"};

/* It lasts for all slices of a request, and points into the call's arena. */
struct alteration {
    struct controller *controller;
    struct api_call *call;
    const struct alter_shared_entry_request *request;
    struct record_list *records;
    struct err_text why;
    const char *id;
    const char *principal;
    const struct stored_row *row;    /* NULL if the entry does not exist. */
    struct stored_shared_entry *old; /* NULL also if its row is unreadable. */
    struct stored_shared_entry entry;
    struct stored_shared_part content; /* Has no objects if the write keeps the stored ones. */
    struct rights_check rights;
    size_t step; /* An index into write_steps. */
    struct {
        struct share_entry *items;
        int32_t count;
    } others; /* The entries that evict_if_full() has visited. */
};

static bool is_last_writer(const struct alteration *self)
{
    return self->old != nullptr && self->old->run_id == self->request->run_id &&
           wire_str_is(self->old->editor.principal, self->principal);
}

static enum kafka_error refuse_missing(struct alteration *self)
{
    return ERR_FAIL(&self->why, KAFKA_RESOURCE_NOT_FOUND,
                    "the shared entry %s has been deleted, or has expired", self->id);
}

static enum kafka_error refuse_stale(struct alteration *self)
{
    return ERR_FAIL(&self->why, KAFKA_INVALID_UPDATE_VERSION,
                    "another console has written the shared entry %s; read it again", self->id);
}

/* The caller must have the entry's rights, because the refusal names the holder. */
static enum kafka_error check_is_unchanged(struct alteration *self)
{
    const struct stored_shared_entry *old = self->old;
    if (entry_upkeep_is_leased(self->controller, self->id, old)) {
        struct arena *arena = self->call->arena;
        return ERR_FAIL(&self->why, KAFKA_FENCED_INSTANCE_ID,
                        "the console of %.60s@%s (%.100s) is running change %s; wait until it has "
                        "ended",
                        wire_str_dup(arena, old->editor.login),
                        wire_str_dup(arena, old->editor.host),
                        wire_str_dup(arena, old->editor.principal), self->id);
    }
    return old->version == self->request->expected_version ? KAFKA_NONE : refuse_stale(self);
}

static enum kafka_error check_stored_rights(struct alteration *self)
{
    return self->row != nullptr ? entry_rights_check_stored(&self->rights, self->id, self->old)
                                : KAFKA_NONE;
}

static void set_version(const struct alteration *self, int64_t version)
{
    ((struct alter_shared_entry_response *)self->call->response)->version = version;
}

/* The line has no summary, which a purge could not erase. The requests of a change have lines of
 * their own, with its objects. */
static void audit_entry(struct alteration *self, const char *verb, int kind,
                        const struct stored_shared_part *content)
{
    struct audit_batch *audit = &self->controller->audit;
    const char *subject = "";
    audit->skips_history = self->request->operation != SHARED_DELETE || kind == SHARED_CHANGE;
    if (kind != SHARED_CHANGE && content->objects.count > 0) {
        const struct stored_shared_part_object *object = content->objects.items;
        const char *name = wire_str_dup(self->call->arena, object->name);
        const char *type = object->name.size > 0 ? "broker " : "the cluster";
        if (object->resource_type == ACL_TOPIC) {
            type = "topic ";
            audit_about_topic(audit, name);
        } else if (object->resource_type == ACL_GROUP) {
            type = "group ";
            audit_about_group(audit, name);
        }
        subject = arena_printf(self->call->arena, " on %s%s", type, name);
    }
    controller_audit(self->controller, self->call, "%s the shared %s %s%s", verb, kind_names[kind],
                     self->id, subject);
}

static enum kafka_error renew(struct alteration *self)
{
    if (self->row == nullptr) {
        return refuse_missing(self);
    }
    if (!is_last_writer(self) || self->old->lease == SHARED_LEASE_NONE) {
        return ERR_FAIL(&self->why, KAFKA_FENCED_INSTANCE_ID,
                        "this console no longer holds change %s; another may have taken it over",
                        self->id);
    }
    if (self->old->lease == SHARED_LEASE_LAPSED) {
        self->old->lease = SHARED_LEASE_HELD;
        stored_table_put(self->records, STORED_SHARED_ENTRIES, self->id, self->old);
        (void)entry_upkeep_put_version(self->controller, self->records);
    }
    entry_upkeep_renew(self->controller, self->id);
    set_version(self, self->old->version);
    return KAFKA_NONE;
}

/* The author needs the rights too. Where ACLs name hosts, every client may be User:ANONYMOUS. */
static enum kafka_error delete_entry(struct alteration *self)
{
    const struct image *image = self->controller->image;
    const struct stored_shared_entry *old = self->old;
    RETURN_IF_ERROR(check_stored_rights(self));
    if (self->row == nullptr || task_is_paused(self->controller)) {
        return KAFKA_NONE;
    }
    if (old != nullptr) {
        RETURN_IF_ERROR(check_is_unchanged(self));
    }
    shared_rows_delete(image, self->records, self->id);
    set_version(self, entry_upkeep_put_version(self->controller, self->records));
    (void)shared_rows_read_part(image, self->id, 0, self->call->arena, &self->content);
    audit_entry(self, "deleted", old != nullptr ? old->kind : SHARED_CHANGE, &self->content);
    return KAFKA_NONE;
}

static bool is_broker_id(struct wire_str name)
{
    enum { DIGITS_MAX = 10 };
    return name.size <= DIGITS_MAX && ARRAY_ALL(c, name.data, name.size, *c >= '0' && *c <= '9');
}

static bool is_valid_object(int kind, const struct alter_shared_entry_request_object *object)
{
    struct wire_str name = object->name;
    int type = object->resource_type;
    if (type < ACL_TOPIC || type >= ACL_RESOURCE_TYPES || name.size > SHARED_NAME_MAX_BYTES ||
        (type == ACL_CLUSTER && name.size > 0 && !is_broker_id(name))) {
        return false;
    }
    if (kind == SHARED_CHANGE) {
        return object->operations != 0 && (object->operations & ~ANY_OPERATION) == 0;
    }
    return type == ACL_TOPIC || type == ACL_GROUP || (type == ACL_CLUSTER && kind == SHARED_NOTE);
}

/* Returns what is wrong with a write, or NULL. */
static const char *find_fault(const struct alter_shared_entry_request *request, bool has_content)
{
    bool is_change = request->kind == SHARED_CHANGE;
    auto objects = request->objects;
    if ((uint8_t)request->kind >= SHARED_KIND_COUNT || request->run_id == 0) {
        return "the write needs a known kind and a run id";
    }
    if (request->login.size > SHARED_LOGIN_MAX_BYTES ||
        request->summary.size > (is_change ? SHARED_SUMMARY_MAX_BYTES : SHARED_NOTE_MAX_BYTES)) {
        return "the login name or the text is too long";
    }
    if (!is_change && (objects.count != 1 || request->holds_lease || request->body.size > 0 ||
                       request->expected_version != 0)) {
        return "a mute or a note has one object and no body or lease, and cannot be updated";
    }
    bool are_valid = true;
    bool changes_nothing = true;
    FOR_EACH_ITEM(object, objects) {
        are_valid &= is_valid_object(request->kind, object);
        changes_nothing &= (object->operations & ~DESCRIBING_OPERATIONS) == 0;
    }
    if (has_content && (!are_valid || (is_change && changes_nothing))) {
        return "an object has an invalid type, name or operation, or none is changed";
    }
    return nullptr;
}

static enum kafka_error check_creation(struct alteration *self)
{
    const struct controller *controller = self->controller;
    int32_t node_id = mixed_cluster_find_kafka_node(controller);
    node_id = node_id >= 0 ? node_id : mixed_cluster_find_previous_node(controller);
    if (node_id >= 0) {
        return ERR_FAIL(&self->why, KAFKA_UNSUPPORTED_VERSION,
                        "the cluster stores no changes, mutes or notes while node %" PRId32
                        " runs Apache Kafka or 0.13.0, or has not registered yet",
                        node_id);
    }
    return KAFKA_NONE;
}

static enum kafka_error check_update(struct alteration *self)
{
    const struct stored_shared_entry *old = self->old;
    if (old == nullptr || old->kind != SHARED_CHANGE || self->request->kind != SHARED_CHANGE ||
        (is_last_writer(self) ? self->request->sequence < old->sequence
                              : self->request->expected_version == 0)) {
        return refuse_stale(self);
    }
    return KAFKA_NONE;
}

static enum kafka_error check_size(struct alteration *self, int64_t size_bytes)
{
    if (size_bytes > SHARED_ENTRY_MAX_BYTES) {
        return ERR_FAIL(&self->why, KAFKA_MESSAGE_TOO_LARGE,
                        "the change needs %" PRId64 " KiB, and the cluster stores at most %d KiB",
                        (size_bytes + 1023) >> 10, SHARED_ENTRY_MAX_BYTES >> 10);
    }
    return KAFKA_NONE;
}

/* Fills in self->content, unless it is certain to be too large. */
static enum kafka_error copy_content(struct alteration *self)
{
    enum { OBJECT_MIN_BYTES = 7, HEX_DIGITS_PER_BYTE = 2 };
    const struct alter_shared_entry_request *request = self->request;
    int64_t size_bytes = MAX(request->body.size, 0);
    FOR_EACH_ITEM(object, request->objects) {
        size_bytes += object->name.size + OBJECT_MIN_BYTES;
    }
    RETURN_IF_ERROR(check_size(self, HEX_DIGITS_PER_BYTE * size_bytes));
    self->content.body = request->body;
    FOR_EACH_ITEM(object, request->objects) {
        *PUSH_ITEM(self->call->arena, self->content.objects) = (struct stored_shared_part_object){
            object->resource_type, object->name,
            request->kind == SHARED_CHANGE ? object->operations : 0};
    }
    return KAFKA_NONE;
}

/* Adds the parts, and sets self->entry.size_bytes to their size. */
static enum kafka_error put_content(struct alteration *self)
{
    if (self->old != nullptr && !wire_str_is(self->old->author.principal, self->principal)) {
        return ERR_FAIL(&self->why, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                        "only its author may replace the plan of change %s", self->id);
    }
    shared_rows_delete_parts(self->controller->image, self->records, self->id);
    int64_t size_bytes =
        shared_rows_put_parts(self->records, self->id, &self->content, &self->entry);
    RETURN_IF_ERROR(check_size(self, size_bytes));
    self->entry.size_bytes = (int32_t)size_bytes;
    return KAFKA_NONE;
}

/* Completes self->entry, whose size_bytes is that of its parts, and adds its row. */
static enum kafka_error put_entry(struct alteration *self, bool has_content)
{
    const struct alter_shared_entry_request *request = self->request;
    const struct api_call *call = self->call;
    struct env *env = self->controller->env;
    struct stored_shared_entry *entry = &self->entry;
    entry->kind = request->kind;
    entry->version = entry_upkeep_put_version(self->controller, self->records);
    entry->lease = request->holds_lease ? SHARED_LEASE_HELD : SHARED_LEASE_NONE;
    entry->run_id = request->run_id;
    entry->sequence = request->sequence;
    entry->editor = (struct stored_shared_entry_writer){
        wire_str(self->principal), wire_str(call->client_host != nullptr ? call->client_host : ""),
        request->login, env_timestamp_ms(env)};
    entry->author = self->old != nullptr ? self->old->author : entry->editor;
    entry->expires_ms = env_retention_start_ms(env) + shared_entry_lifetime_ms(request->kind);
    entry->summary = request->summary;
    int32_t row_bytes =
        shared_rows_size_of(stored_row_encode(STORED_SHARED_ENTRIES, entry, call->arena));
    entry->size_bytes += row_bytes;
    stored_table_put(self->records, STORED_SHARED_ENTRIES, self->id, entry);
    if (call->lacks_cluster_alter &&
        !entry_upkeep_admit(self->controller, self->principal,
                            has_content ? entry->size_bytes : row_bytes)) {
        return ERR_FAIL(&self->why, KAFKA_POLICY_VIOLATION,
                        "the user has written too many shared entries; try again in a minute");
    }
    return KAFKA_NONE;
}

/* The steps of a write follow. */

static enum kafka_error check_request(struct alteration *self)
{
    if (self->row == nullptr &&
        (self->request->expected_version != 0 || self->request->objects.count == 0)) {
        return refuse_missing(self);
    }
    bool has_content = self->row == nullptr || self->request->body.size >= 0;
    const char *fault = strlen(self->principal) > SHARED_NAME_MAX_BYTES
                            ? "the principal's name is too long for a shared entry"
                            : find_fault(self->request, has_content);
    if (fault != nullptr) {
        return ERR_FAIL(&self->why, KAFKA_INVALID_REQUEST, "%s", fault);
    }
    enum kafka_error error = self->row == nullptr ? check_creation(self) : check_update(self);
    RETURN_IF_ERROR(error);
    return has_content ? copy_content(self) : KAFKA_NONE;
}

static enum kafka_error check_sent_rights(struct alteration *self)
{
    return entry_rights_check_sent(&self->rights, self->request->kind, &self->content);
}

static enum kafka_error put_rows(struct alteration *self)
{
    bool has_content = self->content.objects.count > 0;
    if (self->old != nullptr && !is_last_writer(self)) {
        RETURN_IF_ERROR(check_is_unchanged(self));
    }
    if (has_content) {
        RETURN_IF_ERROR(put_content(self));
    } else {
        ASSERT(self->old != nullptr);
        self->entry = *self->old;
        self->entry.size_bytes =
            MAX(self->old->size_bytes - shared_rows_size_of(self->row->text), 0);
    }
    return put_entry(self, has_content);
}

static enum share_rank rank_of(const struct alteration *self, const char *id,
                               const struct stored_shared_entry *entry)
{
    if (entry->kind != SHARED_CHANGE) {
        return entry->kind == SHARED_NOTE ? SHARE_NOTE : SHARE_MUTE;
    }
    return entry_upkeep_is_leased(self->controller, id, entry) ? SHARE_RUNNING_CHANGE
                                                               : SHARE_FINISHED_CHANGE;
}

/* Returns false if the slice is full first. */
static bool visit_other_entries(struct alteration *self)
{
    const char *last = self->others.count > 0 ? self->others.items[self->others.count - 1].id : "";
    FOR_EACH_ROW(row, self->controller->image, STORED_SHARED_ENTRIES, last) {
        if (strcmp(row->key, last) == 0 || strcmp(row->key, self->id) == 0) {
            continue;
        }
        if (!task_may_continue(self->controller, strlen(row->text))) {
            return false;
        }
        LOCAL_ARENA(arena);
        struct stored_shared_entry entry = {};
        (void)stored_row_read(row, &arena, &entry);
        *PUSH_ITEM(self->call->arena, self->others) = (struct share_entry){
            .id = arena_strdup(self->call->arena, row->key),
            .principal = wire_str_dup(self->call->arena, entry.editor.principal),
            .rank = rank_of(self, row->key, &entry),
            .version = entry.version,
            .size_bytes = entry.size_bytes};
    }
    return true;
}

static enum kafka_error evict_if_full(struct alteration *self)
{
    int64_t growth_bytes =
        self->entry.size_bytes - (self->old != nullptr ? self->old->size_bytes : 0);
    bool is_full =
        self->others.count > 0 ||
        shared_rows_total_bytes(self->controller->image) + growth_bytes > SHARED_STORE_MAX_BYTES;
    if (!is_full || !visit_other_entries(self)) {
        return KAFKA_NONE;
    }
    struct share_write write = {self->principal, self->entry.size_bytes, SHARED_STORE_MAX_BYTES,
                                SPARE_BYTES};
    if (!fair_share_choose_evictions(self->others.items, (size_t)self->others.count, &write)) {
        return ERR_FAIL(&self->why, KAFKA_POLICY_VIOLATION,
                        "the user's share of the cluster's changes, mutes and notes is full; "
                        "delete some notes or mutes");
    }
    int evicted_count = 0;
    FOR_EACH_ITEM(other, self->others) {
        if (other->is_evicted) {
            shared_rows_delete(self->controller->image, self->records, other->id);
            evicted_count++;
        }
    }
    controller_audit(self->controller, self->call,
                     "displaced shared entries of the principals that had stored the most: %d",
                     evicted_count);
    return KAFKA_NONE;
}

/* A step that pauses the task returns 0, and runs again in the next slice. */
static enum kafka_error (*const write_steps[])(struct alteration *self) = {
    check_request, check_stored_rights, check_sent_rights, put_rows, evict_if_full};

static enum kafka_error write_entry(struct alteration *self)
{
    const struct alter_shared_entry_request *request = self->request;
    bool continues = is_last_writer(self);
    if (continues && request->sequence == self->old->sequence) {
        /* The caller takes the answer as proof that its lease is live. */
        set_version(self, self->old->version);
        return self->old->lease != SHARED_LEASE_NONE ? renew(self) : KAFKA_NONE;
    }
    for (; self->step < ARRAY_LENGTH(write_steps); self->step++) {
        RETURN_IF_ERROR(write_steps[self->step](self));
        if (task_is_paused(self->controller)) {
            return KAFKA_NONE;
        }
    }
    if (request->holds_lease) {
        entry_upkeep_renew(self->controller, self->id);
    }
    set_version(self, self->entry.version);
    bool is_progress = continues && request->holds_lease && self->content.objects.count == 0 &&
                       self->old->lease != SHARED_LEASE_NONE;
    if (!is_progress) {
        audit_entry(self,
                    self->old == nullptr                 ? "stored"
                    : request->holds_lease && !continues ? "took over"
                                                         : "updated",
                    request->kind, &self->content);
    }
    return KAFKA_NONE;
}

static enum kafka_error apply(struct alteration *self)
{
    struct api_call *call = self->call;
    if (!shared_entry_is_valid_id(self->request->id)) {
        return ERR_FAIL(&self->why, KAFKA_INVALID_REQUEST,
                        "the id of a shared entry has 1 to %d letters, digits and dashes",
                        SHARED_ID_MAX_BYTES);
    }
    if (self->id == nullptr) {
        self->rights = (struct rights_check){self->controller, call, .why = &self->why};
        self->id = wire_str_dup(call->arena, self->request->id);
        self->principal = call->client_principal != nullptr ? call->client_principal : "";
        self->row = stored_table_find(self->controller->image, STORED_SHARED_ENTRIES, self->id);
        struct stored_shared_entry *old = arena_alloc(call->arena, sizeof *old);
        self->old = stored_row_read(self->row, call->arena, old) ? old : nullptr;
    }
    switch (self->request->operation) {
    case SHARED_WRITE:
        return write_entry(self);
    case SHARED_RENEW:
        return renew(self);
    case SHARED_DELETE:
        return delete_entry(self);
    default:
        return ERR_FAIL(&self->why, KAFKA_INVALID_REQUEST, "unknown operation %d",
                        self->request->operation);
    }
}

void alter_shared_entry_handle(struct controller *controller, struct api_call *call,
                               struct record_list *records)
{
    struct alteration *self = task_state(controller, sizeof *self, nullptr);
    self->controller = controller;
    self->call = call;
    self->request = call->request;
    self->records = records;
    enum kafka_error error = apply(self);
    if (error != KAFKA_NONE) {
        record_list_truncate(records, 0);
        alter_shared_entry_reject(call, error, arena_strdup(call->arena, self->why.text));
    }
}

DEFINE_REJECT(alter_shared_entry)
