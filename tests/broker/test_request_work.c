/* Checks that no request makes the broker's work grow faster than n log n, and that none finds one
 * object by a pass over all.
 *
 * Each array of each request, and each config value, gets n elements: existing objects, unknown
 * ones, or one object n times. The broker has n objects of each kind, so the product of a request
 * and the broker's state is found too. Valgrind's Callgrind counts the instructions of each
 * function. A quadratic loop thus stands out at small sizes, where it is a minor part of the total.
 * The string and memory functions of libc count towards their callers.
 *
 * The scenarios of waiting_requests.c are measured in the same way. They have n events while n
 * requests or partitions wait, so they fail if the work for an event grows with n.
 *
 * A function is suspected if its count grows too fast from the first size to the second. It
 * fails if the same happens from the second size to the third, which rules out
 * code that merely starts to run at some size.
 *
 * A second test sends requests that name one object of each kind to a broker with few objects and
 * to one with many. A function fails if its count grows with them, unless it is an expected pass.
 *
 * The program starts itself under Callgrind as a worker, which runs each request in a forked copy
 * of a simulated broker. Usage: test_request_work [PATTERN]
 * The shell pattern selects APIs and scenarios by name, as in "*Group*" or "*, n *". */
#include <fnmatch.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "tests/broker/generated_requests.h"
#include "tests/broker/waiting_requests.h"
#include "tests/support/test_main.h"

enum { SIZES = 3, RESPONSE_WAIT_MS = 2000, SETTLE_MS = 50, NAME_BYTES = 256 };

static const int32_t sizes[SIZES] = {16, 64, 256};
/* Linear work grows by a factor of 4, n log n by about 6, and quadratic work by 16. */
enum { GROWTH_MAX = 8 };

struct work_case {
    struct recipe recipe;
    const struct waiting_scenario *scenario; /* If set, it runs instead of the recipe. */
    char name[NAME_BYTES];
};

static struct work_case *cases;
static size_t case_count;
static size_t case_capacity;

static void add_case(struct recipe recipe, const char *path)
{
    static const char *const variations[] = {[VARY_NOTHING] = "sample",
                                             [VARY_BOUNDARY] = "null",
                                             [VARY_EXISTING] = "existing",
                                             [VARY_UNKNOWN] = "unknown",
                                             [VARY_REPEATED] = "repeated"};
    struct work_case *added = MEM_PUSH(cases, case_count, case_capacity);
    *added = (struct work_case){.recipe = recipe};
    snprintf(added->name, sizeof added->name, "%s v%d, %s %.100s%s%s",
             wire_api_of(recipe.key)->name, recipe.version, variations[recipe.variation], path,
             recipe.alternative != NULL ? ", with another " : "",
             recipe.alternative != NULL ? recipe.alternative->field : "");
}

static void add_field_cases(struct recipe recipe, const char *path)
{
    bool is_array = recipe.field->flags & WIRE_ARRAY;
    bool is_list = recipe.field->kind == WIRE_KIND_STR && strcmp(recipe.field->name, "value") == 0;
    enum variation last = recipe.alternative != NULL ? VARY_EXISTING : VARY_REPEATED;
    for (recipe.variation = VARY_EXISTING; (is_array || is_list) && recipe.variation <= last;
         recipe.variation++) {
        add_case(recipe, path);
    }
    if (is_array && wire_field_is_nullable(recipe.field, recipe.version)) {
        recipe.variation = VARY_BOUNDARY; /* A null array usually asks for all objects. */
        recipe.count = 2;
        add_case(recipe, path);
    }
}

/* Each field is tested in the newest version that has it. */
static void add_version_cases(struct recipe recipe, int16_t newest)
{
    struct request_fields fields;
    struct request_fields later = {0};
    request_fields_list(recipe.key, recipe.version, &fields);
    if (recipe.version < newest) {
        request_fields_list(recipe.key, (int16_t)(recipe.version + 1), &later);
    } else {
        add_case(recipe, "request");
    }
    for (int i = 0; i < fields.count; i++) {
        bool is_tested = false;
        for (int k = 0; k < later.count; k++) {
            is_tested |= strcmp(later.paths[k], fields.paths[i]) == 0;
        }
        recipe.field = fields.fields[i];
        recipe.alternative = NULL;
        for (int k = 0; !is_tested; k++) {
            add_field_cases(recipe, fields.paths[i]);
            recipe.alternative = request_alternative(&fields, k);
            is_tested = recipe.alternative == NULL;
        }
    }
}

static void list_cases(const char *pattern)
{
    int count = 0;
    const struct api_row *rows = api_table(&count);
    for (const struct api_row *row = rows; row < rows + count; row++) {
        const struct wire_api *api = wire_api_of(row->key);
        struct recipe recipe = {.key = row->key, .version = wire_api_advertised_max(api)};
        recipe.route = route_serves(ROUTE_BROKER, row) ? ROUTE_BROKER : ROUTE_CONTROLLER;
        bool is_wanted = fnmatch(pattern, api->name, 0) == 0;
        for (; is_wanted && recipe.version >= wire_message_min(api->request); recipe.version--) {
            add_version_cases(recipe, wire_api_advertised_max(api));
        }
    }
}

static void list_scenarios(const char *pattern)
{
    size_t count = 0;
    const struct waiting_scenario *scenarios = waiting_scenarios(&count);
    FOR_EACH(scenario, scenarios, count) {
        if (fnmatch(pattern, scenario->name, 0) == 0) {
            struct work_case *added = MEM_PUSH(cases, case_count, case_capacity);
            *added = (struct work_case){.scenario = scenario};
            snprintf(added->name, sizeof added->name, "%s", scenario->name);
        }
    }
}

static void run_case(struct populated_broker *b, struct recipe recipe, int32_t count)
{
    struct arena arena = {0};
    recipe.count = recipe.variation == VARY_BOUNDARY ? recipe.count : count;
    populated_broker_call(b, &recipe, request_generate(b, &recipe, &arena), RESPONSE_WAIT_MS,
                          &arena);
    one_broker_run(b->node, SETTLE_MS);
    arena_free(&arena);
}

/* Gives cordoned.log.dirs as many entries as the broker has objects. None of them matches. */
static void cordon_other_dirs(struct populated_broker *b)
{
    struct broker_settings *settings = b->node->settings;
    const char *list = "/other";
    for (int32_t i = 1; i < b->size; i++) {
        list = arena_printf(&b->arena, "%s,/other%d", list, i);
    }
    enum err error =
        settings_override(settings->values, "cordoned.log.dirs", SETTING_LAYER_BROKER, list, NULL);
    ASSERT(error == ERR_NONE);
    broker_settings_refresh(settings);
}

struct order {
    size_t index; /* of the case */
    int32_t size; /* an index of `sizes` */
    /* The request names one object, which is small. Otherwise its array has that size too. */
    bool is_for_one;
};

/* Reads orders from stdin, and prints the process id of each measurement. */
static int run_worker(void)
{
    struct populated_broker *brokers[2][SIZES]; /* by order.is_for_one and order.size */
    for (int i = 0; i < SIZES; i++) {
        brokers[false][i] = populated_broker_new(sizes[i]);
        brokers[true][i] = populated_broker_new_with_small_objects(sizes[i]);
        cordon_other_dirs(brokers[false][i]);
        /* Formatting messages would take half of the test's time. */
        env_set_log_level(sim_node_env(brokers[false][i]->node->node), LOGGER_ERROR);
        env_set_log_level(sim_node_env(brokers[true][i]->node->node), LOGGER_ERROR);
    }
    /* Valgrind translates code when it first runs. The children inherit these translations. */
    struct populated_broker *scratch = populated_broker_new(2);
    CALLGRIND_START_INSTRUMENTATION;
    for (size_t i = case_count; i-- > 0;) {
        if (cases[i].scenario == NULL && cases[i].recipe.variation != VARY_REPEATED) {
            run_case(scratch, cases[i].recipe, scratch->size);
        }
    }
    CALLGRIND_ZERO_STATS;
    struct order order;
    while (read(STDIN_FILENO, &order, sizeof order) == sizeof order) {
        int status = 0;
        pid_t child = fork();
        const struct waiting_scenario *scenario = cases[order.index].scenario;
        struct populated_broker *b = brokers[order.is_for_one][order.size];
        if (child == 0 && scenario != NULL) {
            scenario->run(b, scenario);
            _exit(0);
        } else if (child == 0) {
            CALLGRIND_TOGGLE_COLLECT;
            run_case(b, cases[order.index].recipe, order.is_for_one ? 1 : sizes[order.size]);
            _exit(0);
        }
        if (child < 0 || waitpid(child, &status, 0) != child || status != 0 ||
            write(STDOUT_FILENO, &child, sizeof child) != sizeof child) {
            return 1;
        }
    }
    return 0;
}

static struct {
    const char *pattern;
    char directory[NAME_BYTES];
    pid_t pid;
    int input;
    int output;
} worker;

static int start_worker(void **state)
{
    (void)state;
    char program[4096] = "";
    char out_file[2 * NAME_BYTES];
    int input[2];
    int output[2];
    const char *temporary = getenv("TMPDIR");
    snprintf(worker.directory, sizeof worker.directory, "%s/barnabas-work.XXXXXX",
             temporary != NULL ? temporary : "/tmp");
    if (readlink("/proc/self/exe", program, sizeof program - 1) < 0 || pipe(input) != 0 ||
        pipe(output) != 0 || mkdtemp(worker.directory) == NULL || (worker.pid = fork()) < 0) {
        return -1;
    }
    if (worker.pid == 0) {
        snprintf(out_file, sizeof out_file, "--callgrind-out-file=%s/%%p", worker.directory);
        dup2(input[0], STDIN_FILENO);
        dup2(output[1], STDOUT_FILENO);
        close(input[1]);
        /* Valgrind counts every byte of a REP instruction, which libc uses above some size. */
        setenv("GLIBC_TUNABLES",
               "glibc.cpu.x86_rep_stosb_threshold=0x7fffffff:"
               "glibc.cpu.x86_rep_movsb_threshold=0x7fffffff",
               1);
        execlp("valgrind", "valgrind", "--tool=callgrind", "--quiet", "--vgdb=no", out_file,
               "--instr-atstart=no", "--collect-atstart=no", "--compress-strings=no",
               "--dump-line=no", "--fn-skip=__str*", "--fn-skip=__mem*", program, worker.pattern,
               "--worker", (char *)NULL);
        perror("cannot run valgrind");
        _exit(1);
    }
    close(input[0]);
    close(output[1]);
    worker.input = input[1];
    worker.output = output[0];
    signal(SIGPIPE, SIG_IGN);
    return 0;
}

static int stop_worker(void **state)
{
    (void)state;
    char path[2 * NAME_BYTES];
    close(worker.input);
    waitpid(worker.pid, NULL, 0);
    snprintf(path, sizeof path, "%s/%d", worker.directory, worker.pid);
    unlink(path);
    return rmdir(worker.directory);
}

struct function {
    char name[NAME_BYTES];
    int64_t instructions[SIZES];
    UT_hash_handle hh;
};

static struct function *function_named(struct function **functions, char *name, struct arena *arena)
{
    struct function *function = NULL;
    name[strcspn(name, "'\n")] = '\0'; /* A quote introduces the depth of recursion. */
    HASH_FIND_STR(*functions, name, function);
    if (function == NULL) {
        function = arena_alloc(arena, sizeof *function);
        snprintf(function->name, sizeof function->name, "%s", name);
        HASH_ADD_STR(*functions, name, function);
    }
    return function;
}

/* Adds up each function's own instructions, except in the test and the simulator, and in malloc,
 * whose work depends on earlier allocations. In Callgrind's
 * format, a cost that follows a "calls=" line belongs to the callee. */
static void read_profile(FILE *file, int size, struct function **functions, struct arena *arena)
{
    char line[4096];
    struct function *current = NULL;
    bool is_ignored = false;
    bool is_call = false;
    while (fgets(line, sizeof line, file) != NULL) {
        if (strncmp(line, "fl=", 3) == 0) {
            is_ignored = strstr(line, "/malloc/") != NULL || strstr(line, "/tests/sim/") != NULL ||
                         strstr(line, "/tests/broker/") != NULL;
        } else if (strncmp(line, "fn=", 3) == 0) {
            current = is_ignored ? NULL : function_named(functions, line + 3, arena);
        } else if (current != NULL && !is_call && strchr("0123456789+-*", line[0]) != NULL) {
            current->instructions[size] += strtoll(line + strcspn(line, " "), NULL, 10);
        }
        is_call = strncmp(line, "calls=", 6) == 0;
    }
}

static void measure(size_t index, int size, bool is_for_one, struct function **functions,
                    struct arena *arena)
{
    struct order order = {index, size, is_for_one};
    pid_t pid = 0;
    if (write(worker.input, &order, sizeof order) != sizeof order ||
        read(worker.output, &pid, sizeof pid) != sizeof pid) {
        fail_msg("%s: the worker failed at size %d", cases[index].name, sizes[size]);
    }
    const char *path = arena_printf(arena, "%s/%d", worker.directory, pid);
    FILE *file = fopen(path, "r");
    ASSERT(file != NULL);
    read_profile(file, size, functions, arena);
    fclose(file);
    unlink(path);
}

/* A loop over all pairs of elements takes at least one instruction for every two pairs. */
static bool grows_too_fast(const struct function *function, int size)
{
    int64_t count = function->instructions[size];
    return count >= (int64_t)sizes[size] * sizes[size] &&
           count > GROWTH_MAX * function->instructions[size - 1];
}

/* Returns the number of functions that fail. */
static int check_case(size_t index)
{
    struct arena arena = {0};
    struct function *functions = NULL;
    measure(index, 0, false, &functions, &arena);
    measure(index, 1, false, &functions, &arena);
    bool is_suspected = false;
    int64_t total = 0;
    for (const struct function *f = functions; f != NULL; f = f->hh.next) {
        is_suspected |= grows_too_fast(f, 1);
        total += f->instructions[1];
    }
    assert_true(total > 0);
    if (is_suspected) {
        measure(index, 2, false, &functions, &arena);
    }
    int failures = 0;
    for (const struct function *f = functions; f != NULL; f = f->hh.next) {
        if (grows_too_fast(f, 1) && grows_too_fast(f, 2)) {
            print_error("FAILED: %s: %s takes %lld, %lld and %lld instructions\n",
                        cases[index].name, f->name, (long long)f->instructions[0],
                        (long long)f->instructions[1], (long long)f->instructions[2]);
            failures++;
        }
    }
    HASH_CLEAR(hh, functions);
    arena_free(&arena);
    return failures;
}

static void test_work_is_not_quadratic(void **state)
{
    (void)state;
    int failures = 0;
    for (size_t i = 0; i < case_count; i++) {
        failures += check_case(i);
    }
    print_message("measured %zu requests with %d, %d and %d elements\n", case_count, sizes[0],
                  sizes[1], sizes[2]);
    assert_true(case_count > 0);
    assert_int_equal(failures, 0);
}

/* The APIs whose sample requests concern every object of a kind. */
static const char *const expected_passes[] = {
    /* Listings. */
    "ListGroups", "ListTransactions", "ListConfigResources", "DescribeStatistics",
    "DescribeSetAside", "DescribeHistory",
    /* Self-healing plans again after these. Changes that follow each other share one plan. */
    "CreateTopics", "CreatePartitions", "BrokerRegistration",
    /* Any group may have offsets of the topic, and the checkpoint files list all partitions. */
    "DeleteTopics"};

/* A pass takes at least two instructions for each object. */
static bool grows_with_objects(const struct function *function, int size)
{
    int64_t fewer = function->instructions[size - 1];
    int64_t more = function->instructions[size];
    return more - fewer >= 2 * (int64_t)(sizes[size] - sizes[size - 1]) && more > 2 * fewer;
}

/* Returns the number of functions that fail. */
static int check_state_case(size_t index)
{
    LOCAL_ARENA(arena);
    struct function *functions = NULL;
    for (int size = 0; size < SIZES; size++) {
        measure(index, size, true, &functions, &arena);
    }
    int failures = 0;
    for (const struct function *f = functions; f != NULL; f = f->hh.next) {
        if (grows_with_objects(f, 1) && grows_with_objects(f, 2)) {
            print_error(
                "FAILED: %s: %s takes %lld instructions among %d objects, and %lld among %d\n",
                cases[index].name, f->name, (long long)f->instructions[0], sizes[0],
                (long long)f->instructions[SIZES - 1], sizes[SIZES - 1]);
            failures++;
        }
    }
    HASH_CLEAR(hh, functions);
    return failures;
}

static void test_one_object_needs_no_pass_over_all(UNUSED void **state)
{
    int failures = 0;
    int measured = 0;
    for (size_t i = 0; i < case_count; i++) {
        const struct work_case *c = &cases[i];
        bool is_sample = c->recipe.variation == VARY_NOTHING || c->recipe.alternative != NULL;
        if (c->scenario == NULL && is_sample &&
            !ARRAY_ANY(api, expected_passes, ARRAY_LENGTH(expected_passes),
                       strcmp(*api, wire_api_of(c->recipe.key)->name) == 0)) {
            failures += check_state_case(i);
            measured++;
        }
    }
    print_message("measured %d requests among %d and %d objects\n", measured, sizes[0],
                  sizes[SIZES - 1]);
    assert_int_equal(failures, 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_one_object_needs_no_pass_over_all),
                                       cmocka_unit_test(test_work_is_not_quadratic)};
    worker.pattern = argc > 1 ? argv[1] : "*";
    list_cases(worker.pattern);
    list_scenarios(worker.pattern);
    return argc > 2 ? run_worker() : cmocka_run_group_tests(tests, start_worker, stop_worker);
}
