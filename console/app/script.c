/* Scripts, a line at a time.
 *
 * Happy path: the file is read and checked as a whole; each step is done when it is its turn, a key
 * or letter at a time, so that each is seen before the next. Failure modes: a line that says
 * nothing (the script does not begin); a file that cannot be written; a cluster that does not
 * become what was waited for. */
#include "console/app/script.h"

#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/model/clock.h"
#include "console/term/screen.h"
#include "console/app/json_output.h"

enum { PATIENCE_MS = 60000, MAX_SIDE = 500, MAX_PASS_SECONDS = 3600 };

struct step {
    int line;
    size_t verb;
    char *rest; /* the line without its verb */
};

struct script {
    char *path;
    /* The arguments of the current script_step call, borrowed. */
    struct ui *ui;
    struct screen *screen;
    struct err_text *error;
    struct step *steps;
    size_t count;
    size_t capacity;
    size_t at;        /* the step whose turn it is */
    size_t done;      /* bytes of its rest */
    int64_t since_ms; /* it has been waited for; 0: it has not */
    int64_t left_ms;  /* that are still to pass */
};

void script_blame(const struct script *s, const char *why, struct err_text *text)
{
    int line = s->at < s->count ? s->steps[s->at].line : 0;
    err_set(text, "%.200s:%d: %.250s", s->path, line, why);
}

static enum script_state fail(const struct script *s, const char *why)
{
    script_blame(s, why, s->error);
    return SCRIPT_FAILED;
}

/* ---- what a line may say: `check` gives what was expected, or NULL ------------------------------
 */

static bool size_of(const char *rest, int *columns, int *rows)
{
    char after = 0;
    return sscanf(rest, "%dx%d%c", columns, rows, &after) == 2 && *columns > 0 && *rows > 0 &&
           *columns <= MAX_SIDE && *rows <= MAX_SIDE;
}

static const char *check_size(const char *rest)
{
    int columns = 0;
    int rows = 0;
    return size_of(rest, &columns, &rows) ? NULL : "COLUMNSxROWS, as in: size 80x24";
}

static enum script_state do_size(struct script *s, const char *rest)
{
    int columns = 0;
    int rows = 0;
    size_of(rest, &columns, &rows);
    screen_resize_nowhere(s->screen, rows, columns);
    s->at++;
    return SCRIPT_GOES_ON;
}

/* The key that the word at `rest` names, and how long it is with the blanks after it. */
static int next_key(const char *rest, size_t *size)
{
    char word[16];
    *size = strcspn(rest, " ");
    snprintf(word, sizeof word, "%.*s", (int)*size, rest);
    int key = *size < sizeof word ? keys_named(word) : 0;
    *size += strspn(rest + *size, " ");
    return key;
}

static const char *check_keys(const char *rest)
{
    size_t size = 0;
    do {
        if (next_key(rest, &size) == 0) {
            return "keys as the help names them, as in: keys 4 j Enter Ctrl+L";
        }
        rest += size;
    } while (*rest != '\0');
    return NULL;
}

static enum script_state press(struct script *s, int key, size_t size)
{
    s->ui->now_ms = clock_ms();
    ui_key(s->ui, key, screen_rows(s->screen));
    s->done += size;
    if (s->steps[s->at].rest[s->done] == '\0') {
        s->done = 0;
        s->at++;
    }
    return SCRIPT_GOES_ON;
}

static enum script_state do_keys(struct script *s, const char *rest)
{
    size_t size = 0;
    int key = next_key(rest + s->done, &size);
    return press(s, key, size);
}

static const char *check_type(const char *rest)
{
    for (const char *c = rest; *c != '\0'; c++) {
        if (*c < ' ' || *c > '~') {
            return "plain letters";
        }
    }
    return rest[0] == '\0' ? "what to type" : NULL;
}

static enum script_state do_type(struct script *s, const char *rest)
{
    return press(s, rest[s->done], 1);
}

static const char *check_wait(const char *rest)
{
    enum view_id id;
    char copy[1024];
    char *more = NULL;
    snprintf(copy, sizeof copy, "%s", rest);
    const char *view = strtok_r(copy, " ", &more);
    bool good = view != NULL && strcmp(view, "for") == 0;
    view = good ? strtok_r(NULL, " ", &more) : NULL;
    good = view != NULL && view_by_name(view, &id);
    for (const char *w = strtok_r(NULL, " ", &more); w != NULL; w = strtok_r(NULL, " ", &more)) {
        good = good && strchr(w, '=') != NULL;
    }
    return good ? NULL
                : "for SCREEN FIELD=VALUE..., as in: wait for partitions topic=orders leader=2";
}

/* "leader=2", by the names of console/JSON.md. */
static bool field_is(const json_t *object, const char *condition)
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

static bool object_is(const json_t *object, const char *conditions)
{
    char copy[1024];
    char *more = NULL;
    snprintf(copy, sizeof copy, "%s", conditions);
    for (char *w = strtok_r(copy, " ", &more); w != NULL; w = strtok_r(NULL, " ", &more)) {
        if (!field_is(object, w)) {
            return false;
        }
    }
    return true;
}

/* One of the things that the screen lists is so, or what it tells of the whole. */
static bool holds(const struct model *m, const char *rest)
{
    char view[64];
    enum view_id id = VIEW_OVERVIEW;
    rest += strcspn(rest, " ");
    rest += strspn(rest, " ");
    size_t size = strcspn(rest, " ");
    snprintf(view, sizeof view, "%.*s", (int)size, rest);
    view_by_name(view, &id);
    json_t *document = json_document(m, &(struct view_target){.id = id, .broker = MODEL_NO_BROKER});
    bool found = json_is_object(document) && object_is(document, rest + size);
    for (size_t i = 0; !found && i < json_array_size(document); i++) {
        found = object_is(json_array_get(document, i), rest + size);
    }
    json_decref(document);
    return found;
}

static enum script_state do_wait(struct script *s, const char *rest)
{
    if (ui_shown(s->ui) != NULL && holds(ui_shown(s->ui), rest)) {
        s->since_ms = 0;
        s->at++;
        return SCRIPT_GOES_ON;
    }
    s->since_ms = s->since_ms == 0 ? clock_ms() : s->since_ms;
    if (clock_ms() - s->since_ms > PATIENCE_MS) {
        return fail(s, "a minute has gone by, and it has not come to that");
    }
    if (!clock_is_held()) {
        return SCRIPT_WAITS;
    }
    clock_pass(s->ui->interval_ms);
    s->ui->refresh = true;
    return SCRIPT_GOES_ON;
}

static const char *check_pass(const char *rest)
{
    char *end = NULL;
    long seconds = strtol(rest, &end, 10);
    return end != rest && *end == '\0' && seconds > 0 && seconds <= MAX_PASS_SECONDS
               ? NULL
               : "seconds, 1 to 3600";
}

static enum script_state do_pass(struct script *s, const char *rest)
{
    if (!clock_is_held()) {
        return fail(s, "time passes by itself here: pass is of --mock");
    }
    s->left_ms = s->left_ms == 0 ? strtol(rest, NULL, 10) * 1000 : s->left_ms;
    int64_t part_ms = s->left_ms < s->ui->interval_ms ? s->left_ms : s->ui->interval_ms;
    clock_pass(part_ms);
    s->ui->refresh = true;
    s->left_ms -= part_ms;
    s->at += s->left_ms == 0;
    return SCRIPT_GOES_ON;
}

static const char *check_file(const char *rest)
{
    return rest[0] == '\0' ? "the name of a file" : NULL;
}

static void write_model(const struct model *m, FILE *to)
{
    json_t *all = json_object();
    for (int i = 0; i < VIEW_NAMED_COUNT; i++) {
        struct view_target of = {.id = (enum view_id)i, .broker = MODEL_NO_BROKER};
        json_object_set_new(all, view_ops_of(of.id)->name, json_document(m, &of));
    }
    json_dumpf(all, to, JSON_INDENT(2));
    fputc('\n', to);
    json_decref(all);
}

static enum script_state save(struct script *s, const char *path, void (*print)(void *, FILE *),
                              void *what)
{
    FILE *to = fopen(path, "we");
    bool written = to != NULL;
    if (written) {
        print(what, to);
        written = ferror(to) == 0;
        written = fclose(to) == 0 && written;
    }
    if (!written) {
        return fail(s, strerror(errno));
    }
    s->at++;
    return SCRIPT_GOES_ON;
}

static void print_screen(void *what, FILE *to)
{
    screen_dump(what, to);
}

static void print_looks(void *what, FILE *to)
{
    screen_dump_looks(what, to);
}

static void print_model(void *what, FILE *to)
{
    write_model(ui_shown(what), to);
}

static enum script_state save_screen(struct script *s, const char *rest)
{
    return save(s, rest, print_screen, s->screen);
}

static enum script_state save_looks(struct script *s, const char *rest)
{
    return save(s, rest, print_looks, s->screen);
}

static enum script_state save_model(struct script *s, const char *rest)
{
    return ui_shown(s->ui) == NULL ? fail(s, "nothing is known of the cluster yet")
                                   : save(s, rest, print_model, s->ui);
}

/* ---- the table ----------------------------------------------------------------------------------
 */

static const struct script_verb verbs[] = {
    {"size", "COLUMNSxROWS", "of the screen from now on; it begins with 80x24"},
    {"keys", "KEY...", "press them, by the names of the help"},
    {"type", "TEXT", "press the keys of the text"},
    {"wait", "for SCREEN FIELD=VALUE...",
     "until a row of that screen is so, by the names of its JSON"},
    {"pass", "SECONDS", "let them pass, asking as often as the console does; on a mock"},
    {"save-screen", "FILE", "write what the screen shows"},
    {"save-looks", "FILE", "the same, with a line below each that tells colour and emphasis"},
    {"save-model", "FILE", "write all that is known, as JSON"},
    {NULL, NULL, NULL},
};

static const struct {
    const char *(*check)(const char *rest);
    enum script_state (*run)(struct script *s, const char *rest);
} deeds[] = {
    {check_size, do_size},    {check_keys, do_keys},    {check_type, do_type},
    {check_wait, do_wait},    {check_pass, do_pass},    {check_file, save_screen},
    {check_file, save_looks}, {check_file, save_model},
};
_Static_assert(sizeof deeds / sizeof *deeds == sizeof verbs / sizeof *verbs - 1, "one for each");

const struct script_verb *script_verbs(void)
{
    return verbs;
}

/* ---- reading ------------------------------------------------------------------------------------
 */

static enum err add_step(struct script *s, int line, const char *text_of_line,
                         struct err_text *text)
{
    size_t size = strcspn(text_of_line, " ");
    const char *rest = text_of_line + size + strspn(text_of_line + size, " ");
    for (size_t i = 0; verbs[i].name != NULL; i++) {
        if (strlen(verbs[i].name) == size && strncmp(verbs[i].name, text_of_line, size) == 0) {
            const char *expected = deeds[i].check(rest);
            if (expected != NULL) {
                err_set(text, "%.200s:%d: %s takes %s", s->path, line, verbs[i].name, expected);
                return ERR_INVALID;
            }
            *MEM_PUSH(s->steps, s->count, s->capacity) = (struct step){line, i, mem_strdup(rest)};
            return ERR_NONE;
        }
    }
    err_set(text, "%.200s:%d: a script does not know %.80s; see --help=man", s->path, line,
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
        err_set(text, "open script %.200s: %s", path, strerror(errno));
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
        mem_free(s->steps[i].rest);
    }
    mem_free(s->steps);
    mem_free(s->path);
    mem_free(s);
}

enum script_state script_step(struct script *s, struct ui *ui, struct screen *screen,
                              struct err_text *text)
{
    if (s->at == s->count) {
        return SCRIPT_ENDED;
    }
    const struct step *step = &s->steps[s->at];
    s->ui = ui;
    s->screen = screen;
    s->error = text;
    return deeds[step->verb].run(s, step->rest);
}
