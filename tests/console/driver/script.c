/* Parses and runs console scripts.
 *
 * Happy path: the whole file is validated first. Steps then run one key at a time, with a frame
 * drawn after each key.
 * Failure modes: a syntax error (no step runs); an output file cannot be written; a wait times
 * out. */
#include "tests/console/driver/script.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/core/app/output/json_output.h"
#include "console/core/term/screen.h"
#include "tests/console/driver/headless_screen.h"
#include "tests/console/driver/simulated_clock.h"

enum { WAIT_TIMEOUT_MS = 60000, MAX_SIDE = 500, MAX_PASS_SECONDS = 3600 };

struct step {
    int line;
    size_t verb;
    char *args; /* The rest of the script line after the command name. */
};

struct script {
    char *path;
    /* The next three fields hold the arguments of script_step() and are valid only during that
     * call. */
    struct ui *ui;
    struct screen *screen;
    struct err_text *error;
    struct step *steps;
    size_t count;
    size_t capacity;
    size_t current; /* Index of the current step. */
    /* The number of bytes of the current script line that have been sent as simulated key
     * presses. */
    size_t consumed;
    int64_t since_ms; /* When the current `wait` step began, or 0. */
    /* How much further the current `pass SECONDS` command must advance the mock clock. */
    int64_t left_ms;
};

void script_format_error(const struct script *s, const char *why, struct err_text *text)
{
    int line = s->current < s->count ? s->steps[s->current].line : 0;
    err_set(text, "%.200s:%d: %.250s", s->path, line, why);
}

static enum script_state fail(const struct script *s, const char *why)
{
    script_format_error(s, why, s->error);
    return SCRIPT_FAILED;
}

/* Parses a screen size such as "80x24". Returns false if it is malformed or out of range. */
static bool parse_size(const char *args, int *columns, int *rows)
{
    char after = 0;
    return sscanf(args, "%dx%d%c", columns, rows, &after) == 2 && *columns > 0 && *rows > 0 &&
           *columns <= MAX_SIDE && *rows <= MAX_SIDE;
}

/* Each check_* function validates the arguments of one script command. It returns NULL if they are
 * valid, otherwise a description of the expected arguments. */
static const char *check_size(const char *args)
{
    int columns = 0;
    int rows = 0;
    return parse_size(args, &columns, &rows) ? NULL : "COLUMNSxROWS, as in: size 80x24";
}

static enum script_state do_size(struct script *s, const char *args)
{
    int columns = 0;
    int rows = 0;
    parse_size(args, &columns, &rows);
    screen_resize_headless(s->screen, rows, columns);
    s->current++;
    return SCRIPT_RUNNING;
}

static int find_key(const char *name)
{
    for (int key = 1; key < KEY_CODE_UNKNOWN;
         key = key == KEY_CODE_BACKSPACE ? KEY_CODE_FIRST_NAMED : key + 1) {
        if (strcmp(keys_name(key, (char[16]){""}), name) == 0) {
            return key;
        }
    }
    return 0;
}

/* Parses the first word of `args` as a key name, such as "Enter", and returns its key code, or 0 if
 * it is unknown. *size receives the number of bytes consumed, including trailing spaces. */
static int next_key(const char *args, size_t *size)
{
    char word[16];
    *size = strcspn(args, " ");
    snprintf(word, sizeof word, "%.*s", (int)*size, args);
    int key = *size < sizeof word ? find_key(word) : 0;
    *size += strspn(args + *size, " ");
    return key;
}

static const char *check_keys(const char *args)
{
    size_t size = 0;
    do {
        if (next_key(args, &size) == 0) {
            return "key names from the help screen, as in: keys 4 j Enter Ctrl+L";
        }
        args += size;
    } while (*args != '\0');
    return NULL;
}

static enum script_state press(struct script *s, int key, size_t size)
{
    s->ui->now_ms = clock_ms();
    ui_key(s->ui, key, screen_rows(s->screen));
    s->consumed += size;
    if (s->steps[s->current].args[s->consumed] == '\0') {
        s->consumed = 0;
        s->current++;
    }
    return SCRIPT_RUNNING;
}

static enum script_state do_keys(struct script *s, const char *args)
{
    size_t size = 0;
    int key = next_key(args + s->consumed, &size);
    return press(s, key, size);
}

static const char *check_type(const char *args)
{
    for (const char *c = args; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~') {
            return "printable ASCII characters";
        }
    }
    return args[0] == '\0' ? "the text to type" : NULL;
}

static enum script_state do_type(struct script *s, const char *args)
{
    return press(s, args[s->consumed], 1);
}

static const char *check_wait(const char *args)
{
    char copy[1024];
    char *more = NULL;
    snprintf(copy, sizeof copy, "%s", args);
    const char *view = strtok_r(copy, " ", &more);
    bool good = view != NULL && strcmp(view, "for") == 0;
    view = good ? strtok_r(NULL, " ", &more) : NULL;
    good = view != NULL && view_find_kept(view) != NULL;
    for (const char *w = strtok_r(NULL, " ", &more); w != NULL; w = strtok_r(NULL, " ", &more)) {
        good = good && strchr(w, '=') != NULL;
    }
    return good ? NULL
                : "for SCREEN FIELD=VALUE..., as in: wait for partitions topic=orders leader=2";
}

/* Tests a condition such as "leader=2" against a field of the JSON output. */
static bool field_matches(const json_t *object, const char *condition)
{
    char key[100];
    size_t size = strcspn(condition, "=");
    snprintf(key, sizeof key, "%.*s", (int)size, condition);
    const json_t *value = json_object_get(object, key);
    if (value == NULL || json_is_string(value)) {
        return value != NULL && strcmp(json_string_value(value), condition + size + 1) == 0;
    }
    char *text = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
    bool equal = text != NULL && strcmp(text, condition + size + 1) == 0;
    free(text);
    return equal;
}

static bool object_matches(const json_t *object, const char *conditions)
{
    char copy[1024];
    char *more = NULL;
    snprintf(copy, sizeof copy, "%s", conditions);
    for (char *w = strtok_r(copy, " ", &more); w != NULL; w = strtok_r(NULL, " ", &more)) {
        if (!field_matches(object, w)) {
            return false;
        }
    }
    return true;
}

/* Evaluates the conditions of a script's `wait` command against a view's JSON output. If that
 * output is an array, one matching element is enough. */
static bool condition_holds(const struct model *m, const char *args)
{
    char view[64];
    args += strcspn(args, " ");
    args += strspn(args, " ");
    size_t size = strcspn(args, " ");
    snprintf(view, sizeof view, "%.*s", (int)size, args);
    json_t *document = json_document(m, &VIEW_TARGET(view_named(view)));
    bool found = json_is_object(document) && object_matches(document, args + size);
    for (size_t i = 0; !found && i < json_array_size(document); i++) {
        found = object_matches(json_array_get(document, i), args + size);
    }
    json_decref(document);
    return found;
}

static enum script_state do_wait(struct script *s, const char *args)
{
    if (ui_displayed_model(s->ui) != NULL && condition_holds(ui_displayed_model(s->ui), args)) {
        s->since_ms = 0;
        s->current++;
        return SCRIPT_RUNNING;
    }
    s->since_ms = s->since_ms == 0 ? clock_ms() : s->since_ms;
    if (clock_ms() - s->since_ms > WAIT_TIMEOUT_MS) {
        return fail(s, "the wait condition was not met within 60 s");
    }
    if (!clock_is_frozen()) {
        return SCRIPT_WAITING;
    }
    clock_advance(s->ui->interval_ms);
    s->ui->refresh = true;
    return SCRIPT_RUNNING;
}

static const char *check_pass(const char *args)
{
    char *end = NULL;
    long seconds = strtol(args, &end, 10);
    return end != args && *end == '\0' && seconds > 0 && seconds <= MAX_PASS_SECONDS
               ? NULL
               : "a number of seconds from 1 to 3600";
}

static enum script_state do_pass(struct script *s, const char *args)
{
    if (!clock_is_frozen()) {
        return fail(
            s, "the script command \"pass\" advances a simulated clock, so it requires --mock");
    }
    s->left_ms = s->left_ms == 0 ? strtol(args, NULL, 10) * 1000 : s->left_ms;
    int64_t part_ms = s->left_ms < s->ui->interval_ms ? s->left_ms : s->ui->interval_ms;
    clock_advance(part_ms);
    s->ui->refresh = true;
    s->left_ms -= part_ms;
    s->current += s->left_ms == 0;
    return SCRIPT_RUNNING;
}

static const char *check_file(const char *args)
{
    return args[0] == '\0' ? "the name of a file" : NULL;
}

static void write_model(const struct model *m, FILE *to)
{
    json_t *all = json_object();
    FOR_EACH_VIEW(ops) {
        if (ops->is_kept) {
            json_object_set_new(all, ops->name, json_document(m, &VIEW_TARGET(ops)));
        }
    }
    json_dumpf(all, to, JSON_INDENT(2));
    fputc('\n', to);
    json_decref(all);
}

static enum script_state save(struct script *s, const char *path, void (*print)(void *, FILE *),
                              void *source)
{
    FILE *to = fopen(path, "we");
    bool written = to != NULL;
    if (written) {
        print(source, to);
        written = ferror(to) == 0;
        written = fclose(to) == 0 && written;
    }
    if (!written) {
        return fail(s, strerror(errno));
    }
    s->current++;
    return SCRIPT_RUNNING;
}

static void print_screen(void *source, FILE *to)
{
    screen_dump(source, to);
}

static void print_styles(void *source, FILE *to)
{
    screen_dump_styles(source, to);
}

static void print_model(void *source, FILE *to)
{
    write_model(ui_displayed_model(source), to);
}

static enum script_state save_screen(struct script *s, const char *args)
{
    return save(s, args, print_screen, s->screen);
}

static enum script_state save_styles(struct script *s, const char *args)
{
    return save(s, args, print_styles, s->screen);
}

static enum script_state save_model(struct script *s, const char *args)
{
    return ui_displayed_model(s->ui) == NULL
               ? fail(s, "cannot save the cluster state: the cluster has not responded yet")
               : save(s, args, print_model, s->ui);
}

static const struct {
    const char *name;
    const char *(*check)(const char *args);
    enum script_state (*run)(struct script *s, const char *args);
} verbs[] = {
    {"size", check_size, do_size},
    {"keys", check_keys, do_keys},
    {"type", check_type, do_type},
    {"wait", check_wait, do_wait},
    {"pass", check_pass, do_pass},
    {"save-screen", check_file, save_screen},
    {"save-looks", check_file, save_styles},
    {"save-model", check_file, save_model},
    {NULL, NULL, NULL},
};

static enum err add_step(struct script *s, int line, const char *text_of_line,
                         struct err_text *text)
{
    size_t size = strcspn(text_of_line, " ");
    const char *args = text_of_line + size + strspn(text_of_line + size, " ");
    for (size_t i = 0; verbs[i].name != NULL; i++) {
        if (strlen(verbs[i].name) == size && strncmp(verbs[i].name, text_of_line, size) == 0) {
            const char *expected = verbs[i].check(args);
            if (expected != NULL) {
                err_set(text, "%.200s:%d: %s expects %s", s->path, line, verbs[i].name, expected);
                return ERR_INVALID;
            }
            *MEM_PUSH(s->steps, s->count, s->capacity) = (struct step){line, i, mem_strdup(args)};
            return ERR_NONE;
        }
    }
    err_set(text, "%.200s:%d: unknown script command %.80s; see script.h", s->path, line,
            text_of_line);
    return ERR_INVALID;
}

static enum err read_steps(struct script *s, FILE *in, struct err_text *text)
{
    char *line = NULL;
    size_t capacity = 0;
    ssize_t size = 0;
    enum err e = ERR_NONE;
    for (int number = 1; e == ERR_NONE && (size = getline(&line, &capacity, in)) >= 0; number++) {
        while (size > 0 && (line[size - 1] == '\n' || line[size - 1] == ' ')) {
            line[--size] = '\0';
        }
        const char *begin = line + strspn(line, " ");
        if (begin[0] != '\0' && begin[0] != '#') {
            e = add_step(s, number, begin, text);
        }
    }
    free(line);
    return e;
}

enum err script_open(const char *path, struct script **out, struct err_text *text)
{
    FILE *in = fopen(path, "re");
    if (in == NULL) {
        err_set(text, "cannot open script %.200s: %s", path, strerror(errno));
        return ERR_NOT_FOUND;
    }
    struct script *s = mem_zalloc(sizeof *s);
    s->path = mem_strdup(path);
    enum err e = read_steps(s, in, text);
    fclose(in);
    if (e != ERR_NONE) {
        script_free(s);
        return e;
    }
    *out = s;
    return ERR_NONE;
}

void script_free(struct script *s)
{
    if (s == NULL) {
        return;
    }
    for (size_t i = 0; i < s->count; i++) {
        mem_free(s->steps[i].args);
    }
    mem_free(s->steps);
    mem_free(s->path);
    mem_free(s);
}

enum script_state script_step(struct script *s, struct ui *ui, struct screen *screen,
                              struct err_text *text)
{
    if (s->current == s->count) {
        return SCRIPT_ENDED;
    }
    const struct step *step = &s->steps[s->current];
    s->ui = ui;
    s->screen = screen;
    s->error = text;
    return verbs[step->verb].run(s, step->args);
}
