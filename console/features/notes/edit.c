/* Happy path: list the mutes and notes, because the snapshot may be older than the operator's last
 * edit -> for each object, record the edit in the change journal and write or delete its entries ->
 * wait until the brokers list the result, so that the next command sees it.
 *
 * Failure modes: a mute that the cluster cannot store, for whatever reason, is saved on this
 * machine, and the message says why. Nothing else has such a fallback. */
#include "console/features/notes/edit.h"

#include "console/base/clock.h"
#include "console/base/operator.h"
#include "console/client/admin/shared_entries.h"
#include "console/client/admin_client.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/poller/local_mutes.h"
#include "console/core/poller/responses/shared_listing.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/text/command.h"

enum { REQUEST_MAX_MS = 5000, SPREAD_MAX_MS = 2000, SPREAD_RETRY_MS = 20 };

struct note_edit_progress {
    const struct model *model;
    struct admin admin;
    struct {
        struct shared_entry *items;
        int32_t count;
    } entries;
    const char *listing_error; /* The cluster may have entries that `entries` lacks. */
    const char *obstacle;      /* Why no entry can be added, or NULL. */
    const char *prohibition;   /* Why none can be deleted either, or NULL. */
    const char *local_reason;  /* Why the last local mute is not shared. */

    int32_t object_index;
    int32_t entry_index; /* The next entry that an unmute examines. */
    struct change_journal *journal;
    const char *title;
    bool has_changed; /* The current object has. */

    int64_t version; /* The store's, after the last write. */
    int broker_index;
    int64_t spread_deadline_ms;
};

bool note_edit_parse_object(const char *word, struct shared_object *out, struct err_text *why)
{
    *out = shared_object_of(ACL_CLUSTER, "");
    if (starts_with(word, "broker=")) {
        return command_parse_broker(word + strlen("broker="), &out->broker, why);
    }
    if (starts_with(word, "topic=") || starts_with(word, "group=")) {
        *out = shared_object_of(word[0] == 't' ? ACL_TOPIC : ACL_GROUP, strchr(word, '=') + 1);
        return true;
    }
    return strcmp(word, "cluster") == 0 ||
           ERR_FAIL(why, false,
                    "%.100s: expected group=GROUP, topic=TOPIC, broker=BROKER or cluster",
                    TEXT_SAFE(word));
}

static const struct shared_object *current_object(const struct note_edit *edit)
{
    return &edit->objects.items[edit->progress->object_index];
}

static struct admin admin_for(struct note_edit *edit,
                              void (*done)(void *ctx, const struct admin_result *result))
{
    struct admin admin = edit->progress->admin;
    admin.done = done;
    return admin;
}

static void finish(struct note_edit *edit)
{
    edit->is_done = true;
    if (edit->done != nullptr) {
        edit->done(edit->ctx);
    }
}

static void await_brokers(void *ctx);

static void on_broker_version(void *ctx, const struct admin_result *result)
{
    struct note_edit *edit = ctx;
    const struct list_shared_entries_response *response = result->response;
    bool is_behind = !admin_failed(result) && response->version < edit->progress->version;
    edit->progress->broker_index += !is_behind;
    admin_client_defer(edit->progress->admin.client, is_behind ? SPREAD_RETRY_MS : 0, await_brokers,
                       edit);
}

/* The edit has been committed, so a broker that stays behind does not make it fail. */
static void await_brokers(void *ctx)
{
    struct note_edit *edit = ctx;
    struct note_edit_progress *p = edit->progress;
    const struct model *m = p->model;
    while (p->broker_index < m->broker_count &&
           !model_broker_responds(m, m->brokers[p->broker_index].id)) {
        p->broker_index++;
    }
    struct admin admin = admin_for(edit, on_broker_version);
    admin.timeout_ms = p->spread_deadline_ms - clock_ms();
    if (p->version == 0 || p->broker_index == m->broker_count || admin.timeout_ms <= 0) {
        finish(edit);
        return;
    }
    (void)admin_read_shared_entry(admin_at(admin, cluster_broker(m->brokers[p->broker_index].id)),
                                  "");
}

static void summarize_marked(struct note_edit *edit)
{
    text_format(edit->message, "%d %ss are ", (int)edit->objects.count,
                edit->objects.items->type == ACL_TOPIC ? "topic" : "group");
    if (edit->kind == EDIT_UNMUTE) {
        text_add(edit->message, "not muted");
    } else if (edit->local_count == 0) {
        text_add(edit->message, "muted for all operators: their problems are not reported");
    } else {
        text_add(edit->message, "muted, %d of them on this machine only: %s", edit->local_count,
                 edit->progress->local_reason);
    }
}

static void begin_object(void *ctx);

/* Ends the edit of the current object, whose outcome edit->message describes. */
static void end_object(struct note_edit *edit, int status, enum action_result result)
{
    struct note_edit_progress *p = edit->progress;
    change_journal_end_direct(p->journal, result, p->title);
    p->journal = nullptr;
    edit->status = status;
    if (status == EDIT_DONE && ++p->object_index < edit->objects.count) {
        admin_client_defer(p->admin.client, 0, begin_object, edit);
        return;
    }
    if (status == EDIT_DONE && edit->objects.count > 1) {
        summarize_marked(edit);
    }
    p->spread_deadline_ms = clock_ms() + SPREAD_MAX_MS;
    await_brokers(edit);
}

static void refuse(struct note_edit *edit, int status, const char *message)
{
    text_format(edit->message, "%s", message);
    end_object(edit, status, edit->progress->has_changed ? ACTION_UNKNOWN : ACTION_NOT_SENT);
}

/* Returns false after ending the edit. */
static bool begin_journal(struct note_edit *edit, const struct shared_object *object)
{
    static const char *const words[][3] = {
        [EDIT_MUTE] = {"mute", "Mute", "unmute"},
        [EDIT_UNMUTE] = {"unmute", "Unmute", "mute"},
        [EDIT_ADD_NOTE] = {"add", "Add a note on", "delete"},
        [EDIT_DELETE] = {"delete", "Delete a note or mute of", "add"}};
    struct note_edit_progress *p = edit->progress;
    const char *noun = edit->kind >= EDIT_ADD_NOTE ? "note"
                       : object->type == ACL_TOPIC ? "topic"
                                                   : "group";
    struct err_text why;
    p->title = arena_printf(&edit->arena, "%s %s", words[edit->kind][1],
                            shared_object_text(object, TEXT_BUFFER));
    struct unplanned_change change = {
        .kind = arena_printf(&edit->arena, "%s-%s", noun, words[edit->kind][0]),
        .title = p->title,
        .irreversible =
            arena_printf(&edit->arena, "use `%s %s` instead", noun, words[edit->kind][2]),
        .cluster_id = p->model->cluster_id};
    p->journal = change_journal_begin_direct(&change, &why);
    if (p->journal == nullptr) {
        refuse(edit, EDIT_FAILED, why.text);
    }
    return p->journal != nullptr;
}

/* Returns false after ending the edit. */
static bool save_locally(struct note_edit *edit, bool is_muted)
{
    struct note_edit_progress *p = edit->progress;
    const struct shared_object *object = current_object(edit);
    struct err_text why;
    if (local_mutes_set(p->model->cluster_id, object->type, shared_object_name(object), is_muted,
                        &p->has_changed, &why) != ERR_NONE) {
        refuse(edit, EDIT_FAILED, why.text);
        return false;
    }
    return true;
}

static void mute_locally(struct note_edit *edit, const char *reason)
{
    if (save_locally(edit, true)) {
        edit->local_count++;
        edit->progress->local_reason = reason;
        text_format(edit->message, "%s is muted on this machine only: %s",
                    shared_object_text(current_object(edit), TEXT_BUFFER), reason);
        end_object(edit, EDIT_DONE, edit->progress->has_changed ? ACTION_DONE : ACTION_NOT_SENT);
    }
}

/* Returns NULL if the write or the deletion has succeeded, and otherwise why it has not. */
static const char *review_result(struct note_edit *edit, const struct admin_result *result)
{
    if (admin_failed(result)) {
        return result->error == ERR_UNSUPPORTED ? SHARED_UNSUPPORTED_TEXT : admin_why(result);
    }
    const struct alter_shared_entry_response *response = result->response;
    edit->progress->version = MAX(edit->progress->version, response->version);
    edit->progress->has_changed = true;
    return nullptr;
}

static bool is_in_doubt(const struct admin_result *result)
{
    return result->error != ERR_NONE ? !result->not_sent : result->code == KAFKA_REQUEST_TIMED_OUT;
}

static void fail_request(struct note_edit *edit, const struct admin_result *result,
                         const char *what, const char *why)
{
    text_format(edit->message, "%s: %s%s", what, why,
                is_in_doubt(result) ? "; it may still happen, so see `barnabas note list`" : "");
    end_object(edit, EDIT_FAILED, is_in_doubt(result) ? ACTION_UNKNOWN : ACTION_REJECTED);
}

static void on_written(void *ctx, const struct admin_result *result)
{
    struct note_edit *edit = ctx;
    const char *why = review_result(edit, result);
    const char *object = shared_object_text(current_object(edit), TEXT_BUFFER);
    if (why != nullptr && edit->kind == EDIT_MUTE) {
        /* The other marked objects would each wait as long. */
        edit->progress->obstacle = is_in_doubt(result) ? why : nullptr;
        mute_locally(edit, why);
    } else if (why != nullptr) {
        fail_request(edit, result, "the note was not added", why);
    } else {
        if (edit->kind == EDIT_MUTE) {
            text_format(edit->message,
                        "%s is muted for all operators, for %s: it stays listed, but its problems "
                        "are not reported",
                        object, TEXT_AGE(shared_entry_lifetime_ms(SHARED_MUTE)));
        } else {
            text_format(edit->message, "added note %s on %s", edit->id, object);
        }
        end_object(edit, EDIT_DONE, ACTION_DONE);
    }
}

static void write_entry(struct note_edit *edit, enum shared_kind kind, const char *text)
{
    const struct shared_object *object = current_object(edit);
    int64_t run_id = operator_new_run_id();
    snprintf(edit->id, sizeof edit->id, "%010" PRIx64, (uint64_t)run_id >> 8 & 0xffffffffff);
    struct alter_shared_entry_request_object listed = {
        .resource_type = (int8_t)object->type,
        .name = wire_str(object->broker >= 0 ? TEXT_FORMAT("%" PRId32, object->broker)
                                             : shared_object_name(object))};
    (void)admin_write_shared_entry(
        admin_for(edit, on_written),
        (struct alter_shared_entry_request){.id = wire_str(edit->id),
                                            .run_id = run_id,
                                            .login = wire_str(operator_login(TEXT_BUFFER)),
                                            .kind = (int8_t)kind,
                                            .summary = wire_str(text),
                                            .objects = {&listed, 1}});
}

/* Returns the next shared mute of the current object, or NULL. Two operators can each add one. */
static const struct shared_entry *take_next_mute(struct note_edit *edit)
{
    struct note_edit_progress *p = edit->progress;
    while (p->entry_index < p->entries.count) {
        const struct shared_entry *entry = &p->entries.items[p->entry_index++];
        if (shared_entry_is_about(entry, SHARED_MUTE, current_object(edit))) {
            return entry;
        }
    }
    return nullptr;
}

static bool exists(const struct model *m, const struct shared_object *object)
{
    return object->group != nullptr ? model_find_group(m, object->group) != nullptr
           : object->topic != nullptr
               ? model_find_topic(m, object->topic) != nullptr
               : object->broker < 0 || model_find_broker(m, object->broker) != nullptr;
}

static void refuse_missing(struct note_edit *edit)
{
    const struct shared_object *object = current_object(edit);
    bool is_certain =
        object->group == nullptr || edit->progress->model->parts[MODEL_GROUPS].state == MODEL_READ;
    refuse(edit, EDIT_NOT_FOUND,
           TEXT_FORMAT("%s: %s", shared_object_text(object, TEXT_BUFFER),
                       is_certain ? "not found" : "not all groups could be listed"));
}

static void continue_unmute(struct note_edit *edit);

static void on_mute_deleted(void *ctx, const struct admin_result *result)
{
    struct note_edit *edit = ctx;
    const char *why = review_result(edit, result);
    if (why == nullptr) {
        continue_unmute(edit);
    } else {
        fail_request(edit, result,
                     TEXT_FORMAT("%s stays muted for all operators",
                                 shared_object_text(current_object(edit), TEXT_BUFFER)),
                     why);
    }
}

/* An object that has been deleted can still be unmuted. */
static void continue_unmute(struct note_edit *edit)
{
    struct note_edit_progress *p = edit->progress;
    const struct shared_entry *mute = take_next_mute(edit);
    const char *object = shared_object_text(current_object(edit), TEXT_BUFFER);
    if (p->listing_error != nullptr) {
        refuse(
            edit, EDIT_FAILED,
            TEXT_FORMAT("%s may still be muted for all operators: %s", object, p->listing_error));
    } else if (mute != nullptr && p->prohibition != nullptr) {
        refuse(edit, EDIT_FAILED,
               TEXT_FORMAT("%s stays muted for all operators: %s", object, p->prohibition));
    } else if (mute != nullptr) {
        (void)admin_delete_shared_entry(admin_for(edit, on_mute_deleted), mute->id, mute->version);
    } else if (!p->has_changed && !exists(p->model, current_object(edit))) {
        refuse_missing(edit);
    } else {
        text_format(edit->message, "%s is %s muted", object, p->has_changed ? "no longer" : "not");
        end_object(edit, EDIT_DONE, p->has_changed ? ACTION_DONE : ACTION_NOT_SENT);
    }
}

static void begin_mute(struct note_edit *edit)
{
    struct note_edit_progress *p = edit->progress;
    const struct shared_entry *mute = take_next_mute(edit);
    if (mute != nullptr) {
        text_format(edit->message, "%s is already %s",
                    shared_object_text(current_object(edit), TEXT_BUFFER),
                    shared_entry_text(mute, clock_ms(), TEXT_BUFFER));
        end_object(edit, EDIT_DONE, ACTION_NOT_SENT);
    } else if (p->obstacle != nullptr) {
        mute_locally(edit, p->obstacle);
    } else {
        write_entry(edit, SHARED_MUTE, "");
    }
}

static void begin_object(void *ctx)
{
    struct note_edit *edit = ctx;
    struct note_edit_progress *p = edit->progress;
    p->entry_index = 0;
    p->has_changed = false;
    if (edit->kind == EDIT_ADD_NOTE && p->obstacle != nullptr) {
        refuse(edit, EDIT_FAILED, TEXT_FORMAT("the note was not added: %s", p->obstacle));
    } else if (edit->kind != EDIT_UNMUTE && !exists(p->model, current_object(edit))) {
        refuse_missing(edit);
    } else if (!begin_journal(edit, current_object(edit))) {
        return;
    } else if (edit->kind == EDIT_ADD_NOTE) {
        write_entry(edit, SHARED_NOTE, edit->text);
    } else if (edit->kind == EDIT_MUTE) {
        begin_mute(edit);
    } else if (save_locally(edit, false)) {
        continue_unmute(edit);
    }
}

static void on_deleted(void *ctx, const struct admin_result *result)
{
    struct note_edit *edit = ctx;
    const char *why = review_result(edit, result);
    if (why != nullptr) {
        fail_request(edit, result, TEXT_FORMAT("%s was not deleted", edit->text), why);
    } else {
        end_object(edit, EDIT_DONE, ACTION_DONE);
    }
}

static void begin_deletion(struct note_edit *edit)
{
    struct note_edit_progress *p = edit->progress;
    const struct shared_entry *entry =
        ARRAY_FIND(it, p->entries.items, p->entries.count, strcmp(it->id, edit->text) == 0);
    const char *obstacle = text_or(p->listing_error, p->prohibition);
    if (obstacle != nullptr) {
        refuse(edit, EDIT_FAILED, TEXT_FORMAT("%.100s was not deleted: %s", edit->text, obstacle));
    } else if (entry == nullptr) {
        refuse(
            edit, EDIT_NOT_FOUND,
            TEXT_FORMAT("note %.100s: not found; `barnabas note list` shows the ids", edit->text));
    } else if (begin_journal(edit, entry->objects)) {
        text_format(edit->message, "deleted the %s on %s",
                    entry->kind == SHARED_MUTE ? "mute" : "note",
                    shared_object_text(entry->objects, TEXT_BUFFER));
        (void)admin_delete_shared_entry(admin_for(edit, on_deleted), entry->id, entry->version);
    }
}

static void begin(struct note_edit *edit)
{
    struct note_edit_progress *p = edit->progress;
    p->obstacle = text_or(p->prohibition, text_or(p->listing_error, p->obstacle));
    if (edit->kind == EDIT_DELETE) {
        begin_deletion(edit);
    } else {
        begin_object(edit);
    }
}

static void on_listed(void *ctx, const struct admin_result *result)
{
    struct note_edit *edit = ctx;
    struct note_edit_progress *p = edit->progress;
    const struct list_shared_entries_response *response = result->response;
    if (admin_lacks_shared_entries(result)) {
        p->prohibition = SHARED_UNSUPPORTED_TEXT;
    } else if (admin_failed(result)) {
        p->listing_error = admin_why(result);
    } else {
        FOR_EACH_ITEM(from, response->entries) {
            struct shared_entry entry;
            if (shared_listing_convert(from, &edit->arena, &entry) && entry.kind != SHARED_CHANGE) {
                *PUSH_ITEM(&edit->arena, p->entries) = entry;
            }
        }
    }
    begin(edit);
}

static const char *find_prohibition(const struct model *m, const struct target *target)
{
    return target->standard_apis ? "--standard-apis turns off what Apache Kafka lacks"
           : target->read_only   ? "the console is read-only"
           : target->is_ambiguous
               ? "console.ini has no [default], so a change needs -c NAME or -b HOST:PORT"
           : model_quorum_is_lost(m) ? "the cluster has no active controller"
                                     : nullptr;
}

void note_edit_start(struct note_edit *edit, const struct model *m, const struct target *target,
                     struct admin_client *client, int64_t timeout_ms)
{
    ASSERT((edit->kind == EDIT_DELETE) == (edit->objects.count == 0));
    struct note_edit_progress *p = edit->progress = arena_alloc(&edit->arena, sizeof *p);
    p->model = model_ref(m);
    p->admin = (struct admin){.client = client,
                              .arena = &edit->arena,
                              .timeout_ms = MIN(timeout_ms, REQUEST_MAX_MS),
                              .ctx = edit};
    p->prohibition = find_prohibition(m, target);
    if (target->standard_apis) {
        begin(edit);
    } else {
        (void)admin_list_shared_entries(admin_for(edit, on_listed),
                                        1 << SHARED_MUTE | 1 << SHARED_NOTE);
    }
}

void note_edit_free(struct note_edit *edit)
{
    if (edit->progress != nullptr) {
        change_journal_end_direct(edit->progress->journal, ACTION_UNKNOWN, edit->progress->title);
        model_unref(edit->progress->model);
    }
    arena_free(&edit->arena);
    *edit = (struct note_edit){};
}
