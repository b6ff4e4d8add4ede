/* Runs the scenarios on the simulated cluster, and compares the states that they print with those
 * in their files. tests/scenarios/README.md describes the files.
 *
 *     test_scenarios [--seeds N] [FILE...]
 *
 * Without files, all scenarios run. REGENERATE=1 rewrites their states with those of the first
 * seed. */
#include <glob.h>
#include <stdlib.h>

#include "common/base/arrays.h"
#include "common/base/mem.h"
#include "common/base/str.h"
#include "tests/scenarios/runner/scenario.h"
#include "tests/support/test_main.h"

#define STEP_PREFIX  "> "
#define STATE_PREFIX "    "

enum { ANY = STEP_ARGUMENTS_MAX };

struct step_kind {
    const char *name;
    int min_words;
    int max_words;
    step_fn *run; /* NULL if only time passes. */
};

static const struct step_kind step_kinds[] = {
    {"cluster", 0, 0, step_cluster},
    {"topic", 1, 1, step_topic},
    {"show", 0, SHOWN_LOGS_MAX, step_show},
    {"wait", 1, 1, NULL},
    {"produce", 1, ANY, step_produce},
    {"mirror", 2, 2, step_mirror},
    {"alter", 1, 1, step_alter},
    {"promote", 0, 0, step_promote},
    {"consume", 0, 0, step_consume},
    {"offset", 1, 2, step_offset},
    {"transaction", 2, 2, step_transaction},
    {"elect", 1, 1, step_elect},
    {"reassign", 1, 1, step_reassign},
    {"change", 1, 1, step_change},
    {"voter", 2, 2, step_voter},
    {"campaign", 1, 1, step_campaign},
    {"start", 1, ANY, step_start},
    {"stop", 1, ANY, step_stop},
    {"crash", 1, ANY, step_crash},
    {"power-cut", 1, ANY, step_power_cut},
    {"pause", 2, 2, step_pause},
    {"cut", 1, ANY, step_cut},
    {"heal", 0, ANY, step_heal},
    {"delay", 3, 3, step_delay},
    {"disk", 2, 2, step_disk},
};

static uint64_t seed_count = 2;

static const struct step_kind *find_kind(const struct step *step)
{
    for (size_t i = 0; i < ARRAY_LENGTH(step_kinds); i++) {
        const struct step_kind *kind = &step_kinds[i];
        if (strcmp(kind->name, step->name) != 0) {
            continue;
        }
        if (step->word_count < kind->min_words || step->word_count > kind->max_words) {
            step_fail(step, "wrong number of arguments; see tests/scenarios/README.md");
        }
        return kind;
    }
    step_fail(step, "there is no such step; see tests/scenarios/README.md");
}

/* Runs a step, and returns what it prints, indented as in the file. */
static const char *run_step(struct scenario *scenario, struct step *step)
{
    const struct step_kind *kind = find_kind(step);
    if ((kind->run == step_cluster) != (scenario->cluster == NULL)) {
        step_fail(step, "the first step, and only that one, must be \"cluster\"");
    }
    if (kind->run != step_produce) {
        step_check_distinct_words(step);
    }
    const char *duration = kind->run != NULL ? step_option(step, "wait", "100ms") : step->words[0];
    if (kind->run != NULL) {
        kind->run(scenario, step);
    }
    step_check_options(step);
    sim_run_for(scenario->cluster->sim, step_duration_ms(step, duration));
    scenario_reap_nodes(scenario);

    struct bytes lines = {0};
    clients_print_responses(scenario, &lines);
    log_tables_print(scenario, &lines);
    const char *state = "";
    for (char *rest = (char *)lines.data; rest != NULL && *rest != '\0';) {
        state =
            arena_printf(&scenario->arena, "%s" STATE_PREFIX "%s\n", state, strsep(&rest, "\n"));
    }
    bytes_free(&lines);
    return state;
}

static char *read_text(const char *path, struct arena *arena)
{
    FILE *file = fopen(path, "re");
    if (file == NULL) {
        fail_msg("cannot open %s", path);
    }
    enum { FILE_BYTES_MAX = 1 << 16 };
    char *text = arena_alloc(arena, FILE_BYTES_MAX);
    size_t size = fread(text, 1, FILE_BYTES_MAX - 1, file);
    assert_true(feof(file));
    text[size] = '\0';
    fclose(file);
    if (strcspn(text, "\r\t") != size) {
        fail_msg("%s contains a tab, a carriage return or a NUL byte; remove it", path);
    }
    return text;
}

static void write_text(const char *path, const struct bytes *text)
{
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    assert_int_equal(fwrite(text->data, 1, text->size, file), text->size);
    assert_int_equal(fclose(file), 0);
}

/* Returns true if the line is, or was probably meant to be, a step. */
static bool resembles_step(const char *line)
{
    return line[strspn(line, " ")] == '>';
}

/* A step or a state that passed for prose would never be checked. */
static void check_prose(const char *place, const char *line)
{
    if (resembles_step(line)) {
        fail_msg("%s: a step must begin with \"" STEP_PREFIX "\" in the first column", place);
    }
    if (line[0] == ' ') {
        fail_msg("%s: an indented line must directly follow its step", place);
    }
}

/* Removes the indented lines at the start of *rest, and returns them. */
static const char *take_state(char **rest, int *line_number, struct arena *arena)
{
    const char *state = "";
    while (*rest != NULL && starts_with(*rest, STATE_PREFIX) && !resembles_step(*rest)) {
        state = arena_printf(arena, "%s%s\n", state, strsep(rest, "\n"));
        (*line_number)++;
    }
    return state;
}

static void run_scenario(const char *path, uint64_t seed, bool rewrites)
{
    struct scenario scenario = {.seed = seed};
    struct bytes rewritten = {0};
    int line_number = 0;
    for (char *rest = read_text(path, &scenario.arena); rest != NULL && *rest != '\0';) {
        const char *line = strsep(&rest, "\n");
        line_number++;
        bytes_printf(&rewritten, "%s\n", line);
        const char *place = arena_printf(&scenario.arena, "%s:%d", path, line_number);
        if (!starts_with(line, STEP_PREFIX)) {
            check_prose(place, line);
            continue;
        }
        struct step step = step_parse(place, line + strlen(STEP_PREFIX), &scenario.arena);
        const char *expected = take_state(&rest, &line_number, &scenario.arena);
        const char *actual = run_step(&scenario, &step);
        bytes_printf(&rewritten, "%s", actual);
        if (!rewrites && strcmp(expected, actual) != 0) {
            fprintf(stderr, "%s\nThe file has:\n%sSeed %d gives:\n%s", line, expected, (int)seed,
                    actual);
            step_fail(&step, "the state differs; if that is intended, run with REGENERATE=1");
        }
    }
    if (scenario.cluster == NULL) {
        fail_msg("%s has no steps", path);
    }
    if (rewrites) {
        write_text(path, &rewritten);
    }
    bytes_free(&rewritten);
    clients_free(&scenario);
    nodes_free(scenario.cluster);
    arena_free(&scenario.arena);
}

/* A state that holds for one seed only would change with any change to the broker. */
static void test_scenario(void **state)
{
    for (uint64_t seed = 1; seed <= seed_count; seed++) {
        run_scenario(*state, seed, seed == 1 && getenv("REGENERATE") != NULL);
    }
}

TEST_MAIN()
{
    int first = 1;
    if (argc > 1 && strcmp(argv[1], "--seeds") == 0) {
        int64_t count = 0;
        if (argc < 3 || !str_parse_unsigned(argv[2], INT32_MAX, &count) || count == 0) {
            fprintf(stderr, "--seeds needs a positive number\n");
            return 2;
        }
        seed_count = (uint64_t)count;
        first = 3;
    }
    glob_t all = {0};
    if (first == argc && glob(SCENARIO_DIR "/*/*.txt", 0, NULL, &all) != 0) {
        fprintf(stderr, "%s has no scenarios\n", SCENARIO_DIR);
        return 2;
    }
    char **paths = first == argc ? all.gl_pathv : argv + first;
    size_t count = first == argc ? all.gl_pathc : (size_t)(argc - first);
    struct CMUnitTest *tests = mem_array(count, sizeof *tests);
    for (size_t i = 0; i < count; i++) {
        tests[i] = (struct CMUnitTest){
            .name = paths[i], .test_func = test_scenario, .initial_state = paths[i]};
    }
    int failed_count = _cmocka_run_group_tests("scenarios", tests, count, NULL, NULL);
    mem_free(tests);
    globfree(&all);
    return failed_count != 0;
}
