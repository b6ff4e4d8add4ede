#include "console/features/records/screens/record_editor.h"

#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/platform.h"
#include "common/secrets/read_file.h"
#include "console/base/json_document.h"
#include "console/base/json_strings.h"
#include "console/core/app/interactive/screen_tasks.h"
#include "console/core/ui/commands.h"
#include "console/features/records/commands/record_input.h"
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/scan/record_json.h"
#include "console/features/records/screens/record_commands.h"

#define SEPARATOR "\n---\n"

struct record_editor {
    struct terminal_job job;
    const struct task_host *host;
    const char *topic;
    struct message *original; /* The offset of a new record is -1. */
    enum { EDITOR_STARTING, EDITOR_RUNNING, EDITOR_ENCODING } stage;
    struct arena arena;
    char *path; /* NULL until the file exists. */
    pid_t pid;
    bool is_interrupted;
    const char *text;        /* The file's latest contents, without the comments. */
    struct err_text problem; /* What is wrong with `text`, or "". */
    struct record_decoder *decoder;
    struct message record;
    const char *schemas[MESSAGE_PART_COUNT];
    enum message_part next_part;
};

/* Returns the editor's shell command, or NULL if none is set. */
static const char *editor_command(void)
{
    const char *command = getenv("VISUAL");
    command = command != NULL && command[0] != '\0' ? command : getenv("EDITOR");
    return command != NULL && command[0] != '\0' ? command : NULL;
}

static bool write_file(struct record_editor *e, struct err_text *error)
{
    char *path = arena_printf(&e->arena, "%s/barnabas-XXXXXX", record_input_temporary_directory());
    int fd = mkstemp(path);
    if (fd < 0) {
        return ERR_FAIL(error, false, "cannot create %s: %s; set TMPDIR", path, strerror(errno));
    }
    e->path = path;
    bool written =
        dprintf(fd,
                "%s"
                "# A record for %s. Save and quit to preview it. An unchanged file cancels.\n"
                "# The value follows the line \"---\". A null partition is chosen by the key.\n"
                "# A header is {\"key\": \"NAME\", \"value\": \"TEXT\"}.\n"
                "# \"value_schema\": \"latest\" encodes JSON with the topic's schema in the "
                "registry.\n%s",
                e->problem.text[0] != '\0'
                    ? arena_printf(&e->arena, "# Error: %s\n", TEXT_SAFE(e->problem.text))
                    : "",
                e->topic, e->text) >= 0;
    return (close(fd) == 0 && written) ||
           ERR_FAIL(error, false, "cannot write %s: %s; set TMPDIR", path, strerror(errno));
}

static void remove_file(struct record_editor *e)
{
    if (e->path != NULL) {
        unlink(e->path);
        e->path = NULL;
    }
}

static enum err start_editor(struct record_editor *e, struct err_text *error)
{
    if (!write_file(e, error)) {
        return ERR_INVALID;
    }
    char shell[] = "/bin/sh";
    const char *terminal = platform_terminal_path();
    char *script =
        arena_printf(&e->arena, "exec %s \"$1\" <%s >%s", editor_command(), terminal, terminal);
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    posix_spawn_file_actions_init(&files);
    posix_spawnattr_init(&attributes);
    /* libcurl's sockets would stay open otherwise. */
    platform_spawn_close_others(&files, &attributes);
    int code =
        posix_spawn(&e->pid, shell, &files, &attributes,
                    (char *[]){shell, (char[]){"-c"}, script, shell, e->path, NULL}, environ);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    if (code != 0) {
        return ERR_FAIL(error, ERR_INVALID, "cannot run %s: %s", shell, strerror(code));
    }
    e->stage = EDITOR_RUNNING;
    return ERR_BUSY;
}

static bool parse_text(struct record_editor *e)
{
    const char *value = strstr(e->text, SEPARATOR);
    size_t size = value != NULL ? (size_t)(value - e->text) : strlen(e->text);
    if (!json_document_check_size(e->text, size, &e->problem)) {
        return false;
    }
    json_error_t syntax;
    json_auto_t *object =
        json_loadb(e->text, size, JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &syntax);
    if (!json_is_object(object)) {
        return ERR_FAIL(&e->problem, false, "expected a JSON object before \"---\": %s",
                        syntax.text);
    }
    if (value != NULL) {
        value += strlen(SEPARATOR);
        /* Editors end a file with a newline, which is not part of the value. */
        if (json_object_get(object, "value") != NULL ||
            json_object_set_new(object, "value",
                                json_stringn(value, strlen(value) - ends_with(value, "\n"))) != 0) {
            return ERR_FAIL(&e->problem, false,
                            "expected either \"value\", or UTF-8 after \"---\"");
        }
    }
    AUTO_FREE char *line = json_dumps(object, JSON_COMPACT);
    memset(e->schemas, 0, sizeof e->schemas);
    err_set(&e->problem, "a transaction marker cannot be produced");
    return record_input_parse(message_text_bytes(line), &e->arena, &e->record, e->schemas,
                              &e->problem) == ERR_NONE;
}

static enum err wait_for_editor(struct record_editor *e, struct err_text *error)
{
    AUTO_FREE char *contents = NULL;
    int status = -1;
    if (waitpid(e->pid, &status, WNOHANG) == 0) {
        return ERR_BUSY;
    }
    e->stage = EDITOR_STARTING;
    if (status != 0) {
        return ERR_FAIL(error, ERR_INVALID, "the editor %s %d: %s",
                        WIFEXITED(status) ? "exited with status" : "was killed by signal",
                        WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status),
                        editor_command());
    }
    enum err read_error = file_read_text(e->path, TEXT_FILE_RECORD, &contents, error);
    remove_file(e);
    RETURN_IF_ERROR(read_error);
    const char *text = contents;
    while (text[0] == '#' && strchr(text, '\n') != NULL) {
        text = strchr(text, '\n') + 1;
    }
    if (str_equal(text, e->text)) {
        return ERR_FAIL(error, ERR_INVALID, "%s",
                        e->problem.text[0] != '\0' ? e->problem.text : "the file is unchanged");
    }
    e->text = arena_strdup(&e->arena, text);
    if (parse_text(e)) {
        record_decoder_free(e->decoder); /* It remembers failures of the registry. */
        e->decoder = record_decoder_new(e->host->target->settings, e->topic, e->host->timeout_ms);
        e->next_part = MESSAGE_KEY;
        e->stage = EDITOR_ENCODING;
    }
    return ERR_BUSY;
}

/* Gives a decoded key or value its original bytes, or returns ERR_NOT_FOUND if it was changed.
 * Encoding could give other bytes, which compaction would take for another key. */
static enum err restore_unchanged(struct record_editor *e, enum message_part part)
{
    const struct ui *ui = e->host->ui;
    struct message original = e->record;
    original.key = (struct message_field){.raw = e->original->key.raw};
    original.value = (struct message_field){.raw = e->original->value.raw};
    const struct message_field *before = part == MESSAGE_KEY ? &original.key : &original.value;
    struct message_field *field = part == MESSAGE_KEY ? &e->record.key : &e->record.value;
    if (field->decoded.size == 0) {
        return ERR_NOT_FOUND;
    }
    /* An edited header can name another schema, so the original is decoded again. */
    enum err result = record_decoder_decode(e->decoder, &original, part, ui->now_ms, &e->problem);
    if (result != ERR_NONE) {
        return result == ERR_BUSY ? ERR_BUSY : ERR_NOT_FOUND;
    }
    LOCAL_BYTES(indented);
    record_format_indent(before->decoded, &indented);
    bool has_same_text = bytes_equal(field->decoded, before->decoded) ||
                         bytes_equal(field->decoded, bytes_view(&indented));
    if (!has_same_text || field->schema_id != before->schema_id ||
        !bytes_equal(field->raw, (struct wire_bytes){before->raw.data, before->prefix_size})) {
        return ERR_NOT_FOUND;
    }
    struct wire_bytes text = field->decoded;
    *field = *before;
    field->decoded = text;
    return ERR_NONE;
}

static enum err encode_record(struct record_editor *e)
{
    for (; e->next_part < MESSAGE_PART_COUNT; e->next_part++) {
        enum err result = restore_unchanged(e, e->next_part);
        if (result == ERR_NOT_FOUND) {
            result = record_decoder_encode(e->decoder, &e->record, e->next_part,
                                           e->schemas[e->next_part], e->host->ui->now_ms, &e->arena,
                                           &e->problem);
        }
        if (result != ERR_NONE) {
            e->stage = result == ERR_BUSY ? EDITOR_ENCODING : EDITOR_STARTING;
            return ERR_BUSY;
        }
    }
    return ERR_NONE;
}

static bool poll_editor(struct terminal_job *job, const struct task_host *host)
{
    struct record_editor *e = CONTAINER_OF(job, struct record_editor, job);
    e->host = host;
    struct ui *ui = e->host->ui;
    struct err_text error = {"interrupted"};
    enum err result = e->is_interrupted             ? ERR_INVALID
                      : e->stage == EDITOR_STARTING ? start_editor(e, &error)
                      : e->stage == EDITOR_RUNNING  ? wait_for_editor(e, &error)
                                                    : encode_record(e);
    if (result == ERR_NONE) {
        e->record.status = e->original->status;
        record_commands_preview(ui, e->topic, &e->record);
    } else if (result != ERR_BUSY) {
        UI_WARN(ui, "nothing was produced: %s", TEXT_SAFE(error.text));
    }
    return result != ERR_BUSY;
}

/* Cancels at the next poll, unless the editor runs and so handles Ctrl+C. */
static void interrupt(struct terminal_job *job)
{
    struct record_editor *e = CONTAINER_OF(job, struct record_editor, job);
    e->is_interrupted = e->stage != EDITOR_RUNNING;
}

static void free_editor(struct terminal_job *job)
{
    struct record_editor *e = CONTAINER_OF(job, struct record_editor, job);
    if (e->stage == EDITOR_RUNNING) {
        kill(e->pid, SIGTERM);
    }
    remove_file(e);
    record_decoder_free(e->decoder);
    arena_free(&e->arena);
    mem_free(e->original);
    mem_free(e);
}

/* Returns the job that edits a copy of `m`. It ends with the preview, or with a message. */
static struct terminal_job *new_editor(const char *topic, const struct message *m)
{
    static const char *const omitted[] = {
        "offset",      "timestamp_ms", "compression",   "transaction", "marker",
        "value_bytes", "key_decoded",  "value_decoded", "key_type",    "value_type"};
    struct record_editor *e =
        MEM_NEW(struct record_editor, .job = {poll_editor, interrupt, free_editor},
                .original = message_copy(m));
    e->topic = arena_strdup(&e->arena, topic);
    LOCAL_BYTES(json);
    record_json_append(&json, m, NULL);
    json_auto_t *object = json_loadb((const char *)json.data, json.size, 0, NULL);
    ASSERT(object != NULL);
    LOCAL_BYTES(value);
    FOR_EACH(name, omitted, ARRAY_LENGTH(omitted)) {
        json_object_del(object, *name);
    }
    if (m->offset < 0) {
        json_object_set_new(object, "key_schema", json_null());
        json_object_set_new(object, "value_schema", json_null());
    }
    if (json_is_string(json_object_get(object, "value"))) {
        bytes_printf(&value, SEPARATOR);
        if (m->value.decoded.size > 0) {
            record_format_indent(m->value.decoded, &value);
        } else {
            bytes_append(&value, m->value.raw.data, (size_t)m->value.raw.size);
        }
        json_object_del(object, "value");
    }
    bytes_printf(&value, "\n");
    AUTO_FREE char *head = json_dumps(object, JSON_INDENT(2));
    e->text = arena_printf(&e->arena, "%s%s", head, (char *)value.data);
    return &e->job;
}

static bool has_editor(const struct ui *ui)
{
    return ui->has_terminal && editor_command() != NULL;
}

static void edit(struct ui *ui, const char *topic, const struct message *m)
{
    if (ui->job == NULL && record_view_may_produce(ui)) {
        ui->job = new_editor(topic, m);
    }
}

void record_editor_edit_new(struct ui *ui, const struct object *o)
{
    LOCAL_ARENA(arena);
    char topic[ACTION_TOPIC_BYTES];
    const char *name = object_spell(&arena, o);
    struct message m = {
        .offset = -1, .key.raw = message_text_bytes(NULL), .value.raw = message_text_bytes("")};
    if (!has_editor(ui)) {
        command_open_prompt(ui, arena_printf(&arena, "produce %s ", command_quote(&arena, name)));
    } else if (prompt_commands_resolve_name(ui, name, topic, &m.partition)) {
        edit(ui, topic, &m);
    }
}

void record_editor_edit_copy(struct ui *ui, const struct object *o)
{
    if (has_editor(ui)) {
        edit(ui, record_view_topic(o->view), record_view_selected(o->view));
    } else {
        UI_WARN(ui, "no editor is set; set EDITOR and start the console again");
    }
}
