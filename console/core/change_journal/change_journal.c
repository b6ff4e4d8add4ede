/* Writes and queries the change journal.
 *
 * Happy path: the plan is synced before the first request, an audit line is synced before each
 * request, each response is appended to both files, and the final status ends the plan file.
 *
 * Failure modes: if a write fails before a request, the request is not sent. If a write fails
 * afterwards, the error goes to syslog. If the process dies, the plan file is left unlocked and
 * without a final status. */
#include "console/core/change_journal/change_journal.h"

#include <fcntl.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "common/wire/kafka_error.h"
#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/base/operator.h"
#include "console/client/config/cluster_context.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/change_journal/change_sharing.h"
#include "console/core/change_journal/cluster_changes.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/selection.h"
#include "console/core/engine/undo.h"

enum {
    MAX_SCANNED_ENTRIES = 100,
    NAME_BYTES = 64,
    LAST_WRITE_MS = 6000, /* How long a console that ends waits for the cluster. */
    KEEP_ALIVE_MS = 100   /* How long a procedure does so in between. */
};

static const struct {
    const char *status; /* Of a change that ends with this result. */
    const char *audited;
} result_names[] = {[ACTION_DONE] = {"done", "done"},
                    [ACTION_PARTIAL] = {"partly done", "partial"},
                    [ACTION_REJECTED] = {CHANGE_HAD_NO_EFFECT, "rejected"},
                    [ACTION_NOT_SENT] = {CHANGE_HAD_NO_EFFECT, "not sent"},
                    [ACTION_UNKNOWN] = {"unknown", "unknown"}};

struct change_journal {
    int plan_fd; /* The descriptor of the running action's journal file, or -1. */
    char id[ACTION_ENTRY_ID_BYTES];
    /* If a resume or undo finds nothing to change, the original action is marked as finished in the
     * journal. This is the id of the last such action, kept to avoid marking it twice. */
    char last_closed_id[ACTION_ENTRY_ID_BYTES];
    bool has_undo; /* See change_journal_has_undo(). */
    char root[STATE_PATH_BYTES];
    int procedure_fd; /* -1 unless a procedure or a direct write is open. */
    char procedure_id[ACTION_ENTRY_ID_BYTES];
    json_t *procedure; /* The fields that its audit lines share, or NULL. */
    json_t *head;      /* The first line of the running action's file, or NULL. */
    int undone_fd;     /* Locks the file of the change that it undoes, or is -1. */

    struct cluster_changes cluster;
    const struct model *snapshot;   /* It holds cluster.listing, or is NULL. */
    struct admin_client *client;    /* See change_journal_begin_sharing(). */
    struct change_sharing sharing;  /* On that client. */
    struct change_sharing blocking; /* On cluster.admin, whose loop runs only when it is awaited. */
};

struct change_journal *change_journal_new(void)
{
    struct change_journal *l = mem_zalloc(sizeof *l);
    l->plan_fd = l->procedure_fd = l->undone_fd = -1;
    change_sharing_init(&l->sharing);
    change_sharing_init(&l->blocking);
    openlog("barnabas", LOG_PID, LOG_USER);
    return l;
}

static void close_file(int *fd)
{
    if (*fd >= 0) {
        close(*fd);
    }
    *fd = -1;
}

static void close_plan_file(struct change_journal *l)
{
    change_sharing_release(&l->sharing);
    close_file(&l->plan_fd);
    close_file(&l->undone_fd);
    RELEASE_AND_NULL(json_decref, l->head);
}

static void end_blocking_sharing(struct change_journal *l)
{
    change_sharing_release(&l->blocking);
    change_sharing_await_idle(&l->blocking, l->cluster.admin.client, LAST_WRITE_MS);
}

void change_journal_free(struct change_journal *l)
{
    if (l != NULL) {
        change_sharing_clear(&l->sharing);
        close_plan_file(l);
        end_blocking_sharing(l);
        close_file(&l->procedure_fd);
        cluster_changes_free(&l->cluster);
        change_sharing_clear(&l->blocking);
        model_unref(l->snapshot);
        json_decref(l->procedure);
        mem_free(l);
    }
}

void change_journal_connect(struct change_journal *l, const struct target *target,
                            int64_t timeout_ms)
{
    cluster_changes_connect(&l->cluster, target, timeout_ms);
}

void change_journal_observe(struct change_journal *l, const struct model *m)
{
    model_unref(l->snapshot);
    l->snapshot = model_ref(m);
    l->cluster.listing = shared_entries_of(m);
}

struct cluster_changes *change_journal_cluster(struct change_journal *l)
{
    return l != NULL ? &l->cluster : NULL;
}

void change_journal_begin_sharing(struct change_journal *l, struct admin_client *client)
{
    l->client = client;
}

void change_journal_end_sharing(struct change_journal *l)
{
    change_sharing_release(&l->sharing);
    change_sharing_await_idle(&l->sharing, l->client, LAST_WRITE_MS);
    change_sharing_clear(&l->sharing);
    l->client = NULL;
}

bool change_journal_is_writing(const struct change_journal *l)
{
    return !change_sharing_is_idle(&l->sharing);
}

void change_journal_keep_alive(struct change_journal *l)
{
    if (l != NULL) {
        change_sharing_advance(&l->sharing);
        change_sharing_await_idle(&l->blocking, l->cluster.admin.client, KEEP_ALIVE_MS);
    }
}

const char *change_journal_take_notice(struct change_journal *l, char out[TEXT_MAX])
{
    char *notice = l->sharing.notice[0] != '\0' ? l->sharing.notice : l->blocking.notice;
    text_sanitize(notice, out);
    notice[0] = '\0';
    return out[0] != '\0' ? out : NULL;
}

enum change_gate change_journal_admit(struct change_journal *l, char why[TEXT_MAX])
{
    return change_sharing_admit(&l->sharing, why);
}

/* Creates a journal line with the current time and user. */
static json_t *new_event_line(const char *what, const char *id)
{
    char text[NAME_BYTES];
    struct tm utc;
    int64_t ms = clock_ms();
    time_t seconds = (time_t)(ms / 1000);
    json_t *o = json_object();
    gmtime_r(&seconds, &utc);
    strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &utc);
    change_file_set(o, what, json_text_encode(id));
    change_file_set(o, "time", json_text_encode(text));
    change_file_set(o, "time_ms", json_integer(ms));
    change_file_set(o, "user", json_text_encode(operator_user(TEXT_BUFFER)));
    change_file_set(o, "sudo_user", json_text_encode(getenv("SUDO_USER")));
    change_file_set(o, "ssh_connection", json_text_encode(getenv("SSH_CONNECTION")));
    return o;
}

static json_t *new_end_line(const char *id, const char *status)
{
    json_t *o = new_event_line("ended", id);
    change_file_set(o, "end", json_text_encode(status));
    return o;
}

/* If `a` is an undo, returns the id of the earlier action that it reverts; otherwise NULL. */
static const char *undone_id(const struct action *a)
{
    return a->spec.entry != NULL && a->spec.undo ? a->spec.entry->id : NULL;
}

/* Returns true if `a` resumes an interrupted action, and so appends to that action's journal
 * file. */
static bool is_resume(const struct action *a)
{
    return a->spec.entry != NULL && !a->spec.undo;
}

static json_t *describe_change(const char *kind, const char *cluster_id, const char *bootstrap)
{
    return json_pack("{so so so}", "cluster_id", json_text_encode(cluster_id), "bootstrap_servers",
                     json_text_encode(bootstrap), "action", json_text_encode(kind));
}

static void describe_action(json_t *o, const struct action *a)
{
    json_object_update_new(o, describe_change(a->spec.ops->name, a->cluster_id, a->bootstrap));
    if (a->query != NULL && a->query->server != NULL) {
        change_file_set(o, "server", json_text_encode(a->query->server));
    }
    change_file_set(o, "title", json_text_encode(a->plan.title));
}

/* Returns the change of which `a` is only a step, or NULL. */
static const char *parent_id(const struct change_journal *l, const struct action *a)
{
    return is_resume(a) ? a->spec.entry->id : change_journal_procedure_id(l);
}

static bool is_shared(const struct change_journal *l, const struct action *a)
{
    bool lacks_store = l->snapshot != NULL && l->snapshot->parts[MODEL_SHARED].is_unsupported;
    return l->client != NULL && !lacks_store && parent_id(l, a) == NULL;
}

static json_t *new_head(const char *id, bool is_stored)
{
    json_t *o = new_event_line("plan", id);
    if (is_stored) {
        change_file_set(o, "run", json_integer(operator_new_run_id()));
    }
    return o;
}

static json_t *head_of(const struct change_journal *l, const struct action *a)
{
    json_t *o = new_head(l->id, is_shared(l, a));
    json_t *changes = json_array();
    const struct change_entry *from = a->spec.entry;
    for (int phase = 0; phase < ACTION_PHASE_COUNT; phase++) {
        if ((a->plan.phases >> phase & 1) != 0) {
            json_array_append_new(changes,
                                  json_string(change_file_phase_name((enum action_phase)phase)));
        }
    }
    describe_action(o, a);
    change_file_set(o, "phases", changes);
    change_file_set(o, "reversible", json_boolean(action_reversible(a)));
    change_file_set(o, "irreversible_reason", json_text_encode(action_irreversible_reason(a)));
    change_file_set(o, "shortens_retention", json_boolean(a->plan.shortens_retention));
    FOR_EACH(figure, a->plan.figures, a->plan.figure_count) {
        if (str_equal(figure->name, "records")) {
            change_file_set(o, "estimated_records", change_file_number(figure->value));
        }
    }
    change_file_set(o, "left_out",
                    change_file_omissions(a->plan.omissions, a->plan.omission_count));
    change_file_set(o, "parent", json_text_encode(parent_id(l, a)));
    change_file_set(o, "undoes", json_text_encode(undone_id(a)));
    change_file_set(o, "broker", json_integer(from != NULL ? from->broker : a->spec.broker));
    if (selection_has_several_brokers(&a->spec)) {
        change_file_set(o, "brokers", change_file_brokers(SELECTED_BROKERS(&a->spec)));
    }
    change_file_set(o, "group", json_text_encode(a->spec.group));
    change_file_set(o, "topic", json_text_encode(a->spec.topic));
    change_file_set(o, "rows", json_integer(a->plan.row_count));
    for (const struct action_healing *r = a->plan.healing; r != NULL; r = r->next) {
        change_file_set(o, "healing_operation", json_integer(r->operation));
        change_file_set(o, "healing_trigger", json_integer(r->trigger));
    }
    return o;
}

static enum err write_plan(struct change_journal *l, const struct action *a, struct err_text *text)
{
    enum change_id_type type = is_shared(l, a) ? CHANGE_ID_SHARED : CHANGE_ID_LOCAL;
    RETURN_IF_ERROR(change_file_create(l->root, type, l->id, &l->plan_fd, text));
    l->head = head_of(l, a);
    RETURN_IF_ERROR(change_file_append_unsynced(l->plan_fd, json_incref(l->head), l->id, text));
    FOR_EACH(row, a->plan.rows, a->plan.row_count) {
        RETURN_IF_ERROR(
            change_file_append_unsynced(l->plan_fd, change_file_row(&a->plan, row), l->id, text));
    }
    return change_file_append(l->plan_fd, json_pack("{si}", "planned", a->plan.row_count), l->id,
                              text);
}

/* Adds an empty step to the entry `id`, which thereby becomes the last change again. */
static enum err mark_resumed(const struct change_journal *l, const char *id, struct err_text *text)
{
    char step[ACTION_ENTRY_ID_BYTES];
    int fd = -1;
    RETURN_IF_ERROR(change_file_create(l->root, CHANGE_ID_LOCAL, step, &fd, text));
    json_t *head = new_head(step, false);
    json_object_update_new(
        head, json_pack("{ss ss si}", "parent", id, "initial_status", "done", "rows", 0));
    enum err e = change_file_append_unsynced(fd, head, step, text);
    if (e == ERR_NONE) {
        e = change_file_append(fd, json_pack("{si}", "planned", 0), step, text);
    }
    close(fd);
    return e;
}

static enum err reopen_plan(struct change_journal *l, const char *id, struct err_text *text)
{
    RETURN_IF_ERROR(change_file_reopen(l->root, id, &l->plan_fd, text));
    RETURN_IF_ERROR(mark_resumed(l, id, text));
    snprintf(l->id, sizeof l->id, "%s", id);
    json_t *o = new_event_line("resumed", id);
    change_file_set(o, "resumed_ms", json_integer(clock_ms()));
    return change_file_append(l->plan_fd, o, id, text);
}

/* Sets `run` for this console's writes of an earlier entry, and returns false if the cluster has
 * never been given that. `fd` is the entry's locked file, or -1 if it is remote. */
static bool begin_run(const struct change_entry *entry, int fd, struct change_run *run)
{
    *run = (struct change_run){entry->run_id, entry->run_count};
    if (entry->run_id == 0 || fd < 0 ||
        change_file_append(fd, json_pack("{sI}", "run", (json_int_t)run->id), entry->id, NULL) !=
            ERR_NONE) {
        *run = (struct change_run){.id = operator_new_run_id()};
    }
    return entry->is_remote || entry->run_id != 0;
}

static void claim_earlier(struct change_sharing *s, struct admin_client *client,
                          const struct change_entry *entry, int fd, bool undo)
{
    struct change_run run;
    if (client == NULL || !begin_run(entry, entry->is_remote ? -1 : fd, &run)) {
        return;
    }
    change_sharing_claim(s, client, entry, run);
    change_lease_set(s->earlier, "undoing", json_boolean(undo));
    if (!undo) {
        change_lease_set(s->earlier, "end", json_string(""));
        change_lease_set(s->earlier, "undone_by", json_string(""));
    }
}

static void prepare_sharing(struct change_journal *l, const struct action *a)
{
    struct change_sharing *s = &l->sharing;
    if (a->spec.entry != NULL) {
        claim_earlier(s, l->client, a->spec.entry, a->spec.undo ? l->undone_fd : l->plan_fd,
                      a->spec.undo);
    }
    if (is_shared(l, a)) {
        change_sharing_create(s, l->client, l->head, a);
    }
    struct change_lease *const leases[] = {s->own, s->earlier};
    FOR_EACH(lease, leases, ARRAY_LENGTH(leases)) {
        if (*lease != NULL && a->plan.lacks_controller) {
            change_lease_expect_no_controller(*lease);
        }
    }
}

/* The continuation of a remote change is a step of it, whose file records what this machine sends.
 */
static enum err open_plan_file(struct change_journal *l, struct action *a, struct err_text *text)
{
    const struct change_entry *from = a->spec.entry;
    bool has_file = from != NULL && !from->is_remote;
    RETURN_IF_ERROR(change_file_root(l->root, text));
    RETURN_IF_ERROR(change_file_create_dirs(l->root, text));
    if (has_file && a->spec.undo &&
        change_file_reopen(l->root, from->id, &l->undone_fd, text) == ERR_BUSY) {
        return ERR_BUSY;
    }
    enum err e = has_file && is_resume(a) ? reopen_plan(l, from->id, text) : write_plan(l, a, text);
    if (e != ERR_NONE) {
        close_plan_file(l);
        return e;
    }
    if (is_resume(a)) {
        memcpy(l->id, a->spec.entry->id, sizeof l->id);
    }
    memcpy(a->entry_id, l->id, sizeof a->entry_id);
    prepare_sharing(l, a);
    return ERR_NONE;
}

/* Returns true if the journal file that is currently open belongs to action `a`. */
static bool is_written(const struct change_journal *l, const struct action *a)
{
    return l->plan_fd >= 0 && strcmp(a->entry_id, l->id) == 0;
}

static const char *request_name(const struct action *a)
{
    return a->throttle.updating ? "throttle" : change_file_phase_name(a->batch.phase);
}

static json_t *change_of(const struct action *a, const struct action_row *row)
{
    bool reorders = a->batch.phase == ACTION_PHASE_ORDER;
    bool replicas = a->batch.phase == ACTION_PHASE_REPLICAS || reorders;
    json_t *o = json_object();
    if (a->batch.phase == ACTION_PHASE_RESOURCE || a->throttle.updating) {
        change_file_set(o, "name", json_text_encode(row->topic));
        if (!action_has_sensitive_values(a)) {
            change_file_set(o, "old", json_text_encode(row->from_text));
            change_file_set(o, "new", json_text_encode(row->to_text));
        }
        if (row->partition >= 0) {
            change_file_set(o, "partition", json_integer(row->partition));
        }
        if (row->detail != NULL) {
            change_file_set(o, "detail", json_text_encode(row->detail));
        }
        return o;
    }
    change_file_set(o, "topic", json_text_encode(row->topic));
    change_file_set(o, "partition", json_integer(row->partition));
    change_file_set_group_and_dirs(o, row);
    change_file_set(o, "old",
                    replicas ? change_file_brokers(reorders ? row->interim : row->replicas)
                             : change_file_number(row->before));
    change_file_set(o, "new",
                    replicas ? change_file_brokers(action_row_assignment(row, a->batch.phase))
                             : change_file_number(row->after));
    return o;
}

static json_t *changes_of(const struct action *a, const bool *failed)
{
    json_t *list = json_array();
    if (a->batch.phase == ACTION_PHASE_HEALING) {
        const char *name = intent_request_text(a->plan.healing, &a->spec, TEXT_BUFFER);
        json_array_append_new(list, json_pack("{ss sI}", "name", name, "max_bytes_per_second",
                                              (json_int_t)a->plan.healing->rate));
    }
    if (a->throttle.updating) {
        for (int i = 0; i < a->throttle.update.row_count; i++) {
            json_array_append_new(list, change_of(a, &a->throttle.update.rows[i]));
        }
        return list;
    }
    FOR_EACH_BATCH_ROW(row, &a->plan, a->batch) {
        if (action_row_needs(&a->plan, row, a->batch.phase)) {
            json_t *o = change_of(a, row);
            if (failed != NULL) {
                change_file_set(o, "failed", json_boolean(failed[row - a->plan.rows]));
            }
            json_array_append_new(list, o);
        }
    }
    return list;
}

static json_t *audit_line(const struct change_journal *l, const struct action *a, const char *event,
                          const bool *failed)
{
    char *inverse = TEXT_FORMAT("barnabas change undo %s", l->id);
    json_t *o = new_event_line("id", l->id);
    change_file_set(o, "event", json_text_encode(event));
    describe_action(o, a);
    change_file_set(o, "group",
                    a->spec.group[0] == '\0' ? json_null() : json_text_encode(a->spec.group));
    change_file_set(o, "phase", json_text_encode(request_name(a)));
    change_file_set(o, "changes", changes_of(a, failed));
    change_file_set(o, "undo_command",
                    action_reversible(a) ? json_text_encode(inverse) : json_null());
    return o;
}

static enum err append_audit(const struct change_journal *l, json_t *line, struct err_text *text)
{
    char path[STATE_PATH_BYTES];
    snprintf(path, sizeof path, "%.4000s/audit.jsonl", l->root);
    int fd = open(path, O_RDWR | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) {
        enum err e = err_from_errno(errno);
        err_set(text, "cannot write the audit log: open %.300s: %s", path, strerror(errno));
        json_decref(line);
        return e;
    }
    enum err e = change_file_append(fd, line, path, text);
    close(fd);
    return e;
}

static void write_syslog(const struct change_journal *l, const struct action *a, int level,
                         const char *event)
{
    const char *ssh = getenv("SSH_CONNECTION");
    syslog(level, "%s: %s (%s, rows %d to %d of %d) on cluster %s by %s%s%s: %s", l->id,
           a->plan.title, request_name(a), a->batch.from + 1, a->batch.to, a->plan.row_count,
           TEXT_SAFE(a->cluster_id), operator_user(TEXT_BUFFER), ssh == NULL ? "" : " from ",
           text_or(ssh, ""), event);
}

enum err change_journal_write_request(struct change_journal *l, struct action *a,
                                      struct err_text *text)
{
    ASSERT(a->state == ACTION_READY);
    if (!is_written(l, a)) {
        close_plan_file(l);
        RETURN_IF_ERROR(open_plan_file(l, a, text));
    }
    RETURN_IF_ERROR(append_audit(l, audit_line(l, a, "request", NULL), text));
    write_syslog(l, a, LOG_NOTICE, "sending");
    return ERR_NONE;
}

enum err change_journal_audit_step(struct change_journal *l, const char *title, const char *result,
                                   struct err_text *text)
{
    const char *cluster_id = JSON_TEXT(l->procedure, "cluster_id");
    json_t *o = new_event_line("event", result == NULL ? "request" : "response");
    json_object_update(o, l->procedure);
    change_file_set(o, "title", json_text_encode(title));
    change_file_set(o, "result", json_text_encode(result));
    RETURN_IF_ERROR(append_audit(l, o, text));
    syslog(LOG_NOTICE, "%s on cluster %s by %s: %s", TEXT_SAFE(title),
           TEXT_SAFE(text_or(cluster_id, "")), operator_user(TEXT_BUFFER),
           text_or(result, "sending"));
    return ERR_NONE;
}

const char *change_journal_procedure_id(const struct change_journal *l)
{
    return l->procedure == NULL ? NULL : l->procedure_id;
}

static enum err begin_without_plan(struct change_journal *l, const struct unplanned_change *change,
                                   bool is_direct, struct err_text *text)
{
    ASSERT(l->procedure_fd < 0);
    RETURN_IF_ERROR(change_file_root(l->root, text));
    RETURN_IF_ERROR(change_file_create_dirs(l->root, text));
    struct admin_client *client = is_direct ? NULL : l->cluster.admin.client;
    enum change_id_type type = is_direct        ? CHANGE_ID_DIRECT
                               : client != NULL ? CHANGE_ID_SHARED
                                                : CHANGE_ID_LOCAL;
    RETURN_IF_ERROR(change_file_create(l->root, type, l->procedure_id, &l->procedure_fd, text));
    l->procedure = describe_change(change->kind, change->cluster_id, change->bootstrap);
    json_t *head = new_head(l->procedure_id, client != NULL);
    json_object_update(head, l->procedure);
    change_file_set(head, "title", json_text_encode(change->title));
    change_file_set(head, "procedure", json_boolean(!is_direct));
    /* Without a status, a killed write would be offered for resuming. */
    change_file_set(head, "initial_status", json_string(is_direct ? "unknown" : ""));
    change_file_set(head, "irreversible_reason", json_text_encode(change->irreversible));
    change_file_set(head, "rows", json_integer(0));
    if (change->broker != NULL) {
        change_file_set(head, "broker", json_integer(*change->broker));
    }
    change_file_set(l->procedure, "id", json_string(l->procedure_id));
    if (client != NULL) {
        change_sharing_create(&l->blocking, client, head, NULL);
    }
    return change_file_append_unsynced(l->procedure_fd, head, l->procedure_id, text);
}

enum err change_journal_begin_procedure(struct change_journal *l,
                                        const struct unplanned_change *change,
                                        struct err_text *text)
{
    return begin_without_plan(l, change, false, text);
}

static enum err admit_procedure(struct change_journal *l, struct err_text *text)
{
    char why[TEXT_MAX];
    return change_sharing_await_admission(&l->blocking, l->cluster.admin.client, why)
               ? ERR_NONE
               : ERR_FAIL(text, ERR_BUSY, "%.400s", why);
}

/* Returns the lease of the change that is running, or NULL. */
static struct change_lease *running_lease(const struct change_sharing *s, bool is_undo)
{
    return s->own != NULL || is_undo ? s->own : s->earlier;
}

static void share_member(struct change_lease *lease, const char *member, json_t *value)
{
    if (lease != NULL) {
        change_lease_set(lease, member, value);
    } else {
        json_decref(value);
    }
}

enum err change_journal_share_progress(struct change_journal *l, const char *progress,
                                       struct action_brokers nodes_left, struct err_text *text)
{
    enum { MAX_NODES = 250 }; /* More might not fit. A run that has a mark lists them there too. */
    struct change_lease *lease = running_lease(&l->blocking, false);
    if (lease == NULL) {
        return ERR_NONE;
    }
    nodes_left.count = nodes_left.count > MAX_NODES ? 0 : nodes_left.count;
    change_lease_set(lease, "progress", json_text_encode(progress));
    change_lease_set(lease, "nodes_left", change_file_brokers(nodes_left));
    change_lease_hurry(lease);
    RETURN_IF_ERROR(admit_procedure(l, text));
    change_journal_keep_alive(l);
    return ERR_NONE;
}

enum err change_journal_resume_procedure(struct change_journal *l, const struct change_entry *entry,
                                         const char *bootstrap, struct err_text *text)
{
    ASSERT(l->procedure_fd < 0 && entry->is_procedure && !entry->is_remote);
    RETURN_IF_ERROR(change_file_root(l->root, text));
    RETURN_IF_ERROR(change_file_reopen(l->root, entry->id, &l->procedure_fd, text));
    claim_earlier(&l->blocking, l->cluster.admin.client, entry, l->procedure_fd, false);
    RETURN_IF_ERROR(admit_procedure(l, text));
    snprintf(l->procedure_id, sizeof l->procedure_id, "%s", entry->id);
    l->procedure = describe_change(entry->kind, entry->cluster_id, bootstrap);
    change_file_set(l->procedure, "id", json_string(l->procedure_id));
    return mark_resumed(l, entry->id, text);
}

enum err change_journal_write_note(struct change_journal *l, json_t *note, struct err_text *text)
{
    json_t *o = new_event_line("noted", l->procedure_id);
    change_file_set(o, "note", note);
    /* Like a plan without its rows, a procedure without its first note is incomplete. */
    change_file_set(o, "planned", json_integer(0));
    return change_file_append(l->procedure_fd, o, l->procedure_id, text);
}

enum err change_journal_end_procedure(struct change_journal *l, const char *status,
                                      struct err_text *text)
{
    json_t *o = new_end_line(l->procedure_id, status);
    share_member(running_lease(&l->blocking, false), "end", json_text_encode(status));
    end_blocking_sharing(l);
    return change_file_append(l->procedure_fd, o, l->procedure_id, text);
}

struct change_journal *change_journal_begin_direct(const struct unplanned_change *change,
                                                   struct err_text *text)
{
    struct change_journal *l = change_journal_new();
    if (begin_without_plan(l, change, true, text) != ERR_NONE ||
        change_journal_write_note(l, json_null(), text) != ERR_NONE) {
        change_journal_free(l);
        return NULL;
    }
    if (change_journal_audit_step(l, change->title, NULL, text) != ERR_NONE) {
        change_journal_end_direct(l, ACTION_NOT_SENT, change->title);
        return NULL;
    }
    return l;
}

void change_journal_end_direct(struct change_journal *l, enum action_result result,
                               const char *summary)
{
    struct err_text text;
    if (l != NULL &&
        (change_journal_end_procedure(l, result_names[result].status, &text) != ERR_NONE ||
         change_journal_audit_step(l, summary, result_names[result].audited, &text) != ERR_NONE)) {
        syslog(LOG_ERR, "%s: %s", TEXT_SAFE(summary), text.text);
    }
    change_journal_free(l);
}

static void append_or_log(const struct change_journal *l, const struct action *a, json_t *line)
{
    struct err_text text;
    if (change_file_append(l->plan_fd, line, l->id, &text) != ERR_NONE) {
        write_syslog(l, a, LOG_ERR, text.text);
    }
}

void change_journal_write_response(struct change_journal *l, const struct action *a,
                                   const struct action_response *response)
{
    struct err_text text;
    ASSERT(l->plan_fd >= 0);
    const char *result = result_names[action_result_of(response)].audited;
    json_t *o = audit_line(l, a, "response", response->failed);
    const char *why = response->error != ERR_NONE    ? response->why
                      : response->code == KAFKA_NONE ? NULL
                      : a->spec.ops->service != NULL ? response->why
                                                     : kafka_error_name(response->code);
    change_file_set(o, "result", json_text_encode(result));
    if (!action_has_sensitive_values(a)) {
        change_file_set(o, "error", json_text_encode(why));
        change_file_set(o, "message", json_text_encode(response->message));
    }
    if (append_audit(l, o, &text) != ERR_NONE) {
        write_syslog(l, a, LOG_ERR, text.text);
    }
    write_syslog(l, a, LOG_NOTICE, result);
    json_t *line = new_event_line("response", l->id);
    change_file_set(line, "phase", json_text_encode(request_name(a)));
    change_file_set(line, "from", json_integer(a->batch.from));
    change_file_set(line, "to", json_integer(a->batch.to));
    change_file_set(line, "result", json_text_encode(result));
    change_file_set(line, "error", json_text_encode(why));
    /* From now on, the end of this process does not interrupt the change. */
    if (a->plan.is_intent && why == NULL && batch_is_last_request(a)) {
        struct change_lease *lease = running_lease(&l->sharing, a->spec.undo);
        change_file_set(line, "end", json_string("submitted"));
        if (lease != NULL) {
            change_lease_set(lease, "end", json_string("submitted"));
            change_lease_release(lease);
        }
    }
    append_or_log(l, a, line);
}

/* `has_moves` says that the rows are no longer a forecast. */
static void write_end(const struct change_journal *l, const struct action *a, const char *status,
                      bool has_moves)
{
    struct action_progress t = action_progress(a);
    json_t *o = new_end_line(l->id, status);
    change_file_set(o, "done", json_integer(t.done));
    change_file_set(o, "failed", json_integer(t.failed));
    change_file_set(o, "not_attempted", json_integer(t.left));
    json_t *failed_rows = json_array();
    for (int i = 0; i < a->plan.row_count && change_file_lists_failures(a); i++) {
        if (a->plan.rows[i].state == ACTION_ROW_FAILED) {
            json_array_append_new(failed_rows, json_integer(i));
        }
    }
    bool has_news =
        has_moves || json_array_size(failed_rows) > 0 ||
        (size_t)a->plan.omission_count != json_array_size(json_object_get(l->head, "left_out"));
    if (l->sharing.own != NULL && has_news) {
        struct shared_change change = shared_change_encode(l->head, a, has_moves);
        change_lease_replace_plan(l->sharing.own, &change);
    }
    share_member(running_lease(&l->sharing, a->spec.undo), "end", json_text_encode(status));
    change_file_set(o, "failed_rows", failed_rows);
    change_file_set(o, "left_out",
                    change_file_omissions(a->plan.omissions, a->plan.omission_count));
    append_or_log(l, a, o);
}

/* `undone_by` is the id of the action that undid the earlier action `id`, or NULL. */
static enum err append_status(int fd, const char *id, const char *status, const char *undone_by,
                              struct err_text *text)
{
    RETURN_IF_ERROR(change_file_append(fd, new_end_line(id, status), id, text));
    if (undone_by == NULL) {
        return ERR_NONE;
    }
    json_t *o = new_event_line("undone", id);
    change_file_set(o, "undone_by", json_text_encode(undone_by));
    return change_file_append(fd, o, id, text);
}

/* Ends the change that `a` has undone, whose lock and lease it holds. */
static void end_undone(struct change_journal *l, const struct action *a, const char *status,
                       const char *undone_by)
{
    struct err_text text;
    share_member(l->sharing.earlier, "end", json_text_encode(status));
    share_member(l->sharing.earlier, "undone_by", json_text_encode(text_or(undone_by, "")));
    if (l->undone_fd >= 0 &&
        append_status(l->undone_fd, undone_id(a), status, undone_by, &text) != ERR_NONE) {
        write_syslog(l, a, LOG_ERR, text.text);
    }
}

/* Only a shell command waits for the cluster. The file of the change decides for this machine, so a
 * refusal of the cluster is then only a notice. */
static enum err close_entry(struct change_journal *l, const struct change_entry *entry,
                            const char *status, const char *undone_by, bool is_dead,
                            struct err_text *text)
{
    struct change_run run;
    int fd = -1;
    bool waits = l->client == NULL;
    struct admin_client *client = waits ? l->cluster.admin.client : l->client;
    struct change_sharing *s = waits ? &l->blocking : &l->sharing;
    enum err e = ERR_NONE;
    if (!entry->is_remote) {
        RETURN_IF_ERROR(change_file_root(l->root, text));
        RETURN_IF_ERROR(change_file_reopen(l->root, entry->id, &fd, text));
        e = append_status(fd, entry->id, status, undone_by, text);
    }
    s->has_failed_to_close = false;
    if (e == ERR_NONE && l->cluster.error.text[0] != '\0') {
        if (entry->is_remote || entry->run_id != 0) {
            change_sharing_report_unstored_end(s, entry->id, l->cluster.error.text);
        }
    } else if (e == ERR_NONE && client != NULL && begin_run(entry, fd, &run)) {
        change_sharing_close(s, client, entry, run, status, undone_by)->waits_for_lapse = is_dead;
        change_sharing_await_idle(s, client, waits ? SHARED_LEASE_MS + LAST_WRITE_MS : 0);
    }
    close_file(&fd);
    if (entry->is_remote && s->has_failed_to_close) {
        e = ERR_FAIL(text, ERR_BUSY, "%.400s", change_journal_take_notice(l, TEXT_BUFFER));
    }
    return e;
}

enum err change_journal_close(struct change_journal *l, const struct change_entry *entry,
                              const char *status, bool is_dead, struct err_text *text)
{
    return close_entry(l, entry, status, NULL, is_dead, text);
}

/* Ends an earlier change whose goal, or whose undo, `a` has found to be in effect. */
static void end_earlier(struct change_journal *l, const struct action *a,
                        const struct change_entry *entry, const char *status, const char *undone_by)
{
    struct err_text text;
    if (close_entry(l, entry, status, undone_by, false, &text) != ERR_NONE) {
        write_syslog(l, a, LOG_ERR, text.text);
    }
}

/* Records the moves that the controller has made. One line replaces all rows, or none. */
static void write_moves(const struct change_journal *l, const struct action *a)
{
    json_t *moves =
        JSON_ARRAY_OF(row, a->plan.rows, a->plan.row_count, change_file_row(&a->plan, row));
    append_or_log(l, a, json_pack("{so}", "moves", moves));
}

/* An entry without a status is later offered to the operator for resuming. */
static bool has_final_status(const struct action *a)
{
    if (a->result == ACTION_PARTIAL || a->result == ACTION_UNKNOWN) {
        return !action_supports_resume(a);
    }
    /* If a resumed action has changed nothing, its first run may still have. */
    return a->result == ACTION_DONE || !is_resume(a);
}

static void note_last_change(struct change_journal *l, const struct action *a)
{
    if (a->result != ACTION_REJECTED && a->result != ACTION_NOT_SENT) {
        l->has_undo = action_reversible(a) && undone_id(a) == NULL;
    }
}

static void share_progress(const struct change_journal *l, const struct action *a)
{
    struct change_lease *lease = running_lease(&l->sharing, a->spec.undo);
    if (lease != NULL && lease->wants_lease && a->plan.row_count > 1) {
        struct action_progress t = action_progress(a);
        change_lease_set(lease, "progress",
                         json_string(TEXT_FORMAT("%s of %s done", TEXT_COUNT(t.done),
                                                 TEXT_COUNT(t.done + t.failed + t.left))));
    }
}

static void write_result(struct change_journal *l, const struct action *a)
{
    note_last_change(l, a);
    if (a->intent.is_stored) {
        if (a->intent.is_cancelled || (a->result == ACTION_DONE && a->plan.needs_verification)) {
            if (!is_resume(a)) {
                write_moves(l, a);
            }
            write_end(l, a, a->intent.is_cancelled ? "cancelled" : "done", !is_resume(a));
        }
        return;
    }
    if (has_final_status(a)) {
        write_end(l, a, result_names[a->result].status, false);
    }
    if (undone_id(a) != NULL && a->result == ACTION_DONE) {
        end_undone(l, a, "undone", l->id);
    } else if (undone_id(a) != NULL && a->plan_completed) {
        /* Without `undone_by`, the undo can be repeated for what it left out. */
        end_undone(l, a, "partly undone", NULL);
    }
}

void change_journal_write_outcome(struct change_journal *l, const struct action *a)
{
    bool ended = a->state == ACTION_OUTCOME || a->state == ACTION_CLOSED;
    const struct change_entry *from = a->spec.entry;
    if (a->state == ACTION_PREVIEW && a->plan.already_applied && from != NULL &&
        from->undone_by[0] == '\0' && (undone_id(a) != NULL || from->status[0] == '\0') &&
        strcmp(l->last_closed_id, from->id) != 0) {
        snprintf(l->last_closed_id, sizeof l->last_closed_id, "%s", from->id);
        end_earlier(l, a, from, undone_id(a) != NULL ? "undone" : "done",
                    undone_id(a) != NULL ? CHANGE_UNDONE_EXTERNALLY : NULL);
    }
    if (is_written(l, a)) {
        share_progress(l, a);
        if (ended) {
            write_result(l, a);
            close_plan_file(l);
        }
    }
    change_sharing_advance(&l->sharing);
}

bool change_journal_has_undo(const struct change_journal *l)
{
    return l != NULL && l->has_undo;
}

/* Returns the newest journaled action on wanted->cluster_id that matches and is not running, or
 * NULL. Incomplete journal files are skipped; no request is sent until the file is complete. */
static struct change_entry *find_newest(struct change_journal *l, const struct change_entry *wanted,
                                        bool (*matches)(const struct change_entry *r,
                                                        const struct change_entry *wanted))
{
    LOCAL_ARENA(arena);
    char **ids = NULL;
    int count =
        change_file_root(l->root, NULL) == ERR_NONE ? change_file_list(l->root, &arena, &ids) : 0;
    for (int i = 0, scanned = 0; i < count && scanned < MAX_SCANNED_ENTRIES; i++) {
        struct change_entry *r = NULL;
        if (change_file_is_direct(ids[i]) ||
            change_file_read(l->root, ids[i], &r, NULL) != ERR_NONE) {
            continue;
        }
        if (strcmp(r->cluster_id, wanted->cluster_id) == 0 && matches(r, wanted) &&
            !change_file_is_locked(l->root, r->id)) {
            cluster_changes_merge(&l->cluster, r);
            if (matches(r, wanted) && !r->stored.is_running) {
                return r;
            }
        }
        scanned += r->parent[0] == '\0';
        change_entry_free(r);
    }
    return NULL;
}

static bool is_unfinished(const struct change_entry *r, UNUSED const struct change_entry *wanted)
{
    return r->status[0] == '\0' && r->parent[0] == '\0';
}

static bool is_unfinished_procedure(const struct change_entry *r, const struct change_entry *wanted)
{
    return r->is_procedure && r->status[0] == '\0' && str_equal(r->kind, wanted->kind);
}

static bool is_in_effect(const struct change_entry *r, const struct change_entry *wanted)
{
    return strcmp(r->kind, wanted->kind) == 0 && r->broker == wanted->broker && r->reversible &&
           r->undone_by[0] == '\0' && strcmp(r->status, CHANGE_HAD_NO_EFFECT) != 0;
}

struct change_entry *change_journal_find_unfinished(struct change_journal *l,
                                                    const char *cluster_id)
{
    return find_newest(l, &(struct change_entry){.cluster_id = cluster_id}, is_unfinished);
}

struct change_entry *change_journal_find_unfinished_procedure(struct change_journal *l,
                                                              const char *cluster_id,
                                                              const char *kind)
{
    return find_newest(l, &(struct change_entry){.cluster_id = cluster_id, .kind = kind},
                       is_unfinished_procedure);
}

static bool is_unfinished_run(const struct change_entry *r, const struct change_entry *wanted)
{
    return is_unfinished(r, NULL) && str_equal(r->title, wanted->title) &&
           (wanted->id[0] == '\0' || strcmp(r->id, wanted->id) < 0);
}

void change_journal_supersede(struct change_journal *l, const struct action *a)
{
    struct change_entry wanted = {.cluster_id = a->cluster_id, .title = a->plan.title};
    for (struct change_entry *r; (r = find_newest(l, &wanted, is_unfinished_run)) != NULL;) {
        end_earlier(l, a, r, "superseded", NULL);
        memcpy(wanted.id, r->id, sizeof wanted.id); /* The loop ends even if the write failed. */
        change_entry_free(r);
    }
}

bool change_journal_previous_step(struct change_journal *l, const char *procedure, const char *kind,
                                  int32_t broker, char id[ACTION_ENTRY_ID_BYTES])
{
    LOCAL_ARENA(arena);
    char **ids = NULL;
    bool found = false;
    int count = change_file_list(l->root, &arena, &ids);
    for (int i = 0; i < count; i++) {
        struct change_entry *r = NULL;
        if (!found && strcmp(ids[i], procedure) > 0 && (id[0] == '\0' || strcmp(ids[i], id) < 0) &&
            change_file_read(l->root, ids[i], &r, NULL) == ERR_NONE) {
            found = strcmp(r->parent, procedure) == 0 &&
                    is_in_effect(r, &(struct change_entry){.kind = kind, .broker = broker});
            snprintf(id, ACTION_ENTRY_ID_BYTES, "%s", r->id);
            change_entry_free(r);
        }
    }
    return found;
}

struct change_entry *change_journal_find_in_effect(struct change_journal *l, const char *cluster_id,
                                                   const char *kind, int32_t broker)
{
    struct change_entry wanted = {.cluster_id = cluster_id, .kind = kind, .broker = broker};
    return find_newest(l, &wanted, is_in_effect);
}

static const char *select_possible_change(const char *id, const struct change_entry *r)
{
    if (r == NULL) {
        return id;
    }
    return str_equal(r->status, CHANGE_HAD_NO_EFFECT) ? NULL
           : r->parent[0] != '\0'                     ? r->parent
                                                      : id;
}

static const char *select_unfinished(const char *id, const struct change_entry *r)
{
    return r != NULL && is_unfinished(r, NULL) ? id : NULL;
}

/* Operators who reach one account with sudo share its journal. Call this before the merge, which
 * replaces the author. */
static bool has_other_login(const struct change_entry *r)
{
    return str_equal(r->user, operator_user(TEXT_BUFFER)) &&
           !str_equal(r->author, operator_login(TEXT_BUFFER));
}

typedef const char *choose_fn(const char *id, const struct change_entry *r);

/* Stores in `id` the first id that `choose` returns for the newest `limit` files, if any. It
 * receives NULL for an unreadable one. Returns the time of that file, or 0 if there is none. */
static int64_t find_last_file(struct change_journal *l, choose_fn *choose, int limit,
                              char id[ACTION_ENTRY_ID_BYTES])
{
    LOCAL_ARENA(arena);
    char **ids = NULL;
    int64_t found_ms = 0;
    int count = change_file_list(l->root, &arena, &ids);
    for (int i = 0; i < MIN(count, limit) && found_ms == 0; i++) {
        struct change_entry *r = NULL;
        bool is_own = true;
        if (change_file_read(l->root, ids[i], &r, NULL) == ERR_NONE) {
            is_own = !has_other_login(r);
            cluster_changes_merge(&l->cluster, r);
            is_own &= !r->stored.has_other_principal;
        }
        const char *chosen = is_own ? choose(ids[i], r) : NULL;
        if (chosen != NULL) {
            snprintf(id, ACTION_ENTRY_ID_BYTES, "%s", chosen);
            found_ms = r != NULL && r->started_ms > 0 ? r->started_ms : INT64_MAX;
        }
        change_entry_free(r);
    }
    return found_ms;
}

/* Returns `word` unless it is "last". That becomes the newer of this machine's last change and the
 * user's last one from elsewhere, if there is either. */
static const char *find_last(struct change_journal *l, const char *word, choose_fn *choose,
                             int limit, char out[ACTION_ENTRY_ID_BYTES])
{
    if (!str_equal(word, "last") || change_file_root(l->root, NULL) != ERR_NONE) {
        return word;
    }
    snprintf(out, ACTION_ENTRY_ID_BYTES, "last");
    struct change_entry **remote = cluster_changes_list(&l->cluster);
    int64_t local_ms = find_last_file(l, choose, limit, out);
    for (struct change_entry **r = remote; *r != NULL && (*r)->started_ms > local_ms; r++) {
        if ((*r)->stored.is_own && choose((*r)->id, *r) != NULL &&
            change_file_bytes(l->root, (*r)->id) < 0) {
            memcpy(out, (*r)->id, ACTION_ENTRY_ID_BYTES);
            break;
        }
    }
    cluster_changes_free_list(remote);
    return out;
}

const char *change_journal_resolve_unfinished(struct change_journal *l, const char *id,
                                              char out[ACTION_ENTRY_ID_BYTES])
{
    return find_last(l, id, select_unfinished, INT_MAX, out);
}

const char *change_journal_resolve(struct change_journal *l, const char *id,
                                   char out[ACTION_ENTRY_ID_BYTES])
{
    /* Beyond this limit, a newer change may have been pruned. */
    return find_last(l, id, select_possible_change, CHANGE_FILES_MAX, out);
}

bool change_journal_lacks_plan(struct change_journal *l, const char *id)
{
    return cluster_changes_lack_plan(&l->cluster, id) &&
           change_file_root(l->root, NULL) == ERR_NONE && change_file_bytes(l->root, id) < 0;
}

enum err change_journal_load(struct change_journal *l, const char *id, struct change_entry **out,
                             struct err_text *text)
{
    char last[ACTION_ENTRY_ID_BYTES];
    RETURN_IF_ERROR(change_file_root(l->root, text));
    return cluster_changes_read(&l->cluster, l->root, change_journal_resolve(l, id, last), out,
                                text);
}

enum err change_journal_forget(struct change_journal *l, const char *id, struct err_text *text)
{
    struct change_entry *r = NULL;
    RETURN_IF_ERROR(change_journal_load(l, id, &r, text));
    enum err e = ERR_NONE;
    bool is_forgotten = str_equal(r->status, "forgotten");
    if (r->stored.is_running) {
        e = ERR_FAIL(text, ERR_BUSY, "action %s cannot be forgotten: %.300s", r->id,
                     undo_find_shared_obstacle(r, TEXT_BUFFER));
    } else if (r->status[0] == '\0' || change_file_is_locked(l->root, r->id) ||
               (is_forgotten && r->stored.is_from_file && !r->is_remote)) {
        /* The cluster may have missed an earlier `change forget` on this machine. */
        e = change_journal_close(l, r, "forgotten", false, text);
    } else if (!is_forgotten) {
        e = ERR_FAIL(
            text, ERR_UNSUPPORTED,
            "action %s is not interrupted, so there is nothing to forget; its status is: %.100s",
            r->id, r->status);
    }
    change_entry_free(r);
    return e;
}
