#include "console/core/change_journal/shared_change.h"

#include <zstd.h>

#include "console/base/json_strings.h"
#include "console/base/operator.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/engine/action_ops.h"
#include "console/core/poller/responses/shared_listing.h"
#include "console/core/text/secret_text.h"

enum { MAX_OMISSIONS = 100, COMPRESSION_LEVEL = 3 };

static const char may_hold_secrets[] = "it may hold secrets";
static const char is_too_large[] = "it is too large for the cluster";

/* The members of a file's first line that leave this machine. */
static const char *const summary_members[] = {
    "plan",   "action", "cluster_id", "reversible",        "irreversible_reason",
    "undoes", "broker", "procedure",  "healing_operation", "healing_trigger"};
static const char *const body_members[] = {
    "phases", "shortens_retention", "estimated_records", "brokers", "group", "topic"};

static void copy_members(json_t *to, const json_t *from, const char *const names[], size_t count)
{
    FOR_EACH(name, names, count) {
        json_t *value = json_object_get(from, *name);
        if (value != nullptr) {
            change_file_set(to, *name, json_incref(value));
        }
    }
}

static enum action_sharing sharing_of(const char *kind)
{
    const struct action_ops *ops = action_kind_named(kind);
    return ops != nullptr ? ops->sharing : SHARES_NAME;
}

/* The title of an undo repeats that of the change, whose local path it cannot locate. */
static char *format_title(const struct action *a, char out[TEXT_MAX])
{
    const struct action_plan *plan = &a->plan;
    const struct change_entry *undone = a->spec.entry;
    if (undone != nullptr) {
        return text_format(out, "Undo: %s",
                           text_or(undone->stored.title, TEXT_FORMAT("change %s", undone->id)));
    }
    if (sharing_of(a->spec.ops->name) == SHARES_NAME) {
        return text_format(out, "%s", a->spec.ops->name);
    }
    return text_format(out, "%.*s%s%s", plan->path_start, plan->title,
                       plan->path_end > 0 ? "a file" : "", plan->title + plan->path_end);
}

static bool is_secret(const char *key, const char *text)
{
    LOCAL_ARENA(arena);
    return secret_text_mask(&arena, key, text) != text;
}

/* A broker does not report the settings that it knows to be sensitive, but any other may hold a URL
 * with a password. A number is harmless even under a name such as delegation.token.expiry.time.ms.
 */
static bool is_secret_value(const struct action_row *row, const char *value)
{
    const char *key = text_or(strrchr(row->topic, ' '), row->topic);
    bool is_setting = strchr(key, '.') != nullptr && strchr(key, ':') == nullptr &&
                      row->partition < 0 && value != nullptr &&
                      value[strspn(value, "-.0123456789")] != '\0';
    return is_secret(is_setting ? key : "", value);
}

static bool has_secret(const struct action_plan *plan)
{
    bool in_rows = ARRAY_ANY(row, plan->rows, plan->row_count,
                             is_secret("", row->topic) || is_secret_value(row, row->from_text) ||
                                 is_secret_value(row, row->to_text) || is_secret("", row->detail) ||
                                 is_secret("", row->skip_reason));
    return in_rows || ARRAY_ANY(omission, plan->omissions, plan->omission_count,
                                is_secret("", omission->name) || is_secret("", omission->reason));
}

static void add_object(struct shared_change *c, struct right right)
{
    const char *name = right.type == ACL_CLUSTER ? "" : right.name;
    struct checked_object object = {(int)right.type, name, 1 << right.operation};
    struct checked_object *last = c->object_count > 0 ? &c->objects[c->object_count - 1] : nullptr;
    if (last != nullptr && change_entry_compare_objects(last, &object) == 0) {
        last->operations |= object.operations;
    } else {
        object.name = arena_strdup(&c->arena, name);
        *ARENA_PUSH(&c->arena, c->objects, c->object_count) = object;
    }
}

DEFINE_ORDER(by_object, struct checked_object, change_entry_compare_objects(a, b))

/* Describe is added only to let the broker hide the entry, and a user may be allowed to create a
 * topic without it. */
static void merge_objects(struct shared_change *c)
{
    enum { DESCRIBE = 1 << ACL_DESCRIBE };
    int count = 0;
    ARRAY_SORT(c->objects, c->object_count, by_object);
    FOR_EACH(object, c->objects, c->object_count) {
        if (count > 0 && by_object(&c->objects[count - 1], object) == 0) {
            c->objects[count - 1].operations |= object->operations;
        } else {
            c->objects[count++] = *object;
        }
    }
    c->object_count = count;
    FOR_EACH_MUTABLE(object, c->objects, count) {
        object->operations &= object->operations != DESCRIBE ? ~DESCRIBE : DESCRIBE;
    }
}

static void add_named_object(struct shared_change *c, enum acl_resource_type type, const char *name)
{
    if (name != nullptr && name[0] != '\0' && strpbrk(name, "*?[") == nullptr) {
        add_object(c, (struct right){type, name, ACL_DESCRIBE});
    }
}

/* An object that the change leaves alone has no right, which would make the broker hide its name.
 * That of a partition can be listed instead. */
static bool is_stored(const struct action_row *row)
{
    return row->skip_reason == nullptr || row->partition >= 0;
}

/* Lists the rights of the change, and the other objects that its title or its rows name. */
static void list_objects(struct shared_change *c, const struct action *a, bool has_rows)
{
    const struct action_plan *plan = &a->plan;
    bool is_change_of_cluster = a->spec.ops->rights.on_cluster != 0;
    c->objects = nullptr;
    c->object_count = 0;
    FOR_EACH(right, plan->rights, plan->right_count) {
        add_object(c, *right);
    }
    if (plan->right_count == 0) {
        add_object(c, RIGHT_OF_LAST_RESORT);
    }
    add_named_object(c, ACL_TOPIC, a->spec.topic);
    FOR_EACH(row, plan->rows, has_rows ? plan->row_count : 0) {
        /* The row of a setting has the id of its topic, which is among the rights. */
        bool is_topic =
            row->partition >= 0 || (!uuid_is_zero(&row->topic_id) && is_change_of_cluster);
        add_named_object(c, ACL_TOPIC, is_topic && is_stored(row) ? row->topic : nullptr);
        add_named_object(c, ACL_GROUP, row->group);
    }
    FOR_EACH(omission, plan->omissions, has_rows ? MIN(plan->omission_count, MAX_OMISSIONS) : 0) {
        add_named_object(c, ACL_TOPIC, omission->partition >= 0 ? omission->name : nullptr);
    }
    merge_objects(c);
}

/* Returns false if a reader would refuse the line. */
static bool append_line(struct bytes *text, json_t *line)
{
    char *json = json_dumps(line, JSON_COMPACT | JSON_ENSURE_ASCII);
    ASSERT(json != nullptr);
    size_t size = strlen(json);
    bytes_printf(text, "%s\n", json);
    free(json);
    json_decref(line);
    return size <= SHARED_CHANGE_MAX_LINE_BYTES && text->size <= SHARED_CHANGE_MAX_TEXT_BYTES;
}

/* A URL may hold a secret in any part, so the cluster gets only a digest. */
static json_t *digest_servers(const char *urls)
{
    LOCAL_ARENA(arena);
    char digests[TEXT_MAX] = "";
    for (char *rest = arena_strdup(&arena, urls); rest != nullptr;) {
        text_add(digests, "%s%s", digests[0] == '\0' ? "" : " ",
                 change_entry_digest_server(strsep(&rest, " "), TEXT_BUFFER));
    }
    return json_string(digests);
}

static json_t *encode_head(const json_t *summary, const json_t *head,
                           const struct action_plan *plan)
{
    json_t *o = json_deep_copy(summary);
    struct action_omission omissions[MAX_OMISSIONS];
    int count = 0;
    FOR_EACH(omission, plan->omissions, MIN(plan->omission_count, MAX_OMISSIONS)) {
        omissions[count] = *omission;
        count += omission->partition >= 0; /* As in is_stored(). */
    }
    copy_members(o, head, body_members, ARRAY_LENGTH(body_members));
    change_file_set(o, "rows",
                    json_integer(ARRAY_SUM(int, row, plan->rows, plan->row_count, is_stored(row))));
    change_file_set(o, "left_out", change_file_omissions(omissions, count));
    if (JSON_TEXT(head, "server") != nullptr) {
        change_file_set(o, "server", digest_servers(JSON_TEXT(head, "server")));
    }
    return o;
}

/* Returns false, and leaves the body empty, if the plan is too large. */
static bool encode_body(struct shared_change *c, const json_t *head, const struct action *a)
{
    const struct action_plan *plan = &a->plan;
    LOCAL_BYTES(text);
    bool fits = plan->row_count <= SHARED_CHANGE_MAX_ROWS &&
                append_line(&text, encode_head(c->summary, head, plan));
    for (int i = 0; fits && i < plan->row_count; i++) {
        if (!is_stored(&plan->rows[i])) {
            continue;
        }
        json_t *row = change_file_row(plan, &plan->rows[i]);
        if (change_file_lists_failures(a) && plan->rows[i].state == ACTION_ROW_FAILED) {
            change_file_set(row, "failed", json_true());
        }
        fits = append_line(&text, row);
    }
    if (!fits || !append_line(&text, json_pack("{sb}", "planned", true))) {
        return false;
    }
    size_t capacity = MIN(ZSTD_compressBound(text.size), (size_t)SHARED_CHANGE_MAX_BODY_BYTES);
    size_t size = ZSTD_compress(bytes_extend(&c->body, capacity), capacity, text.data, text.size,
                                COMPRESSION_LEVEL);
    c->body.size = ZSTD_isError(size) ? 0 : size;
    return c->body.size > 0;
}

/* Returns why the rows stay on this machine, or NULL. */
static const char *encode_plan(struct shared_change *c, const json_t *head, const struct action *a)
{
    const char *withheld = nullptr;
    list_objects(c, a, true);
    if (sharing_of(a->spec.ops->name) != SHARES_PLAN || has_secret(&a->plan)) {
        withheld = may_hold_secrets;
    } else if (c->object_count > SHARED_CHANGE_MAX_OBJECTS || !encode_body(c, head, a)) {
        withheld = is_too_large;
    }
    if (withheld != nullptr) {
        list_objects(c, a, false);
        c->object_count = MIN(c->object_count, SHARED_CHANGE_MAX_OBJECTS);
    }
    return withheld;
}

/* Call this only for a plan that the cluster stores, so that the summary reveals nothing more. */
static json_t *describe_first_row(struct shared_change *c, const struct action *a, int count)
{
    enum { MAX_ROW_BYTES = 120 };
    const struct action_plan *plan = &a->plan;
    const struct action_row *first =
        ARRAY_FIND(row, plan->rows, plan->row_count, action_row_changes(plan, row));
    if (plan->phases != 1U << ACTION_PHASE_RESOURCE || a->spec.ops->preview.row == nullptr ||
        first == nullptr || strstr(plan->title, first->topic) != nullptr) {
        return json_null();
    }
    char *text = TEXT_FORMAT("%s  ", first->topic);
    a->spec.ops->preview.row(first, text);
    for (char *gap = strstr(text, "  "); gap != nullptr; gap = strstr(gap, "  ")) {
        memmove(gap, gap + 1, strlen(gap));
    }
    char *line = TEXT_FORMAT("%.*s", MAX_ROW_BYTES, secret_text_mask(&c->arena, "", text));
    if (count > 1) {
        text_add(line, ", and %s more", TEXT_COUNT(count - 1));
    }
    return json_text_encode(line);
}

struct shared_change shared_change_encode(const json_t *head, const struct action *a,
                                          bool has_moves)
{
    enum { MAX_TITLE_BYTES = 300 }; /* As JSON, a byte may take six. */
    struct shared_change c = {.summary = json_object()};
    const char *title = a != nullptr ? format_title(a, TEXT_BUFFER) : JSON_TEXT(head, "title");
    copy_members(c.summary, head, summary_members, ARRAY_LENGTH(summary_members));
    change_file_set(c.summary, "title",
                    json_text_encode(TEXT_FORMAT("%.*s", MAX_TITLE_BYTES,
                                                 secret_text_mask(&c.arena, "", title))));
    if (a == nullptr) {
        add_object(&c, RIGHT_OF_LAST_RESORT);
        return c;
    }
    const struct action_plan *plan = &a->plan;
    int count = ARRAY_SUM(int, row, plan->rows, plan->row_count, row->skip_reason == nullptr);
    change_file_set(c.summary, "objects", json_integer(count));
    change_file_set(c.summary, "has_moves", json_boolean(has_moves));
    copy_members(c.summary, head, (const char *const[]){"phases"}, 1);
    const char *withheld = encode_plan(&c, head, a);
    change_file_set(c.summary, "withheld", json_text_encode(withheld));
    if (withheld == nullptr) {
        change_file_set(c.summary, "first_row", describe_first_row(&c, a, count));
    }
    return c;
}

void shared_change_set_duration(struct shared_change *change, bool is_first_run, int64_t run_ms)
{
    change_file_set(change->summary, "run_ms", json_integer(run_ms));
    if (is_first_run) {
        change_file_set(change->summary, "first_run_ms", json_integer(run_ms));
    }
}

void shared_change_free(struct shared_change *change)
{
    json_decref(change->summary);
    bytes_free(&change->body);
    arena_free(&change->arena);
    *change = (struct shared_change){};
}

bool shared_change_is_id(const char *id)
{
    return shared_entry_is_valid_id(wire_str(id)) && strlen(id) < ACTION_ENTRY_ID_BYTES &&
           id[0] >= '0' && id[0] <= '9';
}

static const char *read_text(struct change_entry *r, const json_t *o, const char *name)
{
    return text_or(json_text_decode(&r->arena, json_object_get(o, name)), "");
}

const char *shared_change_name_briefly(const struct shared_writer *writer)
{
    const char *name = writer->principal;
    name += starts_with(name, "User:") ? strlen("User:") : 0;
    return str_equal(name, "ANONYMOUS") && writer->login[0] != '\0' ? writer->login : name;
}

bool shared_change_is_own(const struct shared_writer *writer, const char *principal)
{
    return str_equal(writer->principal, principal) &&
           str_equal(writer->login, operator_login(TEXT_BUFFER));
}

/* Replaces all that the broker has set, and all that must come from no other machine. */
static void read_envelope(struct change_entry *r, const struct shared_entry *from,
                          const char *principal)
{
    struct stored_change *stored = &r->stored;
    bool has_principal = str_equal(principal, from->author.principal);
    snprintf(r->id, sizeof r->id, "%s", from->id);
    r->is_remote = true;
    r->parent = "";
    r->run_id = 0;
    r->reversible &= !r->is_procedure; /* Its rows would bypass the check of the kind. */
    RELEASE_AND_NULL(json_decref, r->notes);
    r->user = arena_strdup(&r->arena, from->author.login);
    r->author = arena_strdup(&r->arena, shared_writer_text(&from->author, TEXT_BUFFER));
    r->started_ms = from->author.time_ms;
    stored->version = MAX(from->version, 1);
    stored->updated_ms = from->editor.time_ms;
    stored->editor = arena_strdup(&r->arena, shared_writer_text(&from->editor, TEXT_BUFFER));
    stored->short_author = arena_strdup(&r->arena, shared_change_name_briefly(&from->author));
    stored->title = r->title;
    stored->is_own = shared_change_is_own(&from->author, principal);
    stored->has_other_principal = principal != nullptr && !has_principal;
    stored->is_running = from->lease == SHARED_LEASE_HELD;
}

static void read_status(struct change_entry *r, const json_t *summary)
{
    struct stored_change *stored = &r->stored;
    json_int_t count = json_integer_value(json_object_get(summary, "objects"));
    r->status = read_text(r, summary, "end");
    r->undone_by = read_text(r, summary, "undone_by");
    stored->is_being_undone =
        stored->is_running && json_is_true(json_object_get(summary, "undoing"));
    stored->is_from_file = json_is_true(json_object_get(summary, "from_file"));
    stored->object_count = (int)MIN(MAX(count, 0), INT32_MAX);
    stored->progress = read_text(r, summary, "progress");
    stored->nodes_left = change_file_read_brokers(&r->arena, summary, "nodes_left", INT32_MAX);
    stored->withheld = read_text(r, summary, "withheld");
}

static json_t *parse_summary(const struct shared_entry *from)
{
    return from->kind == SHARED_CHANGE && shared_change_is_id(from->id)
               ? json_loads(from->summary, JSON_ALLOW_NUL, nullptr)
               : nullptr;
}

struct change_entry *shared_change_read_summary(const struct shared_entry *from,
                                                const char *principal)
{
    json_auto_t *summary = parse_summary(from);
    if (!json_is_object(summary)) {
        return nullptr;
    }
    struct change_entry *r = change_file_parse_head(summary);
    read_envelope(r, from, principal);
    read_status(r, summary);
    return r;
}

/* A run lies between the entry's first and last writes, whatever its console has stated. */
static int64_t read_duration(const struct shared_entry *from, const json_t *summary,
                             const char *name)
{
    int64_t stated_ms = json_integer_value(json_object_get(summary, name));
    return MAX(MIN(stated_ms, from->editor.time_ms - from->author.time_ms), 0);
}

bool shared_change_read_outline(const struct shared_entry *from, struct shared_change_outline *out)
{
    LOCAL_ARENA(arena);
    json_auto_t *summary = parse_summary(from);
    if (!json_is_object(summary)) {
        return false;
    }
    int64_t created_ms = from->author.time_ms;
    int64_t written_ms = from->editor.time_ms;
    out->runs[0] = (struct shared_run){&from->author, created_ms,
                                       created_ms + read_duration(from, summary, "first_run_ms")};
    out->runs[1] =
        (struct shared_run){&from->editor, written_ms - read_duration(from, summary, "run_ms"),
                            from->lease == SHARED_LEASE_HELD ? INT64_MAX : written_ms};
    text_format(out->first_row, "%s",
                text_or(json_text_decode(&arena, json_object_get(summary, "first_row")), ""));
    return true;
}

static struct change_entry *parse_body(struct wire_bytes body)
{
    unsigned long long size = ZSTD_getFrameContentSize(body.data, (size_t)MAX(body.size, 0));
    if (size > SHARED_CHANGE_MAX_TEXT_BYTES) { /* The errors are larger. */
        return nullptr;
    }
    AUTO_FREE char *text = mem_alloc(size + 1);
    if (ZSTD_decompress(text, size, body.data, (size_t)body.size) != size) {
        return nullptr;
    }
    text[size] = '\0';
    return change_file_parse(
        text, (struct change_file_limits){SHARED_CHANGE_MAX_LINE_BYTES, SHARED_CHANGE_MAX_ROWS});
}

static void read_objects(struct change_entry *r,
                         const struct list_shared_entries_response_entry *from)
{
    struct stored_change *stored = &r->stored;
    FOR_EACH_ITEM(object, from->objects) {
        *ARENA_PUSH(&r->arena, stored->objects, stored->checked_count) = (struct checked_object){
            object->resource_type,
            object->resource_type == ACL_CLUSTER ? "" : wire_str_dup(&r->arena, object->name),
            object->operations};
    }
    ARRAY_SORT(stored->objects, stored->checked_count, by_object);
}

/* The author's console decides what it stores, but a forger is not bound by that. */
static const char *find_defect(const struct change_entry *r, bool has_body)
{
    if (r->is_procedure) {
        return rights_were_checked(r, RIGHT_OF_LAST_RESORT)
                   ? ""
                   : "the broker has not checked that its author has Alter on the cluster";
    }
    return !has_body                            ? "the stored one is damaged"
           : sharing_of(r->kind) != SHARES_PLAN ? "this console shares no plans of its kind"
                                                : "";
}

struct change_entry *shared_change_read(const struct list_shared_entries_response_entry *from,
                                        const char *principal)
{
    LOCAL_ARENA(arena);
    struct shared_entry envelope;
    json_auto_t *summary =
        shared_listing_convert(from, &arena, &envelope) ? parse_summary(&envelope) : nullptr;
    if (!json_is_object(summary)) {
        return nullptr;
    }
    struct change_entry *planned = parse_body(from->body);
    struct change_entry *r = planned != nullptr ? planned : change_file_parse_head(summary);
    read_envelope(r, &envelope, principal);
    read_status(r, summary);
    read_objects(r, from);
    if (r->stored.withheld[0] == '\0') {
        r->stored.withheld = find_defect(r, planned != nullptr);
    }
    r->stored.has_plan = true;
    return r;
}

void shared_change_merge(struct change_entry *local, const struct change_entry *remote)
{
    const struct stored_change *from = &remote->stored;
    local->author = arena_strdup(&local->arena, remote->author);
    local->started_ms = remote->started_ms;
    /* If this machine wrote last, its file is at least as new, and its lock says if it runs. */
    local->stored =
        (struct stored_change){.version = from->version,
                               .updated_ms = from->updated_ms,
                               .editor = arena_strdup(&local->arena, from->editor),
                               .short_author = arena_strdup(&local->arena, from->short_author),
                               .title = arena_strdup(&local->arena, from->title),
                               .is_own = from->is_own,
                               .has_other_principal = from->has_other_principal,
                               .is_running = from->is_running && !from->is_from_file,
                               .is_being_undone = from->is_being_undone,
                               .is_from_file = from->is_from_file,
                               .progress = arena_strdup(&local->arena, from->progress),
                               .withheld = arena_strdup(&local->arena, from->withheld)};
    /* This machine may have ended the change later, while it could not reach the controller. */
    bool is_newer = !from->is_from_file && local->undone_by[0] == '\0' &&
                    (remote->status[0] != '\0' || from->is_running);
    if (is_newer) {
        local->status = arena_strdup(&local->arena, remote->status);
        local->undone_by = arena_strdup(&local->arena, remote->undone_by);
    }
}
