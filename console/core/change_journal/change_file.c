#include "console/core/change_journal/change_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "common/old_formats/old_console_files.h"
#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/base/operator.h"
#include "console/core/engine/action_ops.h"

#define DIRECT_SUFFIX "w"
enum { IDS_PER_SECOND = 100 };
enum { MAX_FILE_BYTES = 256 << 20, MAX_ROWS = 10000000, TRIES = 100 };

void change_file_set(json_t *o, const char *name, json_t *value)
{
    int failed = json_object_set_new(o, name, value);
    ASSERT(failed == 0);
}

json_t *change_file_number(int64_t n)
{
    return model_known(n) ? json_integer(n) : json_null();
}

json_t *change_file_omissions(const struct action_omission *omissions, int count)
{
    return JSON_ARRAY_OF(
        omission, omissions, count,
        json_pack("{so so so}", "name", json_text_encode(omission->name), "partition",
                  omission->partition < 0 ? json_null() : json_integer(omission->partition),
                  "reason", json_text_encode(omission->reason)));
}

void change_file_set_group_and_dirs(json_t *o, const struct action_row *row)
{
    if (row->group != NULL) {
        change_file_set(o, "group", json_text_encode(row->group));
    }
    if (row->dir_count > 0) {
        json_t *list = JSON_ARRAY_OF(move, row->dirs, row->dir_count,
                                     json_pack("{si so so}", "broker", (int)move->broker, "before",
                                               json_text_encode(move->from), "after",
                                               json_text_encode(move->to)));
        change_file_set(o, "log_dirs", list);
    }
}

json_t *change_file_brokers(struct action_brokers b)
{
    return JSON_ARRAY_OF(item, b.ids, b.count, json_integer(*item));
}

const char *change_file_phase_name(enum action_phase phase)
{
    static const char *const names[ACTION_PHASE_COUNT] = {
        [ACTION_PHASE_REPLICAS] = "replicas",  [ACTION_PHASE_LEADERS] = "leaders",
        [ACTION_PHASE_ORDER] = "order",        [ACTION_PHASE_OFFSETS] = "offsets",
        [ACTION_PHASE_RESOURCE] = "resources", [ACTION_PHASE_DIRS] = "log_dirs",
        [ACTION_PHASE_HEALING] = "healing",    [ACTION_PHASE_RECORDS] = "records",
    };
    ASSERT(phase < ACTION_PHASE_COUNT);
    return names[phase];
}

json_t *change_file_row(const struct action_plan *plan, const struct action_row *row)
{
    json_t *o = json_object();
    change_file_set(o, "row", json_integer(row - plan->rows));
    change_file_set(o, "topic", json_text_encode(row->topic));
    change_file_set(o, "topic_id", json_text_encode(UUID_TEXT(&row->topic_id)));
    change_file_set(o, "partition", json_integer(row->partition));
    change_file_set_group_and_dirs(o, row);
    change_file_set(o, "before", change_file_number(row->before));
    change_file_set(o, "after", change_file_number(row->after));
    if ((plan->phases >> ACTION_PHASE_RESOURCE & 1) != 0) {
        change_file_set(o, "from", json_text_encode(row->from_text));
        change_file_set(o, "to", json_text_encode(row->to_text));
    }
    if ((plan->phases >> ACTION_PHASE_REPLICAS & 1) != 0) {
        change_file_set(o, "replicas_before", change_file_brokers(row->replicas));
        change_file_set(o, "replicas_after", change_file_brokers(row->to_replicas));
    }
    if (row->detail != NULL) {
        change_file_set(o, "detail", json_text_encode(row->detail));
    }
    if (row->skip_reason != NULL) {
        change_file_set(o, "skip_reason", json_text_encode(row->skip_reason));
    }
    return o;
}

/* A plan that can be resumed is renumbered in each run. A row that fails its verification, or one
 * of several requests, may have been applied. */
bool change_file_lists_failures(const struct action *a)
{
    return !a->plan.needs_verification || (a->spec.ops->replay.resume == NULL &&
                                           a->sent_count == 1 && a->last_error != KAFKA_NONE);
}

static enum err fail(struct err_text *text, const char *what, const char *path)
{
    enum err e = err_from_errno(errno);
    return ERR_FAIL(
        text, e,
        "cannot write the change journal: %s %.300s: %s. Set XDG_STATE_HOME to a writable "
        "directory",
        what, path, strerror(errno));
}

enum err change_file_root(char out[STATE_PATH_BYTES], struct err_text *text)
{
    if (!state_directory(out)) {
        return ERR_FAIL(text, ERR_NOT_FOUND,
                        "cannot write the change journal: set XDG_STATE_HOME or HOME to the "
                        "absolute path of a private directory");
    }
    return ERR_NONE;
}

enum err change_file_create_dirs(const char *root, struct err_text *text)
{
    char path[STATE_PATH_BYTES];
    snprintf(path, sizeof path, "%s/plans", root);
    size_t failed_bytes = state_directory_create(path);
    path[failed_bytes] = '\0';
    return failed_bytes == 0 ? ERR_NONE : fail(text, "mkdir", path);
}

static void plan_path(const char *root, const char *id, char out[STATE_PATH_BYTES])
{
    snprintf(out, STATE_PATH_BYTES, "%.4000s/plans/%s.jsonl", root, id);
}

/* Returns true if the file ends in a partial line, for example after the disk was full. */
static bool is_torn(int fd)
{
    char last = '\n';
    off_t end = lseek(fd, 0, SEEK_END);
    return end > 0 && pread(fd, &last, 1, end - 1) == 1 && last != '\n';
}

enum err change_file_append_unsynced(int fd, json_t *line, const char *path, struct err_text *text)
{
    char *json = json_dumps(line, JSON_COMPACT | JSON_ENSURE_ASCII);
    ASSERT(json != NULL);
    size_t size = strlen(json);
    json[size++] = '\n'; /* The newline replaces the terminating NUL. */
    size_t written = 0;
    enum err e = is_torn(fd) && write(fd, "\n", 1) != 1 ? fail(text, "write", path) : ERR_NONE;
    while (e == ERR_NONE && written < size) {
        ssize_t got = write(fd, json + written, size - written);
        if (got < 0 && errno != EINTR) {
            e = fail(text, "write", path);
        }
        written += got > 0 ? (size_t)got : 0;
    }
    free(json);
    json_decref(line);
    return e;
}

enum err change_file_append(int fd, json_t *line, const char *path, struct err_text *text)
{
    enum err e = change_file_append_unsynced(fd, line, path, text);
    if (e == ERR_NONE && fsync(fd) != 0 && errno != EINVAL && errno != EROFS) {
        e = fail(text, "sync", path);
    }
    return e;
}

/* Returns the number of a new id: its Unix time times IDS_PER_SECOND, plus a sequence number. It
 * exceeds that of the `newest` id, so ids sort in creation order even if the clock was set back. */
static int64_t next_id_number(const char *newest)
{
    struct tm utc = {0};
    int64_t now = clock_ms() / 1000 * IDS_PER_SECOND;
    const char *sequence = strptime(newest, "%Y%m%d-%H%M%S-", &utc);
    int64_t last =
        sequence == NULL ? 0 : (int64_t)timegm(&utc) * IDS_PER_SECOND + strtol(sequence, NULL, 10);
    return MAX(now, last + 1);
}

bool change_file_is_direct(const char *id)
{
    return strstr(id, DIRECT_SUFFIX) != NULL;
}

/* Deletes the oldest entries. Direct writes count separately, so that a script that produces in a
 * loop does not displace the changes that can be undone. */
static void prune(const char *root, char **ids, int count)
{
    char path[STATE_PATH_BYTES];
    int seen[2] = {0};
    for (int i = 0; i < count; i++) {
        if (seen[change_file_is_direct(ids[i])]++ >= CHANGE_FILES_MAX &&
            !change_file_is_locked(root, ids[i])) {
            plan_path(root, ids[i], path);
            unlink(path);
        }
    }
}

static enum err sync_folder(const char *root, struct err_text *text)
{
    char path[STATE_PATH_BYTES];
    snprintf(path, sizeof path, "%.4000s/plans", root);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum err e =
        fd < 0 || (fsync(fd) != 0 && errno != EINVAL) ? fail(text, "sync", path) : ERR_NONE;
    if (fd >= 0) {
        close(fd);
    }
    return e;
}

static char *format_suffix(enum change_id_type type, char out[TEXT_MAX])
{
    enum { LETTER_COUNT = 4 };
    static const char letters[] = "bcdfghjkmnpqrstvxz"; /* They spell no word, and lack the "w". */
    text_format(out, "%s", type == CHANGE_ID_DIRECT ? DIRECT_SUFFIX : "");
    uint64_t rest = (uint64_t)operator_new_run_id() / 2;
    for (int i = 0; type == CHANGE_ID_SHARED && i < LETTER_COUNT; i++, rest /= strlen(letters)) {
        text_add(out, "%c", letters[rest % strlen(letters)]);
    }
    return out;
}

enum err change_file_create(const char *root, enum change_id_type type,
                            char id[ACTION_ENTRY_ID_BYTES], int *fd, struct err_text *text)
{
    char path[STATE_PATH_BYTES];
    LOCAL_ARENA(arena);
    char **ids = NULL;
    int count = change_file_list(root, &arena, &ids);
    int64_t first = next_id_number(count == 0 ? "" : ids[0]);
    prune(root, ids, count);
    for (int64_t number = first; number < first + TRIES; number++) {
        struct tm utc;
        gmtime_r(&(time_t){number / IDS_PER_SECOND}, &utc);
        size_t size = strftime(id, ACTION_ENTRY_ID_BYTES, "%Y%m%d-%H%M%S", &utc);
        snprintf(id + size, ACTION_ENTRY_ID_BYTES - size, "-%02d%.4s",
                 (int)(number % IDS_PER_SECOND), format_suffix(type, TEXT_BUFFER));
        plan_path(root, id, path);
        *fd = open(path, O_RDWR | O_APPEND | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (*fd >= 0) {
            /* The result of flock() is ignored, because this process has only just created the
             * file. */
            flock(*fd, LOCK_EX | LOCK_NB);
            return sync_folder(root, text);
        }
        if (errno != EEXIST) {
            break;
        }
    }
    return fail(text, "create", path);
}

static bool upgrade_lock(int fd)
{
    enum { PAUSE_US = 10000 };
    for (int i = 0; i < TRIES; i++) {
        if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
            return true;
        }
        usleep(PAUSE_US);
    }
    return false;
}

enum err change_file_reopen(const char *root, const char *id, int *fd, struct err_text *text)
{
    char path[STATE_PATH_BYTES];
    plan_path(root, id, path);
    *fd = open(path, O_RDWR | O_APPEND | O_CLOEXEC);
    if (*fd < 0) {
        return fail(text, "open", path);
    }
    /* Another console's change_file_is_locked() holds a shared lock for a moment. */
    if (flock(*fd, LOCK_SH | LOCK_NB) != 0 || !upgrade_lock(*fd)) {
        close(*fd);
        *fd = -1;
        return ERR_FAIL(text, ERR_BUSY, "action %s is running in another barnabas process", id);
    }
    return ERR_NONE;
}

bool change_file_is_locked(const char *root, const char *id)
{
    char path[STATE_PATH_BYTES];
    plan_path(root, id, path);
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    bool locked = fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0;
    if (fd >= 0) {
        close(fd);
    }
    return locked;
}

int64_t change_file_bytes(const char *root, const char *id)
{
    char path[STATE_PATH_BYTES];
    struct stat st;
    plan_path(root, id, path);
    return stat(path, &st) == 0 ? st.st_size : -1;
}

int change_file_list(const char *root, struct arena *arena, char ***ids)
{
    char **names = state_directory_list(arena, arena_printf(arena, "%s/plans", root), ".jsonl");
    int count = 0;
    for (char **name = names; *name != NULL; name++) {
        *strrchr(*name, '.') = '\0';
        names[count] = *name;
        count += strlen(*name) < ACTION_ENTRY_ID_BYTES;
    }
    *ids = arena_array(arena, (size_t)count + 1, sizeof **ids);
    for (int i = 0; i < count; i++) {
        (*ids)[i] = names[count - 1 - i];
    }
    return count;
}

static char *read_file(const char *path)
{
    FILE *in = fopen(path, "re");
    struct stat st;
    if (in == NULL || fstat(fileno(in), &st) != 0 || st.st_size > MAX_FILE_BYTES) {
        if (in != NULL) {
            fclose(in);
        }
        return NULL;
    }
    char *data = mem_alloc((size_t)st.st_size + 1);
    data[fread(data, 1, (size_t)st.st_size, in)] = '\0';
    fclose(in);
    return data;
}

static const char *text_or_null(struct arena *a, const json_t *o, const char *name)
{
    return json_text_decode(a, json_object_get(o, name));
}

static const char *string_of(struct arena *a, const json_t *o, const char *name)
{
    return text_or(text_or_null(a, o, name), "");
}

static int64_t number_of(const json_t *o, const char *name)
{
    const json_t *n = json_object_get(o, name);
    return json_is_integer(n) ? json_integer_value(n) : MODEL_NONE;
}

static int32_t id_of(int64_t n)
{
    return n >= 0 && n <= INT32_MAX ? (int32_t)n : MODEL_NO_BROKER;
}

struct action_brokers change_file_read_brokers(struct arena *a, const json_t *o, const char *name,
                                               size_t max_count)
{
    const json_t *list = json_object_get(o, name);
    size_t count = json_array_size(list);
    count = MIN(count, max_count);
    int32_t *ids = arena_array(a, count + 1, sizeof *ids);
    for (size_t i = 0; i < count; i++) {
        ids[i] = id_of(json_integer_value(json_array_get(list, i)));
    }
    return (struct action_brokers){ids, (int)count};
}

static struct action_brokers brokers_of(struct arena *a, const json_t *o, const char *name)
{
    return change_file_read_brokers(a, o, name, ACTION_MAX_REPLICAS);
}

static void read_row(struct change_entry *r, const json_t *o)
{
    struct arena *arena = &r->row_arena;
    struct action_row *row = &r->rows[r->row_count++];
    *row = (struct action_row){
        .topic = string_of(arena, o, "topic"),
        .partition = (int32_t)number_of(o, "partition"),
        .before = number_of(o, "before"),
        .after = number_of(o, "after"),
        .from_text = text_or_null(arena, o, "from"),
        .to_text = text_or_null(arena, o, "to"),
        .detail = text_or_null(arena, o, "detail"),
        .skip_reason = text_or_null(arena, o, "skip_reason"),
        .replicas = brokers_of(arena, o, "replicas_before"),
        .to_replicas = brokers_of(arena, o, "replicas_after"),
        .group = text_or_null(arena, o, "group"),
        .state =
            json_is_true(json_object_get(o, "failed")) ? ACTION_ROW_FAILED : ACTION_ROW_PENDING,
    };
    const json_t *dirs = json_object_get(o, "log_dirs");
    struct action_dir_move *moves = arena_array(arena, json_array_size(dirs) + 1, sizeof *moves);
    JSON_FOR_EACH(move, dirs) {
        moves[row->dir_count++] = (struct action_dir_move){id_of(number_of(move, "broker")),
                                                           text_or_null(arena, move, "before"),
                                                           text_or_null(arena, move, "after")};
    }
    row->dirs = moves;
    const char *id = JSON_TEXT(o, "topic_id");
    if (id != NULL && !uuid_parse(id, &row->topic_id)) {
        row->topic_id = (struct uuid){0};
    }
}

/* Parses the header line of a journal file into `r`. Returns the number of planned changes that the
 * header declares, or -1 if that number is invalid. */
static int64_t read_head(struct change_entry *r, const json_t *o, int64_t max_rows)
{
    r->kind = string_of(&r->arena, o, "action");
    r->title = string_of(&r->arena, o, "title");
    r->cluster_id = string_of(&r->arena, o, "cluster_id");
    r->user = string_of(&r->arena, o, "user");
    r->author = string_of(&r->arena, o, "sudo_user");
    r->author = r->author[0] != '\0' ? r->author : r->user;
    r->status = string_of(&r->arena, o, "initial_status");
    r->parent = string_of(&r->arena, o, "parent");
    r->undoes = string_of(&r->arena, o, "undoes");
    r->is_procedure = json_is_true(json_object_get(o, "procedure"));
    r->notes = r->is_procedure ? json_array() : NULL;
    r->server = string_of(&r->arena, o, "server");
    r->group = string_of(&r->arena, o, "group");
    r->topic = string_of(&r->arena, o, "topic");
    r->broker = id_of(number_of(o, "broker"));
    r->brokers = brokers_of(&r->arena, o, "brokers");
    r->started_ms = number_of(o, "time_ms");
    r->reversible = json_is_true(json_object_get(o, "reversible"));
    r->irreversible = string_of(&r->arena, o, "irreversible_reason");
    r->shortens_retention = json_is_true(json_object_get(o, "shortens_retention"));
    r->estimated_records = number_of(o, "estimated_records");
    JSON_FOR_EACH(name, json_object_get(o, "phases")) {
        int phase = FIND_INDEX(
            i, ACTION_PHASE_COUNT,
            str_equal(json_string_value(name), change_file_phase_name((enum action_phase)i)));
        r->phases |= phase >= 0 ? 1u << phase : 0;
    }
    r->has_healing = json_is_integer(json_object_get(o, "healing_operation"));
    r->healing.operation = (enum healing_operation)(uint8_t)number_of(o, "healing_operation");
    r->healing.trigger = (enum healing_trigger)(uint8_t)number_of(o, "healing_trigger");
    r->is_forecast = r->has_healing && r->healing.operation == HEALING_START &&
                     !json_is_true(json_object_get(o, "has_moves"));
    int64_t rows = number_of(o, "rows");
    bool valid = rows >= 0 && rows <= max_rows;
    r->rows = arena_array(&r->row_arena, valid ? (size_t)rows + 1 : 1, sizeof *r->rows);
    return valid ? rows : -1;
}

static void mark_failed_rows(struct change_entry *r, const json_t *indexes)
{
    JSON_FOR_EACH(index, indexes) {
        json_int_t row = json_integer_value(index);
        if (row >= 0 && row < r->row_count) {
            r->rows[row].state = ACTION_ROW_FAILED;
        }
    }
}

/* The plan lists the objects that are left out, and its end lists them again with any more. */
static void read_omissions(struct change_entry *r, const json_t *left_out)
{
    struct arena *arena = &r->row_arena;
    r->omission_count = 0;
    r->omissions = arena_array(arena, json_array_size(left_out) + 1, sizeof *r->omissions);
    JSON_FOR_EACH(one, left_out) {
        r->omissions[r->omission_count++] = (struct action_omission){
            string_of(arena, one, "name"), id_of(number_of(one, "partition")),
            string_of(arena, one, "reason")};
    }
}

static void read_run(struct change_entry *r, const json_t *o)
{
    if (json_is_integer(json_object_get(o, "run"))) {
        r->run_id = number_of(o, "run");
        r->run_count++;
    }
}

static void read_line(struct change_entry *r, const json_t *o, int64_t max_rows,
                      int64_t *expected_rows, bool *planned)
{
    const json_t *end = json_object_get(o, "end");
    const json_t *by = json_object_get(o, "undone_by");
    const json_t *moves = *planned ? json_object_get(o, "moves") : NULL;
    if (json_array_size(json_object_get(o, "left_out")) > 0) {
        read_omissions(r, json_object_get(o, "left_out"));
    }
    if (r->is_procedure && json_object_get(o, "note") != NULL) {
        json_array_append(r->notes, json_object_get(o, "note"));
    }
    if (json_object_get(o, "plan") != NULL && r->rows == NULL) {
        *expected_rows = read_head(r, o, max_rows);
    } else if (json_object_get(o, "row") != NULL && r->row_count < *expected_rows) {
        read_row(r, o);
    } else if (json_is_array(moves)) {
        *expected_rows = (int64_t)json_array_size(moves);
        r->rows = arena_array(&r->row_arena, json_array_size(moves) + 1, sizeof *r->rows);
        r->row_count = 0;
        r->is_forecast = false;
        JSON_FOR_EACH(move, moves) {
            read_row(r, move);
        }
    } else if (json_object_get(o, "planned") != NULL) {
        *planned = true;
    } else if (json_is_string(end)) {
        r->status = string_of(&r->arena, o, "end");
        mark_failed_rows(r, json_object_get(o, "failed_rows"));
    } else if (json_object_get(o, "resumed_ms") != NULL) {
        /* This journal line shows that the action was resumed, so any earlier final status no
         * longer applies. */
        r->status = r->undone_by = "";
    } else if (json_is_string(by)) {
        r->undone_by = string_of(&r->arena, o, "undone_by");
    }
}

/* A short line can list many of these, and each takes more memory than its text. */
static int64_t count_list_items(const json_t *o)
{
    return (int64_t)(json_array_size(json_object_get(o, "log_dirs")) +
                     json_array_size(json_object_get(o, "left_out")));
}

struct change_entry *change_file_parse(const char *text, struct change_file_limits limits)
{
    enum { ITEMS_PER_ROW = 8 };
    bool is_limited = limits.line_bytes > 0;
    int64_t items_left = ITEMS_PER_ROW * limits.rows;
    int64_t expected_rows = 0;
    bool planned = false;
    struct change_entry *r = change_entry_new();
    for (const char *line = text, *next; (next = strchr(line, '\n')) != NULL; line = next + 1) {
        size_t size = (size_t)(next - line);
        if (is_limited && (planned || size > limits.line_bytes || items_left < 0)) {
            break;
        }
        json_auto_t *o = json_loadb(line, size, JSON_ALLOW_NUL, NULL);
        if (o != NULL) {
            old_console_files_convert_journal_line(o);
            read_line(r, o, limits.rows, &expected_rows, &planned);
            read_run(r, o);
            items_left -= count_list_items(o);
        } else if (is_limited) {
            break;
        }
    }
    if (r->rows == NULL || !planned || r->row_count != expected_rows) {
        RELEASE_AND_NULL(change_entry_free, r);
    }
    return r;
}

struct change_entry *change_file_parse_head(const json_t *head)
{
    struct change_entry *r = change_entry_new();
    read_head(r, head, 0);
    return r;
}

enum err change_file_read(const char *root, const char *id, struct change_entry **out,
                          struct err_text *text)
{
    char path[STATE_PATH_BYTES];
    plan_path(root, id, path);
    char *data =
        strchr(id, '/') != NULL || strlen(id) >= ACTION_ENTRY_ID_BYTES ? NULL : read_file(path);
    if (data == NULL && strchr(id, '/') == NULL && change_file_bytes(root, id) >= 0) {
        return ERR_FAIL(text, ERR_IO, "cannot read the change entry %.300s", path);
    }
    if (data == NULL) {
        return ERR_FAIL(
            text, ERR_NOT_FOUND,
            "action %.60s is not in the change journal; list actions with `barnabas change list`",
            id);
    }
    struct change_entry *r = change_file_parse(data, (struct change_file_limits){.rows = MAX_ROWS});
    mem_free(data);
    if (r == NULL) {
        err_set(text,
                "the change entry for action %s is incomplete: either the file is damaged, or "
                "nothing was sent to the cluster",
                id);
        return ERR_CORRUPT;
    }
    snprintf(r->id, sizeof r->id, "%s", id);
    *out = r;
    return ERR_NONE;
}
